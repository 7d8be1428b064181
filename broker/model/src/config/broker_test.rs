//! Tests parsing node settings from typical Kafka properties files.

use super::super::properties;
use super::*;

fn settings(text: &str) -> (BrokerSettings, Vec<Notice>) {
    BrokerSettings::from_pairs(properties::parse(text).unwrap()).unwrap()
}

fn assert_rejected(text: &str, message: &str) {
    let error = BrokerSettings::from_pairs(properties::parse(text).unwrap()).unwrap_err();
    assert_eq!(error.to_string(), message);
}

#[test]
fn default_settings_give_a_single_node_cluster_on_loopback() {
    let (settings, notices) = settings("");
    assert_eq!(notices, []);
    assert_eq!(settings.node_id, BrokerId(1));
    assert_eq!(settings.roles, Roles { broker: true, controller: true });
    assert_eq!(settings.listeners.len(), 1);
    assert_eq!(settings.listeners[0].to_string(), "PLAINTEXT://127.0.0.1:9092");
    assert_eq!(settings.inter_broker_listener, "PLAINTEXT");
    assert!(settings.controller_listeners.is_empty() && settings.quorum_voters.is_empty());
    assert_eq!(settings.log_dirs, [PathBuf::from("tidemark-data")]);
    assert_eq!(settings.metadata_log_dir, PathBuf::from("tidemark-data"));
    assert_eq!((settings.num_partitions, settings.default_replication_factor), (1, 1));
    assert_eq!(settings.request_bytes_max, 100 << 20);
    assert_eq!(settings.requests_bytes_max, None);
    let none = Overrides::new();
    assert_eq!(TopicConfig::in_force(&Layers::fixed(&settings.given, &none)), TopicConfig::defaults());
    assert_eq!(settings.given, Overrides::new());
}

#[test]
fn node_id_and_broker_id_are_aliases() {
    for text in ["broker.id=5", "node.id=5", "broker.id=5\nnode.id=5"] {
        let (settings, _) = settings(text);
        let ids = ["node.id", "broker.id"].map(|name| settings.given.get(name).map(|id| &**id));
        assert_eq!((settings.node_id, ids), (BrokerId(5), [Some("5"); 2]), "{text}");
    }
    assert_eq!(settings("broker.id=-1").0.node_id, BrokerId(1));
}

#[test]
fn bootstrap_server_on_another_loopback_address_is_another_node() {
    for (own, servers, others) in [
        ("127.0.0.2", "127.0.0.1:9093,127.0.0.2:9093,127.0.0.3:9093", "127.0.0.1:9093,127.0.0.3:9093"),
        ("localhost", "127.0.0.1:9093,[::1]:9093,127.0.0.2:9093", "127.0.0.2:9093"),
        ("127.0.0.1", "localhost:9093,localhost:9094", "localhost:9094"),
        ("", "localhost:9093,127.0.1.1:9093", ""),
    ] {
        let (settings, _) = settings(&format!(
            "process.roles=broker,controller\nnode.id=2\ncontroller.listener.names=CONTROLLER\n\
             listeners=PLAINTEXT://{own}:9092,CONTROLLER://{own}:9093\n\
             controller.quorum.bootstrap.servers={servers}"
        ));
        let found = Vec::from_iter(settings.other_bootstrap_servers().map(ToString::to_string));
        assert_eq!(found.join(","), others, "{own}");
    }
}

#[test]
fn stock_kafka_server_properties_is_accepted() {
    let (settings, notices) = settings(
        "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.bootstrap.servers=localhost:9093\n\
         listeners=PLAINTEXT://:9092,CONTROLLER://:9093\ninter.broker.listener.name=PLAINTEXT\n\
         advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093\n\
         controller.listener.names=CONTROLLER\n\
         listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,\
         SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL\n\
         num.network.threads=3\nnum.io.threads=8\nsocket.send.buffer.bytes=102400\n\
         socket.receive.buffer.bytes=102400\nsocket.request.max.bytes=104857600\nlog.dirs=/tmp/kraft-combined-logs\n\
         num.partitions=1\nnum.recovery.threads.per.data.dir=2\noffsets.topic.replication.factor=1\n\
         share.coordinator.state.topic.replication.factor=1\nshare.coordinator.state.topic.min.isr=1\n\
         transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\nlog.retention.hours=168\n\
         log.segment.bytes=1073741824\nlog.retention.check.interval.ms=300000\n",
    );
    assert!(notices.iter().all(|notice| matches!(notice, Notice::WithoutEffect(_))), "{notices:?}");
    assert!(notices.contains(&Notice::WithoutEffect("num.io.threads".to_owned())));
    assert_eq!(settings.listeners[0].endpoint, Endpoint { host: String::new(), port: 9092 });
    assert_eq!(settings.controller_listeners[0].endpoint.port, 9093);
    assert_eq!(settings.advertised_listeners.len(), 2);
    assert_eq!(settings.quorum_bootstrap_servers[0].to_string(), "localhost:9093");
    assert_eq!(settings.log_dirs, [PathBuf::from("/tmp/kraft-combined-logs")]);
}

#[test]
fn later_pairs_override_earlier_ones() {
    let pairs = [("node.id", "3"), ("log.dirs", "/a, /b"), ("node.id", "4")];
    let (settings, _) = BrokerSettings::from_pairs(pairs).unwrap();
    assert_eq!(settings.node_id, BrokerId(4));
    assert_eq!(settings.log_dirs, [PathBuf::from("/a"), PathBuf::from("/b")]);
    assert_eq!(settings.metadata_log_dir, PathBuf::from("/a"));
}

#[test]
fn kafka_only_and_unknown_names_get_different_notices() {
    let (_, notices) = settings("num.partition=3\ncontroller.socket.timeout.ms=9\nmin.insync.replicas=2");
    let expected = [
        Notice::KafkaOnly("controller.socket.timeout.ms".to_owned()),
        Notice::Unknown("num.partition".to_owned()),
    ];
    assert_eq!(notices, expected);
}

#[test]
fn implemented_config_gets_no_notice() {
    let (settings, notices) = settings("delete.topic.enable=false\nnum.io.threads=8");
    assert!(!settings.delete_topics);
    assert_eq!(notices, [Notice::WithoutEffect("num.io.threads".to_owned())]);
}

#[test]
fn listener_needs_a_security_protocol() {
    assert_rejected(
        "listeners=PUBLIC://:9092",
        "No security protocol defined for listener PUBLIC: add it to listener.security.protocol.map",
    );
    settings("security.inter.broker.protocol=PLAINTEXT\nauthorizer.class.name=");
}

#[test]
fn invalid_value_error_gives_config_name_and_reason() {
    assert_rejected("node.id=one", "Invalid value one for configuration node.id: Not a number of type INT");
    assert_rejected("node.id=-2", "Invalid value -2 for configuration node.id: Value must be at least 0");
    assert_rejected(
        "listeners=9092",
        "Invalid value 9092 for configuration listeners: Expected a listener such as PLAINTEXT://host:port",
    );
    assert_rejected(
        "listeners=A://:1,a://:2",
        "Invalid value a://:2 for configuration listeners: Each listener must have a different name",
    );
    assert_rejected(
        "advertised.listeners=PLAINTEXT://0.0.0.0:9092",
        "Invalid value PLAINTEXT://0.0.0.0:9092 for configuration advertised.listeners: Expected an \
         address that clients can connect to, not a wildcard address",
    );
    assert_rejected(
        "controller.quorum.voters=1-localhost:9093",
        "Invalid value 1-localhost:9093 for configuration controller.quorum.voters: Expected {id}@{host}:{port}",
    );
    assert_rejected(
        "default.replication.factor=0",
        "Invalid value 0 for configuration default.replication.factor: Value must be at least 1 and no more than \
         32767",
    );
    assert_rejected(
        "log.dirs=",
        "Configuration 'log.dirs' must not be empty. Valid values include: any non-empty value",
    );
    assert_rejected(
        "process.roles=zookeeper",
        "Invalid value zookeeper for configuration process.roles: String must be one of: broker, controller",
    );
}

#[test]
fn conflicting_settings_are_rejected() {
    assert_rejected(
        "node.id=1\nbroker.id=2",
        "You must set node.id to the same value as broker.id: they are 1 and 2",
    );
    assert_rejected(
        "listeners=CONTROLLER://:9093",
        "listeners must name a listener that is not in controller.listener.names",
    );
    assert_rejected(
        "inter.broker.listener.name=PRIVATE",
        "inter.broker.listener.name PRIVATE must be one of the listeners",
    );
    assert_rejected(
        "controller.quorum.voters=2@b:9093",
        "controller.quorum.voters must contain node.id 1: process.roles says it is a controller",
    );
    assert_rejected(
        "process.roles=broker\ncontroller.quorum.voters=1@b:9093",
        "controller.quorum.voters must not contain node.id 1: process.roles says it is not a controller",
    );
    assert_rejected(
        "log.cleaner.min.compaction.lag.ms=2\nlog.cleaner.max.compaction.lag.ms=1",
        "conflict topic config setting min.compaction.lag.ms (2) > max.compaction.lag.ms (1)",
    );
}

#[test]
fn endpoint_parses_ipv6_wildcard_and_host_names() {
    let parse = |text| Endpoint::parse(text).map(|endpoint| (endpoint.host.clone(), endpoint.to_string()));
    assert_eq!(parse("[::1]:9092"), Some(("::1".to_owned(), "[::1]:9092".to_owned())));
    assert_eq!(parse(":0"), Some((String::new(), ":0".to_owned())));
    assert_eq!(
        parse("broker-1.local:65535"),
        Some(("broker-1.local".to_owned(), "broker-1.local:65535".to_owned()))
    );
    for text in ["", "host", "host:", "host:65536", "::1", "a:b:1", "ho st:1", "host:-1"] {
        assert_eq!(parse(text), None, "{text}");
    }
}

#[test]
fn first_retention_check_follows_the_initial_task_delay() {
    let first = |pairs: &[(&str, &str)]| {
        BrokerSettings::from_pairs(pairs.iter().copied()).unwrap().0.first_retention_check_ms()
    };
    let (interval, delay) =
        (("log.retention.check.interval.ms", "1000"), ("log.initial.task.delay.ms", "5000"));
    assert_eq!([first(&[]), first(&[interval]), first(&[interval, delay])], [30_000, 1000, 5000]);
}

#[test]
fn auto_join_applies_only_to_controllers() {
    let (mut settings, _) = settings("controller.quorum.auto.join.enable=true");
    assert!(settings.quorum_auto_join());
    settings.roles.controller = false;
    assert!(!settings.quorum_auto_join());
}

//! Tests how per-node settings combine with the settings common to all nodes.

use super::*;
use model::BrokerId;

/// The single-broker settings from Kafka's default server.properties.
const SINGLE_BROKER_SETTINGS: [(&str, &str); 5] = [
    ("node.id", "1"),
    ("listeners", "PLAINTEXT://:9092,CONTROLLER://:9093"),
    ("advertised.listeners", "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093"),
    ("inter.broker.listener.name", "PLAINTEXT"),
    ("controller.quorum.bootstrap.servers", "localhost:9093"),
];

fn pairs(entries: &[(&str, &str)]) -> Vec<(String, String)> {
    entries.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

/// The resolved settings of each of `count` nodes, given these command-line and file settings.
fn nodes(count: u16, set: &[(&str, &str)], file: &[(&str, &str)]) -> Vec<BrokerSettings> {
    let arguments = Arguments {
        command: None,
        config: None,
        settings_from_env: false,
        set: pairs(set),
        supervised: false,
        properties: Vec::new(),
    };
    let options =
        Local { action: None, nodes: count, port: 9092, data: PathBuf::from("data"), secure: false };
    let layout = Layout::new(&arguments, &options, &pairs(file), None).expect("enough ports");
    let node = |id| layout.settings(&layout.plan(id, &[]).unwrap()).expect("the settings are valid");
    (1..=count).map(node).collect()
}

/// The default replication factor and `min.insync.replicas`.
fn replication(settings: &BrokerSettings) -> (u16, Option<&str>) {
    (settings.default_replication_factor, settings.given.get("min.insync.replicas").map(|value| &**value))
}

#[test]
fn replication_defaults_fit_the_cluster_size() {
    for (count, expected) in [(1, (1, "1")), (2, (2, "1")), (3, (3, "2")), (5, (3, "2"))] {
        for settings in nodes(count, &[], &[]) {
            assert_eq!(replication(&settings), (expected.0, Some(expected.1)), "{count} nodes");
        }
    }
}

#[test]
fn explicit_replication_settings_override_the_defaults() {
    let one = [("default.replication.factor", "1"), ("min.insync.replicas", "1")];
    assert_eq!(replication(&nodes(3, &one, &[])[0]), (1, Some("1")));
    assert_eq!(replication(&nodes(3, &one[..1], &[])[0]), (1, Some("2")));
    // No default is put on the command line for a setting in the file, because it would override the file.
    assert_eq!(replication(&nodes(3, &[], &one)[0]), (1, None));
}

#[test]
fn secret_settings_are_not_on_the_command_line_of_a_node() {
    let typed =
        "tidemark local --set ssl.key.password=hunter2 --set listener.name.a.plain.sasl.jaas.config=hunter2";
    let arguments = Arguments::from_words(typed.split(' ')).unwrap();
    let Some(crate::arguments::Command::Local(options)) = &arguments.command else { panic!("{arguments:?}") };
    let planned = Layout::new(&arguments, options, &[], None).unwrap().plan(1, &[]).unwrap();
    assert!(!planned.arguments.concat().contains("hunter2"), "{:?}", planned.arguments);
    assert_eq!(planned.secrets.len(), 2);
}

#[test]
fn each_node_advertises_its_own_listener() {
    for (settings, id) in nodes(3, &SINGLE_BROKER_SETTINGS, &[]).into_iter().zip(1..) {
        assert_eq!(settings.node_id, BrokerId(id));
        let advertised: Vec<String> = settings.advertised_listeners.iter().map(ToString::to_string).collect();
        assert_eq!(advertised, [format!("PLAINTEXT://127.0.0.1:{}", 9091 + id)]);
        assert!(settings.quorum_bootstrap_servers.is_empty(), "the voters are known");
    }
}

#[test]
fn added_node_is_only_a_broker_and_follows_the_controller_ports() {
    let arguments = Arguments::from_words(["tidemark", "local"]).unwrap();
    let Some(crate::arguments::Command::Local(options)) = &arguments.command else { panic!("{arguments:?}") };
    let layout = Layout::new(&arguments, options, &[], None).unwrap();
    let planned = layout.plan(4, &[]).unwrap();
    let settings = layout.settings(&planned).unwrap();
    assert_eq!((layout.ports.last(), planned.port), (Some(&9097), 9098));
    assert!(!settings.roles.controller && settings.quorum_voters.len() == 3);
    assert_eq!(planned.dir, Path::new("tidemark-cluster/broker-4"));
}

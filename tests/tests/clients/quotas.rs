//! Sets quotas with kafka-configs, and checks that they apply to kafka-topics, librdkafka and new
//! connections.

use std::io::{ErrorKind, Read};
use std::net::TcpStream;
use std::time::Duration;
use tidemark_tests::{Broker, Output, TOPICS, kafka_tools, python, run, script};

const CONFIGS: &str = "org.apache.kafka.tools.ConfigCommand";

fn tool(broker: &Broker, class: &str, arguments: &[&str]) -> Output {
    let mut java = kafka_tools().expect("checked earlier");
    java.args([class, "--bootstrap-server", &broker.address()]).args(arguments);
    run(&mut java, b"")
}

/// Runs kafka-configs to set, delete or describe the quotas of a client ID or an IP address.
fn configs(broker: &Broker, [kind, name]: [&str; 2], arguments: &[&str]) -> String {
    let entity = ["--entity-type", kind, "--entity-name", name];
    tool(broker, CONFIGS, &[&entity, arguments].concat()).expect("kafka-configs").text()
}

#[test]
fn serial_client_is_throttled_to_configured_quota() {
    let _lock = crate::serial::lock();
    let Some(python) = python() else { return };
    if kafka_tools().is_none() {
        return;
    }
    let broker = Broker::start(&[]);
    let (slow, busy) = (["clients", "slow"], ["clients", "busy"]);
    let rates = "producer_byte_rate=20000,consumer_byte_rate=20000";
    configs(&broker, slow, &["--alter", "--add-config", rates]);
    let described = configs(&broker, slow, &["--describe"]);
    assert!(
        described.contains("producer_byte_rate=20000.0") && described.contains("consumer_byte_rate"),
        "{described}"
    );
    configs(&broker, busy, &["--alter", "--add-config", "request_percentage=0.01"]);
    script(&python, "quota_checks.py", &[&broker.address()]).expect("quota_checks.py");
    configs(&broker, slow, &["--alter", "--delete-config", "producer_byte_rate,consumer_byte_rate"]);
    assert!(!configs(&broker, slow, &["--describe"]).contains("byte_rate"));
    configs(&broker, busy, &["--alter", "--delete-config", "request_percentage"]);
}

#[test]
fn serial_mutations_over_quota_are_rejected() {
    let _lock = crate::serial::lock();
    if kafka_tools().is_none() {
        return;
    }
    let broker = Broker::start(&[]);
    let create = |name: &str| {
        let topic = format!("{name}-{}", std::process::id());
        tool(&broker, TOPICS, &["--create", "--topic", &topic, "--partitions", "20"])
    };
    // The client ID that kafka-topics uses.
    let admin = ["clients", "adminclient-1"];
    configs(&broker, admin, &["--alter", "--add-config", "controller_mutation_rate=0.1"]);
    create("overdrawn").expect("creating a topic that overdraws the quota");
    let rejected = create("refused");
    assert!(!rejected.success && rejected.text().contains("quota"), "{rejected:?}");
    configs(&broker, admin, &["--alter", "--delete-config", "controller_mutation_rate"]);
    create("refused").expect("creating without a quota");
}

#[test]
fn serial_connection_creation_rate_is_enforced_per_ip() {
    let _lock = crate::serial::lock();
    if kafka_tools().is_none() {
        return;
    }
    let broker = Broker::start(&[]);
    let here = ["ips", "127.0.0.1"];
    configs(&broker, here, &["--alter", "--add-config", "connection_creation_rate=5"]);
    let connect = |_| TcpStream::connect(broker.address()).expect("connecting");
    let connections: Vec<TcpStream> = (0..100).map(connect).collect();
    // Connections over the quota are closed after a delay.
    std::thread::sleep(Duration::from_secs(3));
    let is_open = |mut connection: &TcpStream| {
        connection.set_nonblocking(true).expect("a socket");
        connection.read(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
    };
    let open = connections.iter().filter(|connection| is_open(connection)).count();
    // The quota allows a burst of ten seconds' worth.
    assert!((20..80).contains(&open), "{open} of 100 are open");
    configs(&broker, here, &["--alter", "--delete-config", "connection_creation_rate"]);
}

//! Runs a script of checks with each of confluent-kafka and kafka-python, two independent implementations of
//! the protocol.

use tidemark_tests::{Broker, full, python, run_with_registry_failover, script, script_command};

fn run_checks(name: &str, arguments: &[&str]) {
    let Some(python) = python() else { return };
    let broker = Broker::start(&[]);
    let address = broker.address();
    let arguments: Vec<&str> = [address.as_str()].iter().chain(arguments).copied().collect();
    script(&python, name, &arguments).expect(name);
}

#[test]
fn librdkafka_checks_pass() {
    run_checks("librdkafka_checks.py", &[]);
}

#[test]
fn consumers_fetch_from_the_replica_in_their_rack() {
    let Some(python) = python() else { return };
    let selector = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
    let settings = ["broker.rack=rack-{id}", &format!("replica.selector.class={selector}")];
    let Some(nodes) = Broker::start_cluster(3, &settings) else { return };
    script(&python, "closest.py", &[&nodes[0].address()]).expect("closest.py");
}

#[test]
fn serializers_work_through_the_loss_of_the_registry_leader() {
    let Some(python) = python() else { return };
    run_with_registry_failover(script_command(&python, "serializer_checks.py"));
}

#[test]
fn kafka_python_checks_pass() {
    run_checks("kafka_python_checks.py", &[]);
}

#[test]
fn bulk_data_round_trips_unchanged() {
    let megabytes = if full() { "1024" } else { "16" };
    run_checks("bulk.py", &["confluent-kafka", megabytes]);
    run_checks("bulk.py", &["kafka-python", if full() { megabytes } else { "4" }]);
}

#[test]
fn prometheus_client_parses_metrics() {
    run_checks("metrics_checks.py", &[]);
}

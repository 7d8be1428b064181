//! Runs the checks of the REST API against three nodes. librdkafka checks what REST wrote, and the reverse.
use std::process::Command;
use tidemark_tests::{Broker, SecuredCluster, python, root, run_interactive, script};

const SETTINGS: [&str; 4] = [
    "default.replication.factor=3",
    "group.initial.rebalance.delay.ms=0",
    "offsets.topic.num.partitions=3",
    "transaction.state.log.num.partitions=1",
];

fn addresses(nodes: &[Broker]) -> String {
    nodes.iter().map(Broker::address).collect::<Vec<_>>().join(",")
}

fn run_checks(names: &[&str]) {
    let Some(python) = python() else { return };
    let Some(nodes) = Broker::start_cluster(3, &SETTINGS) else { return };
    for name in names {
        script(&python, name, &[&addresses(&nodes)]).expect(name);
    }
}

#[test]
fn confluent_api_checks_pass() {
    run_checks(&["rest_confluent_checks.py", "rest_admin_checks.py"]);
}

#[test]
fn records_route_checks_pass() {
    run_checks(&["rest_records_checks.py"]);
}

#[test]
fn records_stay_in_order_and_are_written_once_when_a_node_is_killed() {
    let Some(python) = python() else { return };
    let Some(mut nodes) = Broker::start_cluster(3, &SETTINGS) else { return };
    let mut command = Command::new(python);
    command.arg("-B").arg(root().join("tests/clients/rest_failover.py")).arg(addresses(&nodes));
    assert!(run_interactive(&mut command, "kill node 3", || nodes[2].kill()));
}

#[test]
fn acls_apply_to_every_route_on_every_node() {
    let Some(python) = python() else { return };
    let Some(cluster) = SecuredCluster::start(3) else { return };
    let mut command = Command::new(python);
    command.arg("-B").arg(root().join("tests/clients/rest_security_checks.py"));
    cluster.run(command.arg(cluster.address(1, "SASL_PLAINTEXT"))).expect("rest_security_checks.py");
    cluster.assert_no_secret_logged();
}

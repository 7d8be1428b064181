//! The schema registry on real nodes: its topic, failovers, ACLs, and schema validation in produce.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;
use tidemark_tests::{Broker, SecuredCluster, python, root, script, wait_until};

/// Runs checks of `registry_checks.py` on a new broker.
fn run_checks(settings: &[&str], names: &[&str]) {
    let (Some(python), Some(broker)) = (python(), Broker::start_own(settings)) else { return };
    let output = script(&python, "registry_checks.py", &[&[&*broker.address()], names].concat());
    let report = output.expect("registry_checks.py").text();
    assert!(report.contains(&format!("\n{} passed, 0 failed", names.len())), "{report}");
}

#[test]
fn topic_is_created_adopted_and_checked() {
    run_checks(&[], &["only_a_valid_write_creates_the_topic", "client_cannot_send_the_requests_of_brokers"]);
    run_checks(&[], &["records_of_clients_are_applied_and_their_ids_are_not_reused"]);
    run_checks(&[], &["no_client_deletes_or_replaces_a_schema"]);
    run_checks(&[], &["unsuitable_topic_is_reported"]);
    run_checks(&[], &["console_reports_a_registry_that_does_not_work"]);
}

#[test]
fn incomplete_validation_is_retriable() {
    let disabled = ["tidemark.schema.registry.enable=false"];
    run_checks(&disabled, &["disabled_registry_leaves_the_topic_alone_and_skips_no_validation"]);
    run_checks(&[], &["order_is_kept_while_validation_cannot_complete"]);
}

#[test]
fn produce_validates_schemas() {
    let names = [
        "id_must_be_in_the_subject",
        "guid_header_and_strategies_select_the_schema",
        "payload_is_decoded_in_the_strict_mode",
        "transaction_with_an_invalid_record_is_aborted",
    ];
    run_checks(&["transaction.state.log.num.partitions=1", "offsets.topic.num.partitions=1"], &names);
}

#[test]
fn every_node_applies_the_acls_of_the_client() {
    let (Some(python), Some(cluster)) = (python(), SecuredCluster::start(3)) else { return };
    let mut checks = Command::new(python);
    checks.arg("-B").arg(root().join("tests/clients/registry_checks.py"));
    cluster.run(checks.args(["-", "subjects_follow_topic_acls"])).expect("registry_checks.py");
}

fn send(node: &Broker, request: &str, body: &str) -> TcpStream {
    let mut stream = TcpStream::connect(node.address()).expect("the node listens");
    let (host, length) = (node.address(), body.len());
    let headers = format!("Host: {host}\r\nContent-Type: application/json\r\nContent-Length: {length}");
    write!(stream, "{request} HTTP/1.1\r\n{headers}\r\nConnection: close\r\n\r\n{body}").expect("a request");
    stream
}

/// The body of the response.
fn receive(mut stream: TcpStream) -> String {
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("a response");
    response.split_once("\r\n\r\n").expect("a body").1.to_owned()
}

fn call(node: &Broker, request: &str) -> String {
    receive(send(node, request, ""))
}

/// Registers a schema that only this subject has, and checks its id.
fn register(node: &Broker, subject: &str, id: u32) {
    let body = format!(r#"{{"schema":"{{\"type\":\"fixed\",\"name\":\"{subject}\",\"size\":1}}"}}"#);
    let response = receive(send(node, &format!("POST /subjects/{subject}/versions"), &body));
    assert!([',', '}'].iter().any(|end| response.contains(&format!("\"id\":{id}{end}"))), "{response}");
}

fn leader(nodes: &[Broker]) -> usize {
    let has_loaded = |node: &Broker| call(node, "GET /metrics").contains("\ntidemark_registry_loaded 1");
    nodes.iter().position(has_loaded).expect("a node has loaded the registry")
}

#[test]
fn requests_survive_failovers_and_never_see_a_replaced_leader() {
    let Some(mut nodes) = Broker::start_cluster(3, &["broker.session.timeout.ms=3000"]) else { return };
    for (at, subject) in ["a", "b", "c"].into_iter().enumerate() {
        register(&nodes[at], subject, at as u32 + 1);
        assert!(call(&nodes[(at + 1) % 3], "GET /subjects").contains(&format!("\"{subject}\"")));
    }

    // The request waits in the socket of a leader that is replaced meanwhile.
    let paused = leader(&nodes);
    nodes[paused].pause();
    register(&nodes[(paused + 1) % 3], "d", 4);
    let waiting = send(&nodes[paused], "GET /subjects", "");
    nodes[paused].resume();
    assert_eq!(receive(waiting), r#"["a","b","c","d"]"#);

    assert!(nodes.iter().all(|node| call(node, "GET /schemas/ids/1").contains("fixed")));
    assert_eq!(call(&nodes[0], "DELETE /subjects/a"), "[1]");
    assert_eq!(call(&nodes[0], "DELETE /subjects/a?permanent=true"), "[1]");
    let is_deleted = |node: &Broker| call(node, "GET /schemas/ids/1").contains("40403");
    assert!(is_deleted(&nodes[0]));
    wait_until("all caches notice the delete", || nodes.iter().all(is_deleted));

    let killed = leader(&nodes);
    nodes[killed].kill();
    register(&nodes[(killed + 1) % 3], "e", 5);
    assert_eq!(call(&nodes[(killed + 2) % 3], "GET /subjects"), r#"["b","c","d","e"]"#);
}

//! Tests dedicated roles: a controller-only node and a broker-only node.

use launcher::{Node, Program, settings};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::PathBuf;
use std::time::Duration;
use tidemark_tests::{binary, directory, free_port, kafka_tools, kcat, run, wait_until};

/// Formats a directory and starts a node on it.
fn start(data: PathBuf, port: u16, settings: Vec<String>) -> Node {
    let mut node = Node::new(Program::TidemarkWithFile(binary().to_owned()), data, port, settings);
    node.format(&[]).and_then(|()| node.start()).expect("starting");
    node
}

/// Sends an HTTP GET request to a node and returns the response.
fn http_get(port: u16, path: &str) -> String {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).expect("connecting to the node");
    stream.set_read_timeout(Some(Duration::from_secs(10))).expect("a nonzero timeout");
    write!(stream, "GET {path} HTTP/1.1\r\n\r\n").expect("sending the request");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("reading the response");
    response
}

#[test]
fn serial_separate_controller_and_broker_serve_clients() {
    let _lock = crate::serial::lock();
    if tidemark_tests::Broker::skips_own() || kcat("", &[]).is_none() {
        return;
    }
    let (controllers, clients) = (free_port(), free_port());
    let dir = directory();
    let mut controller =
        start(dir.path().join("controller"), controllers, settings::only_controller(1, controllers));
    let mut settings = settings::loopback_member(2, clients, &[controllers]);
    settings.retain(|setting| !settings::KAFKA_DEFAULTS.contains(&setting.as_str()));
    let mut broker = start(dir.path().join("broker"), clients, settings);
    let address = format!("127.0.0.1:{clients}");
    // kcat exits if its first connection is refused.
    broker.wait_until_listening().expect("starting");
    let write = ["-P", "-t", "apart", "-p", "0", "-X", "message.timeout.ms=30000"];
    run(&mut kcat(&address, &write).expect("checked earlier"), b"far\n").expect("kcat");
    let read = ["-C", "-t", "apart", "-p", "0", "-e", "-q"];
    let read = run(&mut kcat(&address, &read).expect("checked earlier"), b"").expect("kcat");
    assert_eq!(read.text(), "far\n");
    for port in [controllers, clients] {
        for path in ["/ready", "/caught-up"] {
            assert!(http_get(port, path).starts_with("HTTP/1.1 200"), "{path} on port {port}");
        }
    }
    if let Some(mut describe) = kafka_tools() {
        // Admin clients may connect to controllers directly (KIP-919).
        describe.arg("org.apache.kafka.tools.MetadataQuorumCommand");
        let at = format!("127.0.0.1:{controllers}");
        describe.args(["--bootstrap-controller", &at, "describe", "--status"]);
        let status = run(&mut describe, b"").expect("describing the quorum").text();
        assert!(status.contains("LeaderId:               1\n"), "{status}");
    }
    broker.stop().expect("stopping");
    controller.stop().expect("stopping");
}

#[test]
fn broker_without_controller_logs_it_and_is_not_ready() {
    if tidemark_tests::Broker::skips_own() {
        return;
    }
    let (controllers, clients) = (free_port(), free_port());
    let dir = directory();
    let settings = settings::loopback_member(2, clients, &[controllers]);
    let mut broker = start(dir.path().join("broker"), clients, settings);
    wait_until("the broker logs the missing controller", || {
        broker.output().contains("a majority of the controllers must be running")
    });
    // The broker is live, so a supervisor should not restart it, but it is not ready.
    assert!(http_get(clients, "/health").starts_with("HTTP/1.1 200"));
    let ready = http_get(clients, "/ready");
    assert!(ready.starts_with("HTTP/1.1 503") && ready.contains("no active controller"), "{ready}");
    broker.stop().expect("stopping");
}

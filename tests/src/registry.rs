//! Runs a stock serializer against three nodes, and kills the node that leads `_schemas` halfway.
//!
//! The programs in the three languages make the same checks with the schemas in `tests/clients/schemas.json`.
//! For each of Avro, JSON Schema and Protobuf, a program:
//!
//! 1. registers a schema with a reference, and produces to a topic whose leader validates each payload;
//! 2. after the kill, registers a second version and produces with it;
//! 3. sees an incompatible version rejected, with the name of the field;
//! 4. consumes the records of both versions, with a registry client that has cached nothing.
//!
//! The registry clients do not retry. They only move on to the next node, which must serve the request even
//! during the failover.

use crate::broker::Broker;
use crate::tools::{kcat, root, run, run_interactive};
use std::process::Command;

/// Runs `program` with the nodes' addresses and the path of the schemas, and panics if it fails. The program
/// prints `kill` to request the kill, and reads a line when the process has ended.
pub fn run_with_registry_failover(mut program: Command) {
    let Some(mut nodes) = Broker::start_cluster(3, &["min.insync.replicas=2"]) else { return };
    let addresses = nodes.iter().map(Broker::address).collect::<Vec<_>>().join(",");
    let Some(mut list) = kcat(&addresses, &["-L", "-t", "_schemas"]) else { return };
    program.arg(&addresses).arg(root().join("tests").join("clients").join("schemas.json"));
    let mut killed = None;
    let passed = run_interactive(&mut program, "kill", || {
        let metadata = run(&mut list, b"").expect("kcat -L").text();
        let leader = metadata.split("partition 0, leader ").nth(1).and_then(|rest| rest.split(',').next());
        let leader: usize = leader.and_then(|id| id.parse().ok()).expect("_schemas has a leader");
        nodes[leader - 1].kill();
        println!("  killed node {leader}");
        killed = Some(leader);
    });
    let logs = || nodes.iter().map(Broker::output).collect::<Vec<_>>().join("\n");
    assert!(passed, "the checks failed; the killed node is {killed:?}:\n{}", logs());
    assert!(killed.is_some(), "the program did not request the kill");
}

//! Starts the binary on data directories that release c6f19e4 wrote, and reads everything back.
//!
//! The fixtures are in `tests/testdata/format-1`. `generate.py` there made them, and `verify.py` compares a
//! running cluster with a fixture's manifest. The recorded boot id is all zeros, so the nodes of a killed
//! fixture recover as they do after a reboot.

use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;
use tidemark_tests::{Broker, directory, java_transactions, kafka_tools, python, root, run};

fn testdata(name: &str) -> PathBuf {
    root().join("tests").join("testdata").join("format-1").join(name)
}

/// Starts the nodes on free ports and on the directories `node-1`, `node-2`, ... in `data`.
fn start(data: &Path, count: usize) -> Option<Vec<Broker>> {
    let properties = std::fs::read_to_string(testdata("node.properties")).expect("reading node.properties");
    let mut settings: Vec<&str> =
        properties.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).collect();
    let name = if count == 1 { "node-1" } else { "node-{id}" };
    let log_dirs = format!("log.dirs={}", data.join(name).display());
    settings.push(&log_dirs);
    if count == 1 {
        return Broker::start_own(&settings).map(|node| vec![node]);
    }
    // Override the id that `start_cluster` sets. A node refuses to start if it reads another id from disk.
    settings.push("tidemark.cluster.id=dGlkZW1hcmstZm9ybWF0MQ");
    Broker::start_cluster(count, &settings)
}

/// A `verify.py` command that compares the nodes with a manifest.
fn verify(python: &Path, manifest: &Path, nodes: &[Broker]) -> Command {
    let mut command = Command::new(python);
    command.arg("-B").arg(testdata("verify.py")).arg(manifest).args(nodes.iter().map(Broker::address));
    command
}

/// Applies `action` to all nodes at once, because a node needs a quorum to start serving.
fn on_all(nodes: &mut [Broker], action: fn(&mut Broker)) {
    std::thread::scope(|scope| {
        for node in nodes {
            scope.spawn(move || action(node));
        }
    });
}

/// Extracts a fixture into a new directory.
fn extract(fixture: &str) -> TempDir {
    let (data, archive) = (directory(), testdata(&format!("{fixture}.tar.gz")));
    run(Command::new("tar").arg("-xzf").arg(archive).arg("-C").arg(data.path()), b"").expect("tar");
    data
}

/// Reads a fixture back, writes more, restarts all nodes and reads again.
fn check_upgrade(fixture: &str, count: usize) {
    let Some(python) = python() else { return };
    let data = extract(fixture);
    let Some(mut nodes) = start(data.path(), count) else { return };

    let (stored, extended) = (testdata(&format!("{fixture}.json")), data.path().join("extended.json"));
    run(verify(&python, &stored, &nodes).arg("--write-more").arg(&extended), b"")
        .expect("verifying after the upgrade");

    on_all(&mut nodes, Broker::stop);
    on_all(&mut nodes, Broker::restart);
    run(&mut verify(&python, &extended, &nodes), b"").expect("verifying after the restart");
}

#[test]
fn one_stopped_node_keeps_its_data() {
    check_upgrade("one-node-stopped", 1);
}

#[test]
fn one_killed_node_keeps_its_data() {
    check_upgrade("one-node-killed", 1);
}

#[test]
fn three_stopped_nodes_keep_their_data() {
    check_upgrade("three-nodes-stopped", 3);
}

#[test]
fn three_killed_nodes_keep_their_data() {
    check_upgrade("three-nodes-killed", 3);
}

fn raise_transaction_version() -> Option<()> {
    let data = extract("three-nodes-stopped");
    let nodes = start(data.path(), 3)?;
    let address = nodes[0].address();
    run(&mut java_transactions(&address, &["checks", "0"])?, b"").expect("transactions at level 0");
    let mut features = kafka_tools()?;
    features.args(["org.apache.kafka.tools.FeatureCommand", "--bootstrap-server", &address]);
    run(features.args(["upgrade", "--feature", "transaction.version=2"]), b"").expect("kafka-features");
    run(&mut java_transactions(&address, &["checks", "2"])?, b"").expect("transactions at level 2");
    Some(())
}

#[test]
fn serial_upgraded_cluster_has_transactions_before_and_after_kafka_features() {
    let _lock = crate::serial::lock();
    let _ = raise_transaction_version();
}

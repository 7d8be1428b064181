//! Starts the binary on data directories that earlier releases wrote, and reads everything back.
//!
//! Release c6f19e4 wrote the fixtures in `tests/testdata/format-1`, 8c868d33 those in `format-2`, 7257aa88
//! those in `format-2.1`, f3398f3e those in `format-2.5`, and 23f74bbc those in `format-2.8`. `generate.py`
//! in `tests/released` made them, and `verify.py` compares a running cluster with a fixture's manifest. The
//! recorded boot id is all zeros, so the nodes of a killed fixture recover as they do after a reboot. In a
//! `power-loss` fixture, the last acknowledged records are only in the journal.

use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;
use tidemark_tests::{Broker, directory, java_transactions, kafka_tools, python, root, run};

fn testdata(format: &str, name: &str) -> PathBuf {
    root().join("tests").join("testdata").join(format!("format-{format}")).join(name)
}

/// Starts the nodes on free ports and on the directories `node-1`, `node-2`, ... in `data`.
fn start(format: &str, data: &Path, count: usize) -> Option<Vec<Broker>> {
    let properties =
        std::fs::read_to_string(testdata(format, "node.properties")).expect("reading node.properties");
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
    command.arg("-B").arg(root().join("tests/released/verify.py"));
    command.arg(manifest).args(nodes.iter().map(Broker::address));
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
fn extract(format: &str, fixture: &str) -> TempDir {
    let (data, archive) = (directory(), testdata(format, &format!("{fixture}.tar.gz")));
    run(Command::new("tar").arg("-xzf").arg(archive).arg("-C").arg(data.path()), b"").expect("tar");
    data
}

/// Reads a fixture back, writes more, restarts all nodes and reads again.
fn check_upgrade(format: &str, fixture: &str, count: usize) {
    let Some(python) = python() else { return };
    let data = extract(format, fixture);
    let Some(mut nodes) = start(format, data.path(), count) else { return };

    let (stored, extended) =
        (testdata(format, &format!("{fixture}.json")), data.path().join("extended.json"));
    run(verify(&python, &stored, &nodes).arg("--write-more").arg(&extended), b"")
        .expect("verifying after the upgrade");

    on_all(&mut nodes, Broker::stop);
    on_all(&mut nodes, Broker::restart);
    run(&mut verify(&python, &extended, &nodes), b"").expect("verifying after the restart");
}

#[test]
fn one_stopped_node_keeps_its_data() {
    check_upgrade("1", "one-node-stopped", 1);
}

#[test]
fn one_killed_node_keeps_its_data() {
    check_upgrade("1", "one-node-killed", 1);
}

#[test]
fn three_stopped_nodes_keep_their_data() {
    check_upgrade("1", "three-nodes-stopped", 3);
}

#[test]
fn three_killed_nodes_keep_their_data() {
    check_upgrade("1", "three-nodes-killed", 3);
}

#[test]
fn format_2_opens_on_one_node_after_a_clean_shutdown() {
    check_upgrade("2", "one-node-stopped", 1);
}

#[test]
fn format_2_opens_on_one_node_after_a_kill() {
    check_upgrade("2", "one-node-killed", 1);
}

#[test]
fn format_2_opens_on_one_node_after_a_power_loss() {
    check_upgrade("2", "one-node-power-loss", 1);
}

#[test]
fn format_2_opens_on_three_nodes_after_a_clean_shutdown() {
    check_upgrade("2", "three-nodes-stopped", 3);
}

#[test]
fn format_2_opens_on_three_nodes_after_a_kill() {
    check_upgrade("2", "three-nodes-killed", 3);
}

#[test]
fn format_2_opens_on_three_nodes_after_a_power_loss() {
    check_upgrade("2", "three-nodes-power-loss", 3);
}

#[test]
fn format_2_1_opens_on_one_node_after_a_kill() {
    check_upgrade("2.1", "one-node-killed", 1);
}

#[test]
fn format_2_1_opens_on_one_node_after_a_power_loss() {
    check_upgrade("2.1", "one-node-power-loss", 1);
}

#[test]
fn format_2_1_opens_on_three_nodes_after_a_kill() {
    check_upgrade("2.1", "three-nodes-killed", 3);
}

#[test]
fn format_2_1_opens_on_three_nodes_after_a_power_loss() {
    check_upgrade("2.1", "three-nodes-power-loss", 3);
}

#[test]
fn format_2_5_opens_on_one_node_after_a_clean_shutdown() {
    check_upgrade("2.5", "one-node-stopped", 1);
}

#[test]
fn format_2_5_opens_on_one_node_after_a_kill() {
    check_upgrade("2.5", "one-node-killed", 1);
}

#[test]
fn format_2_5_opens_on_one_node_after_a_power_loss() {
    check_upgrade("2.5", "one-node-power-loss", 1);
}

#[test]
fn format_2_5_opens_on_three_nodes_after_a_clean_shutdown() {
    check_upgrade("2.5", "three-nodes-stopped", 3);
}

#[test]
fn format_2_5_opens_on_three_nodes_after_a_kill() {
    check_upgrade("2.5", "three-nodes-killed", 3);
}

#[test]
fn format_2_5_opens_on_three_nodes_after_a_power_loss() {
    check_upgrade("2.5", "three-nodes-power-loss", 3);
}

#[test]
fn format_2_8_opens_on_one_node_after_a_clean_shutdown() {
    check_upgrade("2.8", "one-node-stopped", 1);
}

#[test]
fn format_2_8_opens_on_one_node_after_a_kill() {
    check_upgrade("2.8", "one-node-killed", 1);
}

#[test]
fn format_2_8_opens_on_one_node_after_a_power_loss() {
    check_upgrade("2.8", "one-node-power-loss", 1);
}

#[test]
fn format_2_8_opens_on_three_nodes_after_a_clean_shutdown() {
    check_upgrade("2.8", "three-nodes-stopped", 3);
}

#[test]
fn format_2_8_opens_on_three_nodes_after_a_kill() {
    check_upgrade("2.8", "three-nodes-killed", 3);
}

#[test]
fn format_2_8_opens_on_three_nodes_after_a_power_loss() {
    check_upgrade("2.8", "three-nodes-power-loss", 3);
}

/// Only the journal's manifest shows that the removed file had records.
#[test]
fn format_2_1_without_its_journal_file_keeps_its_logs_closed() {
    let data = extract("2.1", "one-node-power-loss");
    let node = data.path().join("node-1");
    for entry in std::fs::read_dir(&node).expect("listing the fixture") {
        let path = entry.expect("listing the fixture").path();
        if path.extension().is_some_and(|extension| extension == "journal") {
            std::fs::remove_file(path).expect("removing the journal");
        }
    }
    let Some(nodes) = start("2.1", data.path(), 1) else { return };
    let is_leaderless = (0..600).any(|_| {
        std::thread::sleep(std::time::Duration::from_millis(100));
        nodes[0].output().contains("cannot elect a leader")
    });
    let printed = nodes[0].output();
    assert!(is_leaderless && printed.contains("accept-journal-loss"), "{printed}");
}

fn raise_transaction_version() -> Option<()> {
    let data = extract("1", "three-nodes-stopped");
    let nodes = start("1", data.path(), 3)?;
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

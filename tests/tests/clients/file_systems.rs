//! Tests the broker, and the assumptions of the simulated disk, on real ext4 and XFS file systems.
//!
//! The scripts in `tests/file-systems` mount the file systems, start the brokers and check the records.

use tidemark_tests::{Broker, binary, file_system_script, free_port, full, has_xfs, root, run};

fn inject(fault: &str, options: &[&str]) {
    if Broker::skips_own() {
        return;
    }
    let Some(mut script) = file_system_script("faults.py") else { return };
    script.arg(fault).arg("--binary").arg(binary()).args(["--port", &free_port().to_string()]);
    println!("{}", run(script.args(options), b"").expect(fault).text());
}

/// Runs one round of `cargo xtask chaos disks`.
fn chaos_round(faults: &str, file_system: &str, shards: &str, nodes: &str) {
    if Broker::skips_own() {
        return;
    }
    let Some(mut script) = file_system_script("chaos.py") else { return };
    script.arg("--binary").arg(binary()).arg("--keep").arg(root().join("target").join("chaos-disks"));
    script.args(["--seed", "1", "--rate", "256", "--fault", faults]);
    script.args(["--file-system", file_system, "--shards", shards, "--nodes", nodes]);
    println!("{}", run(&mut script, b"").expect("chaos.py").text());
}

#[test]
fn single_node_with_64_shards_recovers_from_each_fault_of_ext4() {
    chaos_round("all", "ext4", "64", "1");
}

#[test]
fn three_nodes_recover_and_repair_replicas_on_xfs() {
    if has_xfs() {
        chaos_round("writeback-errors,no-space,power-cut,segment-bit,journal-bit", "xfs", "2", "3");
    }
}

#[test]
fn kernel_behaves_as_the_simulated_disk_assumes() {
    for file_system in ["ext4"].into_iter().chain(has_xfs().then_some("xfs")) {
        let Some(mut script) = file_system_script("assumptions.py") else { return };
        println!("{}", run(script.arg(file_system), b"").expect(file_system).text());
    }
}

#[test]
fn power_cuts_and_kills_lose_no_acknowledged_record() {
    inject("power-cuts", &["--rounds", if full() { "60" } else { "12" }]);
}

#[test]
fn frozen_file_system_delays_only_produce_requests() {
    inject("frozen", &[]);
}

#[test]
fn disk_that_fills_under_buffered_appends_loses_no_acknowledged_record() {
    inject("full-disk", &[]);
}

#[test]
fn many_shards_stay_within_the_limit_on_open_files() {
    inject("many-shards", &[]);
}

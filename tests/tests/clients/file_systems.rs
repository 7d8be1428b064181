//! Tests the broker, and the assumptions of the simulated disk, on real ext4 and XFS file systems.
//!
//! The scripts in `tests/file-systems` mount the file systems, start the brokers and check the records.

use tidemark_tests::{Broker, binary, file_system_script, free_port, full, has_fuse, has_xfs, run};

fn inject(fault: &str, options: &[&str]) {
    if Broker::skips_own() {
        return;
    }
    let Some(mut script) = file_system_script("faults.py") else { return };
    script.arg(fault).arg("--binary").arg(binary()).args(["--port", &free_port().to_string()]);
    println!("{}", run(script.args(options), b"").expect(fault).text());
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
fn power_cuts_that_tear_unflushed_writes_lose_no_acknowledged_record_or_commit() {
    if Broker::skips_own() || !has_fuse() {
        return;
    }
    for file_system in ["ext4"].into_iter().chain((full() && has_xfs()).then_some("xfs")) {
        let Some(mut script) = file_system_script("power_cuts.py") else { return };
        script.arg("--binary").arg(binary()).args(["--port", &free_port().to_string()]);
        script.args(["--file-system", file_system, "--cuts", if full() { "16" } else { "4" }]);
        println!("{}", run(&mut script, b"").expect(file_system).text());
    }
}

#[test]
fn failed_volume_recovers_after_a_new_mount_without_a_reboot() {
    inject("failed-volume", &[]);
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

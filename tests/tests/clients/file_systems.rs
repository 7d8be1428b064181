//! Tests the broker on a real ext4 file system that loses power, is frozen or becomes full, and with few
//! file descriptors.
//!
//! `tests/file-systems/faults.py` mounts the file system, starts the broker and checks the records.

use tidemark_tests::{Broker, binary, file_system_script, free_port, full, run};

fn inject(fault: &str, options: &[&str]) {
    if Broker::skips_own() {
        return;
    }
    let Some(mut script) = file_system_script("faults.py") else { return };
    script.arg(fault).arg("--binary").arg(binary()).args(["--port", &free_port().to_string()]);
    println!("{}", run(script.args(options), b"").expect(fault).text());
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

#[test]
fn lack_of_descriptors_is_neither_a_failed_fsync_nor_a_full_disk() {
    inject("no-descriptors", &[]);
}

//! Tests a single node whose ext4 file system is full: it reports that, restarts, deletes a topic and accepts
//! records again. `tests/file-systems/full_disk.py` has the steps.

use tidemark_tests::{Broker, binary, file_system_script, free_port, run};

fn fill_with(filler: &str) {
    if Broker::skips_own() {
        return;
    }
    let Some(mut script) = file_system_script("full_disk.py") else { return };
    script.arg(filler).arg("--binary").arg(binary()).args(["--port", &free_port().to_string()]);
    run(&mut script, b"").expect(filler);
}

#[test]
fn disk_that_records_fill_is_freed_by_a_deletion() {
    fill_with("records");
}

#[test]
fn disk_that_another_program_keeps_filling_is_freed_by_a_deletion() {
    fill_with("other-bytes");
}

#[test]
fn disk_without_inodes_allows_a_restart_and_a_deletion() {
    fill_with("other-inodes");
}

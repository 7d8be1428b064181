//! Tests the broker, and the assumptions of the simulated disk, on real ext4 and XFS file systems.
//!
//! The scripts in `tests/file-systems` mount the file systems, start the brokers and check the records.

use tidemark_tests::{Broker, binary, file_system_script, free_port, full, has_fuse, has_xfs, run};

fn inject(fault: &str, options: &[&str]) {
    run_fault("faults.py", fault, options);
}

fn storage_case(case: &str) {
    run_fault("storage_cases.py", case, &[]);
}

fn run_fault(script: &str, fault: &str, options: &[&str]) {
    if Broker::skips_own() {
        return;
    }
    let Some(mut script) = file_system_script(script) else { return };
    script.arg(fault).arg("--binary").arg(binary()).args(["--port", &free_port().to_string()]);
    println!("{}", run(script.args(options), b"").expect(fault).text());
}

fn check_assumptions(file_system: &str) {
    let Some(mut script) = file_system_script("assumptions.py") else { return };
    println!("{}", run(script.arg(file_system), b"").expect(file_system).text());
}

#[test]
fn ext4_behaves_as_the_simulated_disk_assumes() {
    check_assumptions("ext4");
}

#[test]
fn xfs_behaves_as_the_simulated_disk_assumes() {
    if has_xfs() {
        check_assumptions("xfs");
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

#[test]
fn only_replica_fails_reads_of_a_record_that_the_scrub_found_corrupt() {
    storage_case("changed-record");
}

#[test]
fn coordinator_does_not_load_a_changed_offset() {
    storage_case("changed-commit");
}

#[test]
fn active_segment_that_fills_the_disk_is_compacted() {
    storage_case("full-compacted-log");
}

#[test]
fn xfs_preallocation_does_not_count_as_used_space() {
    if has_xfs() {
        storage_case("xfs-preallocation");
    }
}

#[test]
fn disk_of_unknown_size_is_not_reported_as_full() {
    storage_case("unknown-size");
}

#[test]
fn node_starts_with_a_bad_sector_in_an_optional_file() {
    if has_fuse() {
        storage_case("unreadable-optional-files");
    }
}

#[test]
fn node_names_the_remedy_for_an_unreadable_checkpoint() {
    if has_fuse() {
        storage_case("unreadable-checkpoints");
    }
}

#[test]
fn corrupt_directory_fails_only_its_partition() {
    storage_case("corrupt-directory");
}

#[test]
fn topic_deletion_removes_a_symbolic_link() {
    storage_case("symbolic-link");
}

fn with_two_disks(case: &str) {
    if Broker::skips_own() {
        return;
    }
    let Some(mut script) = file_system_script("log_directories.py") else { return };
    script.arg(case).arg("--binary").arg(binary()).args(["--file-system", "ext4"]);
    println!("{}", run(&mut script, b"").expect(case).text());
}

#[test]
fn replaced_disk_and_moves_through_a_power_cut_lose_no_acknowledged_record() {
    with_two_disks("replace-and-move");
}

#[test]
fn full_or_frozen_log_directory_is_offline_alone_and_returns() {
    with_two_disks("full-and-frozen");
}

#[test]
fn procedures_of_the_recovery_guide_work_as_printed() {
    if Broker::skips_own() {
        return;
    }
    let Some(mut script) = file_system_script("recovery_guide.py") else { return };
    println!("{}", run(script.arg("--binary").arg(binary()), b"").expect("recovery_guide.py").text());
}

//! Tests that a child's tests, skips, CPU time and failure reach the summary.

use super::*;

fn shell(script: &str) -> StageResult {
    let directory = tempfile::tempdir().unwrap();
    run_logged("stage", Command::new("sh").args(["-c", script]), &directory.path().join("logs/stage.txt")).0
}

#[test]
fn tests_and_skips_are_counted() {
    let result = shell("echo 'test result: ok. 5 passed; 0 failed'; echo 'skipped check: no kcat'");
    assert_eq!(result.checks.tally.to_string(), "4 passed, 0 failed, 1 skipped");
    assert_eq!(result.checks.skips, ["no kcat"]);
}

#[test]
fn reported_cpu_time_is_read() {
    assert_eq!(shell("echo 'CPU milliseconds: 1250'").checks.cpu, Duration::from_millis(1250));
}

#[test]
#[cfg(target_os = "linux")]
fn cpu_time_includes_that_of_a_grandchild() {
    let before = cpu_time();
    // The kernel ends the loop after one second of CPU time.
    assert_eq!(shell("sh -c 'ulimit -t 1; while :; do :; done'; true").outcome, Ok(()));
    assert!(cpu_time() - before > Duration::from_millis(900));
}

#[test]
fn failure_has_the_last_line_and_the_exit_status() {
    assert_eq!(shell("echo one; echo two >&2; exit 3").outcome, Err("two (exit status: 3)".to_string()));
    assert_eq!(shell("true").outcome, Ok(()));
}

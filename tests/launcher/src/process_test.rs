//! Tests of the process handle, with shell scripts as nodes.

use super::*;
use tempfile::NamedTempFile;

const TIMEOUT: Duration = Duration::from_secs(60);

fn shell(script: &str, log: &NamedTempFile) -> Process {
    Process::spawn("node 1", Command::new("sh").args(["-c", script]), log.path()).unwrap()
}

#[test]
fn exit_during_the_start_is_reported_with_the_log_of_all_starts() {
    let log = NamedTempFile::new().unwrap();
    assert!(shell("echo first", &log).wait(TIMEOUT).unwrap().success());
    let mut process = shell("echo second >&2; exit 3", &log);
    let error = process.wait_until_ready(TIMEOUT, || false).unwrap_err().0;
    assert!(error.starts_with("node 1 exited unexpectedly: exit status: 3"), "{error}");
    assert!(error.ends_with("\nfirst\nsecond"), "{error}");
    assert!(process.kill().is_err());
}

#[test]
fn stop_succeeds_only_with_exit_code_0() {
    for code in [0, 1] {
        let log = NamedTempFile::new().unwrap();
        let mut process =
            shell(&format!("trap 'exit {code}' TERM; echo up; while sleep 0.01; do :; done"), &log);
        process.wait_until_ready(TIMEOUT, || read_log(log.path()) == "up\n").unwrap();
        assert_eq!(process.stop(TIMEOUT).is_ok(), code == 0);
    }
}

#[test]
fn process_that_outlives_a_timeout_is_killed_on_drop() {
    let log = NamedTempFile::new().unwrap();
    let mut process = shell("exec sleep 600", &log);
    assert!(process.wait(Duration::from_millis(10)).unwrap_err().0.contains("did not exit within 10ms"));
    let pid = Pid::from_child(&process.child);
    drop(process);
    assert!(rustix::process::test_kill_process(pid).is_err());
}

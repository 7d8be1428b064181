//! Tests that a background job runs at low priority and reports its exit status.

use super::*;

fn shell(script: &str) -> Outcome {
    std::fs::create_dir_all(cargo::target_dir()).unwrap();
    let mut command = Command::new("sh");
    command.args(["-c", script]);
    BackgroundJob::start("test", command.env("WANTED", "19"))?.wait(|_| {})
}

#[test]
fn job_reports_the_exit_status() {
    assert_eq!(shell("test $(nice) = $WANTED"), Ok(()));
    assert_eq!(shell("exit 3"), Err("exited with exit status: 3".to_string()));
}

//! Runs programs with a timeout, and kills their child processes afterwards.

use std::fs::File;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// The result of running a program.
pub(crate) struct ProcessResult {
    /// Whether it exited with code 0 before the timeout.
    pub(crate) success: bool,
    /// Its stdout and stderr.
    pub(crate) output: String,
}

/// Runs a program and kills it on timeout. Its output is saved to `file`.
pub(crate) fn run(command: &mut Command, limit: Duration, file: &Path) -> Result<ProcessResult, String> {
    let with_path = |why: std::io::Error| format!("{}: {why}", file.display());
    let output = File::create(file).map_err(with_path)?;
    let errors = output.try_clone().map_err(with_path)?;
    command.stdin(Stdio::null()).stdout(output).stderr(errors).process_group(0);
    let mut child = command.spawn().map_err(|why| format!("{command:?}: {why}"))?;
    let deadline = Instant::now() + limit;
    let mut status = None;
    while status.is_none() && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(20));
        status = child.try_wait().map_err(with_path)?;
    }
    // Kill the process group even if the program has exited, because its children may still be running.
    let group = format!("-{}", child.id());
    let _ = Command::new("kill").args(["-KILL", "--", &group]).stderr(Stdio::null()).status();
    let _ = child.wait();
    let output = std::fs::read(file).map_err(with_path)?;
    let success = status.is_some_and(|status| status.success());
    Ok(ProcessResult { success, output: String::from_utf8_lossy(&output).into_owned() })
}

/// Runs a program that must succeed and returns its stdout. The error includes the last lines of stderr.
pub(crate) fn run_checked(command: &mut Command) -> Result<String, String> {
    let output = command.stdin(Stdio::null()).output().map_err(|why| format!("{command:?}: {why}"))?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    let lines: Vec<&str> = stderr.lines().collect();
    let end = &lines[lines.len().saturating_sub(20)..];
    Err(format!("{command:?}: {}\n{}", output.status, end.join("\n")))
}

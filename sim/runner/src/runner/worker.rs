//! The worker process, which reads one scenario per line and writes one result per line.
//!
//! A broker panic aborts the process (see `main`), as in production. The parent knows which scenario the
//! worker was running.

use super::input::Input;
use super::one::{CountedResult, SeedResult, panicked};
use sim_harness::harness::Main;
use sim_scenario::scenario::Scenario;
use std::collections::VecDeque;
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::JoinHandle;
use std::time::Duration;

/// Real-time limit after which a seed is considered hung.
pub const SEED_MAX: Duration = Duration::from_secs(600);
/// The real-time limit for a seed of a heavy scenario.
pub const HEAVY_SEED_MAX: Duration = Duration::from_secs(7200);
/// Prefix of the violation message for a hung seed.
pub const HANGS: &str = "hangs";
/// Number of trailing lines of a worker's stderr that a report includes.
const STDERR_LINES_MAX: usize = 12;
/// Lines that may wait for the reader. Beyond this the child blocks.
const QUEUED_LINES_MAX: usize = 4096;
/// Number of trailing lines of the child's stderr in which to look for the panic's message.
const KEPT_LINES_MAX: usize = 200;

/// The main loop of the `worker` command.
pub fn serve(broker: Main) -> Result<(), String> {
    for line in std::io::stdin().lines() {
        let line = line.map_err(|e| e.to_string())?;
        let ran = Input::from_line(&line)?.run(broker);
        let mut out = std::io::stdout().lock();
        let text = serde_json::to_string(&ran).expect("a result is plain data");
        writeln!(out, "{text}").and_then(|()| out.flush()).map_err(|e| e.to_string())?;
    }
    Ok(())
}

/// The parent's handle to a worker process, which is restarted if it dies.
pub struct Worker {
    process: Option<Process>,
    /// Whether every scenario gets a process of its own.
    fresh: bool,
    working_dir: PathBuf,
}

impl Worker {
    /// A worker that starts a new process for each scenario, so that no state carries over.
    pub fn fresh() -> Worker {
        Worker::fresh_in(Path::new("."))
    }

    /// Like [`Worker::fresh`], with this working directory.
    pub(super) fn fresh_in(working_dir: &Path) -> Worker {
        Worker { process: None, fresh: true, working_dir: working_dir.to_owned() }
    }

    /// A worker that reuses one process, with a thread per scenario. State that leaks between scenarios
    /// changes the hash. So does a use of the working directory, which differs from a fresh worker's.
    pub fn long_lived() -> Worker {
        Worker { process: None, fresh: false, working_dir: "/".into() }
    }

    /// Runs a scenario with the timeout [`SEED_MAX`].
    pub fn run(&mut self, scenario: &Scenario) -> Result<SeedResult, String> {
        self.run_with_timeout(scenario, SEED_MAX)
    }

    /// Runs a scenario in the worker. A crash or timeout of the worker becomes a violation.
    pub fn run_with_timeout(&mut self, scenario: &Scenario, timeout: Duration) -> Result<SeedResult, String> {
        Ok(self.run_counted(&scenario.clone().into(), timeout)?.result)
    }

    /// Like [`Worker::run_with_timeout`], with the counts of the run.
    pub(super) fn run_counted(&mut self, input: &Input, timeout: Duration) -> Result<CountedResult, String> {
        let mut process = match self.process.take() {
            Some(process) => process,
            None => Process::start("worker", &self.working_dir, |_| {})?,
        };
        let sent = writeln!(process.child.stdin.as_mut().expect("piped"), "{}", input.to_line());
        let sent = sent.map_err(|_| RecvTimeoutError::Disconnected);
        let what = match sent.and_then(|()| process.stdout.recv_timeout(timeout)) {
            Ok(line) => {
                self.process = (!self.fresh).then_some(process);
                return serde_json::from_str(&line)
                    .map_err(|e| format!("invalid result from worker: {line:?}: {e}"));
            }
            Err(RecvTimeoutError::Timeout) => format!("{HANGS}: more than {} s", timeout.as_secs()),
            Err(RecvTimeoutError::Disconnected) => {
                let (exit, stderr) = process.wait();
                format!("{exit}: {}", cause_of_exit(&stderr))
            }
        };
        let violations = vec![panicked(what)];
        Ok(SeedResult { violations, ..input.empty_result() }.into())
    }
}

/// A child process of the simulator. Dropping it kills the process.
pub(super) struct Process {
    pub(super) child: Child,
    pub(super) stdout: mpsc::Receiver<String>,
    stderr: Option<JoinHandle<Vec<String>>>,
}

impl Process {
    /// Runs a command of the simulator. `on_stderr` receives each line of its stderr.
    pub(super) fn start(
        command: &str,
        working_dir: impl AsRef<Path>,
        on_stderr: fn(&str),
    ) -> Result<Process, String> {
        let failed = |e| format!("cannot start a worker: {e}");
        let mut own = Command::new(std::env::current_exe().map_err(failed)?);
        own.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = own.arg(command).current_dir(working_dir).spawn().map_err(failed)?;
        let (stdout, stderr) = (child.stdout.take().expect("piped"), child.stderr.take().expect("piped"));
        let (sender, lines) = mpsc::sync_channel(QUEUED_LINES_MAX);
        std::thread::spawn(move || {
            BufReader::new(stdout).lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        let stderr = std::thread::spawn(move || {
            let mut tail = VecDeque::new();
            for line in BufReader::new(stderr).split(b'\n').map_while(Result::ok) {
                let line = String::from_utf8_lossy(&line).into_owned();
                on_stderr(&line);
                if tail.len() == KEPT_LINES_MAX {
                    tail.pop_front();
                }
                tail.push_back(line);
            }
            tail.into()
        });
        Ok(Process { child, stdout: lines, stderr: Some(stderr) })
    }

    /// Waits for a process that has closed its output. Returns a text with its exit status, and the last
    /// lines of its stderr.
    pub(super) fn wait(&mut self) -> (String, Vec<String>) {
        let status = self.child.wait().map_or_else(|e| e.to_string(), |status| status.to_string());
        let stderr = self.stderr.take().and_then(|thread| thread.join().ok()).unwrap_or_default();
        (format!("the process died ({status})"), stderr)
    }
}

/// The panic's message, which a backtrace may follow, or else the last lines.
pub(super) fn cause_of_exit(stderr: &[String]) -> String {
    let last_lines = || stderr[stderr.len().saturating_sub(STDERR_LINES_MAX)..].join(" | ");
    super::traces::panic_message(stderr).unwrap_or_else(last_lines)
}

impl Drop for Process {
    fn drop(&mut self) {
        // Either call may fail if the process has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

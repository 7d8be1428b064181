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
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError, mpsc};
use std::time::Duration;

/// Real-time limit after which a seed is considered hung.
pub const SEED_MAX: Duration = Duration::from_secs(600);
/// The real-time limit for a seed of a heavy scenario.
pub const HEAVY_SEED_MAX: Duration = Duration::from_secs(7200);
/// Prefix of the violation message for a hung seed.
pub const HANGS: &str = "hangs";
/// Number of trailing lines of a worker's stderr that a report includes.
const STDERR_LINES_MAX: usize = 12;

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
}

struct Process {
    child: Child,
    stdin: ChildStdin,
    results: mpsc::Receiver<String>,
    stderr_tail: Arc<Mutex<VecDeque<String>>>,
}

impl Worker {
    /// A worker that starts a new process for each scenario, so that no state carries over.
    pub fn fresh() -> Worker {
        Worker { process: None, fresh: true }
    }

    /// A worker that reuses one process, with a thread per scenario. State that leaks between scenarios
    /// changes the hash. So does a use of the working directory, which differs from a fresh worker's.
    pub fn long_lived() -> Worker {
        Worker { process: None, fresh: false }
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
            None => Process::start(if self.fresh { "." } else { "/" })?,
        };
        let line = input.to_line();
        let sent = writeln!(process.stdin, "{line}").and_then(|()| process.stdin.flush());
        let result = match sent {
            Ok(()) => process.results.recv_timeout(timeout),
            Err(_) => Err(mpsc::RecvTimeoutError::Disconnected),
        };
        let what = match result {
            Ok(line) => {
                if self.fresh {
                    process.end();
                } else {
                    self.process = Some(process);
                }
                return serde_json::from_str(&line)
                    .map_err(|e| format!("invalid result from worker: {line:?}: {e}"));
            }
            Err(mpsc::RecvTimeoutError::Timeout) => {
                format!("{HANGS}: more than {} s", timeout.as_secs())
            }
            Err(mpsc::RecvTimeoutError::Disconnected) => process.describe_exit(),
        };
        process.end();
        let violations = vec![panicked(what)];
        Ok(SeedResult { violations, ..input.empty_result() }.into())
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        if let Some(process) = self.process.take() {
            process.end();
        }
    }
}

impl Process {
    fn start(working_dir: &str) -> Result<Process, String> {
        let own = std::env::current_exe().map_err(|e| e.to_string())?;
        let mut child = Command::new(own)
            .arg("worker")
            .current_dir(working_dir)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .map_err(|e| format!("cannot start a worker: {e}"))?;
        let stdin = child.stdin.take().expect("piped");
        let stdout = child.stdout.take().expect("piped");
        let stderr = child.stderr.take().expect("piped");
        let stderr_tail = Arc::new(Mutex::new(VecDeque::new()));
        let tail = stderr_tail.clone();
        std::thread::spawn(move || {
            for line in BufReader::new(stderr).lines().map_while(Result::ok) {
                let mut tail = tail.lock().unwrap_or_else(PoisonError::into_inner);
                tail.push_back(line);
                if tail.len() > STDERR_LINES_MAX {
                    tail.pop_front();
                }
            }
        });
        Ok(Process { child, stdin, results: lines(stdout), stderr_tail })
    }

    /// Describes a dead worker: its exit status and last lines of stderr.
    fn describe_exit(&mut self) -> String {
        let status = self.child.wait().map_or_else(|e| e.to_string(), |status| status.to_string());
        // Give the stderr thread time to read the last lines.
        std::thread::sleep(Duration::from_millis(50));
        let words = self.stderr_tail.lock().unwrap_or_else(PoisonError::into_inner);
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        format!("the process died ({status}): {}", words.join(" | "))
    }

    fn end(mut self) {
        drop(self.stdin);
        // Either call may fail if the process has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn lines(stdout: ChildStdout) -> mpsc::Receiver<String> {
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || {
        for line in BufReader::new(stdout).lines().map_while(Result::ok) {
            if sender.send(line).is_err() {
                return;
            }
        }
    });
    receiver
}

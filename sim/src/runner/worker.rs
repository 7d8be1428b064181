//! The worker process, which reads one scenario per line and writes one result per line.
//!
//! A broker panic aborts the process (see `main`), as in production. The parent knows which scenario the
//! worker was running.

use super::one::{self, Ran, panicked};
use crate::scenario::Scenario;
use std::collections::VecDeque;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::mpsc;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// Real-time limit after which a seed is considered hung.
pub const SEED_MAX: Duration = Duration::from_secs(600);
/// The real-time limit for a seed of a heavy scenario.
pub const HEAVY_SEED_MAX: Duration = Duration::from_secs(7200);
/// Prefix of the violation message for a hung seed.
pub const HANGS: &str = "hangs";
/// Enlarges glibc's per-thread cache from its default of 7 chunks per size, because a simulated cluster frees
/// and reallocates hundreds at a time. Other allocators ignore the variable.
const ALLOCATOR: (&str, &str) = ("GLIBC_TUNABLES", "glibc.malloc.tcache_count=1000");
/// Number of trailing lines of a worker's stderr that a report includes.
const LAST_WORDS_MAX: usize = 12;

/// The main loop of the `worker` command.
pub fn serve() -> Result<(), String> {
    for line in std::io::stdin().lines() {
        let line = line.map_err(|e| e.to_string())?;
        let scenario = Scenario::from_json(&line)?;
        let ran = one::run(&scenario, None);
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
    /// The real-time limit of one scenario.
    longest: Duration,
}

struct Process {
    child: Child,
    stdin: ChildStdin,
    results: mpsc::Receiver<String>,
    last_words: Arc<Mutex<VecDeque<String>>>,
}

impl Worker {
    /// A worker that starts a new process for each scenario, so that no state carries over.
    pub fn fresh() -> Worker {
        Worker { process: None, fresh: true, longest: SEED_MAX }
    }

    /// A worker that reuses one process, with a thread per scenario. State that leaks between scenarios
    /// changes the hash.
    pub fn lasting() -> Worker {
        Worker { process: None, fresh: false, longest: SEED_MAX }
    }

    /// Sets the real-time limit of one scenario.
    pub fn within(mut self, longest: Duration) -> Worker {
        self.longest = longest;
        self
    }

    /// Runs a scenario in the worker. A crash or timeout of the worker becomes a violation.
    pub fn run(&mut self, scenario: &Scenario) -> Result<Ran, String> {
        let mut process = match self.process.take() {
            Some(process) => process,
            None => Process::start()?,
        };
        let line = serde_json::to_string(scenario).expect("a scenario is plain data");
        let sent = writeln!(process.stdin, "{line}").and_then(|()| process.stdin.flush());
        let result = match sent {
            Ok(()) => process.results.recv_timeout(self.longest),
            Err(_) => Err(mpsc::RecvTimeoutError::Disconnected),
        };
        let what = match result {
            Ok(line) => {
                if self.fresh {
                    process.end();
                } else {
                    self.process = Some(process);
                }
                return serde_json::from_str(&line).map_err(|e| format!("a worker says {line:?}: {e}"));
            }
            Err(mpsc::RecvTimeoutError::Timeout) => {
                format!("{HANGS}: more than {} s", self.longest.as_secs())
            }
            Err(mpsc::RecvTimeoutError::Disconnected) => process.death(),
        };
        process.end();
        let violations = vec![panicked(what)];
        Ok(Ran { violations, ..Ran::of(scenario.name.clone(), scenario.seed) })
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
    fn start() -> Result<Process, String> {
        let own = std::env::current_exe().map_err(|e| e.to_string())?;
        let mut child = Command::new(own)
            .arg("worker")
            .env(ALLOCATOR.0, ALLOCATOR.1)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .map_err(|e| format!("a worker can't be started: {e}"))?;
        let stdin = child.stdin.take().expect("piped");
        let stdout = child.stdout.take().expect("piped");
        let stderr = child.stderr.take().expect("piped");
        let last_words = Arc::new(Mutex::new(VecDeque::new()));
        let heard = last_words.clone();
        std::thread::spawn(move || {
            for line in BufReader::new(stderr).lines().map_while(Result::ok) {
                let mut heard = heard.lock().unwrap_or_else(PoisonError::into_inner);
                heard.push_back(line);
                if heard.len() > LAST_WORDS_MAX {
                    heard.pop_front();
                }
            }
        });
        Ok(Process { child, stdin, results: lines(stdout), last_words })
    }

    /// Describes a dead worker: its exit status and last lines of stderr.
    fn death(&mut self) -> String {
        let status = self.child.wait().map_or_else(|e| e.to_string(), |status| status.to_string());
        // Give the stderr thread time to read the last lines.
        std::thread::sleep(Duration::from_millis(50));
        let words = self.last_words.lock().unwrap_or_else(PoisonError::into_inner);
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

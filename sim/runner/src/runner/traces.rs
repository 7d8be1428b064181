//! Reads the lines of a trace, from a saved file or from a child process that runs the scenario.
//!
//! The child writes each line as it happens, so the trace is complete up to a broker's panic, which aborts
//! the child. The events also stay out of the child's memory, which a checker limits.

use super::one::{self, panicked};
use super::worker::{HANGS, HEAVY_SEED_MAX, SEED_MAX};
use sim_harness::harness::Main;
use sim_harness::timeline::Timeline;
use sim_harness::timeline::line::{Line, Summary};
use sim_scenario::scenario::Scenario;
use std::io::{BufRead, BufReader, Read, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// Lines that may wait for the reader. Beyond this the child blocks.
const QUEUED_LINES_MAX: usize = 4096;
/// Number of trailing lines of the child's stderr in which to look for the panic's message.
const STDERR_LINES_MAX: usize = 200;
/// Number of lines of a panic's message that the violation quotes.
const PANIC_LINES_MAX: usize = 6;
/// A scenario with more brokers gets the time limit of a heavy scenario.
const LIGHT_BROKERS_MAX: usize = 20;

/// The lines of one run.
pub(super) type Lines = Box<dyn Iterator<Item = Result<Line, String>>>;

/// The `trace-worker` command.
pub(super) fn serve(broker: Main) -> Result<(), String> {
    let text = std::io::read_to_string(std::io::stdin()).map_err(|e| e.to_string())?;
    let write = |line: Line| {
        let text = serde_json::to_string(&line).expect("a line is plain data") + "\n";
        if std::io::stdout().lock().write_all(text.as_bytes()).is_err() {
            // The parent has ended.
            std::process::exit(1);
        }
    };
    let result = one::run(&Scenario::from_json(&text)?, broker, Some(Timeline::of_lines(write))).result;
    let one::SeedResult { hash, sim_nanos, cpu_nanos, ok, fail, info, .. } = result;
    write(Line::End(Summary { hash, sim_nanos, cpu_nanos, ok, fail, info }));
    Ok(())
}

/// Reads a saved trace.
pub(super) fn open(path: &Path) -> Result<Lines, String> {
    let name = path.display().to_string();
    let file = std::fs::File::open(path).map_err(|e| format!("{name}: {e}"))?;
    let mut lines = BufReader::new(file).lines().zip(1..).map(move |(text, number)| {
        let line =
            text.map_err(|e| e.to_string()).and_then(|text| parse(text.trim_start_matches('\u{feff}')));
        line.map_err(|why| format!("{name}:{number}: not a line of a trace: {why}"))
    });
    match lines.next().transpose()? {
        Some(first @ Line::Scenario(_)) => Ok(Box::new(std::iter::once(Ok(first)).chain(lines))),
        _ => Err(format!("{}: a trace starts with its scenario", path.display())),
    }
}

fn parse(text: &str) -> Result<Line, String> {
    serde_json::from_str(text).map_err(|e| e.to_string())
}

/// Runs a scenario in a child process. A panic or a hang becomes the last line, as a violation.
pub(super) fn run(scenario: &Scenario) -> Result<Lines, String> {
    let failed = |e: std::io::Error| format!("cannot start a worker: {e}");
    let mut child = Command::new(std::env::current_exe().map_err(failed)?)
        .arg("trace-worker")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(failed)?;
    let mut stdin = child.stdin.take().expect("piped");
    let (stdout, stderr) = (child.stdout.take().expect("piped"), child.stderr.take().expect("piped"));
    let (sender, lines) = mpsc::sync_channel(QUEUED_LINES_MAX);
    std::thread::spawn(move || {
        BufReader::new(stdout).lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
    });
    let limit = if scenario.topology.brokers.len() > LIGHT_BROKERS_MAX { HEAVY_SEED_MAX } else { SEED_MAX };
    let stderr = Some(std::thread::spawn(move || forward(stderr)));
    let running = Running { child, lines, stderr, limit, began: Instant::now(), now: 0, ended: false };
    let json = scenario.to_json();
    stdin.write_all(json.as_bytes()).map_err(failed)?;
    let first = Line::Scenario(serde_json::from_str(&json).expect("`to_json` writes valid JSON"));
    Ok(Box::new(std::iter::once(Ok(first)).chain(running)))
}

/// Copies the child's stderr to this process's, and returns its last lines.
fn forward(stderr: impl Read) -> Vec<String> {
    let mut tail = std::collections::VecDeque::new();
    for line in BufReader::new(stderr).split(b'\n').map_while(Result::ok) {
        let line = String::from_utf8_lossy(&line).into_owned();
        eprintln!("{line}");
        if tail.len() == STDERR_LINES_MAX {
            tail.pop_front();
        }
        tail.push_back(line);
    }
    tail.into()
}

struct Running {
    child: Child,
    lines: mpsc::Receiver<String>,
    stderr: Option<JoinHandle<Vec<String>>>,
    limit: Duration,
    began: Instant,
    /// Simulated time of the latest line.
    now: u64,
    ended: bool,
}

impl Iterator for Running {
    type Item = Result<Line, String>;

    fn next(&mut self) -> Option<Self::Item> {
        while !self.ended {
            let left = self.limit.checked_sub(self.began.elapsed()).ok_or(RecvTimeoutError::Timeout);
            let what = match left.and_then(|left| self.lines.recv_timeout(left)) {
                Ok(text) => {
                    let Ok(line) = parse(&text) else {
                        // The output of a `println!` that was added to the broker for debugging.
                        eprintln!("{text}");
                        continue;
                    };
                    match &line {
                        Line::Event(event) => self.now = event.at,
                        Line::Received { at, .. } => self.now = *at,
                        Line::End(_) => self.ended = true,
                        _ => {}
                    }
                    return Some(Ok(line));
                }
                Err(RecvTimeoutError::Timeout) => format!("{HANGS}: more than {} s", self.limit.as_secs()),
                Err(RecvTimeoutError::Disconnected) => {
                    let status =
                        self.child.wait().map_or_else(|e| e.to_string(), |status| status.to_string());
                    let stderr = self.stderr.take().and_then(|thread| thread.join().ok()).unwrap_or_default();
                    panic_message(&stderr).unwrap_or_else(|| format!("the process died ({status})"))
                }
            };
            self.ended = true;
            let mut violation = panicked(what);
            violation.time = self.now;
            return Some(Ok(Line::Violation(violation)));
        }
        None
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // Either call may fail if the process has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// The location and message of a panic, without the thread's name and ID, which differ between processes.
fn panic_message(stderr: &[String]) -> Option<String> {
    let at = stderr.iter().rposition(|line| line.contains(" panicked at "))?;
    let (_, location) = stderr[at].split_once(" panicked at ")?;
    let is_message = |line: &&String| !line.starts_with("note: ") && !line.starts_with("stack backtrace:");
    let message = stderr[at + 1..].iter().take_while(is_message).take(PANIC_LINES_MAX);
    let message: Vec<&str> = message.map(|line| line.trim()).collect();
    Some(format!("panicked at {location} {}", message.join(" ")))
}

#[cfg(test)]
#[path = "traces_test.rs"]
mod tests;

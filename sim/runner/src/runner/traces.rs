//! Reads the lines of a trace, from a saved file or from a child process that runs the scenario.
//!
//! The child writes each line as it happens, so the trace is complete up to a broker's panic, which aborts
//! the child. The events also stay out of the child's memory, which a checker limits.

use super::one::{self, panicked};
use super::worker::{HANGS, HEAVY_SEED_MAX, Process, SEED_MAX};
use sim_harness::harness::Main;
use sim_harness::timeline::Timeline;
use sim_harness::timeline::line::{Line, Summary};
use sim_scenario::scenario::Scenario;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::sync::mpsc::RecvTimeoutError;
use std::time::{Duration, Instant};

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
    write(last_line(result));
    Ok(())
}

pub(super) fn last_line(result: one::SeedResult) -> Line {
    let one::SeedResult { hash, sim_nanos, cpu_nanos, ok, fail, info, violations, .. } = result;
    let panic = violations.into_iter().find(|violation| violation.invariant == "panic");
    panic.map_or(Line::End(Summary { hash, sim_nanos, cpu_nanos, ok, fail, info }), Line::Violation)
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
    let mut process = Process::start("trace-worker", ".", |line| eprintln!("{line}"))?;
    let mut stdin = process.child.stdin.take().expect("piped");
    let limit = if scenario.topology.brokers.len() > LIGHT_BROKERS_MAX { HEAVY_SEED_MAX } else { SEED_MAX };
    let running = Running { process, limit, began: Instant::now(), now: 0, ended: false };
    let json = scenario.to_json();
    stdin.write_all(json.as_bytes()).map_err(|e| format!("cannot start a worker: {e}"))?;
    let first = Line::Scenario(serde_json::from_str(&json).expect("`to_json` writes valid JSON"));
    Ok(Box::new(std::iter::once(Ok(first)).chain(running)))
}

struct Running {
    process: Process,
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
            let what = match left.and_then(|left| self.process.stdout.recv_timeout(left)) {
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
                    let (exit, stderr) = self.process.wait();
                    panic_message(&stderr).unwrap_or(exit)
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

/// The location and message of a panic, without the thread's name and ID, which differ between processes.
pub(super) fn panic_message(stderr: &[String]) -> Option<String> {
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

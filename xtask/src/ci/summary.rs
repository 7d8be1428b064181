//! The results of a run's stages, and the table that ends its output.

use super::Tally;
use super::skips::Rejected;
use crate::Outcome;
use std::time::{Duration, Instant};

/// What a stage has checked, and the CPU time that it took.
#[derive(Default)]
pub(crate) struct Checks {
    pub tally: Tally,
    /// The checks that could not run, each with the reason.
    pub skips: Vec<String>,
    pub cpu: Duration,
}

pub(super) struct StageResult {
    name: &'static str,
    began: Instant,
    pub duration: Duration,
    pub checks: Checks,
    pub outcome: Outcome,
}

impl StageResult {
    /// Runs and times a stage.
    pub fn of(name: &'static str, run: impl FnOnce(&mut Checks) -> Outcome) -> StageResult {
        let (began, mut checks) = (Instant::now(), Checks::default());
        let outcome = run(&mut checks);
        checks.tally.end_stage(outcome.is_ok(), checks.skips.len() as u64);
        let outcome = outcome.and(Rejected::in_this_run().check(&checks.skips));
        StageResult { name, began, duration: began.elapsed(), checks, outcome }
    }
}

pub(crate) struct Summary {
    began: Instant,
    pub(super) results: Vec<StageResult>,
}

impl Summary {
    pub fn start() -> Summary {
        Summary { began: Instant::now(), results: Vec::new() }
    }

    /// Runs a stage in this process.
    pub fn run(&mut self, name: &'static str, run: impl FnOnce() -> Outcome) {
        println!("\n── {name} ──");
        self.results.push(StageResult::of(name, |checks| {
            let (before, outcome) = (cpu_time(), run());
            checks.cpu = cpu_time().saturating_sub(before);
            outcome
        }));
    }

    /// Prints the times, the skips and the failures, and returns the first failure. The last line counts each
    /// test, and each stage without tests, as one check.
    pub fn print(self) -> Outcome {
        println!("\n── times ──\n{:<14} {:>8} {:>8} {:>8}", "stage", "start", "time", "CPU");
        for StageResult { name, began, duration, checks, .. } in &self.results {
            let [start, time, cpu] = [*began - self.began, *duration, checks.cpu].map(|it| it.as_secs());
            println!("{name:<14} {start:>6} s {time:>6} s {cpu:>6} s");
        }
        // `.ci/run` and cargo replace themselves with xtask, so this includes the installs and xtask's build.
        let cpu = cpu_time().as_secs();
        println!("{:<23} {:>6} s {cpu:>6} s\n", "together", self.began.elapsed().as_secs());
        let (mut tally, mut failures) = (Tally::default(), Vec::new());
        for StageResult { name, checks, outcome, .. } in self.results {
            tally += checks.tally;
            checks.skips.iter().for_each(|skip| println!("skipped in {name}: {skip}"));
            failures.extend(outcome.err().map(|why| format!("stage {name} failed: {why}")));
        }
        failures.iter().for_each(|why| println!("{why}"));
        tally.failed = tally.failed.max(failures.len() as u64);
        println!("{tally}");
        failures.into_iter().next().map_or(Ok(()), Err)
    }
}

/// The user and system time of this process and of the descendants that have been waited for. Zero on a
/// system without Linux's `/proc`.
pub(super) fn cpu_time() -> Duration {
    const TICK_MS: u64 = 10;
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap_or_default();
    // The name, which may contain spaces, is field 2. Fields 14 to 17 are utime, stime, cutime and cstime.
    let fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace();
    let ticks: u64 = fields.skip(11).take(4).filter_map(|field| field.parse::<u64>().ok()).sum();
    Duration::from_millis(ticks * TICK_MS)
}

//! The results of a run's stages, and the table that ends its output.

use super::Tally;
use super::skips::Rejected;
use crate::Outcome;
use std::time::{Duration, Instant};

/// What a stage has checked.
#[derive(Default)]
pub(crate) struct Checks {
    pub tally: Tally,
    /// The checks that could not run, each with the reason.
    pub skips: Vec<String>,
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
        self.results.push(StageResult::of(name, |_| run()));
    }

    /// Prints the times, the skips and the failures, and returns the first failure. The last line counts each
    /// test, and each stage without tests, as one check.
    pub fn print(self) -> Outcome {
        println!("\n── times ──\n{:<14} {:>8} {:>8}", "stage", "start", "time");
        for StageResult { name, began, duration, .. } in &self.results {
            println!("{name:<14} {:>6} s {:>6} s", (*began - self.began).as_secs(), duration.as_secs());
        }
        println!("{:<23} {:>6} s\n", "together", self.began.elapsed().as_secs());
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

//! Runs one scenario on a fresh thread.

use serde::{Deserialize, Serialize};
use sim_checkers::checkers::{Usage, Violation};
use sim_harness::harness::{self, Completions, Main};
use sim_harness::timeline::Timeline;
use sim_runtime::runtime::run_seed;
use sim_scenario::scenario::Scenario;
use std::time::Instant;

/// The result of one seed, as a worker reports it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SeedResult {
    /// The distribution's name.
    pub name: String,
    /// The seed.
    pub seed: u64,
    /// The hash of the events and the history. The same code and scenario always give the same hash.
    pub hash: String,
    /// The invariant violations.
    pub violations: Vec<Violation>,
    /// Simulated nanoseconds.
    pub sim_nanos: u64,
    /// Processor time, in nanoseconds.
    pub cpu_nanos: u64,
    /// The peak usage of each resource by any broker.
    pub peak: Usage,
    /// Operations that succeeded.
    pub ok: u64,
    /// Operations that definitely had no effect.
    pub fail: u64,
    /// Operations with an unknown outcome.
    pub info: u64,
}

/// Runs a scenario. A panic becomes a violation if panics unwind; otherwise it aborts the process.
pub fn run(scenario: &Scenario, broker: Main, timeline: Option<Timeline>) -> SeedResult {
    let (cpu, wall) = (process_cpu_nanos(), Instant::now());
    let (name, seed, params) = (scenario.name.clone(), scenario.seed, harness::world_params(scenario));
    let owned = scenario.clone();
    let run = run_seed(seed, params, move |world| harness::run(world, owned, broker, timeline));
    let cpu_nanos = match (cpu, process_cpu_nanos()) {
        (Some(before), Some(after)) => after.saturating_sub(before),
        _ => wall.elapsed().as_nanos() as u64,
    };
    match run {
        Ok(finished) => {
            let Completions { ok, fail, info } = finished.value.completions;
            SeedResult {
                hash: format!("{}-{}", finished.hash, finished.value.history),
                violations: finished.value.violations,
                sim_nanos: finished.sim_nanos,
                cpu_nanos,
                peak: finished.value.peak,
                ok,
                fail,
                info,
                ..SeedResult::empty(name, seed)
            }
        }
        Err(failure) => {
            let violations = vec![panicked(failure.message)];
            SeedResult { violations, cpu_nanos, ..SeedResult::empty(name, seed) }
        }
    }
}

/// Escapes the control characters that a terminal would interpret, apart from line breaks.
fn printable(text: &str) -> String {
    let escaped = |c: char| if c.is_control() && c != '\n' { c.escape_debug().to_string() } else { c.into() };
    text.chars().map(escaped).collect()
}

impl SeedResult {
    /// The lines that name the seed and its violations.
    pub fn describe_failure(&self) -> String {
        let mut text = format!("FAILED {} seed {}", printable(&self.name), self.seed);
        for violation in &self.violations {
            let at = violation.time as f64 / 1e9;
            let line =
                format!("{} ({}) at {at:.6}: {}", violation.invariant, violation.checker, violation.what);
            text += &format!("\n  {}", printable(&line));
        }
        text
    }

    /// An empty result for this seed.
    pub fn empty(name: String, seed: u64) -> SeedResult {
        SeedResult {
            name,
            seed,
            hash: String::new(),
            violations: Vec::new(),
            sim_nanos: 0,
            cpu_nanos: 0,
            peak: Usage::default(),
            ok: 0,
            fail: 0,
            info: 0,
        }
    }
}

/// Converts a panic or another abnormal exit into a violation.
pub fn panicked(what: String) -> Violation {
    Violation { invariant: "panic".into(), checker: "panic".into(), time: 0, what }
}

/// Processor time used by this process; `None` if the system does not report it.
fn process_cpu_nanos() -> Option<u64> {
    // Fields 14 and 15 of `stat`, in ticks of 10 ms; the name in parentheses may hold spaces.
    let stat = std::fs::read_to_string("/proc/self/stat").ok()?;
    let mut fields = stat.rsplit_once(')')?.1.split_whitespace().skip(11);
    let user: u64 = fields.next()?.parse().ok()?;
    let system: u64 = fields.next()?.parse().ok()?;
    Some((user + system) * 10_000_000)
}

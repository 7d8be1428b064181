//! Runs one scenario on a fresh thread.

use serde::{Deserialize, Serialize};
use sim_checkers::checkers::{Usage, Violation};
use sim_harness::counts::Counts;
use sim_harness::harness::extension::Extension;
use sim_harness::harness::{self, Completions, Main};
use sim_harness::timeline::Timeline;
use sim_runtime::runtime::run_seed;
use sim_scenario::scenario::Scenario;
use sim_scenario::scenario::variation;
use std::sync::Arc;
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

/// A result with what took effect in its run. In JSON, its fields follow those of the result.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CountedResult {
    #[serde(flatten)]
    pub result: SeedResult,
    /// The file in which a hunt has kept the scenario of a failed run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept: Option<String>,
    /// The entry of `scenarios/known` that explains all violations of the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub known: Option<String>,
    /// The features of a swarm seed or of its variation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub features: Vec<String>,
    /// Empty after a panic.
    #[serde(default)]
    pub counts: Counts,
}

impl From<SeedResult> for CountedResult {
    fn from(result: SeedResult) -> CountedResult {
        let (kept, known, features, counts) = Default::default();
        CountedResult { result, kept, known, features, counts }
    }
}

impl CountedResult {
    /// Whether the run has a violation without a known cause.
    pub fn has_failed(&self) -> bool {
        !self.result.violations.is_empty() && self.known.is_none()
    }

    /// Whether the scenario is a variation of another.
    pub fn is_variation(&self) -> bool {
        variation::source(&self.result.name) != self.result.name
    }

    /// The lines that name the seed, its violations and its features.
    pub fn describe_failure(&self) -> String {
        let mut text = self.result.describe_failure();
        if !self.features.is_empty() {
            text += &format!("\n  features: {}", printable(&self.features.join(", ")));
        }
        text
    }

    /// The command that repeats the run.
    pub fn replay_command(&self) -> String {
        let run = super::checkout::run_command();
        match &self.kept {
            Some(path) => format!("{run} {}", printable(path)),
            None => format!("{run} {} --seed {}", self.result.name.escape_debug(), self.result.seed),
        }
    }
}

/// Runs a scenario. A panic becomes a violation if panics unwind; otherwise it aborts the process.
pub fn run(scenario: &Scenario, broker: Main, timeline: Option<Timeline>) -> CountedResult {
    run_extended(scenario, broker, Box::new(Extension::default), timeline)
}

/// Runs a scenario with the clients and checks that `extension` creates inside the run.
pub fn run_extended(
    scenario: &Scenario,
    broker: Main,
    extension: Box<dyn FnOnce() -> Extension + Send>,
    timeline: Option<Timeline>,
) -> CountedResult {
    let (name, seed, params) = (scenario.name.clone(), scenario.seed, harness::world_params(scenario));
    let owned = scenario.clone();
    let (run, cpu_nanos) = with_cpu_nanos(|| {
        run_seed(scenario.streams.unwrap_or(seed), params, move |world| {
            harness::run_extended(world, owned, extension(), Arc::new(broker), timeline)
        })
    });
    match run {
        Ok(finished) => {
            let (outcome, counts) = finished.value;
            let Completions { ok, fail, info } = outcome.completions;
            let result = SeedResult {
                hash: format!("{}-{}", finished.hash, outcome.history),
                violations: outcome.violations,
                sim_nanos: finished.sim_nanos,
                cpu_nanos,
                peak: outcome.peak,
                ok,
                fail,
                info,
                ..SeedResult::empty(name, seed)
            };
            CountedResult { counts, ..result.into() }
        }
        Err(failure) => {
            let violations = vec![panicked(failure.message)];
            SeedResult { violations, cpu_nanos, ..SeedResult::empty(name, seed) }.into()
        }
    }
}

/// Escapes the control characters that a terminal would interpret, apart from line breaks.
pub fn printable(text: &str) -> String {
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

/// The result of `work`, and the processor time that it took.
pub fn with_cpu_nanos<T>(work: impl FnOnce() -> T) -> (T, u64) {
    let (cpu, wall) = (process_cpu_nanos(), Instant::now());
    let result = work();
    match (cpu, process_cpu_nanos()) {
        (Some(before), Some(after)) => (result, after.saturating_sub(before)),
        _ => (result, wall.elapsed().as_nanos() as u64),
    }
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

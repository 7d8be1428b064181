//! Runs many seeds in worker processes and aggregates the results.

use super::one::SeedResult;
use super::source::Source;
use super::worker::{HEAVY_SEED_MAX, SEED_MAX, Worker};
use sim_checkers::checkers::Usage;
use sim_checkers::scenario::Scenario;
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

/// Which seeds to run, and how.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The seeds, as a half-open range.
    pub seeds: Range<u64>,
    /// Optional limit on processor time, in minutes.
    pub minutes: Option<f64>,
    /// Number of parallel workers.
    pub jobs: usize,
    /// Whether to run each seed in both a fresh and a long-lived process, and require equal hashes.
    pub twice: bool,
    /// Print seed and hash of every seed.
    pub hashes: bool,
    /// With `until_failure`: the invariants or checkers whose violation stops the run. Empty means any.
    pub until: Vec<String>,
    /// Stop at the first failure.
    pub until_failure: bool,
    /// Where failing scenarios are kept.
    pub keep: PathBuf,
}

/// The aggregated results of a scenario's seeds.
#[derive(Clone, Debug, Default)]
pub struct Totals {
    /// Seeds run.
    pub seeds: u64,
    /// The failed seeds, each with its first violated invariant.
    pub failed: Vec<(u64, String)>,
    /// Simulated nanoseconds.
    pub sim_nanos: u64,
    /// Processor time, in nanoseconds.
    pub cpu_nanos: u64,
    /// The peak usage of each resource by any broker.
    pub peak: Usage,
    /// Operation counts: (ok, fail, info).
    pub operations: (u64, u64, u64),
    /// Wall time, in seconds.
    pub wall_s: f64,
}

struct Progress {
    next: u64,
    stop: bool,
    totals: Totals,
    hashes: BTreeMap<u64, String>,
    printed: u64,
}

/// Runs a plan over a distribution. Failures are printed as they come.
pub(super) fn run(source: &Source, plan: &Plan) -> Result<Totals, String> {
    let began = Instant::now();
    let progress = Mutex::new(Progress {
        next: plan.seeds.start,
        stop: false,
        totals: Totals::default(),
        hashes: BTreeMap::new(),
        printed: plan.seeds.start,
    });
    let results: Vec<Result<(), String>> = std::thread::scope(|scope| {
        let jobs: Vec<_> =
            (0..plan.jobs.max(1)).map(|_| scope.spawn(|| work(source, plan, &progress))).collect();
        jobs.into_iter().map(|job| job.join().unwrap_or_else(|_| Err("a job panicked".into()))).collect()
    });
    results.into_iter().collect::<Result<(), String>>()?;
    let mut totals = progress.into_inner().unwrap_or_else(PoisonError::into_inner).totals;
    totals.failed.sort();
    totals.wall_s = began.elapsed().as_secs_f64();
    Ok(totals)
}

fn work(source: &Source, plan: &Plan, progress: &Mutex<Progress>) -> Result<(), String> {
    let lock = || progress.lock().unwrap_or_else(PoisonError::into_inner);
    let longest = if source.is_heavy() { HEAVY_SEED_MAX } else { SEED_MAX };
    let (mut worker, mut second) =
        (Worker::fresh().with_timeout(longest), Worker::long_lived().with_timeout(longest));
    loop {
        let seed = {
            let mut progress = lock();
            if progress.stop || progress.next >= plan.seeds.end {
                return Ok(());
            }
            progress.next += 1;
            progress.next - 1
        };
        let scenario = source.sample(seed)?;
        let mut ran = worker.run(&scenario)?;
        if plan.twice {
            let again = second.run(&scenario)?;
            if again.hash != ran.hash {
                let what = format!(
                    "nondeterministic run: hashes {} and {} differ between two processes",
                    ran.hash, again.hash
                );
                ran.violations.push(super::one::panicked(what));
            }
            ran.cpu_nanos += again.cpu_nanos;
        }
        lock().add_result(source, &scenario, ran, plan)?;
    }
}

impl Progress {
    fn add_result(
        &mut self,
        source: &Source,
        scenario: &Scenario,
        mut ran: SeedResult,
        plan: &Plan,
    ) -> Result<(), String> {
        let totals = &mut self.totals;
        totals.seeds += 1;
        totals.sim_nanos += ran.sim_nanos;
        totals.cpu_nanos += ran.cpu_nanos;
        totals.peak = totals.peak.max(&ran.peak);
        totals.operations.0 += ran.ok;
        totals.operations.1 += ran.fail;
        totals.operations.2 += ran.info;
        ran.violations.retain(|violation| !scenario.expected.contains(&violation.invariant));
        let unexpected: Vec<_> = ran.violations.iter().collect();
        if let Some(first) = unexpected.first() {
            let path = keep(scenario, &plan.keep)?;
            ran.print_failure();
            source.features(ran.seed).inspect(|line| println!("{line}"));
            println!("  replay: cargo xtask simulate {} --seed {}", ran.name, ran.seed);
            println!("  scenario: {}", path.display());
            totals.failed.push((ran.seed, first.invariant.clone()));
            let wanted = |v: &&sim_checkers::checkers::Violation| {
                plan.until.is_empty() || plan.until.contains(&v.invariant) || plan.until.contains(&v.checker)
            };
            if plan.until_failure && unexpected.iter().any(wanted) {
                println!("KILLED by seed {} after {} seeds", ran.seed, totals.seeds);
                self.stop = true;
            }
        }
        let minutes = totals.cpu_nanos as f64 / 60e9;
        self.stop |= plan.minutes.is_some_and(|limit| minutes >= limit);
        self.hashes.insert(ran.seed, ran.hash);
        while let Some(hash) = self.hashes.remove(&self.printed) {
            if plan.hashes {
                println!("{} {hash}", self.printed);
            }
            self.printed += 1;
        }
        Ok(())
    }
}

/// Saves a concrete scenario in `dir` so that it can be replayed.
pub(super) fn keep(scenario: &Scenario, dir: &Path) -> Result<PathBuf, String> {
    let path = dir.join(format!("{}-{}.json", scenario.name, scenario.seed));
    std::fs::create_dir_all(dir)
        .and_then(|()| std::fs::write(&path, scenario.to_json()))
        .map_err(|e| format!("{}: {e}", path.display()))?;
    Ok(path)
}

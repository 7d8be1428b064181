//! Runs the seeds of any number of scenarios, and the regressions, in worker processes.
//!
//! Each job is a thread that takes runs from one [`Queue`], so all cores are busy even with one seed per
//! scenario. A job keeps its long-lived worker for all its runs, so `--twice` also finds state that one
//! scenario leaks into another.

use super::checkout::run_command;
use super::effects::Effects;
use super::input::Input;
use super::known::KnownCauses;
use super::one::{CountedResult, panicked};
use super::queue::{Completed, Queue, RunId};
use super::results::ResultsFile;
use super::source::Source;
use super::totals::Totals;
use super::worker::{HEAVY_SEED_MAX, SEED_MAX, Worker};
use super::{coverage, printable, regressions};
use sim_checkers::checkers::Violation;
use sim_scenario::scenario::Scenario;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Which seeds to run, and how.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The scenario's path, if the command has that in place of a name.
    pub file: Option<String>,
    /// The seeds, as a half-open range.
    pub seeds: Range<u64>,
    /// Optional limit on the processor time of each scenario, in minutes.
    pub minutes: Option<f64>,
    /// Number of parallel workers.
    pub jobs: usize,
    /// Whether to run each seed in both a fresh and a long-lived process, and require equal hashes.
    pub twice: bool,
    /// With `twice`: the scenarios that it applies to. Empty means all, and the regressions.
    pub twice_only: Vec<String>,
    /// Print seed and hash of every seed.
    pub hashes: bool,
    /// With `until_failure`: the invariants or checkers whose violation stops the run. Empty means any.
    pub until: Vec<String>,
    /// Stop each scenario at its first failure.
    pub until_failure: bool,
    /// Record the totals in `scenarios/COVERAGE.md`.
    pub ledger: bool,
    /// The file for one JSON line per seed.
    pub results: Option<PathBuf>,
    /// Where failing scenarios are kept.
    pub keep: PathBuf,
    /// A seed that has one of these causes does not count as failed. A regression does.
    pub(super) known: KnownCauses,
}

impl Plan {
    fn runs_twice(&self, suite: &Suite) -> bool {
        self.twice && (self.twice_only.is_empty() || self.twice_only.iter().any(|name| suite.is_named(name)))
    }

    /// Whether the result has the failure that `until_failure` waits for.
    fn stops_at(&self, run: &CountedResult) -> bool {
        let wanted = |v: &Violation| self.until.is_empty() || self.until.iter().any(|name| v.is_of(name));
        self.until_failure && run.has_failed() && run.result.violations.iter().any(wanted)
    }
}

/// The runs that share a summary line.
pub(super) enum Suite {
    /// The plan's seeds of one scenario.
    Seeds(Source),
    /// One run for each file.
    Regressions(Vec<PathBuf>),
}

impl Suite {
    fn is_named(&self, name: &str) -> bool {
        matches!(self, Suite::Seeds(source) if source.name() == name)
    }

    fn numbers(&self, plan: &Plan) -> Range<u64> {
        match self {
            Suite::Seeds(_) => plan.seeds.clone(),
            Suite::Regressions(files) => 0..files.len() as u64,
        }
    }

    fn input(&self, number: u64) -> Result<Input, String> {
        match self {
            Suite::Seeds(source) => source.input(number),
            Suite::Regressions(files) => regressions::read(&files[number as usize]).map(Input::from),
        }
    }

    fn timeout(&self) -> Duration {
        if matches!(self, Suite::Seeds(source) if source.is_heavy()) { HEAVY_SEED_MAX } else { SEED_MAX }
    }
}

/// Runs a scenario with a timeout.
type Execute = Box<dyn FnMut(&Input, Duration) -> Result<CountedResult, String>>;

/// The workers of one job.
struct Workers {
    fresh: Execute,
    long_lived: Execute,
}

impl Workers {
    fn processes() -> Workers {
        let execute = |mut worker: Worker| -> Execute {
            Box::new(move |input, timeout| worker.run_counted(input, timeout))
        };
        Workers { fresh: execute(Worker::fresh()), long_lived: execute(Worker::long_lived()) }
    }

    fn run(&mut self, suite: &Suite, number: u64, twice: bool) -> Result<Run, String> {
        let input = suite.input(number)?;
        let mut counted = (self.fresh)(&input, suite.timeout())?;
        if let Suite::Seeds(source) = suite {
            counted.features = source.features(number);
        }
        if twice {
            let (result, again) = (&mut counted.result, (self.long_lived)(&input, suite.timeout())?.result);
            if again.hash != result.hash {
                let what = format!(
                    "nondeterministic run: hashes {} and {} differ between two processes",
                    result.hash, again.hash
                );
                result.violations.push(panicked(what));
            }
            result.cpu_nanos += again.cpu_nanos;
        }
        Ok(Run { input, counted, known: None })
    }
}

/// A completed run.
struct Run {
    input: Input,
    counted: CountedResult,
    /// The lines that name its known cause.
    known: Option<String>,
}

/// Runs the suites and prints their results in order. Returns the number of failed runs.
pub(super) fn run(suites: &[Suite], plan: &Plan) -> Result<usize, String> {
    run_with(suites, plan, &Workers::processes, &mut |line| println!("{line}"))
}

fn run_with(
    suites: &[Suite],
    plan: &Plan,
    workers: &(dyn Fn() -> Workers + Sync),
    print: &mut (dyn FnMut(&str) + Send),
) -> Result<usize, String> {
    if let Some(name) = plan.twice_only.iter().find(|name| !suites.iter().any(|suite| suite.is_named(name))) {
        return Err(format!("--twice-only names {name:?}, which is not among the scenarios to run"));
    }
    let progress = Mutex::new(Progress {
        suites,
        plan,
        print,
        results: plan.results.as_deref().map(ResultsFile::create).transpose()?,
        queue: Queue::new(suites.iter().map(|suite| suite.numbers(plan)).collect()),
        states: suites.iter().map(|_| SuiteState::default()).collect(),
        aborted: false,
    });
    let lock = || progress.lock().unwrap_or_else(PoisonError::into_inner);
    let job = || -> Result<(), String> {
        let mut workers = workers();
        loop {
            lock().report()?;
            let Some(id) = lock().take() else { return Ok(()) };
            let run = workers.run(&suites[id.suite], id.number, plan.runs_twice(&suites[id.suite]))?;
            lock().complete(id, run);
        }
    };
    let results: Vec<Result<(), String>> = std::thread::scope(|scope| {
        let spawn = |_| scope.spawn(|| job().inspect_err(|_| lock().aborted = true));
        let jobs: Vec<_> = (0..plan.jobs.max(1)).map(spawn).collect();
        jobs.into_iter().map(|job| job.join().unwrap_or_else(|_| Err("a job panicked".into()))).collect()
    });
    results.into_iter().collect::<Result<(), String>>()?;
    Ok(lock().states.iter().map(|state| state.failures).sum())
}

/// The state that the jobs share.
struct Progress<'a> {
    suites: &'a [Suite],
    plan: &'a Plan,
    print: &'a mut (dyn FnMut(&str) + Send),
    results: Option<ResultsFile>,
    queue: Queue<Run>,
    /// One for each suite.
    states: Vec<SuiteState>,
    /// Whether a job has returned an error. The others then start no further run.
    aborted: bool,
}

#[derive(Default)]
struct SuiteState {
    /// When its first run started.
    began: Option<Instant>,
    totals: Totals,
    effects: Effects,
    failures: usize,
}

impl Progress<'_> {
    fn take(&mut self) -> Option<RunId> {
        if self.aborted {
            return None;
        }
        let id = self.queue.take()?;
        self.states[id.suite].began.get_or_insert_with(Instant::now);
        Some(id)
    }

    /// Applies the plan's limits at once, although the result may have to wait for earlier ones.
    fn complete(&mut self, id: RunId, mut run: Run) {
        if let Suite::Seeds(_) = self.suites[id.suite] {
            run.counted.result.violations.retain(|violation| {
                run.input.scenario().is_none_or(|it| !it.expected.contains(&violation.invariant))
            });
            run.known = self.plan.known.mark(run.input.scenario(), &mut run.counted);
            let SuiteState { began, totals, effects, .. } = &mut self.states[id.suite];
            effects.add(&run.counted);
            totals.add(&run.counted.result);
            totals.wall_s = began.map_or(0.0, |began| began.elapsed().as_secs_f64());
            let minutes = totals.cpu_nanos as f64 / 60e9;
            if self.plan.stops_at(&run.counted) || self.plan.minutes.is_some_and(|limit| minutes >= limit) {
                self.queue.stop(id.suite);
            }
        }
        self.queue.complete(id, run);
    }

    /// Prints the results that wait for no earlier run.
    fn report(&mut self) -> Result<(), String> {
        while let Some(completed) = self.queue.pop_completed() {
            match completed {
                Completed::Run(id, run) => match &self.suites[id.suite] {
                    Suite::Seeds(_) => self.report_seed(id, &run)?,
                    Suite::Regressions(files) => self.report_regression(id, &files[id.number as usize], &run),
                },
                Completed::Suite(index) => self.report_suite(index)?,
            }
        }
        Ok(())
    }

    fn report_seed(&mut self, id: RunId, run: &Run) -> Result<(), String> {
        if let Some(results) = &mut self.results {
            results.write(&run.counted)?;
        }
        let Progress { plan, print, states, .. } = self;
        let (result, seed) = (&run.counted.result, id.number);
        if let Some(lines) = &run.known {
            print(lines);
        } else if let Some(first) = result.violations.first() {
            print(&run.counted.describe_failure());
            let of_file = |file: &String| format!("{} {} --seed {seed}", run_command(), printable(file));
            let replay = plan.file.as_ref().map_or_else(|| run.counted.replay_command(), of_file);
            print(&format!("  replay: {replay}"));
            if let Some(scenario) = run.input.scenario() {
                print(&format!("  scenario: {}", keep(scenario, &plan.keep)?.display()));
            }
            if plan.stops_at(&run.counted) {
                print(&format!("KILLED by seed {seed} after {} seeds", seed - plan.seeds.start + 1));
            }
            states[id.suite].totals.failed.push((seed, first.invariant.clone()));
            states[id.suite].failures += 1;
        }
        if plan.hashes {
            print(&format!("{seed} {}", result.hash));
        }
        Ok(())
    }

    fn report_regression(&mut self, id: RunId, file: &Path, run: &Run) {
        let scenario = run.input.scenario().expect("a regression is a scenario");
        if let Some(failure) = regressions::describe_failure(file, scenario, &run.counted.result) {
            (self.print)(&failure);
            self.states[id.suite].failures += 1;
        }
    }

    fn report_suite(&mut self, index: usize) -> Result<(), String> {
        let SuiteState { totals, effects, failures, .. } = &self.states[index];
        match &self.suites[index] {
            Suite::Seeds(source) => {
                if let Source::Core(core) = source {
                    (self.print)(&totals.summary_of_core(core.name()));
                    return Ok(());
                }
                if self.suites.len() == 1 {
                    effects.describe_unused().for_each(|line| (self.print)(&line));
                }
                (self.print)(&totals.summary(source.name()));
                if self.plan.ledger {
                    coverage::record(source.name(), totals)?;
                }
            }
            Suite::Regressions(files) => {
                (self.print)(&format!("regressions: {} scenarios; {failures} failed", files.len()));
            }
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

#[cfg(test)]
#[path = "many_test.rs"]
mod tests;

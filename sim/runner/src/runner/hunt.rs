//! The `hunt` command: runs the swarm, the named scenarios, the cores, the stored runs and their
//! variations, until a run fails without a known cause or the time is up.

mod corpus;
mod run;
mod sources;

use super::arguments::HuntArguments;
use super::known::{Entry, KnownCauses, Status};
use super::one::CountedResult;
use super::results::{ResultsFile, Tally};
use super::schedule::Schedule;
use super::worker::HANGS;
use super::{failure_groups, many, shrink};
use corpus::Corpus;
use run::Run;
use sim_scenario::scenario::Scenario;
use sources::Sources;
use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime};

const DEFAULT_MINUTES: f64 = 5.0;
/// Time limit for shrinking a failure, in minutes.
const SHRINK_MINUTES: f64 = 2.0;
/// Interval between progress lines when the output is not a terminal.
const LOG_INTERVAL: Duration = Duration::from_secs(30);
/// The numbers of causes and of known causes with which the summary fits on a screen of 24 lines.
const CAUSES_MAX: usize = 5;
const KNOWN_MAX: usize = 3;

/// The state that the worker threads share.
struct Hunt<'a> {
    arguments: &'a HuntArguments,
    began: Instant,
    schedule: Schedule,
    tally: Tally,
    results: ResultsFile,
    known: &'a KnownCauses,
    /// A line for each known cause whose own scenario no longer shows it.
    outdated: Vec<String>,
    /// The scenario of the first run that failed.
    first_failure: Option<Scenario>,
    /// Whether a worker thread has met an error, so that the others stop too.
    aborted: bool,
    next_progress: Duration,
}

/// Runs a hunt. Returns an error if a run fails.
pub(super) fn run(arguments: &HuntArguments) -> Result<(), String> {
    let from =
        arguments.from.unwrap_or_else(|| if arguments.shard.is_some() { 0 } else { seed_from_clock() });
    let shard = arguments.shard.unwrap_or((0, 1));
    let sources = Sources::select(arguments, &Corpus::of_project()?, from)?;
    let weights = Vec::from_iter(sources.shares.iter().map(|share| (share.weight, share.source.kind())));
    let jobs = arguments.jobs.or_else(|| std::thread::available_parallelism().ok()).map_or(1, usize::from);
    let results_path = arguments.results.clone().unwrap_or_else(|| arguments.keep.join("results.jsonl"));
    let known = KnownCauses::of_project()?;
    let (schedule, results) = (Schedule::new(&weights, from, shard), ResultsFile::create(&results_path)?);
    let mut hunt = Hunt::new(arguments, schedule, results, &known);
    println!("hunting in {}, from seed {from}, with {jobs} workers", sources.description);
    for entry in known.entries() {
        hunt.check_entry(entry, entry.run()?)?;
    }
    let hunt = Mutex::new(hunt);
    std::thread::scope(|scope| {
        let work = || {
            work(&sources, arguments.save_runs.as_deref(), &hunt).inspect_err(|_| lock(&hunt).aborted = true)
        };
        let threads: Vec<_> = (0..jobs).map(|_| scope.spawn(work)).collect();
        threads.into_iter().try_for_each(|thread| thread.join().expect("a panic aborts the process"))
    })?;
    let hunt = hunt.into_inner().unwrap_or_else(PoisonError::into_inner);
    clear_progress();
    let mut summary = hunt.summarize(&results_path);
    // Each further run of a scenario that hangs would take the whole time limit.
    let mut violations = hunt.tally.failures.iter().take(1).flat_map(|failure| &failure.result.violations);
    let hangs = violations.any(|violation| violation.what.starts_with(HANGS));
    let scenario = hunt.first_failure.filter(|_| !arguments.no_shrink && !hangs);
    let explained = scenario.map_or(Ok(()), |it| explain(it, &arguments.keep, &mut summary));
    println!("\n{}", summary.join("\n"));
    explained?;
    hunt.tally.verdict()
}

fn lock<'a, 'b>(hunt: &'a Mutex<Hunt<'b>>) -> MutexGuard<'a, Hunt<'b>> {
    hunt.lock().unwrap_or_else(PoisonError::into_inner)
}

fn work(sources: &Sources, saved: Option<&Path>, hunt: &Mutex<Hunt<'_>>) -> Result<(), String> {
    loop {
        let Some((index, seed)) = lock(hunt).next() else { return Ok(()) };
        let directory = saved.map(|saved| saved.join(format!("{index}-{seed}")));
        let run = Run::execute(sources.draw(index, seed)?, directory.as_deref())?;
        let mut hunt = lock(hunt);
        hunt.schedule.finished(index, run.counted.result.cpu_nanos);
        hunt.record(run)?;
    }
}

impl<'a> Hunt<'a> {
    fn new(
        arguments: &'a HuntArguments,
        schedule: Schedule,
        results: ResultsFile,
        known: &'a KnownCauses,
    ) -> Hunt<'a> {
        Hunt {
            arguments,
            began: Instant::now(),
            schedule,
            tally: Tally::default(),
            results,
            known,
            outdated: Vec::new(),
            first_failure: None,
            aborted: false,
            next_progress: LOG_INTERVAL,
        }
    }

    /// Checks the run of a known cause's own scenario. That run counts only if it fails in another way, so
    /// that it does not raise the rate of the known cause.
    fn check_entry(&mut self, entry: &Entry, counted: CountedResult) -> Result<(), String> {
        let status = entry.status(&counted);
        if status != Status::ShowsCause {
            self.outdated.push(entry.describe(&status));
        }
        if status == Status::FailsDifferently {
            self.record(Run { counted, scenario: Some(entry.scenario.clone()) })?;
        }
        Ok(())
    }

    /// Writes the details to a file, and returns the lines of the summary.
    fn summarize(&self, results: &Path) -> Vec<String> {
        let mut lines = self.tally.summary(CAUSES_MAX, KNOWN_MAX);
        if let Some(first) = self.outdated.first() {
            lines.push(failure_groups::one_line(&format!(
                "outdated known causes: {}; {first}",
                self.outdated.len()
            )));
        }
        let path = self.arguments.keep.join("details.txt");
        let details = [self.tally.details(), self.outdated.clone()].concat().join("\n") + "\n";
        lines.push(
            match std::fs::create_dir_all(&self.arguments.keep).and_then(|()| std::fs::write(&path, details))
            {
                Ok(()) => format!("all causes, feature rates and what was never reached: {}", path.display()),
                Err(error) => format!("cannot write {}: {error}", path.display()),
            },
        );
        lines.push(format!("results: {}", results.display()));
        lines
    }

    /// The next source and seed, unless the hunt is over.
    fn next(&mut self) -> Option<(usize, u64)> {
        let failed = !self.tally.failures.is_empty() && !self.arguments.keep_going;
        (!failed && !self.aborted && self.progress() < 1.0).then(|| self.schedule.next())
    }

    /// The fraction of the time limit that has passed.
    fn progress(&self) -> f64 {
        let HuntArguments { minutes, hours, cpu_seconds, .. } = *self.arguments;
        match cpu_seconds {
            Some(limit) => self.tally.cpu_nanos as f64 / 1e9 / limit,
            None => {
                let minutes = minutes.or(hours.map(|hours| hours * 60.0)).unwrap_or(DEFAULT_MINUTES);
                self.began.elapsed().as_secs_f64() / 60.0 / minutes
            }
        }
    }

    fn record(&mut self, Run { mut counted, scenario }: Run) -> Result<(), String> {
        if !counted.result.violations.is_empty() {
            clear_progress();
            let known = self.known.mark(scenario.as_ref(), &mut counted);
            println!("{}", known.unwrap_or_else(|| counted.describe_failure()));
            if let Some(scenario) = &scenario {
                counted.kept = Some(many::keep(scenario, &self.arguments.keep)?.display().to_string());
            }
            println!("  replay: {}", counted.replay_command());
            if counted.has_failed() && self.tally.failures.is_empty() {
                self.first_failure = scenario;
            }
        }
        self.results.write(&counted)?;
        self.tally.add(counted);
        let line = format!("{:3.0} % {}", 100.0 * self.progress().min(1.0), self.tally);
        if std::io::stderr().is_terminal() {
            eprint!("\r\x1b[K{line}");
        } else if self.began.elapsed() >= self.next_progress {
            self.next_progress = self.began.elapsed() + LOG_INTERVAL;
            eprintln!("{line}");
        }
        Ok(())
    }
}

fn clear_progress() {
    if std::io::stderr().is_terminal() {
        eprint!("\r\x1b[K");
    }
}

/// A first seed that no earlier hunt has used: a hunt runs far fewer than 1,000 seeds a second.
fn seed_from_clock() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().map_or(0, |since| since.as_millis() as u64)
}

/// Shrinks a failure, writes its report, and names both files in the summary.
fn explain(scenario: Scenario, dir: &Path, summary: &mut Vec<String>) -> Result<(), String> {
    let original = many::keep(&scenario, dir)?;
    let task = shrink::Task {
        name: format!("{}-{}-shrunk", scenario.name, scenario.seed),
        scenario,
        invariant: None,
        attempts: shrink::ATTEMPTS,
        minutes: SHRINK_MINUTES,
        description: None,
        dir: Some(dir.to_owned()),
    };
    let path = shrink::run(&task).unwrap_or_else(|why| {
        eprintln!("cannot shrink the scenario: {why}");
        original
    });
    summary.push(format!("replay: {} {}", super::checkout::run_command(), path.display()));
    summary.push(format!("report: {}", report(&path)?.display()));
    Ok(())
}

/// Writes the report in a child process, because a broker's panic aborts the process.
fn report(scenario: &Path) -> Result<PathBuf, String> {
    let out = scenario.with_extension("html");
    let simulator = std::env::current_exe().map_err(|error| error.to_string())?;
    let _ = std::fs::remove_file(&out);
    let output = Command::new(simulator).arg("report").arg(scenario).arg("--out").arg(&out).output();
    let output = output.map_err(|error| format!("cannot write the report: {error}"))?;
    if out.exists() {
        Ok(out)
    } else {
        Err(format!("cannot write the report: {}", String::from_utf8_lossy(&output.stderr)))
    }
}

#[cfg(test)]
#[path = "hunt_test.rs"]
mod tests;

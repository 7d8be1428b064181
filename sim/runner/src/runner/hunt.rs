//! The `hunt` command: runs the swarm and the named scenarios until one fails or the time is up.

use super::arguments::HuntArguments;
use super::one::SeedResult;
use super::results::Tally;
use super::schedule::Schedule;
use super::source::{self, Source};
use super::worker::{HANGS, Worker};
use super::{all, many, shrink};
use sim_scenario::scenario::Scenario;
use std::fs::File;
use std::io::{IsTerminal, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime};

const DEFAULT_MINUTES: f64 = 5.0;
/// The swarm's share of the processor time. The named scenarios share the rest by weight.
const SWARM_SHARE: f64 = 0.5;
/// Time limit for shrinking a failure, in minutes.
const SHRINK_MINUTES: f64 = 2.0;
/// Interval between progress lines when the output is not a terminal.
const LOG_INTERVAL: Duration = Duration::from_secs(30);

/// The state that the worker threads share.
struct Hunt<'a> {
    arguments: &'a HuntArguments,
    began: Instant,
    schedule: Schedule,
    tally: Tally,
    results: File,
    first_failure: Option<Scenario>,
    /// Whether a worker thread has met an error, so that the others stop too.
    aborted: bool,
    next_progress: Duration,
}

/// Runs a hunt. Returns an error if a run fails.
pub(super) fn run(arguments: &HuntArguments) -> Result<(), String> {
    let mut swarm = source::swarm()?;
    arguments.with.iter().try_for_each(|feature| swarm.enable(feature))?;
    arguments.without.iter().try_for_each(|feature| swarm.disable(feature))?;
    let (mut named, only) = (all()?, &arguments.only);
    if let Some(unknown) = only.iter().find(|name| named.iter().all(|it| it.name != **name)) {
        return Err(format!("the hunt has no scenario {unknown:?}"));
    }
    named.retain(|it| only.is_empty() || only.contains(&it.name));
    let mut scope = format!("{} scenarios", named.len());
    let mut weights = shares(&named.iter().map(|it| it.hunt_weight.get().into()).collect::<Vec<f64>>());
    let mut sources: Vec<Source> =
        [Source::Swarm(swarm)].into_iter().chain(named.into_iter().map(Source::from)).collect();
    if only.is_empty() {
        scope.insert_str(0, "the swarm and ");
    } else {
        sources.remove(0);
        weights.remove(0);
    }
    let from =
        arguments.from.unwrap_or_else(|| if arguments.shard.is_some() { 0 } else { seed_from_clock() });
    let jobs = arguments.jobs.or_else(|| std::thread::available_parallelism().ok()).map_or(1, usize::from);
    let results_path = arguments.results.clone().unwrap_or_else(|| arguments.keep.join("results.jsonl"));
    let hunt = Mutex::new(Hunt {
        arguments,
        began: Instant::now(),
        schedule: Schedule::new(&weights, from, arguments.shard.unwrap_or((0, 1))),
        tally: Tally::default(),
        results: create(&results_path)?,
        first_failure: None,
        aborted: false,
        next_progress: LOG_INTERVAL,
    });
    println!("hunting in {scope}, from seed {from}, with {jobs} workers");
    std::thread::scope(|scope| {
        let work = || work(&sources, &hunt).inspect_err(|_| lock(&hunt).aborted = true);
        let threads: Vec<_> = (0..jobs).map(|_| scope.spawn(work)).collect();
        threads.into_iter().try_for_each(|thread| thread.join().expect("a panic aborts the process"))
    })?;
    let hunt = hunt.into_inner().unwrap_or_else(PoisonError::into_inner);
    clear_progress();
    println!("{}", hunt.tally);
    println!("results: {}", results_path.display());
    // Each further run of a scenario that hangs would take the whole time limit.
    let mut violations = hunt.tally.failures.iter().take(1).flat_map(|failure| &failure.violations);
    let hangs = violations.any(|violation| violation.what.starts_with(HANGS));
    if let Some(scenario) = hunt.first_failure.filter(|_| !arguments.no_shrink && !hangs) {
        explain(scenario, &arguments.keep)?;
    }
    hunt.tally.verdict()
}

/// The shares of the processor time: the swarm's, then those of the named scenarios with these weights.
fn shares(weights: &[f64]) -> Vec<f64> {
    let total: f64 = weights.iter().sum();
    [SWARM_SHARE]
        .into_iter()
        .chain(weights.iter().map(|weight| (1.0 - SWARM_SHARE) * weight / total))
        .collect()
}

fn lock<'a, 'b>(hunt: &'a Mutex<Hunt<'b>>) -> MutexGuard<'a, Hunt<'b>> {
    hunt.lock().unwrap_or_else(PoisonError::into_inner)
}

fn work(sources: &[Source], hunt: &Mutex<Hunt<'_>>) -> Result<(), String> {
    let mut worker = Worker::fresh();
    loop {
        let Some((index, seed)) = lock(hunt).next() else { return Ok(()) };
        let scenario = sources[index].sample(seed)?;
        let result = worker.run(&scenario)?;
        let mut hunt = lock(hunt);
        hunt.schedule.finished(index, result.cpu_nanos);
        hunt.record(&sources[index], scenario, result)?;
    }
}

impl Hunt<'_> {
    /// The next source and seed, unless the hunt is over.
    fn next(&mut self) -> Option<(usize, u64)> {
        let failed = self.first_failure.is_some() && !self.arguments.keep_going;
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

    fn record(&mut self, source: &Source, scenario: Scenario, result: SeedResult) -> Result<(), String> {
        let line = serde_json::to_string(&result).expect("a result is plain data") + "\n";
        self.results
            .write_all(line.as_bytes())
            .map_err(|error| format!("cannot write the results: {error}"))?;
        if !result.violations.is_empty() {
            clear_progress();
            println!("{}", result.describe_failure());
            source.features(result.seed).inspect(|line| println!("{line}"));
            println!(
                "  replay: cargo xtask simulate {}",
                many::keep(&scenario, &self.arguments.keep)?.display()
            );
            self.first_failure.get_or_insert(scenario);
        }
        self.tally.add(result);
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

fn create(path: &Path) -> Result<File, String> {
    let dir = path.parent().map_or(Ok(()), std::fs::create_dir_all);
    dir.and_then(|()| File::create(path)).map_err(|error| format!("{}: {error}", path.display()))
}

/// Shrinks a failure and writes its report.
fn explain(scenario: Scenario, dir: &Path) -> Result<(), String> {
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
    println!("replay: cargo xtask simulate {}", path.display());
    println!("report: {}", report(&path)?.display());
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

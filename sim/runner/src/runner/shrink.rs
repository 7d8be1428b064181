//! Shrinks a failing scenario: runs the candidates, each in a process of its own, and keeps the smallest as a
//! regression.

use super::checkout::run_command;
use super::one::SeedResult;
use super::regressions;
use super::worker::{HANGS, SEED_MAX, Worker};
use sim_checkers::checkers::Violation;
use sim_scenario::scenario::Scenario;
use sim_scenario::shrink::{Size, Verdict, shrink};
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// Default limit on the number of candidates.
pub const ATTEMPTS: u32 = 2000;
/// Default time limit, in minutes of real time.
pub const MINUTES: f64 = 15.0;
/// A candidate's timeout, as a multiple of the original's run time. It is at least [`MIN_TIMEOUT`].
const TIMEOUT_FACTOR: u32 = 4;
/// Minimum timeout of a candidate.
const MIN_TIMEOUT: Duration = Duration::from_secs(10);
/// Number of attempts between progress lines.
const PROGRESS_EVERY: u32 = 50;
/// Line width of a regression's description.
const COLUMNS: usize = 110;

/// The scenario to shrink, and the limits on the search.
pub struct Task {
    /// The scenario, which must fail.
    pub scenario: Scenario,
    /// The invariant or checker that must keep failing; by default, the first that fails.
    pub invariant: Option<String>,
    /// Maximum number of candidates.
    pub attempts: u32,
    /// Maximum real time, in minutes.
    pub minutes: f64,
    /// The regression's file name, without the extension.
    pub name: String,
    /// The regression's description; by default, the violation message.
    pub description: Option<String>,
    /// The directory for the result, in which it replaces any file of the same name. By default the result is
    /// a new regression.
    pub dir: Option<PathBuf>,
}

/// Identifies a failure, so that a candidate's failure can be compared with the original's.
#[derive(Clone, Debug, PartialEq, Eq)]
struct FailureSignature {
    invariant: String,
    checker: String,
    /// For an abnormal exit: the source location of the panic, or `HANGS`.
    location: Option<String>,
}

impl FailureSignature {
    fn of(violation: &Violation) -> FailureSignature {
        let Violation { invariant, checker, what, .. } = violation;
        let location = (checker == "panic").then(|| match what.split_once("panicked at ") {
            Some((_, location)) => {
                location.split_whitespace().next().unwrap_or_default().trim_end_matches(':')
            }
            None if what.starts_with(HANGS) => HANGS,
            None => "",
        });
        FailureSignature {
            invariant: invariant.clone(),
            checker: checker.to_string(),
            location: location.map(str::to_string),
        }
    }

    fn is_in(&self, ran: &SeedResult) -> bool {
        ran.violations.iter().any(|violation| FailureSignature::of(violation) == *self)
    }
}

impl std::fmt::Display for FailureSignature {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} ({})", self.invariant, self.checker)?;
        self.location.as_ref().map_or(Ok(()), |location| write!(f, " at {location}"))
    }
}

/// Shrinks the scenario, prints progress and writes the result. Returns its path.
pub fn run(task: &Task) -> Result<PathBuf, String> {
    let path = match &task.dir {
        Some(dir) => dir.join(format!("{}.json", task.name)),
        None => regression_path(&task.name)?,
    };
    let began = Instant::now();
    let first = Worker::fresh().run(&task.scenario)?;
    let timeout = MIN_TIMEOUT.max(began.elapsed() * TIMEOUT_FACTOR);
    let broken = broken(task, &first)?;
    let again = Worker::fresh().run(&task.scenario)?;
    if again.hash != first.hash {
        return Err(format!("nondeterministic run: hashes {} and {} differ", first.hash, again.hash));
    }
    let size = Size::of(&task.scenario);
    println!("{} seed {} violates {broken}: {size}", task.scenario.name, task.scenario.seed);

    let (mut worker, mut attempts, mut error) = (Worker::fresh(), 0, None);
    let evaluate = |candidate: &Scenario| {
        if attempts >= task.attempts || began.elapsed().as_secs_f64() >= task.minutes * 60.0 {
            return Verdict::Stop;
        }
        attempts += 1;
        if attempts % PROGRESS_EVERY == 0 {
            println!("{attempts:>5} candidates, {} s", began.elapsed().as_secs());
        }
        match worker.run_with_timeout(candidate, timeout.min(SEED_MAX)) {
            Ok(ran) if broken.is_in(&ran) => Verdict::Fails,
            Ok(_) => Verdict::Passes,
            Err(why) => {
                error = Some(why);
                Verdict::Stop
            }
        }
    };
    let shrunk = shrink(&task.scenario, evaluate, |what, best, attempts| {
        println!("{attempts:>5} {what}: {}", Size::of(best));
    });
    if let Some(why) = error {
        return Err(why);
    }

    let small = Size::of(&shrunk.scenario);
    let last = Worker::fresh().run(&shrunk.scenario)?;
    let Some(violation) = last.violations.iter().find(|violation| FailureSignature::of(violation) == broken)
    else {
        return Err(format!("the shrunk scenario does not violate {broken} when it is rerun"));
    };
    let description = description(task, violation, &format!("from {size} to {small}"));
    let text = format!("{description}{}\n", shrunk.scenario.to_json());
    let directory = path.parent().map_or(Ok(()), std::fs::create_dir_all);
    directory
        .and_then(|()| std::fs::write(&path, text))
        .map_err(|error| format!("{}: {error}", path.display()))?;
    // Check that the file parses as `simulate` would read it.
    if regressions::read(&path)? != shrunk.scenario {
        return Err(format!("{} does not parse back to the same scenario", path.display()));
    }
    println!(
        "{} candidates in {} s, {}: {small}",
        shrunk.attempts,
        began.elapsed().as_secs(),
        if shrunk.finished { "no further reduction found" } else { "attempt or time limit reached" }
    );
    println!("  {}: {}", broken, violation.what);
    if task.dir.is_none() {
        println!("  replay: {} scenarios/regressions/{}.json", run_command(), task.name);
    }
    Ok(path)
}

fn regression_path(name: &str) -> Result<PathBuf, String> {
    let plain = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '-';
    if name.is_empty() || !name.chars().all(plain) {
        return Err(format!("invalid name {name:?}: use only letters, digits, - and _"));
    }
    let path = super::scenarios_dir().join("regressions").join(format!("{name}.json"));
    if path.exists() {
        Err(format!("{} already exists; choose another name with --name", path.display()))
    } else {
        Ok(path)
    }
}

/// The original's first unexpected failure that matches the task.
fn broken(task: &Task, ran: &SeedResult) -> Result<FailureSignature, String> {
    let unexpected = ran.violations.iter().filter(|v| !task.scenario.expected.contains(&v.invariant));
    let wanted = |v: &&Violation| match &task.invariant {
        Some(wanted) => v.is_of(wanted),
        None => true,
    };
    let found = unexpected.into_iter().find(wanted);
    found.map(FailureSignature::of).ok_or_else(|| match &task.invariant {
        Some(wanted) => format!("{wanted} holds in this scenario"),
        None => "this scenario has no violation".to_string(),
    })
}

/// The `//` comment lines that precede the scenario.
fn description(task: &Task, violation: &Violation, sizes: &str) -> String {
    let Violation { invariant, checker, what, .. } = violation;
    let about = task.description.as_ref().unwrap_or(what);
    let Scenario { name, seed, .. } = &task.scenario;
    let paragraphs = [
        format!("{} ({invariant}, checker {checker}.)", about.trim()),
        format!("Found by {name}, seed {seed}, and shrunk {sizes}. Not fixed yet."),
    ];
    let mut text = String::new();
    for paragraph in paragraphs {
        let mut line = String::from("//");
        for word in paragraph.split_whitespace() {
            if line.len() + 1 + word.len() > COLUMNS && line.len() > 2 {
                text.push_str(&line);
                text.push('\n');
                line = String::from("//");
            }
            line.push(' ');
            line.push_str(word);
        }
        text.push_str(&line);
        text.push('\n');
    }
    text
}

#[cfg(test)]
#[path = "shrink_test.rs"]
mod tests;

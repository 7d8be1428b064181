//! The known causes in `scenarios/known`: diagnosed failures that a hunt names without failing.
//!
//! Each file is a scenario that shows the failure. Its leading `//` lines give the cause, and select the runs
//! that have it. `docs/simulator/hunt.md` describes the format.

mod condition;
mod pattern;

use super::one::{CountedResult, printable};
use super::worker::{SEED_MAX, Worker};
use super::{checkout, regressions};
use condition::Condition;
use pattern::Pattern;
use sim_scenario::scenario::Scenario;
use std::path::Path;

/// The folder in `scenarios`, and the name with which `run` checks its entries.
pub(super) const KNOWN: &str = "known";
const ENTRIES_MAX: usize = 5;

/// The entries of one folder.
#[derive(Clone, Debug, Default)]
pub(super) struct KnownCauses(Vec<Entry>);

/// One file of the folder.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    /// The file's name without `.json`.
    name: String,
    cause: String,
    violations: Vec<Pattern>,
    conditions: Vec<Condition>,
    pub(super) scenario: Scenario,
}

/// The result of an entry's own scenario.
#[derive(Debug, PartialEq)]
pub(super) enum Status {
    ShowsCause,
    Passes,
    FailsDifferently,
}

impl KnownCauses {
    /// Reads `scenarios/known`.
    pub(super) fn of_project() -> Result<KnownCauses, String> {
        KnownCauses::read(&super::scenarios_dir().join(KNOWN))
    }

    /// Reads the JSON files of a folder. A missing folder has no entries.
    pub(super) fn read(dir: &Path) -> Result<KnownCauses, String> {
        let paths = checkout::list(dir, "json")?;
        if paths.len() > ENTRIES_MAX {
            let (dir, count) = (dir.display(), paths.len());
            return Err(format!("{dir} has {count} entries, and the limit is {ENTRIES_MAX}; fix a cause"));
        }
        paths.iter().map(|path| Entry::read(path)).collect::<Result<_, _>>().map(KnownCauses)
    }

    pub(super) fn entries(&self) -> &[Entry] {
        &self.0
    }

    /// If an entry matches the run, stores its name in the run, and returns the lines that report the match.
    pub(super) fn mark(&self, scenario: Option<&Scenario>, run: &mut CountedResult) -> Option<String> {
        let entry = self.0.iter().find(|entry| scenario.is_some_and(|it| entry.matches(it, run)))?;
        run.known = Some(entry.name.clone());
        let (name, seed) = (&run.result.name, run.result.seed);
        Some(printable(&format!("KNOWN {name} seed {seed}: {}\n  cause: {}", entry.name, entry.cause)))
    }

    /// Runs the scenario of each entry. Returns an error unless each still shows its cause.
    pub(super) fn check(&self) -> Result<(), String> {
        let mut outdated = 0;
        for entry in &self.0 {
            let run = entry.run()?;
            let status = entry.status(&run);
            println!("{}", entry.describe(&status));
            if status == Status::FailsDifferently {
                println!("{}", run.describe_failure());
            }
            outdated += usize::from(status != Status::ShowsCause);
        }
        println!("{KNOWN}: {} entries; {outdated} outdated", self.0.len());
        if outdated == 0 { Ok(()) } else { Err(format!("{outdated} entries no longer show their cause")) }
    }
}

impl Entry {
    fn read(path: &Path) -> Result<Entry, String> {
        let failed = |why: String| format!("{}: {why}", path.display());
        let text = checkout::read(path).map_err(|error| failed(error.to_string()))?;
        let mut entry = Entry {
            name: path.file_stem().unwrap_or_default().to_string_lossy().into_owned(),
            cause: String::new(),
            violations: Vec::new(),
            conditions: Vec::new(),
            scenario: regressions::read(path)?,
        };
        for field in fields(text.trim_start_matches('\u{feff}')) {
            match field.split_once(": ") {
                Some(("Cause", cause)) if entry.cause.is_empty() => entry.cause = cause.to_owned(),
                Some(("Violation", text)) => entry.violations.push(text.parse().map_err(failed)?),
                Some(("Condition", text)) => entry.conditions.push(text.parse().map_err(failed)?),
                // Ignoring a misspelled condition would widen the match.
                _ => return Err(failed(format!("{field:?} is not the Cause, a Violation or a Condition"))),
            }
        }
        if entry.cause.is_empty() || entry.violations.is_empty() || entry.conditions.is_empty() {
            return Err(failed("an entry needs a Cause, a Violation and a Condition".to_owned()));
        }
        Ok(entry)
    }

    /// Whether the run has failed, has only the violations of this entry, and meets all its conditions.
    fn matches(&self, scenario: &Scenario, run: &CountedResult) -> bool {
        let violations = &run.result.violations;
        let is_listed = |violation| self.violations.iter().any(|pattern| pattern.matches(violation));
        if violations.is_empty() || !violations.iter().all(is_listed) {
            return false;
        }
        let scenario = serde_json::from_str(&scenario.to_json()).expect("a scenario is valid JSON");
        self.conditions.iter().all(|condition| condition.holds(&scenario, &run.counts))
    }

    /// Runs the entry's scenario in a worker process.
    pub(super) fn run(&self) -> Result<CountedResult, String> {
        Worker::fresh().run_counted(&self.scenario.clone().into(), SEED_MAX)
    }

    pub(super) fn status(&self, run: &CountedResult) -> Status {
        if run.result.violations.is_empty() {
            Status::Passes
        } else if self.matches(&self.scenario, run) {
            Status::ShowsCause
        } else {
            Status::FailsDifferently
        }
    }

    pub(super) fn describe(&self, status: &Status) -> String {
        let text = match status {
            Status::ShowsCause => format!("still fails: {}", self.cause),
            Status::Passes => "no longer fails. If its cause is fixed, replace it with a directed test. \
                               Otherwise replace its scenario."
                .to_owned(),
            Status::FailsDifferently => "has a failure that its own lines do not match".to_owned(),
        };
        printable(&format!("scenarios/{KNOWN}/{}.json {text}", self.name))
    }
}

/// The leading `//` lines of a file. An indented line continues the previous one.
fn fields(text: &str) -> Vec<String> {
    let mut fields: Vec<String> = Vec::new();
    let lines = text.lines().map_while(|line| line.strip_prefix("//"));
    for line in lines.filter(|line| !line.trim().is_empty()) {
        match fields.last_mut().filter(|_| line.starts_with("  ")) {
            Some(field) => field.extend([" ", line.trim()]),
            None => fields.push(line.trim().to_owned()),
        }
    }
    fields
}

#[cfg(test)]
#[path = "known_test.rs"]
pub(super) mod tests;

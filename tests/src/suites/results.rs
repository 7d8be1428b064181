//! Stores the per-test results of a suite in a committed file, so Apache Kafka need not be run again.
//!
//! Three header lines give the versions of the suite, Apache Kafka and Tidemark. Each further line has three
//! tab-separated fields: the test name, the number of passes on Apache Kafka, and the outcome on Tidemark
//! (`-` if not run or not reported). A test that was run again after the last complete run has the commit of
//! that run as a fourth field.

use crate::suite::{Outcome, Outcomes};
use std::collections::BTreeMap;
use std::path::Path;

/// The results of a suite.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Results {
    /// The suite's version.
    pub(crate) version: String,
    /// The Apache Kafka version.
    kafka: String,
    /// The number of complete runs on Apache Kafka.
    pub(crate) rounds: u32,
    /// The Tidemark commit.
    pub(crate) commit: String,
    tests: BTreeMap<String, Test>,
    /// The commit of each test that was run again after the last complete run.
    updated: BTreeMap<String, String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Test {
    /// The number of passes on Apache Kafka.
    passed: u32,
    tidemark: Option<Outcome>,
}

/// The total and passing test counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Score {
    pub(crate) tests: usize,
    /// The tests that pass on Apache Kafka in every round.
    pub(crate) kafka: usize,
    /// The subset of those that pass on Tidemark.
    pub(crate) tidemark: usize,
}

impl Results {
    /// Creates empty results.
    pub(crate) fn new(version: &str, kafka: &str) -> Results {
        let (version, kafka) = (version.to_string(), kafka.to_string());
        let (tests, updated) = (BTreeMap::new(), BTreeMap::new());
        Results { version, kafka, rounds: 0, commit: "-".to_string(), tests, updated }
    }

    /// Whether the Apache Kafka results were recorded with these versions.
    pub(crate) fn matches_versions(&self, version: &str, kafka: &str) -> bool {
        self.version == version && self.kafka == kafka
    }

    /// Adds a round on Apache Kafka. Tests skipped there do not test a broker, so they are ignored.
    pub(crate) fn add_round(&mut self, outcomes: &Outcomes) {
        self.rounds += 1;
        for (name, outcome) in outcomes.iter().filter(|(_, outcome)| **outcome != Outcome::Skipped) {
            let test = self.tests.entry(name.clone()).or_default();
            test.passed += u32::from(*outcome == Outcome::Passed);
        }
    }

    /// Records the outcomes on Tidemark.
    pub(crate) fn set(&mut self, commit: &str, outcomes: &Outcomes) {
        self.commit = commit.to_string();
        self.updated.clear();
        for (name, test) in &mut self.tests {
            test.tidemark = outcomes.get(name).copied();
        }
    }

    /// Records new outcomes of some tests on Tidemark. The other tests keep theirs.
    pub(crate) fn update(&mut self, commit: &str, outcomes: &Outcomes) {
        for (name, outcome) in outcomes {
            let Some(test) = self.tests.get_mut(name) else { continue };
            test.tidemark = Some(*outcome);
            self.updated.insert(name.clone(), commit.to_string());
        }
    }

    /// The commit of the last complete run, and the number of tests that each later commit was measured with.
    pub(crate) fn commits(&self) -> String {
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        self.updated.values().for_each(|commit| *counts.entry(commit).or_default() += 1);
        let later = counts.iter().map(|(commit, count)| format!("; {commit} for {count} of the tests"));
        self.commit.clone() + &later.collect::<String>()
    }

    pub(crate) fn score(&self) -> Score {
        let passes = |test: &&Test| test.passed == self.rounds;
        let kafka: Vec<&Test> = self.tests.values().filter(passes).collect();
        let tidemark = kafka.iter().filter(|test| test.tidemark == Some(Outcome::Passed)).count();
        Score { tests: self.tests.len(), kafka: kafka.len(), tidemark }
    }

    /// The tests that always pass on Apache Kafka but do not pass on Tidemark.
    pub(crate) fn differences(&self) -> impl Iterator<Item = &str> {
        let rounds = self.rounds;
        let differs = move |test: &Test| test.passed == rounds && test.tidemark != Some(Outcome::Passed);
        self.tests.iter().filter(move |(_, test)| differs(test)).map(|(name, _)| name.as_str())
    }

    /// Reads the results file, if it exists.
    pub(crate) fn read(path: &Path) -> Result<Option<Results>, String> {
        match std::fs::read_to_string(path) {
            Ok(text) => {
                let results = Results::parse(&text).map(Some);
                results.ok_or_else(|| format!("{}: invalid results file", path.display()))
            }
            Err(why) if why.kind() == std::io::ErrorKind::NotFound => Ok(None),
            Err(why) => Err(format!("{}: {why}", path.display())),
        }
    }

    pub(crate) fn write(&self, path: &Path) -> Result<(), String> {
        let folder = path.parent().expect("a folder of results");
        let written = std::fs::create_dir_all(folder).and_then(|()| std::fs::write(path, self.text()));
        written.map_err(|why| format!("{}: {why}", path.display()))
    }

    fn text(&self) -> String {
        let Results { version, kafka, rounds, commit, tests, updated } = self;
        let mut text = format!("suite\t{version}\nApache Kafka\t{kafka}\t{rounds}\nTidemark\t{commit}\n");
        for (name, Test { passed, tidemark }) in tests {
            let tidemark = tidemark.map_or("-".to_string(), |outcome| outcome.to_string());
            let later = updated.get(name).map_or(String::new(), |commit| format!("\t{commit}"));
            text += &format!("{name}\t{passed}\t{tidemark}{later}\n");
        }
        text
    }

    fn parse(text: &str) -> Option<Results> {
        let mut lines = text.lines();
        let version = lines.next()?.strip_prefix("suite\t")?;
        let (kafka, rounds) = lines.next()?.strip_prefix("Apache Kafka\t")?.split_once('\t')?;
        let commit = lines.next()?.strip_prefix("Tidemark\t")?;
        let mut results = Results::new(version, kafka);
        (results.rounds, results.commit) = (rounds.parse().ok()?, commit.to_string());
        for line in lines {
            let mut words = line.split('\t');
            let name = words.next()?.to_string();
            let passed = words.next()?.parse().ok()?;
            let tidemark = match words.next()? {
                "-" => None,
                outcome => Some(outcome.parse().ok()?),
            };
            results.updated.extend(words.next().map(|commit| (name.clone(), commit.to_string())));
            results.tests.insert(name, Test { passed, tidemark });
        }
        Some(results)
    }
}

#[cfg(test)]
#[path = "results_test.rs"]
mod tests;

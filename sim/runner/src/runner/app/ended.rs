//! A run that has ended, and whether it has failed.

use super::arguments::ClusterArguments;
use super::process_group;
use sim_app::fault::Fault;
use sim_app::{ADVICE, Finding, Outcome, TestRun};
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;
use tempfile::TempDir;

pub(super) const NO_CONNECTION: &str =
    "the command never connected to the brokers in KAFKA_BOOTSTRAP_SERVERS";
pub(super) const IDLE_SERVICES: &str = "no instance of a service has sent or got any record";

/// The files of a run. Dropping it deletes them, and kills the run's daemons.
pub(super) struct RunDir(pub(super) TempDir);

impl RunDir {
    pub(super) fn input_log(&self) -> PathBuf {
        self.0.path().join("inputs")
    }
}

impl Drop for RunDir {
    fn drop(&mut self) {
        process_group::kill_daemons(self.0.path());
    }
}

pub(super) struct Ended {
    pub(super) seed: u64,
    pub(super) outcome: Outcome,
    pub(super) time: Duration,
    pub(super) dir: RunDir,
}

impl Ended {
    /// Why the run failed, in one line.
    pub(super) fn failure(&self, arguments: &ClusterArguments) -> Option<String> {
        let Outcome { failure, findings, violations, connections, profile, .. } = &self.outcome;
        if !violations.is_empty() || findings.iter().any(|finding| finding.is_broker_bug) {
            return Some("the cluster failed, which is no fault of the application".into());
        }
        if let Some((_, why)) = failure {
            return Some(why.lines().next().unwrap_or_default().into());
        }
        if let Some(finding) = findings.iter().find(|it| arguments.rejects(it)) {
            return Some(format!("the cluster found {}", finding.name));
        }
        let is_unconnected = *connections == 0 && profile.triggers.is_empty();
        is_unconnected
            .then(|| NO_CONNECTION.into())
            .or_else(|| self.unmet(arguments).next())
            .filter(|_| arguments.strict)
    }

    /// A sentence for each fault that the user has asked for in vain, and for services without a record.
    pub(super) fn unmet<'a>(&'a self, arguments: &'a ClusterArguments) -> impl Iterator<Item = String> {
        let chosen = arguments.faults.iter().filter(|it| !self.outcome.injected.contains(it));
        let describe =
            |fault: &Fault| format!("{fault} was not injected, for lack of such a request or of a target");
        let idle = self.outcome.has_idle_services.then(|| IDLE_SERVICES.to_owned());
        idle.into_iter().chain(chosen.chain(&self.outcome.unmet).map(describe))
    }

    /// The test in which the run has failed.
    pub(super) fn failed_test(&self, arguments: &ClusterArguments) -> Option<&TestRun> {
        let Outcome { failure, findings, tests, .. } = &self.outcome;
        if failure.is_some() {
            return self.outcome.failed_test();
        }
        let finding = findings.iter().find(|it| arguments.rejects(it))?;
        tests.iter().rfind(|test| Some(&test.name) == finding.test.as_ref() && test.began <= finding.at)
    }

    /// The hints that a run shows although it has passed.
    pub(super) fn advice(&self, arguments: &ClusterArguments) -> Vec<Finding> {
        let is_shown = |it: &&Finding| ADVICE.contains(&&*it.name) && !arguments.allows(it);
        self.outcome.hints.iter().filter(is_shown).cloned().collect()
    }

    /// What the run has not done or checked.
    pub(super) fn warnings<'a>(&'a self, arguments: &'a ClusterArguments) -> impl Iterator<Item = String> {
        self.unmet(arguments).chain(self.outcome.warnings.iter().cloned())
    }
}

/// What tells one failure from another with the same exit code: the words of the line that names a failed
/// test, or else of the last line. Words with digits vary between runs, as do librdkafka's log and a stack.
pub(super) fn signature(output: &str) -> BTreeSet<&str> {
    let test = output.lines().find(|line| line.starts_with("FAILED ") || line.starts_with("--- FAIL"));
    let line = test.or_else(|| output.lines().rfind(|line| !line.starts_with(['%', ' ', '\t'])));
    let words = line.unwrap_or_default().split_whitespace().filter(|word| !word.contains("tidemark-sim-"));
    words
        .filter(|word| !word.contains(char::is_numeric))
        .map(|word| word.trim_matches(|c: char| !c.is_alphabetic()))
        .filter(|word| !word.is_empty())
        .collect()
}

#[cfg(test)]
#[path = "ended_test.rs"]
mod tests;

//! The setup lines, which name the machine and the programs behind a set of results.

use super::results::Results;
use super::run::Measured;
use super::workloads::{Library, System};

/// The conditions of one command. A setup line names only the programs that its results used.
pub(super) struct Setup {
    pub(super) machine: String,
    /// The version of Kafka's jars, which have the broker and the Java client.
    pub(super) kafka_version: Option<String>,
    /// The commit that the broker was built from.
    pub(super) commit: String,
    pub(super) baseline_commit: Option<String>,
    /// The duration of each run of a workload.
    pub(super) seconds: u64,
}

impl Setup {
    pub(super) fn of_workloads(&self, results: &Results) -> String {
        let has = |system| results.runs.iter().any(|run| run.system == system);
        let has_java_client = results.runs.iter().any(|run| run.case.library() == Some(Library::Java));
        let (peer, commits) =
            (self.peer(has(System::Kafka), has_java_client), self.commits(has(System::Baseline)));
        format!("{}; {peer}; {commits}; runs of {} s.", self.machine, self.seconds)
    }

    /// The setup of a group that has its own module.
    pub(super) fn of_group(&self, measured: &Measured) -> String {
        let peer = self.peer(!measured.kafka.is_empty(), false);
        format!("{}; {peer}; {}", self.machine, self.commits(!measured.baseline.is_empty()))
    }

    pub(super) fn peer(&self, has_broker: bool, has_java_client: bool) -> String {
        match &self.kafka_version {
            Some(version) if has_broker => format!("Apache Kafka {version}"),
            Some(version) if has_java_client => format!("Java client {version}"),
            _ => "without Apache Kafka".to_string(),
        }
    }

    pub(super) fn commits(&self, has_baseline: bool) -> String {
        match &self.baseline_commit {
            Some(baseline) if has_baseline => format!("commit {}; baseline commit {baseline}", self.commit),
            _ => format!("commit {}", self.commit),
        }
    }
}

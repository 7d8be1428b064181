//! Checks a running cluster against the production checklist, and collects its state for a bug report.

mod bundle;
mod machines;
mod replication;

use super::{Admin, AdminError, BrokerDescription, ConfigEntry, ConfigResource, StorageStatus};
use crate::status::ClusterStatus;
use futures_util::future::BoxFuture;
use inspection::Nodes;
use model::time::Duration;
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt::Display;

/// The checks, in the order of their findings.
pub const CHECKS: [&str; 11] = [
    "health",
    "quorum",
    "replicas",
    "durability",
    "racks",
    "security",
    "certificates",
    "disks",
    "files",
    "clocks",
    "settings",
];
/// The names that one finding lists. It counts the others.
const NAMED_MAX: usize = 8;
/// The time that a fenced broker gets to respond.
const FENCED_TIMEOUT: Duration = Duration::from_secs(1);
const TOPIC_CONFIGS: [&str; 3] = ["flush.messages", "min.insync.replicas", "unclean.leader.election.enable"];

/// How much a finding matters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// The cluster can lose or expose records, or one failure stops it.
    Problem,
    /// The check could not be completed, so it has not passed.
    Unknown,
    /// The state may be deliberate.
    Advice,
}

/// One way in which the cluster differs from the checklist.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// One of `CHECKS`.
    pub check: &'static str,
    /// How much it matters.
    pub severity: Severity,
    /// What was found.
    pub finding: String,
    /// What to do.
    pub remedy: String,
}

/// What the checks look at.
pub struct Examination {
    status: ClusterStatus,
    storage: StorageStatus,
    brokers: Vec<BrokerDescription>,
    nodes: Result<Nodes, AdminError>,
    /// [`TOPIC_CONFIGS`] of the topics whose configs the principal may read.
    topic_configs: BTreeMap<String, BTreeMap<String, String>>,
    /// The configs of each live broker.
    broker_configs: BTreeMap<i32, Result<Vec<ConfigEntry>, AdminError>>,
}

#[derive(Default)]
struct Findings(Vec<Finding>);

impl Findings {
    fn add(&mut self, check: &'static str, severity: Severity, finding: impl Display, remedy: impl Display) {
        self.0.push(Finding { check, severity, finding: finding.to_string(), remedy: remedy.to_string() });
    }

    /// Adds a finding that ends with `subjects`, if there are any.
    fn about(
        &mut self,
        (check, severity): (&'static str, Severity),
        finding: &str,
        subjects: impl IntoIterator<Item = impl Display>,
        remedy: &str,
    ) {
        let mut names = Vec::from_iter(subjects.into_iter().map(|subject| subject.to_string()));
        if let Some(more @ 2..) = names.len().checked_sub(NAMED_MAX) {
            names.splice(NAMED_MAX.., [format!("and {more} more")]);
        }
        if !names.is_empty() {
            self.add(check, severity, format!("{finding}: {}", names.join(", ")), remedy);
        }
    }
}

impl Examination {
    /// The findings, the most severe first.
    pub fn findings(&self) -> Vec<Finding> {
        let mut found = Findings::default();
        replication::check(self, &mut found);
        machines::check(self, &mut found);
        found.0.sort_by_key(|it| (it.severity, CHECKS.iter().position(|check| *check == it.check)));
        found.0
    }
}

/// The checks that have no finding.
pub fn passed_checks(findings: &[Finding]) -> Vec<&'static str> {
    CHECKS.into_iter().filter(|check| findings.iter().all(|it| it.check != *check)).collect()
}

impl Admin {
    /// It changes nothing, and needs Describe on the cluster. What other rights would show is unknown.
    pub fn examine(&mut self) -> BoxFuture<'_, Result<Examination, AdminError>> {
        Box::pin(async move {
            let mut status = self.status().await.map_err(|error| error.needs("Describe on the cluster"))?;
            let directories = std::mem::take(&mut status.directories);
            let storage = self.storage_status(&status.topics, directories, FENCED_TIMEOUT).await;
            let names = Vec::from_iter(status.topics.iter().map(|topic| topic.name.clone()));
            let mut broker_configs = BTreeMap::new();
            for id in status.brokers.iter().filter(|it| it.bytes.is_some()).map(|it| it.id) {
                broker_configs.insert(id, self.describe_configs(&ConfigResource::Broker(id)).await);
            }
            Ok(Examination {
                brokers: self.brokers().await?,
                nodes: self.node_facts().await,
                topic_configs: self.topic_config_values(&names, &TOPIC_CONFIGS).await?,
                status,
                storage,
                broker_configs,
            })
        })
    }
}

#[cfg(test)]
#[path = "doctor_test.rs"]
mod tests;

//! Invariant I11: in the metadata quorum, a node's epoch never decreases, and a leader's high watermark is
//! never below that of an earlier epoch (MonotonicEpoch and MonotonicHighWatermark in Kafka's
//! RaftEventSimulationTest).
//!
//! An epoch that a node has persisted is a lower bound until its disk is replaced. This covers votes,
//! leaderships and the contents of `quorum-state` at startup. A voter that does not know whether it has ever
//! voted persists nothing, so the epochs it has seen are a lower bound only while its process runs.

use super::committed::METADATA;
use crate::checkers::context::Context;
use crate::checkers::support::placement::LostDisk;
use crate::checkers::{Checker, Report, Rule, Seen};
use model::{BrokerId, LeaderEpoch, Offset};
use runtime::Event;
use std::collections::BTreeMap;

const INCREASING: Rule = Rule::new("increasing", "A node's quorum epoch never decreases.");
const PERSISTED: Rule =
    Rule::new("persisted", "A node restarts with the highest quorum epoch that it has persisted.");
const HIGH_WATERMARK: Rule =
    Rule::new("high_watermark", "A quorum leader's high watermark is not below that of an earlier leader.");

/// The state of the `quorum_epochs` checker.
#[derive(Default)]
pub struct QuorumEpochs {
    nodes: BTreeMap<BrokerId, Node>,
    /// The high watermark that the leader of each epoch has reported.
    committed: BTreeMap<LeaderEpoch, Offset>,
}

#[derive(Default)]
struct Node {
    /// The latest known epoch of the node's process.
    seen: LeaderEpoch,
    /// The latest epoch on the node's disk.
    persisted: LeaderEpoch,
    /// Whether the node has a `quorum-state` file, and so persists every epoch that it reports.
    has_state_file: bool,
    leading: Option<LeaderEpoch>,
}

impl Checker for QuorumEpochs {
    identify!("quorum_epochs", "I11", [INCREASING, PERSISTED, HIGH_WATERMARK]);

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        if let Some(disk) = LostDisk::of(seen).filter(|it| it.had(it.broker, METADATA)) {
            self.nodes.remove(&disk.broker);
        }
        match seen {
            Seen::Replayed { broker, metadata, .. } => {
                let node = self.nodes.entry(*broker).or_default();
                let found = metadata.epoch.unwrap_or_default();
                report.evaluated(PERSISTED);
                if found < node.persisted {
                    report.violation(format!(
                        "broker {broker} started with epoch {found} in quorum-state, but had persisted \
                         epoch {}",
                        node.persisted
                    ));
                }
                *node = Node {
                    seen: found,
                    persisted: found.max(node.persisted),
                    has_state_file: metadata.epoch.is_some(),
                    leading: None,
                };
            }
            Seen::Event { broker, event } => self.event(*broker, event, report),
            _ => {}
        }
    }
}

impl QuorumEpochs {
    fn event(&mut self, broker: BrokerId, event: &Event, report: &mut Report) {
        let node = self.nodes.entry(broker).or_default();
        let (epoch, durable) = match event {
            Event::BecameLeader { partition: METADATA, epoch }
            | Event::Voted { partition: METADATA, epoch, .. } => (*epoch, true),
            Event::BecameFollower { partition: METADATA, epoch, .. } => (*epoch, node.has_state_file),
            Event::Resigned { partition: METADATA, .. } => {
                node.leading = None;
                return;
            }
            Event::HighWatermark { partition: METADATA, to } => {
                let Some(epoch) = node.leading else { return };
                let before = self.committed.range(..=epoch).next_back();
                report.evaluated_if(before.is_some(), HIGH_WATERMARK);
                if let Some((known, at)) = before.filter(|(_, at)| *at > to) {
                    report.violation(format!(
                        "broker {broker}, leader of epoch {epoch}, has high watermark {to}, but the \
                         leader of epoch {known} had {at}"
                    ));
                }
                self.committed.insert(epoch, *to);
                return;
            }
            _ => return,
        };
        report.evaluated(INCREASING);
        if epoch < node.seen {
            report.violation(format!("broker {broker} went back to epoch {epoch} from epoch {}", node.seen));
        }
        node.seen = epoch;
        node.has_state_file |= durable;
        if durable {
            node.persisted = node.persisted.max(epoch);
        }
        node.leading = matches!(event, Event::BecameLeader { .. }).then_some(epoch);
    }
}

#[cfg(test)]
#[path = "quorum_epochs_test.rs"]
mod tests;

//! Invariant I130: the balancer's moves are safe, and it converges.
//!
//! The checker replays the committed metadata. A round's partition changes precede its record of the running
//! moves, so each new entry of that record is compared with the partition before its last change.

use crate::checkers::audits::{Audited, Observation};
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use balancer::{RUNNING_MOVES, Reason, RunningMove};
use controller::{ClusterImage, Partition};
use model::{BrokerId, ClusterId, Offset, PartitionIndex, PartitionKey, TopicId};
use records::metadata::MetadataRecord;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const SAFE: Rule = Rule::new(
    "safe",
    "A move keeps the replication factor and the ISR. Unless it replaces a lost or decommissioned replica, it \
     begins only with all replicas in sync, and keeps the number of racks.",
);
const OWN: Rule =
    Rule::new("own", "The balancer starts no reassignment of a partition that is being reassigned.");
/// The harness evaluates this rule and the next.
pub const CONVERGES: Rule = Rule::new(
    "converges",
    "Without faults and clients, the balancer ends its moves, and then starts no other.",
);
#[allow(missing_docs)]
pub const MAINTENANCE: Rule =
    Rule::new("maintenance", "A broker in maintenance soon leads no partition that another can lead.");

/// What the harness has observed.
#[derive(Clone, Debug)]
pub enum Observed {
    /// The metadata record at this offset is committed.
    Committed(Offset, Box<MetadataRecord>),
    /// A rule was evaluated. The text describes a violation.
    Compared(Rule, Option<String>),
}

/// The state of the `balancing` checker.
pub(crate) struct Balancer {
    image: ClusterImage,
    /// Each partition before its last change.
    previous: BTreeMap<PartitionKey, Arc<Partition>>,
}

impl Default for Balancer {
    fn default() -> Balancer {
        Balancer { image: ClusterImage::new(ClusterId("simulated".into())), previous: BTreeMap::new() }
    }
}

impl Checker for Balancer {
    identify!("balancing", "I130", [SAFE, OWN, CONVERGES, MAINTENANCE]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Audited(Audited {
                what: Observation::Balancer(Observed::Committed(offset, record)),
                ..
            }) => {
                self.replay(*offset, record, context, report);
            }
            Seen::Audited(Audited {
                what: Observation::Balancer(Observed::Compared(rule, violation)),
                ..
            }) => {
                report.evaluated(*rule);
                violation.iter().for_each(|text| report.violation(text.clone()));
            }
            _ => {}
        }
    }
}

impl Balancer {
    fn replay(&mut self, offset: Offset, record: &MetadataRecord, context: &Context, report: &mut Report) {
        let mut known = None;
        match record {
            MetadataRecord::PartitionChange(change) => {
                let key = PartitionKey {
                    topic: TopicId(change.topic_id),
                    index: PartitionIndex(change.partition_id),
                };
                self.previous.extend(self.image.partition(key).map(|partition| (key, partition.clone())));
            }
            MetadataRecord::Config(config) if config.name == RUNNING_MOVES => {
                known = Some(self.image.balancer_state().running);
            }
            _ => {}
        }
        if let Err(error) = self.image.replay(offset, record) {
            return report
                .violation(format!("the committed metadata record at {offset} is invalid: {error}"));
        }
        let Some(known) = known else { return };
        let running = self.image.balancer_state().running;
        for started in running.iter().filter(|it| !known.contains(it) && !it.is_between_directories()) {
            report.evaluated(SAFE);
            report.evaluated(OWN);
            if let Some(why) = self.objection(started) {
                let (name, RunningMove { from, to, reason, .. }) = (context.name(started.partition), started);
                report.violation(format!(
                    "{name}: the move from broker {from} to {to} ({}) {why}",
                    reason.name()
                ));
            }
        }
    }

    fn objection(&self, started: &RunningMove) -> Option<&'static str> {
        let (Some(old), Some(new)) =
            (self.previous.get(&started.partition), self.image.partition(started.partition))
        else {
            return Some("has no reassignment");
        };
        let target = Vec::from_iter(new.replicas.iter().copied().filter(|id| !new.removing.contains(id)));
        let racks = |ids: &[BrokerId]| {
            let rack = |id: &BrokerId| self.image.broker(*id).and_then(|it| it.rack.clone()).ok_or(*id);
            BTreeSet::from_iter(ids.iter().map(rack)).len()
        };
        let is_forced = matches!(started.reason, Reason::Lost | Reason::Drain);
        let objections = [
            (old.is_moving(), "replaces a reassignment in progress"),
            (!new.adding.contains(&BrokerId(started.to)), "has no reassignment"),
            (target.len() != old.replicas.len(), "changes the replication factor"),
            (old.isr.iter().any(|id| !new.isr.contains(id)), "shrinks the ISR"),
            (!is_forced && old.isr.len() < old.replicas.len(), "begins while a replica is out of sync"),
            (!is_forced && racks(&target) < racks(&old.replicas), "leads to fewer racks"),
            (
                started.reason == Reason::Lost && old.isr.contains(&BrokerId(started.from)),
                "replaces a replica in sync",
            ),
        ];
        objections.into_iter().find_map(|(applies, why)| applies.then_some(why))
    }
}

#[cfg(test)]
#[path = "balancing_test.rs"]
mod tests;

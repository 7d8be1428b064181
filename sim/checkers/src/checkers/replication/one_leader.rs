//! Invariant I11: an epoch has at most one leader, and the epochs in which a broker leads only increase.
//!
//! The metadata quorum's leader starts every leadership in a new epoch, even after a restart (KAFKA-10527). A
//! partition's leader may resume the same epoch after a restart, but no other broker may lead in it. A broker
//! may learn that it won an election when another broker already leads a later epoch.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use model::{BrokerId, LeaderEpoch, PartitionKey, TopicId, Uuid};
use runtime::Event;
use std::collections::BTreeMap;

const UNIQUE: Rule = Rule::new("unique", "An epoch has at most one leader.");
const INCREASING: Rule = Rule::new("increasing", "The epochs in which a broker leads never decrease.");

/// The state of the `one_leader` checker.
#[derive(Default)]
pub struct OneLeader {
    /// The leader of each epoch.
    leaders: BTreeMap<(PartitionKey, LeaderEpoch), BrokerId>,
    /// The latest epoch that each broker has led in.
    latest: BTreeMap<(PartitionKey, BrokerId), LeaderEpoch>,
}

impl Checker for OneLeader {
    identify!("one_leader", "I11", [UNIQUE, INCREASING]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Seen::Event { broker, event: Event::BecameLeader { partition, epoch } } = seen else { return };
        let quorum = partition.topic == TopicId(Uuid::METADATA_TOPIC);
        let name = context.name(*partition);
        report.evaluated(UNIQUE);
        if let Some(leader) = self.leaders.insert((*partition, *epoch), *broker)
            && (quorum || leader != *broker)
        {
            report.violation(format!(
                "{name}: broker {broker} became leader in epoch {epoch}, which broker {leader} has \
                 already led"
            ));
        }
        let latest = self.latest.entry((*partition, *broker)).or_insert(*epoch);
        report.evaluated(INCREASING);
        if *latest > *epoch {
            report.violation(format!(
                "{name}: broker {broker} became leader in epoch {epoch} after leading the later epoch \
                 {latest}"
            ));
        }
        *latest = (*latest).max(*epoch);
    }
}

#[cfg(test)]
#[path = "one_leader_test.rs"]
mod tests;

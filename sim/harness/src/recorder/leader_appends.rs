//! Recognizes the appends of leaders and coordinators that can trigger a fault in a transaction.

use model::{BrokerId, LeaderEpoch, PartitionKey, TopicId};
use runtime::Event;
use sim_checkers::checkers::transactions::{Observed, STATE_TOPIC, Unsequenced};
use sim_scenario::scenario::EventKind;
use sim_scenario::scenario::transactions::KEPT;
use std::collections::BTreeMap;

/// The leaders of the partitions that transactions write to.
#[derive(Default)]
pub(super) struct LeaderAppends {
    /// The event that an append to each such topic is.
    kinds: BTreeMap<TopicId, EventKind>,
    /// The latest epoch of each partition, with its leader.
    leaders: BTreeMap<PartitionKey, (LeaderEpoch, BrokerId)>,
    /// Whether a client has sent a commit since the last append of a transaction coordinator.
    commit_sent: bool,
}

impl LeaderAppends {
    pub(super) fn learn(&mut self, id: TopicId, name: &str) {
        let kind = match name {
            STATE_TOPIC => EventKind::CommitAppended,
            "__consumer_offsets" => EventKind::OffsetsAppended,
            _ if name.contains(KEPT) => EventKind::TransactionAppended,
            _ => return,
        };
        self.kinds.insert(id, kind);
    }

    pub(super) fn observe(&mut self, observed: &Observed) {
        self.commit_sent |= matches!(observed, Observed::Requested(_, Unsequenced::Commit));
    }

    /// Processes a broker's event. Returns the kind that it has besides [`EventKind::of`].
    pub(super) fn event(&mut self, broker: BrokerId, event: &Event) -> Option<EventKind> {
        match event {
            Event::BecameLeader { partition, epoch } => {
                let latest = self.leaders.entry(*partition).or_insert((*epoch, broker));
                *latest = (*epoch, broker).max(*latest);
                None
            }
            Event::Appended { partition, epoch, .. } => {
                let kind = *self.kinds.get(&partition.topic)?;
                let counts = self.leaders.get(partition) == Some(&(*epoch, broker))
                    && (kind != EventKind::CommitAppended || std::mem::take(&mut self.commit_sent));
                counts.then_some(kind)
            }
            _ => None,
        }
    }
}

#[cfg(test)]
#[path = "leader_appends_test.rs"]
mod tests;

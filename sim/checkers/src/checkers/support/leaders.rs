//! Tracks which brokers act as the leader of each partition, and when that has last changed.
//!
//! A *replaced* leader still acts in its epoch although a later one has begun. It responds from an old state.

use super::placement::Placement;
use crate::checkers::Seen;
use crate::checkers::log_dirs::{self, Observed};
use crate::history::Note;
use model::{BrokerId, Instant, LeaderEpoch, PartitionIndex, PartitionKey, TopicId};
use runtime::Event;
use std::collections::BTreeMap;

/// The internal topics whose leaders are the group coordinators and the share coordinators.
pub(crate) const OFFSETS_TOPIC: &str = "__consumer_offsets";
pub(crate) const SHARE_STATE_TOPIC: &str = "__share_group_state";

/// The leaders of all partitions.
#[derive(Debug, Default)]
pub(crate) struct Leaders(BTreeMap<PartitionKey, Leadership>);

/// The leaders of one partition.
#[derive(Debug, Default)]
pub(crate) struct Leadership {
    /// The latest epoch that a controller or a replica has reported.
    epoch: LeaderEpoch,
    /// The brokers that act as the leader, each with its epoch.
    acting: BTreeMap<BrokerId, LeaderEpoch>,
    changed_at: Instant,
    /// When a replaced leader last stopped acting.
    replaced_until: Instant,
}

impl Leaders {
    pub(crate) fn observe(&mut self, now: Instant, seen: &Seen<'_>, placement: &Placement) {
        if let Some(&Observed::Offline { broker, disk }) = log_dirs::observed(seen) {
            let offline = self.0.iter_mut().filter(|(key, _)| placement.disk(broker, **key) == Some(disk));
            offline.for_each(|(_, leadership)| leadership.remove(broker, now));
        }
        match *seen {
            Seen::Event { broker, event } => {
                let (partition, epoch) = match *event {
                    Event::BecameLeader { partition, epoch }
                    | Event::BecameFollower { partition, epoch, .. }
                    | Event::Resigned { partition, epoch }
                    | Event::IsrWritten { partition, epoch, .. } => (partition, epoch),
                    Event::Left { partition } => (partition, LeaderEpoch::UNKNOWN),
                    _ => return,
                };
                let leadership = self.0.entry(partition).or_default();
                if !matches!(event, Event::IsrWritten { .. }) {
                    leadership.remove(broker, now);
                }
                if epoch > leadership.epoch {
                    (leadership.epoch, leadership.changed_at) = (epoch, now);
                }
                if matches!(event, Event::BecameLeader { .. }) {
                    leadership.acting.insert(broker, epoch);
                    leadership.changed_at = now;
                }
            }
            Seen::Note(Note::Killed { broker } | Note::PowerLost { broker } | Note::Stopped { broker }) => {
                self.0.values_mut().for_each(|leadership| leadership.remove(BrokerId(*broker), now));
            }
            _ => {}
        }
    }

    /// The partition `index` of a topic, or all its partitions.
    pub(crate) fn of(&self, topic: TopicId, index: Option<i32>) -> impl Iterator<Item = &Leadership> {
        let key = |bound| PartitionKey { topic, index: PartitionIndex(index.unwrap_or(bound)) };
        self.0.range(key(0)..=key(i32::MAX)).map(|(_, leadership)| leadership)
    }
}

impl Leadership {
    /// Whether a replaced leader has acted since `time`.
    pub(crate) fn had_replaced_leader(&self, time: Instant) -> bool {
        self.replaced_until > time || self.acting.values().any(|epoch| *epoch < self.epoch)
    }

    /// The broker that has been the only leader since `time`, in one epoch.
    pub(crate) fn stable_leader(&self, time: Instant) -> Option<BrokerId> {
        self.acting
            .keys()
            .next()
            .copied()
            .filter(|_| self.changed_at <= time && !self.had_replaced_leader(time))
    }

    fn remove(&mut self, broker: BrokerId, now: Instant) {
        let Some(epoch) = self.acting.remove(&broker) else { return };
        self.changed_at = now;
        if epoch < self.epoch {
            self.replaced_until = now;
        }
    }
}

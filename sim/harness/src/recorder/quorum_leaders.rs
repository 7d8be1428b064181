//! Tracks which brokers act as leader of the metadata quorum, for faults and checks that concern that role.

use model::{BrokerId, LeaderEpoch};
use runtime::Event;
use sim_checkers::checkers::quorum::committed::METADATA;
use sim_runtime::trace::{ProcessEvent, RecordKind};
use std::collections::BTreeMap;

/// The leaders of the metadata quorum, according to their own events.
#[derive(Default)]
pub(super) struct QuorumLeaders {
    /// The epoch of each broker that was elected, and has neither resigned nor died.
    acting: BTreeMap<BrokerId, LeaderEpoch>,
    /// The highest epoch that had a leader, and that leader.
    latest: Option<(LeaderEpoch, BrokerId)>,
}

impl QuorumLeaders {
    pub(super) fn record(&mut self, broker: BrokerId, what: &RecordKind) {
        match what {
            RecordKind::Event(Event::BecameLeader { partition: METADATA, epoch }) => {
                self.acting.insert(broker, *epoch);
                self.latest = self.latest.max(Some((*epoch, broker)));
            }
            RecordKind::Event(Event::Resigned { partition: METADATA, .. })
            | RecordKind::Process(ProcessEvent::Exited | ProcessEvent::Killed | ProcessEvent::PowerLost) => {
                self.acting.remove(&broker);
            }
            _ => {}
        }
    }

    pub(super) fn latest(&self) -> Option<BrokerId> {
        self.latest.map(|(_, broker)| broker)
    }

    pub(super) fn epoch_of(&self, broker: BrokerId) -> Option<LeaderEpoch> {
        self.acting.get(&broker).copied()
    }
}

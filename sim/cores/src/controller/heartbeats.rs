//! The reference model of BrokerHeartbeat. It gives the exact response, so the controller may neither unfence
//! a broker or let it shut down too early, nor make it wait without a cause.

use crate::check::{Checked, Required};
use controller::{BrokerHeartbeat, ClusterImage, Decision, HeartbeatReply, Partition};
use model::{BrokerId, DirectoryId, Offset};
use records::metadata::RegisterBrokerRecord;
use std::collections::BTreeMap;

/// What the active controller has learned since its election.
#[derive(Default)]
pub(super) struct Heartbeats {
    /// The offset that each broker must apply before the controller unfences it.
    required: BTreeMap<BrokerId, Offset>,
    /// The offset in each broker's last heartbeat.
    applied: BTreeMap<BrokerId, Offset>,
    /// For each broker in controlled shutdown, the offset that the active brokers must apply.
    shutdowns: BTreeMap<BrokerId, Offset>,
    /// The offline directories in each broker's last heartbeat.
    offline: BTreeMap<BrokerId, Vec<DirectoryId>>,
    /// The epoch of each broker's last registration.
    epochs: BTreeMap<BrokerId, i64>,
}

impl Heartbeats {
    pub(super) fn after_election(image: &ClusterImage) -> Heartbeats {
        let required = image.brokers().map(|broker| (broker.id, Offset(image.end().0 - 1))).collect();
        let epochs = image.brokers().map(|broker| (broker.id, broker.epoch.0)).collect();
        Heartbeats { required, epochs, ..Heartbeats::default() }
    }

    /// Notes a registration record, of a new incarnation or of the registered one.
    pub(super) fn registered(&mut self, record: &RegisterBrokerRecord, at: Offset) {
        let id = BrokerId(record.broker_id);
        self.required.insert(id, at);
        if self.epochs.insert(id, record.broker_epoch) == Some(record.broker_epoch) {
            self.offline.entry(id).or_default().retain(|it| !record.log_dirs.contains(&it.0));
            return;
        }
        self.applied.remove(&id);
        self.shutdowns.remove(&id);
        self.offline.remove(&id);
    }

    /// Whether a broker's last heartbeat reported the directory of its replica as offline.
    pub(super) fn is_offline(&self, partition: &Partition, id: BrokerId) -> bool {
        self.offline.get(&id).zip(partition.directory(id)).is_some_and(|(all, it)| all.contains(&it))
    }

    /// Checks a decision that `image` does not have yet. `leads` is whether the broker leads a partition.
    pub(super) fn check(
        &mut self,
        image: &ClusterImage,
        leads: bool,
        request: &BrokerHeartbeat,
        decision: &Decision<HeartbeatReply>,
    ) -> Checked {
        let &BrokerHeartbeat { id, metadata_offset, want_fence, want_shutdown, .. } = request;
        let broker = image.broker(id).required()?;
        self.applied.insert(id, metadata_offset);
        self.offline.insert(id, request.offline_directories.clone());
        let caught_up = metadata_offset >= *self.required.get(&id).required()?;
        let awaited = self.shutdowns.remove(&id);
        let (should_shut_down, is_unavailable) = if broker.fenced {
            (want_shutdown, want_fence || !caught_up)
        } else if broker.in_controlled_shutdown {
            (!leads && awaited.is_some_and(|offset| self.is_applied(image, offset)), false)
        } else {
            (want_shutdown && (want_fence || !leads), want_fence)
        };
        let fenced = should_shut_down || is_unavailable;
        let expected = HeartbeatReply { caught_up, fenced, should_shut_down };
        ensure_eq!(decision.reply, expected, "the response to {request:?} is wrong");
        if !fenced && !broker.fenced && (want_shutdown || broker.in_controlled_shutdown) {
            // Only the shutdown's own records raise the offset.
            let last = Offset(image.end().0 + decision.records.len() as i64 - 1);
            self.shutdowns.insert(id, awaited.filter(|_| decision.records.is_empty()).unwrap_or(last));
        }
        Ok(())
    }

    fn is_applied(&self, image: &ClusterImage, offset: Offset) -> bool {
        image.brokers().filter(|it| it.is_active()).all(|it| self.applied.get(&it.id) >= Some(&offset))
    }
}

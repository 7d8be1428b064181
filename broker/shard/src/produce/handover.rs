//! Handover: before a planned change of leader, the leader lets its followers fetch all that it has
//! acknowledged, so that the change loses no record with acks=1.
//!
//! ```text
//! begin ─▶ the followers reach the log end, or DRAIN_MAX passes ─▶ the caller lets the change proceed
//!   ├─ until HOLD_MAX:     new requests with acks=1 wait, and are not appended
//!   └─ until HANDOVER_MAX: acks=1 is acknowledged only when the followers have the records
//! ```
//!
//! A handover ends with its leader epoch. The requests that waited then get NOT_LEADER_OR_FOLLOWER, and their
//! retries make no duplicates. The second rule covers a change that commits late, or that the leader learns
//! of late. It uses the followers' offsets, because the high watermark stops below `min.insync.replicas`.

use super::delayed_produce::DelayedProduce;
use crate::Shard;
use crate::handle::Shards;
use crate::messages::{Message, Produce, Produced};
use crate::operations::Operation;
use crate::purgatory::{Wait, WatchedOffset};
use model::time::Duration;
use model::{Instant, LeaderEpoch, Offset, PartitionEpoch, PartitionKey};
use replica::{DRAIN_MAX, Leader};
use runtime::{Acks, Runtime};
use std::collections::BTreeMap;
use tokio::sync::oneshot;

/// Time after which requests are appended again. It covers the drain and a controller's commit.
const HOLD_MAX: Duration = Duration::from_secs(2);
/// Time after which a leader that has learned of no change acknowledges alone again. It is below the 10 s for
/// which Sarama lets a broker wait.
const HANDOVER_MAX: Duration = Duration::from_secs(9);

/// A partition that is about to get another leader.
#[derive(Clone, Copy, Debug)]
pub struct PlannedChange {
    /// The partition.
    pub partition: PartitionKey,
    /// The ISR proposal that causes the change, if one does. Its result ends the handover.
    pub proposal: Option<PartitionEpoch>,
}

/// Begins handovers of those partitions that the shard leads.
pub struct BeginHandovers {
    changes: Vec<PlannedChange>,
    /// Completes like a produce request without parts, when the followers have the logs.
    drained: oneshot::Sender<Vec<Produced>>,
}

/// A drain that does not yet know the log end of some partitions.
pub(crate) struct PendingDrain {
    partitions: Vec<PartitionKey>,
    waits: Vec<Wait>,
    drain: DelayedProduce,
    deadline: Instant,
}

/// A shard's handovers.
#[derive(Default)]
pub(crate) struct Handovers {
    /// Includes ended ones, until the next tick or handover. Size limit: the shard's partitions.
    partitions: BTreeMap<PartitionKey, Handover>,
    /// The requests that wait, and until when. Size limit: one for each connection.
    held: Vec<(Instant, Produce)>,
    /// When the broker's shutdown began. Each later leader epoch begins in a handover.
    shutdown: Option<Instant>,
}

#[derive(Clone, Copy)]
struct Handover {
    epoch: LeaderEpoch,
    proposal: Option<PartitionEpoch>,
    holds_until: Instant,
    ends_at: Instant,
}

impl Handover {
    /// Whether the change may still happen.
    fn is_open(&self, leader: &Leader, now: Instant) -> bool {
        let pending = leader.proposal().map(|proposal| proposal.partition_epoch);
        now < self.ends_at
            && leader.epoch() == self.epoch
            && (self.proposal.is_none() || self.proposal == pending)
    }
}

impl Handovers {
    pub fn is_empty(&self) -> bool {
        self.partitions.is_empty() && self.shutdown.is_none()
    }

    pub(crate) fn begin_shutdown(&mut self, now: Instant) {
        self.shutdown = Some(now);
    }

    /// The handover of a leader that may have a successor at the shutdown.
    fn of_shutdown(&self, leader: &Leader) -> Option<Handover> {
        let began = self.shutdown.filter(|_| leader.isr().len() > 1 || leader.proposal().is_some())?;
        let (holds_until, ends_at) = (began + HOLD_MAX, began + HANDOVER_MAX);
        Some(Handover { epoch: leader.epoch(), proposal: None, holds_until, ends_at })
    }

    /// When the next held request must be appended.
    pub fn due(&self) -> Option<Instant> {
        self.held.iter().map(|(until, _)| *until).min()
    }
}

impl Shards {
    /// Begins the handovers. Returns when the followers have the logs, or when `timeout` completes.
    pub async fn drain(&self, changes: Vec<PlannedChange>, timeout: impl Future<Output = ()>) {
        let mut by_shard: BTreeMap<usize, Vec<PlannedChange>> = BTreeMap::new();
        for change in changes {
            by_shard.entry(self.shard_of(change.partition)).or_default().push(change);
        }
        let drained = async {
            let mut pending = Vec::new();
            for (shard, changes) in by_shard {
                let (drained, response) = oneshot::channel();
                self.send(shard, Message::BeginHandovers(BeginHandovers { changes, drained })).await;
                pending.push(response);
            }
            for response in pending {
                // A shard that has stopped acknowledges nothing.
                let _ = response.await;
            }
        };
        tokio::select! { biased;
            () = drained => {}
            () = timeout => {}
        }
    }
}

impl<R: Runtime> Shard<R> {
    pub(crate) fn begin_handovers(&mut self, BeginHandovers { changes, drained }: BeginHandovers) {
        let now = self.rt.now();
        self.remove_ended_handovers(now);
        let mut partitions = Vec::new();
        for PlannedChange { partition, proposal } in changes {
            let Some(leader) = self.leader_of(partition) else { continue };
            let epoch = leader.epoch();
            // A retry of the change does not hold the requests again.
            let earlier = self.handovers.partitions.get(&partition);
            let handover = Handover {
                epoch,
                proposal: earlier.map_or(proposal, |earlier| proposal.and(earlier.proposal)),
                holds_until: earlier.map_or(now + HOLD_MAX, |earlier| earlier.holds_until),
                ends_at: now + HANDOVER_MAX,
            };
            self.handovers.partitions.insert(partition, handover);
            partitions.push(partition);
        }
        let (drain, deadline) = (DelayedProduce::new(drained, 0, now), now + DRAIN_MAX);
        self.continue_drain(PendingDrain { partitions, waits: Vec::new(), drain, deadline }, None);
    }

    /// Reads each log end after the appends that were queued before the handover. `has_turn` is the partition
    /// in whose queue the drain has waited.
    pub(crate) fn continue_drain(&mut self, mut pending: PendingDrain, has_turn: Option<PartitionKey>) {
        while let Some(&partition) = pending.partitions.last() {
            if Some(partition) != has_turn && self.operations.contains(partition) {
                return self.operations.push(partition, Operation::Drain(Box::new(pending)));
            }
            pending.partitions.pop();
            let end = self.leader_of(partition).map(|leader| leader.ends().log.0);
            pending.waits.extend(end.map(|threshold| Wait {
                partition,
                watched: WatchedOffset::Local,
                threshold,
            }));
        }
        let PendingDrain { mut waits, drain, deadline, .. } = pending;
        waits.retain(|wait| {
            self.leader_of(wait.partition).is_some()
                && self.watched_offset(wait.partition, wait.watched) < wait.threshold
        });
        if waits.is_empty() { drain.done() } else { self.delay_produce(drain, waits, deadline) }
    }

    /// During a handover, the offset below which every possible successor has the records.
    pub(crate) fn handover_end(&self, key: PartitionKey) -> Option<Offset> {
        self.open_handover(key).map(|(_, leader)| leader.replicated_end())
    }

    /// Returns the request, or keeps it if it must wait for a handover. A connection sends no further request
    /// meanwhile, so its batches stay in order.
    pub(crate) fn hold_for_handover(&mut self, produce: Produce) -> Option<Produce> {
        let Some(until) = self.held_until(&produce) else { return Some(produce) };
        self.handovers.held.push((until, produce));
        None
    }

    /// Continues with the requests that need not wait any longer.
    pub(crate) fn release_held_requests(&mut self) {
        for (_, produce) in std::mem::take(&mut self.handovers.held) {
            self.receive_produce(produce);
        }
    }

    pub(crate) fn remove_ended_handovers(&mut self, now: Instant) {
        let mut handovers = std::mem::take(&mut self.handovers.partitions);
        handovers.retain(|key, handover| self.leader_of(*key).is_some_and(|it| handover.is_open(it, now)));
        self.handovers.partitions = handovers;
    }

    /// Until when the request waits, if it must. Its own timeout limits that.
    fn held_until(&self, produce: &Produce) -> Option<Instant> {
        if produce.acks != Acks::Leader {
            return None;
        }
        let handovers = produce.parts.iter().filter_map(|part| self.open_handover(part.partition));
        let until = handovers.map(|(handover, _)| handover.holds_until).max()?.min(produce.deadline);
        (self.rt.now() < until).then_some(until)
    }

    fn open_handover(&self, key: PartitionKey) -> Option<(Handover, &Leader)> {
        if self.handovers.is_empty() {
            return None;
        }
        let leader = self.leader_of(key)?;
        let handovers = [self.handovers.partitions.get(&key).copied(), self.handovers.of_shutdown(leader)];
        Some((handovers.into_iter().flatten().find(|it| it.is_open(leader, self.rt.now()))?, leader))
    }

    fn leader_of(&self, key: PartitionKey) -> Option<&Leader> {
        self.partitions.get(&key)?.leader().ok()
    }
}

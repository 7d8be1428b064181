//! The leader role: appends, the positions of the followers, the ISR and handovers.

use super::handover::Handover;
use super::open::RoleState;
use super::partition::Partition;
use super::state::{Change, Replicas};
use crate::error_codes;
use crate::messages::fetch::{FetchPart, LogDivergence, ReplicaFetch};
use crate::messages::produce::PlannedChange;
use crate::messages::replica::IsrChangeResult;
use crate::store::Store;
use log::AppendBatch;
use model::{BrokerEpoch, BrokerId, EpochEnd, Instant, Offset, PartitionKey};
use protocol::ErrorCode;
use replica::{Fetched, Leader, Step};
use runtime::{Disk, Event};
use std::collections::BTreeMap;
use std::sync::Arc;

/// What a leader has decided about a follower's fetch.
pub struct FollowerFetch<'a, D: Disk> {
    pub partition: Partition<'a, D>,
    pub divergence: Option<EpochEnd>,
    /// The log start offset to report.
    pub start: Offset,
    pub is_in_sync: bool,
    /// Whether the follower gets no records: it has exceeded its quota, or they are on their way.
    pub gets_no_records: bool,
}

impl Replicas {
    /// Applies a leader's append, also if the leader is resigning.
    pub fn leader_appended<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        key: PartitionKey,
        batches: &[AppendBatch],
        now: Instant,
    ) {
        let (Some(mut replica), [first, ..], [.., last]) = (self.get_mut(store, key), batches, batches)
        else {
            return;
        };
        let (base, last, end) = (first.header.base_offset, last.header, replica.log.end());
        assert_eq!(end.0, last.next_offset(), "the log of {key} ends elsewhere than its last batch");
        replica.open.traffic().appended(batches);
        let RoleState::Leader(leader) = &mut replica.open.role else {
            panic!("a new role waits for the append")
        };
        let (epoch, step) = (leader.epoch(), leader.local_appended(end, now));
        replica.changes.push_back(Change::Event(Event::Appended {
            partition: key,
            epoch,
            base,
            end,
            crc: last.crc,
        }));
        replica.changed(step);
    }

    /// Records a follower's position. Its effects wait for [`Replicas::fetch_served`]. With `is_deleting`,
    /// a request may wait for the follower's log start offset.
    pub fn follower_fetched<'a, D: Disk>(
        &'a mut self,
        store: &'a mut Store<D>,
        (part, replica): (&FetchPart, &ReplicaFetch),
        is_deleting: bool,
        now: Instant,
    ) -> Result<FollowerFetch<'a, D>, ErrorCode> {
        store.check()?;
        let (key, is_awaited) = (part.partition, is_deleting || self.may_hand_over(now));
        let (Some(open), Some(log)) = (self.map.open_mut(key), store.log_mut(key)) else {
            return Err(ErrorCode::NotLeaderOrFollower);
        };
        let divergence = follower_divergence(&Partition::new(key, open, log), part)?;
        let (leader, ours) = (open.leader_mut()?, log.log_start());
        let (mut start, mut step) = (ours, Step::default());
        if divergence.is_none() {
            let ReplicaFetch { id, broker, start: theirs, .. } = *replica;
            if let Some(missing) = log.missing_prefix() {
                start = missing.compare_follower(ours, theirs, leader.isr().contains(id));
            }
            // A follower joins the ISR once it begins no earlier than it was told to.
            let their_start = if theirs >= start { theirs.max(ours) } else { theirs };
            let eligible = self.isr_checks.is_eligible(id, broker);
            let durable = replica.durable.map_or(part.from, |durable| durable.min(part.from));
            let fetched = Fetched { from: part.from, durable, start: their_start, broker, eligible };
            step = leader.follower_fetched(id, &fetched, now).map_err(error_codes::unknown_follower)?;
        }
        let gets_no_records = replica.is_report || (replica.throttled && !leader.waits_for(replica.id, now));
        let is_in_sync = leader.isr().contains(replica.id);
        let lacks_start = log.missing_prefix().as_ref().map(|it| it.is_confirmed_by_follower(ours));
        // For most partitions nothing has changed that a request waits for.
        if step != Step::default() || open.needs_tick() || is_awaited || lacks_start.is_some() {
            self.fetched.push((key, step, lacks_start));
        }
        Ok(FollowerFetch {
            partition: Partition::new(key, open, log),
            divergence,
            start,
            is_in_sync,
            gets_no_records,
        })
    }

    /// Applies the effects of a fetch, after its reply.
    pub fn fetch_served<D: Disk>(&mut self, store: &mut Store<D>) {
        for (key, step, lacks_start) in std::mem::take(&mut self.fetched) {
            lacks_start.into_iter().for_each(|lacks_start| self.set_lacks_records(key, lacks_start));
            if let Some(mut replica) = self.get_mut(store, key) {
                replica.changed(step);
            }
        }
    }

    /// Checks the followers that lag, if that is due. Returns whether it was.
    pub fn tick<D: Disk>(&mut self, store: &mut Store<D>, now: Instant) -> bool {
        let Some(watched) = self.isr_checks.take_due(now) else { return false };
        for key in watched {
            let Some(mut replica) = self.get_mut(store, key) else { continue };
            let handover = replica.open.handover;
            let Ok(leader) = replica.open.leader_mut() else { continue };
            let step = leader.tick(now);
            replica.open.handover = handover.filter(|it| it.is_open(leader, now));
            if step != Step::default() {
                replica.changed(step);
            } else if replica.open.needs_tick() {
                replica.isr_checks.watch(key);
            }
        }
        true
    }

    /// Updates the brokers that are eligible for an ISR. DeleteRecords stops waiting for the others, so
    /// `is_deleting` reports the offsets of all replicas.
    pub fn set_brokers<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        brokers: Arc<BTreeMap<BrokerId, BrokerEpoch>>,
        is_deleting: bool,
        now: Instant,
    ) {
        self.isr_checks.set_brokers(brokers);
        for key in
            Vec::from_iter(self.map.all_open().filter(|(_, it)| it.leader().is_ok()).map(|(key, _)| key))
        {
            let Some(mut replica) = self.get_mut(store, key) else { continue };
            let Ok(leader) = replica.open.leader_mut() else { continue };
            let step = leader.brokers_changed(|id, epoch| replica.isr_checks.is_eligible(id, epoch), now);
            if step != Step::default() || replica.open.needs_tick() || is_deleting {
                replica.changed(step);
            }
        }
    }

    /// Applies the controller's response to an ISR change.
    pub fn isr_altered<D: Disk>(&mut self, store: &mut Store<D>, altered: &IsrChangeResult, now: Instant) {
        let Some(mut replica) = self.get_mut(store, altered.partition) else { return };
        let Ok(leader) = replica.open.leader_mut() else { return };
        let step = leader.proposal_completed(altered.partition_epoch, &altered.result, now);
        replica.changed(step);
    }

    /// The leader state of a partition, if this broker leads it.
    pub fn leader(&self, key: PartitionKey) -> Option<&Leader> {
        self.map.open(key)?.leader().ok()
    }

    /// Whether a leader is out of contact with all other ISR members.
    pub fn is_isolated(&self, leader: &Leader, now: Instant) -> bool {
        leader.is_isolated(now, self.isr_checks.silent_after())
    }

    /// Followers whose last fetch was before this time are out of contact.
    pub fn silent_before(&self, now: Instant) -> Instant {
        self.isr_checks.silent_before(now)
    }

    /// The lowest log start offset of the live replicas, if known.
    pub fn low_watermark(&self, key: PartitionKey) -> Option<Offset> {
        self.leader(key)?.low_watermark(|broker| self.isr_checks.is_eligible(broker, None))
    }

    /// Begins the handover of a partition. Returns whether this broker leads it.
    pub fn begin_handover(
        &mut self,
        PlannedChange { partition, proposal }: PlannedChange,
        now: Instant,
    ) -> bool {
        let Some(open) = self.map.open_mut(partition) else { return false };
        let Ok(leader) = open.leader() else { return false };
        let (new, earlier) =
            (Handover::new(leader, proposal, now), open.handover.filter(|it| it.is_open(leader, now)));
        open.handover = Some(earlier.map_or(new, |earlier| new.after(earlier)));
        self.handovers_end = new.ends_at;
        self.isr_checks.watch(partition);
        true
    }

    /// A controlled shutdown has begun, which moves every leadership that has a successor.
    pub fn begin_shutdown(&mut self, now: Instant) {
        self.shutdown = Some(now);
    }

    fn may_hand_over(&self, now: Instant) -> bool {
        now < self.handovers_end || self.shutdown.is_some()
    }

    /// The open handover of a partition, with its leader.
    pub fn handover(&self, key: PartitionKey, now: Instant) -> Option<(Handover, &Leader)> {
        let open = self.may_hand_over(now).then(|| self.map.open(key))??;
        let leader = open.leader().ok()?;
        let handovers = [open.handover, self.shutdown.and_then(|began| Handover::of_shutdown(leader, began))];
        Some((handovers.into_iter().flatten().find(|it| it.is_open(leader, now))?, leader))
    }
}

/// The epoch to which a follower must truncate, if its log diverges from the leader's.
fn follower_divergence<D: Disk>(
    partition: &Partition<'_, D>,
    part: &FetchPart,
) -> Result<Option<EpochEnd>, ErrorCode> {
    partition.check_epoch(part.epoch)?;
    partition.leader()?;
    let found = partition.divergence(part)?;
    if let Some(LogDivergence::At(end)) = found {
        return Ok(Some(end));
    }
    // The follower's last batch can have a later epoch than this log has at the offset after it. No checksum
    // covers that field, and the follower could never append another batch.
    let ours =
        partition.log.epoch_at(part.from).filter(|it| *it < part.last && part.epoch == partition.epoch());
    match (ours.and_then(|epoch| partition.log.epoch_end_offset(epoch)), found) {
        (None, Some(_)) => Err(ErrorCode::OffsetOutOfRange),
        (None, None) if part.from < partition.log.start() => Err(ErrorCode::OffsetMovedToTieredStorage),
        (end, _) => Ok(end),
    }
}

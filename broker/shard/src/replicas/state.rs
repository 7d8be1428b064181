//! The state of a shard's replicas, what they report, and how they follow the changes of their logs.

use super::isr_checks::IsrChecks;
use super::open::{Open, RoleState};
use super::partition::Partition;
use super::replica::{ReplicaMap, Turn};
use crate::corruption::CorruptionReporter;
use crate::messages::moves::{CloseLog, Released};
use crate::messages::replica::{FetchAssignment, FetchContinuation};
use crate::store::{PartId, Store, StoredLog};
use model::config::BrokerSettings;
use model::time::Duration;
use model::{BrokerId, DurableEnd, Instant, Offset, PartitionKey};
use protocol::ErrorCode;
use replica::{Advance, Proposal, Step};
use runtime::{Disk, Event};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use storage::checkpoints::{ClosedLog, next_high_watermarks};
use storage::unopened_logs::UnopenedLogs;
use tokio::sync::oneshot;

/// `map` has all state of a partition. The other collections only list the partitions to visit, so that no
/// work visits all of them, and a visit drops an entry that is stale. Size limit of each: the partitions.
pub struct Replicas {
    pub(super) me: BrokerId,
    /// Whether the broker has an object store.
    pub(super) has_remote: bool,
    pub(super) map: ReplicaMap,
    pub(super) isr_checks: IsrChecks,
    /// The logs that wait for an attempt to open them.
    pub(super) open_queue: BTreeMap<Turn, PartitionKey>,
    pub(super) turns: u64,
    pub(super) leaving: Vec<PartitionKey>,
    /// The logs that may be corrupt or under repair.
    pub(super) suspects: BTreeSet<PartitionKey>,
    /// The logs that may be settling for a move.
    pub(super) settling: BTreeSet<PartitionKey>,
    /// Whether the shard is stopping, and so runs no timer.
    pub(super) is_stopping: bool,
    /// The effects of the followers' positions in the fetch that is being served, each with whether its
    /// follower has records before the log start, if the log may have lost its first segments.
    pub(super) fetched: Vec<(PartitionKey, Step, Option<bool>)>,
    /// No handover is open from then on, apart from those of the shutdown.
    pub(super) handovers_end: Instant,
    /// When the broker's shutdown began. Each later leader epoch begins in a handover.
    pub(super) shutdown: Option<Instant>,
    /// `replica.high.watermark.checkpoint.interval.ms`, and the time of the next checkpoint.
    high_watermarks: (Duration, Instant),
    pub(super) unopened: UnopenedLogs,
    pub(super) corruption: CorruptionReporter,
    /// Empty between two turns of the shard.
    pub(super) changes: VecDeque<Change>,
}

/// What has happened to the replicas.
pub enum Change {
    Opened(PartitionKey),
    /// An offset that requests wait for may have advanced.
    Committed(Offsets),
    /// The role, the ISR or the records have changed, so that every fetch session has to read again.
    Altered(PartitionKey),
    /// The replica is a follower now. If it has led, `Resigned` comes first.
    Following(PartitionKey),
    /// The requests that wait for the partition fail with this error, apart from records below the offset.
    Resigned(PartitionKey, ErrorCode, Offset),
    /// The log start offset has advanced.
    Trimmed(PartitionKey, Offset),
    /// The replica is no longer open. `Resigned` comes first.
    Removed(PartitionKey),
    /// It is removed for a move to another log directory.
    Released(PartitionKey, Box<(ClosedLog, CloseLog, oneshot::Sender<Released>)>),
    /// The fetcher's next step for a part of its response.
    Applied(PartId, FetchContinuation),
    Fetch(FetchAssignment),
    Propose(PartitionKey, Proposal),
    Event(Event),
}

/// The offsets of a replica.
#[derive(Clone, Copy, Debug)]
pub struct Offsets {
    pub key: PartitionKey,
    pub end: Offset,
    pub high_watermark: Offset,
    pub last_stable: Offset,
    /// Whether the high watermark has advanced.
    pub has_advanced: bool,
}

/// An open replica during a change.
pub(super) struct ReplicaMut<'a, D: Disk> {
    pub(super) key: PartitionKey,
    pub(super) open: &'a mut Open,
    pub(super) log: &'a mut StoredLog<D>,
    pub(super) isr_checks: &'a mut IsrChecks,
    pub(super) changes: &'a mut VecDeque<Change>,
}

impl<D: Disk> ReplicaMut<'_, D> {
    pub(super) fn view(&self) -> Partition<'_, D> {
        Partition::new(self.key, self.open, self.log)
    }

    /// Reports a change of the offsets or the ISR, with its `step`.
    pub(super) fn changed(&mut self, step: Step) {
        let (key, end, high_watermark) = (self.key, self.log.end().0, self.open.high_watermark());
        // A follower's truncation can fail halfway.
        assert!(
            high_watermark <= end || self.open.leader().is_err(),
            "{key} has committed {high_watermark} of {end}"
        );
        self.changes.extend(self.open.isr_event(key).map(Change::Event));
        if self.open.needs_tick() {
            self.isr_checks.watch(key);
        }
        self.changes.extend(step.propose.map(|proposal| Change::Propose(key, proposal)));
        if let Some(Advance { to, .. }) = step.advance {
            // A new leader's high watermark also advances to its log start offset.
            let stored = self.view().stored_end().max(self.log.log_start());
            assert!(to <= stored, "{key} commits {to}, and has stored {stored}");
            self.changes.push_back(Change::Event(Event::HighWatermark { partition: key, to }));
            self.log.forget_stable_transactions(high_watermark);
        }
        let (last_stable, has_advanced) =
            (self.log.last_stable_offset(high_watermark), step.advance.is_some());
        self.changes.push_back(Change::Committed(Offsets {
            key,
            end,
            high_watermark,
            last_stable,
            has_advanced,
        }));
    }

    /// Reports the current fetch position, or that there is none.
    pub(super) fn update_fetcher(&mut self) {
        let from = self.open.position(self.log);
        self.changes.push_back(Change::Fetch(FetchAssignment { partition: self.key, from }));
    }

    /// Applies `change`, then the configured durability if the write buffer allows that.
    pub(super) fn change_durability(&mut self, change: impl FnOnce(&mut Open) -> Step, now: Instant) -> Step {
        let before = self.open.position(self.log);
        let (durability, buffered) = (self.log.topic_config().durability(), self.log.buffered_bytes());
        let step = change(self.open).then(self.open.set_mode(durability, buffered, now));
        // In page-cache mode the fetcher already has the position. Sending it again late would move the
        // fetcher back.
        if self.open.position(self.log) != before {
            self.update_fetcher();
        }
        step
    }
}

impl Replicas {
    pub fn new(
        settings: &BrokerSettings,
        has_remote: bool,
        unopened: UnopenedLogs,
        corruption: CorruptionReporter,
        now: Instant,
    ) -> Replicas {
        let every = Duration::from_millis(settings.replication.high_watermark_every_ms);
        Replicas {
            me: settings.node_id,
            has_remote,
            map: ReplicaMap::default(),
            isr_checks: IsrChecks::new(settings.replication, now),
            open_queue: BTreeMap::new(),
            turns: 0,
            leaving: Vec::new(),
            suspects: BTreeSet::new(),
            settling: BTreeSet::new(),
            is_stopping: false,
            fetched: Vec::new(),
            handovers_end: now,
            shutdown: None,
            high_watermarks: (every, next_high_watermarks(now, every)),
            unopened,
            corruption,
            changes: VecDeque::new(),
        }
    }

    pub fn next_change(&mut self) -> Option<Change> {
        self.changes.pop_front()
    }

    /// The replication state of an open replica.
    pub fn state(&self, key: PartitionKey) -> Option<&Open> {
        self.map.open(key)
    }

    /// An open replica, also after the directory has failed.
    pub fn get<'a, D: Disk>(&'a self, store: &'a Store<D>, key: PartitionKey) -> Option<Partition<'a, D>> {
        Some(Partition::new(key, self.map.open(key)?, store.log(key)?))
    }

    /// An open replica, or the error for its clients. One that is not open yet gets the same error as one on
    /// another broker, and its clients retry.
    pub fn online<'a, D: Disk>(
        &'a self,
        store: &'a Store<D>,
        key: PartitionKey,
    ) -> Result<Partition<'a, D>, ErrorCode> {
        store.check()?;
        self.get(store, key).ok_or(ErrorCode::NotLeaderOrFollower)
    }

    /// The open replicas, in order.
    pub fn all<'a, D: Disk>(&'a self, store: &'a Store<D>) -> impl Iterator<Item = Partition<'a, D>> {
        store.logs().filter_map(|(key, log)| Some(Partition::new(key, self.map.open(key)?, log)))
    }

    pub(super) fn get_mut<'a, D: Disk>(
        &'a mut self,
        store: &'a mut Store<D>,
        key: PartitionKey,
    ) -> Option<ReplicaMut<'a, D>> {
        let (open, log) = (self.map.open_mut(key)?, store.log_mut(key)?);
        Some(ReplicaMut { key, open, log, isr_checks: &mut self.isr_checks, changes: &mut self.changes })
    }

    /// Reports the offsets of a replica, because time or another partition may have changed what they allow.
    pub fn report_offsets<D: Disk>(&mut self, store: &mut Store<D>, key: PartitionKey) {
        self.get_mut(store, key).into_iter().for_each(|mut replica| replica.changed(Step::default()));
    }

    /// Reports a partition's fetch position, or that it has none.
    pub fn update_fetcher<D: Disk>(&mut self, store: &Store<D>, key: PartitionKey) {
        let from = self.get(store, key).and_then(|partition| partition.position(partition.log));
        self.changes.push_back(Change::Fetch(FetchAssignment { partition: key, from }));
    }

    /// The fetch position of every open replica.
    pub fn positions<'a, D: Disk>(&'a self, store: &'a Store<D>) -> impl Iterator<Item = FetchAssignment> {
        self.all(store).map(|it| FetchAssignment { partition: it.key, from: it.position(it.log) })
    }

    /// Applies a log's durable end.
    pub fn synced<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        key: PartitionKey,
        end: DurableEnd,
        now: Instant,
    ) {
        let Some(mut replica) = self.get_mut(store, key) else { return };
        let step = replica.change_durability(|open| open.synced(end, now), now);
        replica.changed(step);
    }

    /// Passes the start offset to the replication state: the log's to a leader, which reports it, and the
    /// local one to a follower, which cannot truncate below it.
    pub fn start_moved<D: Disk>(&mut self, store: &mut Store<D>, key: PartitionKey, is_published: bool) {
        let Some(mut replica) = self.get_mut(store, key) else { return };
        match &mut replica.open.role {
            RoleState::Leader(leader) => leader.start_moved(replica.log.log_start()),
            RoleState::Follower(follower) => follower.start_moved(replica.log.start()),
        }
        if is_published {
            replica.changes.push_back(Change::Trimmed(key, replica.log.log_start()));
            if replica.open.position(replica.log).is_some() {
                // The leader needs the follower's new log start offset for DeleteRecords.
                replica.update_fetcher();
            }
            replica.changed(Step::default());
        }
    }

    /// Catches up with what a log has ignored during a job.
    pub fn log_returned<D: Disk>(&mut self, store: &mut Store<D>, key: PartitionKey) {
        if let Some(replica) = self.get_mut(store, key) {
            replica.log.forget_stable_transactions(replica.open.high_watermark());
        }
    }

    /// Sends the high watermarks to the checkpoint if that is due, so that after a restart consumers can read
    /// committed records before all replicas are back.
    pub fn checkpoint_when_due<D: Disk>(&mut self, store: &mut Store<D>, now: Instant) {
        let (every, due) = self.high_watermarks;
        if now >= due {
            self.high_watermarks.1 = next_high_watermarks(now, every);
            self.checkpoint(store);
        }
    }

    pub fn checkpoint<D: Disk>(&self, store: &mut Store<D>) {
        store.report_high_watermarks(self.map.all_open().map(|(key, open)| (key, open.high_watermark())));
    }

    /// When the replicas have work without a further input.
    pub fn due<D: Disk>(&self, store: &Store<D>, has_delayed_requests: bool) -> Instant {
        let attempt = self.open_queue.keys().next().map(|(at, _)| *at).filter(|_| store.can_open());
        let settled = self.settling.iter().filter_map(|key| self.map.open(*key)?.settles_until);
        let checks = attempt.into_iter().chain(self.isr_checks.due(has_delayed_requests));
        checks.chain(settled).fold(self.high_watermarks.1, Instant::min)
    }
}

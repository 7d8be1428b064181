//! Assignment of replicas to a shard, role changes, and removal.
//!
//! ```text
//!    AssignReplica              AssignReplica, later epoch
//! none ────▶ opening ─▶ Leader ◀──────────────────────────▶ Follower
//!   ▲           │         │                                    │
//!   └─ leaving ◀┴─────────┴────────────────────────────────────┘ RemoveReplica
//! ```
//!
//! Every replica's log is open in any role, so a follower becomes the leader without I/O. A removed log may
//! still be in use by a group commit or an opening task. The reply to the removal waits until it is not.

use super::corrupt_logs::Stage;
use super::messages::{AssignReplica, RemoveReplica, Role};
use super::open_log::OpenLogError;
use super::open_queue;
use crate::Shard;
use crate::operations::Progress;
use crate::operations::jobs::Job;
use crate::partition::{BrokerEnv, Partition};
use log::{AppendError, Damage};
use model::config::TopicConfig;
use model::{Instant, PartitionKey};
use protocol::ErrorCode;
use runtime::{Event, OfflineReason, Runtime};
use std::collections::BTreeMap;
use std::sync::Arc;
use storage::recovery_report::report_recovery;
use tokio::sync::oneshot;
use tracing::{error, warn};

/// Removed partitions, with the channel to reply on once their files are unused. Size limit: the partitions
/// that the shard had.
pub(crate) type PendingRemovals = BTreeMap<PartitionKey, oneshot::Sender<Result<(), ErrorCode>>>;

impl<R: Runtime> Shard<R> {
    /// Ends a leadership now if the assignment that ends it has to wait in the partition's queue.
    pub(crate) fn resign_early(&mut self, AssignReplica { partition: key, role, .. }: &AssignReplica) {
        if matches!(role, Role::Follower { .. })
            && self.operations.contains(*key)
            && let Some(partition) = self.partitions.get_mut(key).filter(|it| it.leader().is_ok())
        {
            partition.is_resigning = true;
            self.evict(*key, ErrorCode::NotLeaderOrFollower);
        }
    }

    pub(crate) fn assign_replica(&mut self, assignment: AssignReplica) {
        let key = assignment.partition;
        if self.dir.failure.has_failed() {
            // The metadata publisher may have stopped.
            let _ = assignment.done.send(Err(ErrorCode::KafkaStorageError));
        } else if self.partitions.contains_key(&key) {
            // Apply the role first. It has both the ISR and its minimum size, whereas the config alone could
            // apply a new minimum to the old ISR.
            self.set_role(key, assignment.role);
            self.configure(key, assignment.config);
            let _ = assignment.done.send(Ok(()));
        } else {
            assert!(
                !self.pending_removals.contains_key(&key),
                "{key} is assigned before its removal has completed"
            );
            self.dir.unopened.insert(key);
            let was_lost = self.open_queue.get(key).is_some_and(|pending| pending.is_lost);
            let is_elected = was_lost && matches!(assignment.role, Role::Leader(_));
            self.open_queue.enqueue(assignment);
            if is_elected {
                self.repair_as_leader(key);
            }
        }
    }

    /// Applies a role to a partition whose log is open. A leader's epoch is added to the log now and
    /// checkpointed with its first record.
    fn set_role(&mut self, key: PartitionKey, role: Role) {
        let partition = self.partitions.get_mut(&key).expect("the log is open");
        let (is_new, role) = (role.epoch() > partition.epoch(), partition.role_until_resumed(role));
        self.take_role(key, role, is_new);
    }

    pub(crate) fn take_role(&mut self, key: PartitionKey, role: Role, is_new: bool) {
        let partition = self.partitions.get_mut(&key).expect("the log is open");
        let (led, before) = (partition.leader().is_ok() || partition.is_resigning, partition.epoch());
        let step = partition.set_role(role.clone(), self.rt.now());
        if led && partition.leader().is_err() {
            self.evict(key, ErrorCode::NotLeaderOrFollower);
            self.tail.remove(key);
            if matches!(role, Role::Follower { leader: None, .. }) {
                self.rt.report(Event::Resigned { partition: key, epoch: before });
            }
        }
        if is_new {
            self.observe_role(key, &role);
        }
        self.unmark_if_current(key, None);
        self.untier_without_store(key, None);
        self.update_fetcher(key);
        self.offsets_changed(key, step);
    }

    /// Reports a new role as events.
    fn observe_role(&mut self, key: PartitionKey, role: &Role) {
        match role {
            _ if self.partitions[&key].elected.is_some() => {}
            Role::Leader(leadership) => {
                self.rt.report(Event::BecameLeader { partition: key, epoch: leadership.epoch });
                self.observe_isr(key);
                let to = self.partitions[&key].high_watermark();
                self.rt.report(Event::HighWatermark { partition: key, to });
            }
            Role::Follower { epoch, leader: Some(leader) } => {
                self.rt.report(Event::BecameFollower { partition: key, epoch: *epoch, leader: *leader });
            }
            Role::Follower { leader: None, .. } => {}
        }
    }

    /// Handles the result of opening a log.
    pub fn opened(&mut self, outcome: open_queue::OpenOutcome<R>) {
        let open_queue::OpenOutcome { key, mut pending, result } = outcome;
        if self.dir.failure.has_failed() {
            return pending.reply(Err(ErrorCode::KafkaStorageError));
        }
        let topic = pending.topic.clone();
        match result {
            Ok(opened) => {
                report_recovery(&self.rt, key, Some(self.dir.index), &opened.log, &opened.recovered);
                if self.pending_removals.contains_key(&key) {
                    return pending.reply(Err(ErrorCode::NotLeaderOrFollower));
                }
                self.corrupt.remove(&key);
                let lag_max = self.isr_checks.lag_max();
                let host = BrokerEnv {
                    me: self.me,
                    lag_max,
                    has_journal: self.dir.journal.file_bytes() > 0,
                    corruption: self.others.corruption.clone(),
                    file_ranges: self.others.file_ranges.clone(),
                    remote: self.others.remote.clone(),
                };
                let partition = Partition::new(host, key, &pending, opened, self.rt.now());
                if !self.dir.checkpoints.record(crate::log_offsets(&partition)) {
                    self.recovery_points.add(key, 0);
                }
                if partition.log.has_deletable_segments() {
                    self.log_starts.sweep(key, partition.log.start(), self.rt.now());
                }
                if partition.needs_tick() {
                    self.isr_checks.watch(key);
                }
                self.scheduler.add(key);
                self.scheduler.log_grew(key, partition.bytes_for_snapshot(), self.rt.now());
                self.log_starts.schedule_listing(&partition, self.rt.now());
                self.partitions.insert(key, Box::new(partition));
                self.unmark_if_current(key, None);
                self.untier_without_store(key, None);
                self.plan_repairs(key);
                self.dir.unopened.remove(key);
                self.observe_role(key, &pending.role);
                self.update_fetcher(key);
                pending.reply(Ok(()));
            }
            Err(
                OpenLogError::NoSpace(_)
                | OpenLogError::NoSpaceForRepair(_)
                | OpenLogError::Corrupt(..)
                | OpenLogError::Unreadable(_),
            ) if self.pending_removals.contains_key(&key) => {
                pending.reply(Err(ErrorCode::NotLeaderOrFollower));
            }
            Err(OpenLogError::NoSpace(error)) => {
                // Report it like a failed append: a broker without space for a log should not lead.
                if self.full.record(self.rt.now(), &error) {
                    warn!(%topic, partition = %key.index, %error, "cannot open a log: {}; will retry", error.shortage());
                }
                pending.reply(Ok(()));
                self.open_queue.retry_later(key, pending, self.rt.now());
            }
            Err(OpenLogError::NoSpaceForRepair(bytes)) => {
                if !std::mem::replace(&mut self.corrupt.entry(key).or_default().lacks_space, true) {
                    warn!(%topic, partition = %key.index, bytes, "postponing the repair of a corrupt log: the disk has no space \
                     to set its end aside");
                }
                pending.reply(Ok(()));
                self.open_queue.retry_later(key, pending, self.rt.now());
            }
            // There is no prefix to continue from, and the directory may only have been moved.
            Err(OpenLogError::Corrupt(error, prefix)) if !pending.has_others && prefix.is_log_missing() => {
                error!(%topic, partition = %key.index, error, "all records of a partition's only replica are missing");
                self.fail_dir(OfflineReason::Damaged);
                pending.reply(Err(ErrorCode::KafkaStorageError));
            }
            Err(OpenLogError::Corrupt(error, prefix)) => {
                let others = if pending.has_others {
                    "It is repaired as soon as a complete replica leads. If there is none"
                } else {
                    "It is the only replica"
                };
                let journal = if prefix.damage() == Damage::End {
                    " The file accept-journal-loss accepts the journal's loss for all logs."
                } else {
                    ""
                };
                error!(%topic, partition = %key.index, error, valid_up_to = %prefix.end(), "cannot open a corrupt log. {others}: \
                 stop this node and run `tidemark log salvage`, or give up the records that no replica can read with \
                 `tidemark cluster elect-leaders --unclean --topic {topic}:{}`.{journal}", key.index);
                let corrupt = self.corrupt.entry(key).or_default();
                (corrupt.stage, corrupt.retries_until) = (Stage::Closed(Arc::from(prefix)), None);
                self.others.corruption.wake();
                pending.reply(Ok(()));
                self.open_queue.suspend(key, pending);
            }
            Err(OpenLogError::Unreadable(error)) => {
                if self.corrupt.entry(key).or_default().read_failed(self.rt.now()) {
                    warn!(%topic, partition = %key.index, %error, "cannot read a log; retrying, then treating it as corrupt");
                    self.others.corruption.wake();
                }
                pending.reply(Ok(()));
                self.open_queue.retry_later(key, pending, self.rt.now());
            }
            Err(OpenLogError::Failed(error)) => {
                error!(%topic, partition = %key.index, error, "a log can't be opened");
                self.fail_dir(OfflineReason::WriteFailed);
                pending.reply(Err(ErrorCode::KafkaStorageError));
            }
        }
    }

    /// Removes a replica after the write of its buffer. The log may be opened again, as a corrupt one is.
    pub(crate) fn begin_removal(&mut self, removal: RemoveReplica) -> Progress {
        let key = removal.partition;
        if self.partitions.get(&key).is_some_and(|partition| partition.log.buffered_bytes() > 0) {
            return self.start_job(key, Job::WriteBuffer(removal));
        }
        self.remove_replica(removal);
        Progress::Done
    }

    pub(crate) fn remove_written_replica(
        &mut self,
        removal: RemoveReplica,
        written: Result<(), AppendError>,
        now: Instant,
    ) {
        if let Err(error) = written {
            self.buffer_write_failed(removal.partition, &error, now);
            warn!(partition = %removal.partition, "removing a replica whose last records could not be written");
        }
        self.remove_replica(removal);
    }

    /// Removes a partition and fails its delayed requests. The reply is sent once its files are unused.
    fn remove_replica(&mut self, removal: RemoveReplica) {
        let RemoveReplica { partition: key, is_corrupt, done } = removal;
        if self.dir.failure.has_failed() {
            let _ = done.send(Err(ErrorCode::KafkaStorageError));
            return;
        }
        self.open_queue.cancel(key);
        self.dir.unopened.remove(key);
        match self.close_corrupt(key).filter(|_| is_corrupt) {
            Some(closed) => self.corrupt.insert(key, closed),
            None => self.corrupt.remove(&key),
        };
        if let Some(partition) = self.take_partition(key) {
            // The comparison of a removed log with the leader's needs the latest value.
            let high_watermark = partition.high_watermark();
            if !is_corrupt && partition.checkpointed_watermark != Some(high_watermark) {
                self.dir.checkpoints.record_high_watermarks(vec![(partition.name.clone(), high_watermark)]);
            }
        }
        let before = self.pending_removals.insert(key, done);
        assert!(before.is_none(), "{key} is removed twice");
    }

    /// Removes a partition from the shard's state, and fails its delayed requests.
    pub(super) fn take_partition(&mut self, key: PartitionKey) -> Option<Box<Partition<R::Disk>>> {
        let removed = self.partitions.remove(&key).inspect(|_| self.scheduler.remove(key));
        self.divergent.forget(key);
        self.repairs.remove(&key);
        self.open_files.remove(key);
        self.log_starts.cancel(key);
        self.cleaning.cancel(key);
        self.update_fetcher(key);
        self.evict(key, ErrorCode::NotLeaderOrFollower);
        self.tail.remove(key);
        removed
    }

    /// Replies to the removals whose files are no longer in use. After a log directory failure, fails all of
    /// them.
    pub(crate) fn complete_removals(&mut self) {
        let dir_failed = self.dir.failure.has_failed();
        let result = if dir_failed { Err(ErrorCode::KafkaStorageError) } else { Ok(()) };
        let mut pending = std::mem::take(&mut self.pending_removals);
        let is_used =
            |key| self.changes_files(key) || self.cleaning.covers(key) || self.open_queue.is_opening(key);
        for (_, done) in pending.extract_if(.., |key, _| dir_failed || !is_used(*key)) {
            let _ = done.send(result);
        }
        self.pending_removals = pending;
    }

    pub fn configure(&mut self, key: PartitionKey, config: TopicConfig) {
        let Some(partition) = self.partitions.get_mut(&key) else {
            return self.open_queue.configure(key, config);
        };
        if partition.config == config {
            return;
        }
        let before = partition.position();
        let step = partition.configure(config, self.rt.now());
        let moved = partition.position() != before;
        // Data in the page cache may have to be durable under the new config.
        self.scheduler.sync_now(key);
        if moved {
            self.update_fetcher(key);
        }
        self.offsets_changed(key, step);
    }
}

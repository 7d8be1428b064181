//! A shard's part in tiered storage. It describes its logs to `remote_log_manager`, and applies the decisions
//! that follow. All I/O runs in other tasks.

mod reads;
mod resume;

use super::Shard;
use super::corruption::{CorruptionReporter, suspected_segment};
use super::operations::jobs::Job;
use super::operations::{Operation, Progress};
use super::partition::Partition;
use crate::remote_reads::ReplicaView;
use bytes::Bytes;
use log::{AppendError, ExportedSegment, ReadError, SealedSegments};
use model::{EpochStart, LeaderEpoch, Offset, PartitionKey, Timestamp, TopicId};
use remote::ReadAt;
use runtime::OfflineReason;
use runtime::{Disk, File, Runtime};
use std::collections::BTreeSet;
use std::pin::Pin;
use std::sync::Arc;
use sync::Generation;
use tiering::{LocalSegment, TopicPartition};
use tokio::sync::oneshot;
use tracing::{error, warn};

/// A message about tiered logs.
pub enum TierRequest {
    /// List the open logs of these topics, and all others that have a remote prefix.
    List(Arc<BTreeSet<TopicId>>, oneshot::Sender<Vec<(PartitionKey, LogSummary)>>),
    /// List the logs of these topics that this broker leads.
    Measure(Arc<BTreeSet<TopicId>>, oneshot::Sender<Vec<MeasuredLog>>),
    Describe(PartitionKey, oneshot::Sender<Option<TieredLog>>),
    /// It is dropped unless the token of [`TieredLog::open`] is alive.
    Change(PartitionKey, Generation, TierChange),
}

/// A log, with the offsets and the size of each local segment. The last is the active one.
pub type MeasuredLog = (ReplicaView, Vec<(std::ops::Range<Offset>, u64)>);

/// What can give the manager new work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogSummary {
    /// The epoch in which this broker leads.
    pub led_in: Option<LeaderEpoch>,
    /// The epoch in which it leads after [`TierChange::Lead`].
    pub elected_in: Option<LeaderEpoch>,
    pub is_tiered: bool,
    pub start: Offset,
    pub active_base: Offset,
    /// Whether the log's disk is nearly full.
    pub lacks_space: bool,
    /// The number of segments with damaged batches.
    pub damaged: usize,
}

/// A log at one moment.
pub struct TieredLog {
    pub view: ReplicaView,
    pub summary: LogSummary,
    /// The segments from the local start offset on. Only the active one has its timestamp.
    pub segments: Vec<LocalSegment>,
    /// The records below this offset are fsynced, and their transactions have ended.
    pub stable: Offset,
    pub high_watermark: Offset,
    /// For each segment with damaged or lost batches, in order, the local start offset that leaves it behind.
    pub damage_ends: Vec<Offset>,
    /// The content of the log's `lost_offsets`, if it has that mark.
    pub lost: Option<Vec<std::ops::Range<Offset>>>,
    /// Whether the log waits to be replicated again.
    pub is_incomplete: bool,
    /// The base offset of the first segment file.
    pub files_start: Offset,
    /// The base offsets of the segments that need a producer snapshot to become the first.
    pub missing_snapshots: Vec<Offset>,
    /// The time for retention.
    pub now: Timestamp,
    /// Alive until the log is closed or truncated.
    pub open: Generation,
    pub files: Box<dyn SegmentFiles>,
}

/// A decision of the manager.
pub enum TierChange {
    /// Delete the local segments below this offset.
    Offload(Offset),
    /// Give up the remote prefix below this offset, if the replica leads.
    AdvanceStart(Offset),
    /// Replicate the log again, because only another replica has its remote prefix.
    Refetch,
    /// Replace the epochs below this offset.
    RestoreEpochs(Vec<EpochStart>, Offset),
    /// Store the producer snapshot at this offset.
    RestoreProducers(Offset, Bytes),
    /// Roll the active segment, if it has this base offset.
    Roll(Offset),
    /// Begin to lead, if the replica is still elected in this epoch.
    Lead(LeaderEpoch),
    /// The mark `lost_offsets` has been removed.
    ClearLost,
}

type FileRead<'a, T> = Pin<Box<dyn Future<Output = Result<T, ReadError>> + Send + 'a>>;

/// [`SealedSegments`] for code that is not generic. The reads are background I/O.
pub trait SegmentFiles: Send + Sync {
    fn latest(&self, base: Offset) -> FileRead<'_, Timestamp>;
    fn last_write(&self, base: Offset) -> FileRead<'_, Timestamp>;
    fn export(&self, base: Offset) -> FileRead<'_, ExportedSegment<Box<ReadAt>>>;
    fn rebuild_producer_snapshot(&self, at: Offset) -> FileRead<'_, Option<Bytes>>;
    /// Removes the mark `lost_offsets`.
    fn clear_lost(&self) -> FileRead<'_, ()>;
    /// Asks for an inspection of a segment.
    fn report_corruption(&self, base: Offset);
}

struct Files<D: Disk> {
    key: PartitionKey,
    disk: D,
    dir: std::path::PathBuf,
    segments: SealedSegments<D>,
    corruption: CorruptionReporter,
}

impl<D: Disk> Files<D> {
    async fn run<T: Send>(&self, read: FileRead<'_, T>) -> Result<T, ReadError> {
        let result = self.disk.in_background(read).await;
        result.inspect_err(|error| {
            suspected_segment(error).into_iter().for_each(|it| self.report_corruption(it))
        })
    }
}

impl<D: Disk> SegmentFiles for Files<D> {
    fn latest(&self, base: Offset) -> FileRead<'_, Timestamp> {
        Box::pin(self.run(Box::pin(self.segments.latest(base))))
    }

    fn last_write(&self, base: Offset) -> FileRead<'_, Timestamp> {
        Box::pin(self.run(Box::pin(self.segments.last_write(base))))
    }

    fn export(&self, base: Offset) -> FileRead<'_, ExportedSegment<Box<ReadAt>>> {
        Box::pin(async move {
            let ExportedSegment { file, aborts, producers } =
                self.run(Box::pin(self.segments.export(base))).await?;
            let disk = self.disk.clone();
            let file: Box<ReadAt> = Box::new(move |position, len| {
                let (disk, file) = (disk.clone(), file.clone());
                Box::pin(async move { disk.in_background(file.read_once(position, len)).await })
            });
            Ok(ExportedSegment { file, aborts, producers })
        })
    }

    fn rebuild_producer_snapshot(&self, at: Offset) -> FileRead<'_, Option<Bytes>> {
        Box::pin(self.run(Box::pin(self.segments.rebuild_producer_snapshot(at))))
    }

    fn clear_lost(&self) -> FileRead<'_, ()> {
        Box::pin(async { Ok(log::lost_offsets::remove(&self.disk, &self.dir).await?) })
    }

    fn report_corruption(&self, base: Offset) {
        self.corruption.report_at(self.key, base);
    }
}

impl<D: Disk> Partition<D> {
    /// Whether a start would take the offsets below the first segment for a remote prefix.
    pub(super) fn may_have_remote_prefix(&self) -> bool {
        self.is_tiered || self.log.has_remote_prefix()
    }

    fn replica_view(&self) -> ReplicaView {
        ReplicaView {
            partition: TopicPartition { name: self.name.topic.as_str().into(), key: self.key },
            start: self.log.log_start(),
            local_start: self.log.start(),
            end: self.log.end().0,
            epochs: self.log.epochs().to_vec(),
        }
    }
}

impl<R: Runtime> Shard<R> {
    pub(super) fn serve_tiered(&mut self, request: TierRequest) {
        match request {
            TierRequest::List(topics, reply) => {
                self.partitions.values_mut().for_each(|it| it.is_tiered = topics.contains(&it.key.topic));
                let listed =
                    self.partitions.values().filter(|it| it.may_have_remote_prefix() || it.elected.is_some());
                let _ = reply.send(listed.map(|it| (it.key, self.summary(it))).collect());
            }
            TierRequest::Measure(topics, reply) => {
                let all = self.partitions.values();
                let led = all.filter(|it| topics.contains(&it.key.topic) && it.leader().is_ok());
                let _ = reply.send(led.map(|it| (it.replica_view(), it.log.segment_extents())).collect());
            }
            TierRequest::Describe(key, reply) => drop(reply.send(self.describe_tiered(key))),
            TierRequest::Change(key, open, change) if open.is_current() => self.change_tiers(key, change),
            TierRequest::Change(..) => {}
        }
    }

    fn summary(&self, partition: &Partition<R::Disk>) -> LogSummary {
        LogSummary {
            led_in: partition.leader().ok().map(|leader| leader.epoch()),
            elected_in: partition.elected.as_ref().map(|it| it.epoch),
            is_tiered: partition.is_tiered,
            start: partition.log.log_start(),
            active_base: partition.log.active_base(),
            lacks_space: self.dir.space.must_free_space(),
            damaged: self.repairs.get(&partition.key).map_or(0, |_| partition.log.damage_ends().count()),
        }
    }

    fn describe_tiered(&mut self, key: PartitionKey) -> Option<TieredLog> {
        let now = self.retention_time();
        let partition = self.partitions.get(&key).filter(|_| !self.dir.failure.has_failed())?;
        let log = &partition.log;
        let segment = |(offsets, bytes): (std::ops::Range<Offset>, u64)| {
            let known = log.active_timestamp().filter(|_| offsets.start == log.active_base());
            LocalSegment { base: offsets.start, end: offsets.end, bytes, max_timestamp: known.unwrap_or(now) }
        };
        let (disk, corruption) = (self.dir.disk.clone(), self.others.corruption.clone());
        let lost_ends = partition.lost.iter().flat_map(|lost| log.ends_of_lost(lost));
        let damage_ends = Vec::from_iter(BTreeSet::from_iter(log.damage_ends().chain(lost_ends)));
        let dir = partition.name.dir();
        Some(TieredLog {
            view: partition.replica_view(),
            summary: self.summary(partition),
            segments: log.segment_extents().into_iter().map(segment).collect(),
            stable: partition.last_stable_offset().min(log.recovery_point()),
            high_watermark: partition.high_watermark(),
            damage_ends,
            lost: partition.lost.clone(),
            is_incomplete: self.is_open_and_corrupt(key),
            files_start: log.files_start(),
            missing_snapshots: log.missing_producer_snapshots(),
            now,
            open: partition.read_token(),
            files: Box::new(Files { key, disk, dir, segments: log.sealed_segments(), corruption }),
        })
    }

    fn change_tiers(&mut self, key: PartitionKey, change: TierChange) {
        let Some(partition) = self.partitions.get_mut(&key).filter(|_| !self.dir.failure.has_failed()) else {
            return;
        };
        match change {
            TierChange::Offload(to) => {
                let (before, committed) = (partition.log.start(), partition.high_watermark());
                partition.log.attached().offload(to.min(committed));
                if partition.log.start() > before {
                    partition.start_moved(partition.log.log_start());
                    self.log_starts.schedule_deletion(partition, self.rt.now());
                }
            }
            TierChange::AdvanceStart(to) if partition.leader().is_ok() => {
                self.log_starts.request(key, to.min(partition.log.start()));
            }
            TierChange::Refetch if partition.log.has_remote_prefix() => {
                warn!(partition = %partition.name, local_start = %partition.log.start(), "tiering is disabled, and the leader has earlier records than this replica; replicating the log again");
                self.set_lacks_records(key, true);
            }
            TierChange::RestoreEpochs(epochs, known_from) => {
                partition.log.attached().restore_epochs(&epochs, known_from);
                self.scheduler.sync_now(key);
                self.update_fetcher(key);
            }
            TierChange::Roll(base) if base == partition.log.active_base() => {
                self.operations.push(key, Operation::SealAll);
            }
            TierChange::AdvanceStart(_) | TierChange::Refetch | TierChange::Roll(_) => {}
            TierChange::Lead(epoch) => self.lead_resumed(key, epoch),
            TierChange::ClearLost => partition.lost = None,
            TierChange::RestoreProducers(at, content) => {
                self.operations.push(key, Operation::RestoreProducers(at, content, partition.read_token()));
            }
        }
    }

    /// Ends a remote prefix on a broker that has no store any more, and so no manager. `leader_start` is the
    /// log start offset in a response to a follower.
    pub(super) fn untier_without_store(&mut self, key: PartitionKey, leader_start: Option<Offset>) {
        let partition = &self.partitions[&key];
        let is_due =
            self.others.remote.is_none() && partition.log.has_remote_prefix() && !partition.is_tiered;
        if !is_due || self.is_open_and_corrupt(key) {
            return;
        }
        match (leader_start, partition.log.start()) {
            (None, own) => self.change_tiers(key, TierChange::AdvanceStart(own)),
            (Some(theirs), own) if theirs < own => self.change_tiers(key, TierChange::Refetch),
            (Some(_), _) => {}
        }
    }

    /// Stores a rebuilt producer snapshot, unless the log was closed or truncated since.
    pub(super) fn restore_producers(
        &mut self,
        key: PartitionKey,
        at: Offset,
        content: Bytes,
        open: &Generation,
    ) -> Progress {
        if self.dir.failure.has_failed() || !open.is_current() {
            return Progress::Done;
        }
        self.start_job(key, Job::RestoreProducers(at, content))
    }

    /// If the disk is full, the manager's next run tries again.
    pub(super) fn producers_restored(&mut self, key: PartitionKey, result: Result<(), AppendError>) {
        match result {
            Ok(()) => {}
            Err(AppendError::NoSpace(error)) => self.dir.space.optional_write_failed(&error),
            Err(error) => {
                error!(partition = %key, %error, "cannot write a producer snapshot");
                self.fail_dir(OfflineReason::WriteFailed);
            }
        }
    }
}

//! The messages of `remote_log_manager` to a shard, and their results.

use crate::remote_reads::ReplicaView;
use bytes::Bytes;
use log::{ExportedSegment, ReadError};
use model::{EpochStart, LeaderEpoch, Offset, PartitionKey, Timestamp, TopicId};
use remote::ReadAt;
use std::collections::BTreeSet;
use std::pin::Pin;
use std::sync::Arc;
use sync::Generation;
use tiering::LocalSegment;
use tokio::sync::oneshot;

/// A message about tiered logs.
pub enum TierRequest {
    /// List the open logs of these topics, and all others that have a remote prefix.
    List(Arc<BTreeSet<TopicId>>, oneshot::Sender<Vec<(PartitionKey, LogSummary)>>),
    /// List the logs of these topics that this broker leads.
    Measure(Arc<BTreeSet<TopicId>>, oneshot::Sender<Vec<MeasuredLog>>),
    Describe(PartitionKey, oneshot::Sender<Option<TieredLog>>),
    /// It is dropped unless [`TieredLog::open`] is current.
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
    /// Current until the log is closed or truncated.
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

pub type FileRead<'a, T> = Pin<Box<dyn Future<Output = Result<T, ReadError>> + Send + 'a>>;

/// [`log::SealedSegments`] for code that is not generic. The reads are background I/O.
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

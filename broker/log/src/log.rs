//! A partition's log: the state that appends, syncs, reads and truncations share.
//!
//! ```text
//! topic-0/
//!   00000000000000000000.log  .index  .timeindex     sealed: synced, or waiting for the next sync
//!   00000000000000004711.log                         active: indexes are written out as they fill
//!   00000000000000004711.snapshot                    producer state below offset 4711
//!   leader-epoch-checkpoint  partition.metadata  segment-list.deleted
//! ```
//!
//! The invariant is `start <= recovery_point <= durable_end <= end`. A failed fsync, or a write error other
//! than a full disk, permanently marks the log as failed. Recovery at the next start determines what is on
//! disk.

use crate::cleaner::Compaction;
use crate::epochs::LeaderEpochCache;
use crate::names::{self, segment_file};
use crate::producers::Producers;
use crate::producers::files::ProducerState;
use crate::retention::OldestSegment;
use crate::segment::{ActiveSegment, SealedSegment};
use crate::segment_list::{self, ListState, OldList};
use crate::sync::Durability;
use crate::write_buffer::WriteBuffer;
use crate::{LogConfig, SyncTicket};
use model::{DurableEnd, EpochEnd, EpochStart, LeaderEpoch, LogEnd, Offset, Timestamp};
use runtime::{AfterWrite, Disk, DiskError, OpenMode};
use std::path::Path;
use std::sync::Arc;

/// A partition's log. It has one owner, and readers use [`crate::Slice`]s.
pub struct Log<D: Disk> {
    pub(crate) disk: D,
    /// The log's directory, relative to the data directory.
    pub(crate) dir: Arc<Path>,
    pub(crate) config: LogConfig,
    /// The first offset on this disk. `move_start`, `offload` and `reset_to` change it, and so does a
    /// `truncate` within the batch that contains it.
    pub(crate) start: Offset,
    /// The log start offset, if it is below `start`. See `tiered`.
    pub(crate) remote_start: Option<Offset>,
    /// The log end offset. Only `append`, `truncate` and `reset_to` change it.
    pub(crate) end: LogEnd,
    /// The segments before the active one, in offset order. Slices share the list, so it is replaced and
    /// never modified.
    pub(crate) sealed: Arc<Vec<SealedSegment>>,
    pub(crate) list: ListState,
    pub(crate) active: ActiveSegment<D>,
    /// The batches at the end of the active segment that its file does not have yet.
    pub(crate) buffer: WriteBuffer,
    pub(crate) epochs: LeaderEpochCache,
    /// The cached age of the first segment, if retention has read it.
    pub(crate) oldest: Option<OldestSegment>,
    /// The log end offset when the log was opened. See `age`.
    pub(crate) opened_end: Offset,
    /// Whether a segment removal or a write of the segment list is in progress.
    pub(crate) removing: bool,
    /// The compaction state.
    pub(crate) compaction: Compaction<D::File>,
    /// The producer state after all batches up to `end`.
    pub(crate) producer_state: ProducerState,
    pub(crate) durability: Durability<D>,
}

impl<D: Disk> Log<D> {
    /// The log start offset. With tiered storage, the first offset on this disk.
    pub fn start(&self) -> Offset {
        self.start
    }

    /// The log end offset.
    pub fn end(&self) -> LogEnd {
        self.end
    }

    /// The offset after the last record that was fsynced, in a segment or in the journal.
    pub fn durable_end(&self) -> DurableEnd {
        self.durability.end()
    }

    /// The offset for the recovery point checkpoint. Everything below it is durable in the segments,
    /// including indexes and epochs. Recovery validates only the batches from here on.
    pub fn recovery_point(&self) -> Offset {
        self.durability.synced()
    }

    /// The epoch of the last batch, or a later one from [`Log::begin_epoch`].
    pub fn latest_epoch(&self) -> Option<LeaderEpoch> {
        self.epochs.latest()
    }

    /// The start offset of each epoch, oldest first.
    pub fn epochs(&self) -> &[EpochStart] {
        self.epochs.entries()
    }

    /// The end offset of `epoch` (KIP-101, KIP-320). `None` if the epoch is unknown (-1) or higher than any
    /// in the log.
    pub fn epoch_end_offset(&self, epoch: LeaderEpoch) -> Option<EpochEnd> {
        self.epochs.end_of(epoch, self.end.0)
    }

    /// The last epoch up to `epoch` that has records, and its end offset. If there is none,
    /// [`LeaderEpoch::UNKNOWN`] and the log start offset. An epoch without records is skipped, because other
    /// replicas do not know it.
    pub fn records_up_to(&self, epoch: LeaderEpoch) -> EpochEnd {
        let none = EpochEnd { epoch: LeaderEpoch::UNKNOWN, end: self.log_start() };
        self.epochs.records_up_to(epoch, self.end.0).unwrap_or(none)
    }

    /// The epoch of the record at `offset`.
    pub fn epoch_at(&self, offset: Offset) -> Option<LeaderEpoch> {
        self.epochs.at(offset)
    }

    /// Starts `epoch` at the log end, even if nothing is ever written in it. A new leader calls this first.
    pub fn begin_epoch(&mut self, epoch: LeaderEpoch) {
        self.assign_epoch(epoch, self.end.0);
    }

    pub(crate) fn assign_epoch(&mut self, epoch: LeaderEpoch, start: Offset) {
        if self.epochs.assign(epoch, start) {
            self.durability.epochs_changed();
        }
    }

    /// The producer state.
    pub fn producers(&self) -> &Producers {
        &self.producer_state.table
    }

    /// Expires producers that have been idle for `after_ms`, and returns their number. See [`Producers`].
    pub fn expire_producers(&mut self, now: Timestamp, after_ms: i64) -> usize {
        self.producer_state.table.expire(now, after_ms)
    }

    /// The total size of all batches in bytes.
    pub fn size_bytes(&self) -> u64 {
        self.sealed.iter().map(|segment| segment.size).sum::<u64>() + self.active.size
    }

    /// The number of segments, at least one.
    pub fn segments(&self) -> usize {
        self.sealed.len() + 1
    }

    /// The base offset of the active segment, which changes when the log rolls.
    pub fn active_base(&self) -> Offset {
        self.active.base
    }

    /// The base offsets of all segments, in order.
    pub fn segment_bases(&self) -> impl Iterator<Item = Offset> {
        self.sealed.iter().map(|segment| segment.base).chain([self.active.base])
    }

    /// The base offset of the first segment, which may be below the log start offset.
    pub(crate) fn first_base(&self) -> Offset {
        self.sealed.first().map_or(self.active.base, |first| first.base)
    }

    /// The directory, relative to the data directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Replaces the configuration, with effect from the next append.
    pub fn set_config(&mut self, config: LogConfig) {
        assert_eq!(
            config.producers, self.config.producers,
            "LogConfig::producers cannot change while the log is open"
        );
        self.config = config;
    }

    /// Whether the log has failed. A failed log accepts no more writes or syncs.
    pub fn is_failed(&self) -> bool {
        self.durability.is_failed()
    }

    /// Returns a ticket that makes all appended records durable. Returns `None` if they already are, if
    /// another ticket is outstanding, or if the log has failed. Appends may continue meanwhile. The caller
    /// must pass the result to [`Log::finish_sync`] or [`Log::fail_sync`], or no further sync can start.
    pub fn begin_sync(&mut self) -> Option<SyncTicket<D>> {
        if !self.durability.can_begin(self.end) {
            return None;
        }
        let active = self.buffered_write(AfterWrite::Sync);
        let snapshot = self.begin_snapshot();
        Some(self.durability.begin(&self.dir, self.end, active, &self.epochs, snapshot))
    }

    /// Closes the active segment's file until the next write, and returns whether it is closed. A file with
    /// writes stays open until its fsync, because a new descriptor might not report a failed writeback.
    pub fn close_file(&mut self) -> bool {
        let is_clean = self.durability.are_segments_synced(self.end) && !self.active.torn;
        self.active.file.take_if(|_| is_clean && !self.durability.lacks_active_file);
        self.active.file.is_none()
    }

    /// The active segment's file, which is opened if necessary.
    pub(crate) async fn active_file(&mut self) -> Result<&D::File, DiskError> {
        if self.active.file.is_none() {
            let path = segment_file(&self.dir, self.active.base, names::LOG);
            self.active.file = Some(self.disk.open(&path, OpenMode::Write).await?);
        }
        Ok(self.active.file.as_ref().expect("the file was just opened"))
    }

    /// Fsyncs everything and completes the indexes, so that the next start reads very little. Returns the
    /// recovery point. No ticket may be outstanding.
    pub async fn close(mut self) -> Result<Offset, DiskError> {
        self.assert_idle();
        if let Some(failure) = self.durability.failure() {
            return Err(failure.clone());
        }
        self.truncate_partial_write().await?;
        let end = self.end.0;
        self.durability.snapshot.discard();
        self.seal((end > self.start).then_some(end)).await?;
        self.durability.file_created();
        self.sync_now().await?;
        assert_eq!(self.recovery_point(), self.end.0, "the closed log is not fully durable");
        self.mark_closed_indexes().await?;
        if self.needs_listing()
            && let Some(planned) = self.begin_list_write(segment_list::ALL)
        {
            segment_list::store(&self.disk, &self.dir, &planned.build(), OldList::Incomplete).await?;
        }
        // A token that a crash restores is harmless, because the segments have all of its entries.
        self.remove_tokens().await?;
        Ok(self.recovery_point())
    }

    /// Asserts that no sync, removal or swap is in progress.
    pub(crate) fn assert_idle(&self) {
        self.durability.assert_idle();
        assert!(!self.removing, "a removal is under way");
        assert!(self.compaction.swapping.is_none(), "a swap is under way");
    }

    pub(crate) fn assert_invariants(&self) {
        assert!(self.start <= self.end.0, "start {} beyond end {}", self.start, self.end);
        assert!(self.remote_start < Some(self.start), "an empty remote prefix at {}", self.start);
        let (recovery_point, durable) = (self.recovery_point(), self.durable_end().0);
        assert!(recovery_point <= durable, "recovery point {recovery_point} beyond durable end {durable}");
        assert!(durable <= self.end.0, "durable end {durable} beyond end {}", self.end);
        // A segment after a gap is created before its first batch is appended.
        let begun = self.active.base <= self.end.0 || self.active.size == 0;
        assert!(begun, "active segment base {} beyond end {}", self.active.base, self.end);
        let last = self.sealed.last().map(|segment| segment.base);
        assert!(last.is_none_or(|last| last < self.active.base), "segments out of order");
    }
}

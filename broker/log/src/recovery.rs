//! Recovers a log after an unclean shutdown: validates it, truncates it at the first invalid batch, and
//! rewrites the unsynced part.
//!
//! Everything below the recovery point was fsynced, so only batch headers are read there, and an invalid one
//! is corruption. From the recovery point on, each batch is validated in full. The first invalid batch ends
//! its segment, and a gap between two segments ends the log, because later data may be writes that a power
//! loss tore or reordered. After a kill without a power loss the rules are stricter. See `corruption`.
//!
//! In the last segment, the scan starts at an fsynced index entry near the recovery point if there is one
//! (see `start`).
//!
//! Batches above the recovery point may be only in the page cache, so they are written again and fsynced (see
//! `recovery_rewrite`). On return the durable end always equals the log end.
//!
//! Recovery can be repeated after a crash: it changes no valid batch, and removes nothing before the
//! preceding data is durable. Earlier releases moved the batches above the recovery point to a new segment,
//! so a segment may also have batches of the next one. Those are truncated.
//!
//! Most logs are idle when their process is killed. They end at their recovery point and need no repair. If
//! everything was made durable at startup ([`Recovery::settled`]), recovery neither writes nor fsyncs them.

pub(crate) mod index_mark;
pub(crate) mod snapshot;
mod start;

use crate::append::GAP_MIN;
use crate::batch_scanner::{BatchScanner, InvalidBatch, OrderValidator, ScanStep, skips_clean_end};
use crate::checkpoint::non_retriable;
use crate::cleaner::Compaction;
use crate::epochs::{self, LeaderEpochCache};
use crate::evidence::{Action, Defect, Place, action};
use crate::index::{IndexEntry, encode_all, last_on_file};
use crate::names::{self, segment_file};
use crate::offset_index::OffsetEntry;
use crate::open::{FoundSegment, without_records};
use crate::recovery_rewrite::SegmentRewrite;
use crate::reset::OldFiles;
use crate::segment::{ActiveSegment, Indexes, SealedSegment, remove_files, remove_segment};
use crate::staged_files::StagedFiles;
use crate::sync::Durability;
use crate::time_index::TimeEntry;
use crate::{
    Log, LogConfig, OpenError, Recovered, Recovery, corruption, recovery_rewrite, reset, segment_list,
};
use index_mark::IndexMark;
use model::{DurableEnd, LogEnd, Offset};
use runtime::{Disk, DiskError, File, OpenMode};
use start::ScanStart;
use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

/// The result of validating one segment.
struct ValidatedSegment<F> {
    /// The file's size in bytes.
    size: u64,
    /// Bytes of valid batches that belong to this segment.
    valid: u64,
    /// The offset after the last valid batch.
    end: Offset,
    /// The defect that stopped the validation before the end of the file.
    defect: Option<InvalidBatch>,
    /// Indexes of the valid batches.
    indexes: Indexes,
    /// The valid batches above the recovery point.
    rewrite: SegmentRewrite<F>,
}

impl<F: File> ValidatedSegment<F> {
    /// Durably truncates the segment after its valid batches, and makes those durable. Returns the indexes,
    /// and the number of rewritten bytes.
    async fn keep_valid(self) -> Result<(Indexes, u64), DiskError> {
        let truncate_to = (self.size > self.valid).then_some(self.valid);
        Ok((self.indexes, self.rewrite.finish(truncate_to).await?))
    }
}

/// A segment that recovery keeps.
struct RecoveredSegment {
    listed: FoundSegment,
    size: u64,
    indexes: Indexes,
}

/// The files of a log that needs recovery.
pub(crate) struct FoundFiles<'a> {
    pub(crate) segments: Vec<FoundSegment>,
    /// The leader epoch checkpoint, if it is usable.
    pub(crate) epochs: Option<LeaderEpochCache>,
    /// The producer snapshots. Recovery removes those that it deletes.
    pub(crate) snapshots: &'a mut BTreeSet<Offset>,
    /// The index mark of the last segment. Recovery lowers it to the entries that it keeps.
    pub(crate) mark: &'a mut Option<IndexMark>,
    /// The log end offset, if it is known.
    pub(crate) clean_end: Option<Offset>,
}

/// Validates, repairs and opens the log.
pub(crate) async fn recover<D: Disk>(
    disk: D,
    dir: Arc<Path>,
    config: LogConfig,
    recovery: Recovery,
    FoundFiles { segments, epochs, snapshots, mark, clean_end }: FoundFiles<'_>,
) -> Result<(Log<D>, Recovered), OpenError> {
    let recovery_point = recovery.recovery_point;
    // A killed process may have left the creation or the removal of a file only in the page cache.
    if !recovery.settled {
        disk.sync_dir(&dir).await?;
    }
    let (first, from) = find_start(&disk, &dir, &segments, &recovery, epochs.is_some(), mark).await?;
    let mut repair = Repair::new(&disk, &dir, &config);
    let mut sealed = repair.seal_below_recovery_point(&segments[..=first]).await?;
    let stored = epochs.clone();
    // If all segments are read, any earlier epoch belongs to the log before a reset. See `reset`.
    let mut epochs = epochs.filter(|_| first > 0 || from.position > 0).unwrap_or_default();
    // Later epochs are rebuilt from the batches that are kept.
    epochs.truncate_from_end(from.offset);
    let (end, dropped) =
        repair.validate_and_repair(&segments[first..], from, (&recovery, clean_end), &mut epochs).await?;
    if end < recovery_point {
        return Err(OpenError::Lost { end, reached: recovery_point });
    }
    repair.remove_segments(dropped).await?;
    let Repair { mut staged, truncated, rewritten, mut kept, .. } = repair;

    if recovery.log_start > end {
        let bases =
            Vec::from_iter(sealed.iter().map(|it| it.base).chain(kept.iter().map(|it| it.listed.base)));
        let active = reset_to_start(&disk, &dir, &bases, snapshots, recovery.log_start).await?;
        let log = without_records(disk, dir, config, active);
        let found = log.open_result(false, truncated, rewritten);
        return Ok((log, found));
    }
    let last = kept.pop().expect("a segment at least");
    let unvalidated = segments[..first].iter().filter_map(FoundSegment::as_sealed);
    let is_unchanged = recovery.settled
        && (truncated, rewritten, dropped.len()) == (0, 0, 0)
        && kept.is_empty()
        && sealed.iter().copied().eq(unvalidated);
    for RecoveredSegment { listed, size, indexes } in kept {
        sealed.push(store_indexes(&disk, &dir, listed.base, size, indexes, &mut staged).await?);
    }
    staged.finish().await?;
    let start = recovery.log_start.max(segments[0].base);
    epochs.truncate_from_start(start);
    let durability = checkpoint_epochs(&disk, &dir, stored.as_ref(), &epochs, start..end).await?;
    let active = open_active(&disk, &dir, last, is_unchanged).await?;
    let log = Log {
        start,
        end: LogEnd(end),
        sealed: Arc::new(sealed),
        epochs,
        opened_end: end,
        compaction: Compaction::new(recovery.clean_to(start, end)),
        durability,
        ..without_records(disk, dir, config, active)
    };
    let found = log.open_result(false, truncated, rewritten);
    Ok((log, found))
}

/// The index of the first segment to validate, and the position in it. Lowers `mark` to the kept entries.
async fn find_start<D: Disk>(
    disk: &D,
    dir: &Path,
    segments: &[FoundSegment],
    recovery: &Recovery,
    has_epochs: bool,
    mark: &mut Option<IndexMark>,
) -> Result<(usize, ScanStart), OpenError> {
    // Without a usable epoch checkpoint, read all batch headers to rebuild it.
    let first = match has_epochs {
        true => segments.partition_point(|it| it.base <= recovery.recovery_point).saturating_sub(1),
        false => 0,
    };
    // After a clean shutdown, recovery runs only if the files are inconsistent.
    let may_skip = has_epochs && first + 1 == segments.len() && !recovery.clean;
    let (from, kept_mark) = match mark.filter(|_| may_skip) {
        Some(mark) => ScanStart::find(disk, dir, mark, recovery.recovery_point).await?.unzip(),
        None => (None, None),
    };
    index_mark::lower(disk, dir, mark, kept_mark).await?;
    Ok((first, from.unwrap_or_else(|| ScanStart::beginning(segments[first].base))))
}

/// Replaces segments whose records are all below the log start offset, and so have been deleted.
async fn reset_to_start<D: Disk>(
    disk: &D,
    dir: &Path,
    segments: &[Offset],
    snapshots: &mut BTreeSet<Offset>,
    log_start: Offset,
) -> Result<ActiveSegment<D>, DiskError> {
    // A truncation can lower that offset again, and the listed segments would then count as lost.
    segment_list::remove(disk, dir).await?;
    let active = reset::replace(disk, dir, OldFiles { segments, snapshots }, log_start).await?;
    snapshots.clear();
    Ok(active)
}

/// Writes the leader epoch checkpoint, unless the `stored` one is correct from `start` to `end`. Returns what
/// the log's next sync has to do.
async fn checkpoint_epochs<D: Disk>(
    disk: &D,
    dir: &Path,
    stored: Option<&LeaderEpochCache>,
    epochs: &LeaderEpochCache,
    Range { start, end }: Range<Offset>,
) -> Result<Durability<D>, OpenError> {
    let mut durability = Durability::new(DurableEnd(end));
    if stored.is_some_and(|stored| stored.within(start, end) == *epochs) {
        // The checkpoint has at most extra entries, such as an epoch without records. The next sync removes
        // them, as after a clean shutdown.
        if stored != Some(epochs) {
            durability.epochs_changed();
        }
    } else if !epochs::store(disk, dir, epochs.encode()).await? {
        durability.epochs_missing();
    }
    Ok(durability)
}

/// Opens the last segment for appends. Fsyncs it and the directory, unless the log `is_unchanged`.
async fn open_active<D: Disk>(
    disk: &D,
    dir: &Path,
    last: RecoveredSegment,
    is_unchanged: bool,
) -> Result<ActiveSegment<D>, OpenError> {
    let RecoveredSegment { listed: FoundSegment { base, offset_index, time_index, .. }, size, indexes } =
        last;
    let file = disk.open(&segment_file(dir, base, names::LOG), OpenMode::Write).await?;
    if !is_unchanged {
        // Truncated bytes and removed segments must not reappear, and directory entries may be only in the
        // page cache.
        file.sync().await.map_err(non_retriable)?;
        truncate_index::<D, OffsetEntry>(disk, dir, base, offset_index, indexes.offsets.persisted()).await?;
        truncate_index::<D, TimeEntry>(disk, dir, base, time_index, indexes.times.persisted()).await?;
        disk.sync_dir(dir).await?;
    }
    // An unchanged log may keep stale index entries. They are overwritten before they could be trusted.
    Ok(ActiveSegment { base, size, torn: false, truncated: false, file: Some(file), indexes })
}

/// Truncates an index file of `len` bytes to its first `entries`, or removes it if there are none.
async fn truncate_index<D: Disk, E: IndexEntry>(
    disk: &D,
    dir: &Path,
    base: Offset,
    len: Option<u64>,
    entries: u32,
) -> Result<(), DiskError> {
    let kept = u64::from(entries) * E::LEN as u64;
    match len {
        Some(_) if entries == 0 => remove_files(disk, dir, base, &[E::SUFFIX]).await,
        Some(len) if len > kept => {
            disk.open(&segment_file(dir, base, E::SUFFIX), OpenMode::Write).await?.set_len(kept).await
        }
        _ => Ok(()),
    }
}

/// Whether records are missing between the end of a segment and the base of the next. A new segment starts at
/// the log end, unless the gap is too wide for an index. See `Log::append`.
fn is_unexpected_gap(end: Offset, next_base: Offset) -> bool {
    next_base != end && next_base.0 - end.0 < GAP_MIN
}

/// Validates and repairs the segments in order.
struct Repair<'a, D: Disk> {
    disk: &'a D,
    dir: &'a Path,
    config: &'a LogConfig,
    /// Rebuilt indexes. A crash may safely leave either version.
    staged: StagedFiles<'a, D>,
    kept: Vec<RecoveredSegment>,
    truncated: u64,
    rewritten: u64,
}

impl<'a, D: Disk> Repair<'a, D> {
    fn new(disk: &'a D, dir: &'a Path, config: &'a LogConfig) -> Repair<'a, D> {
        Repair {
            disk,
            dir,
            config,
            staged: StagedFiles::new(disk, dir),
            kept: Vec::new(),
            truncated: 0,
            rewritten: 0,
        }
    }

    /// Seals all of `segments` but the last. They are below the recovery point, so their batches are trusted.
    async fn seal_below_recovery_point(
        &mut self,
        segments: &[FoundSegment],
    ) -> Result<Vec<SealedSegment>, OpenError> {
        let Repair { disk, dir, config, .. } = *self;
        let mut sealed = Vec::new();
        for (segment, next) in segments.iter().zip(&segments[1..]) {
            let indexed = match segment.as_sealed() {
                Some(sealed) if segment.is_listed => Some(sealed),
                Some(sealed) => truncate_moved_batches(disk, dir, sealed, next.base).await?,
                None => None,
            };
            sealed.push(match indexed {
                Some(sealed) => sealed,
                None => rebuild_indexes(disk, dir, config, segment, next.base, &mut self.staged).await?,
            });
        }
        Ok(sealed)
    }

    /// Validates and repairs `segments` up to the first gap, starting at `from` in the first one. Returns the
    /// log end offset, and the segments after the gap.
    async fn validate_and_repair<'s>(
        &mut self,
        segments: &'s [FoundSegment],
        from: ScanStart,
        (recovery, clean_end): (&Recovery, Option<Offset>),
        epochs: &mut LeaderEpochCache,
    ) -> Result<(Offset, &'s [FoundSegment]), OpenError> {
        let Repair { disk, dir, config, .. } = *self;
        let Recovery { recovery_point, clean_to, .. } = *recovery;
        let (mut end, mut from) = (segments[0].base, Some(from));
        for (index, segment) in segments.iter().enumerate() {
            // Apache Kafka's cleaner leaves gaps between segments.
            if is_unexpected_gap(end, segment.base) && segment.base > recovery_point.max(clean_to) {
                if action(Defect::Gap, Place::of(end, recovery)) != Action::Truncate {
                    let reached = if recovery.killed { segment.base } else { recovery_point };
                    return Err(OpenError::Lost { end, reached });
                }
                return Ok((end, &segments[index..]));
            }
            let next = segments.get(index + 1).map(|next| next.base);
            let from = from.take().unwrap_or_else(|| ScanStart::beginning(segment.base));
            let validated = validate_segment(
                disk,
                dir,
                config,
                (segment, from),
                (recovery_point, clean_end),
                next,
                epochs,
            )
            .await?;
            end = validated.end;
            // No record is missing if the next segment starts where the valid batches end.
            if let Some(defect) = validated.defect
                && next.is_none_or(|next| end < next)
            {
                let (path, position) = (segment_file(dir, segment.base, names::LOG), validated.valid);
                let place = Place::of(end, recovery);
                let is_partial = place == Place::AfterKill
                    && next.is_none()
                    && corruption::is_partial_write(disk, &path, position, defect).await?;
                match action(if is_partial { Defect::PartialWrite } else { Defect::InvalidBatch }, place) {
                    Action::Truncate => {}
                    Action::ReplaceSuffix => return Err(OpenError::Changed { path, position, flaw: defect }),
                    _ => return Err(OpenError::Damaged { path, position, flaw: defect }),
                }
            }
            if segment.is_listed && validated.valid < segment.size {
                let (path, position) = (segment_file(dir, segment.base, names::LOG), validated.valid);
                return Err(OpenError::Damaged { path, position, flaw: InvalidBatch::TooFar });
            }
            let size = validated.valid;
            let (indexes, rewritten) = validated.keep_valid().await?;
            self.truncated += segment.size - size;
            self.rewritten += rewritten;
            self.kept.push(RecoveredSegment { listed: *segment, size, indexes });
        }
        Ok((end, &[]))
    }

    /// Finishes the staged indexes, and then removes `segments`, the last one first.
    async fn remove_segments(&mut self, segments: &[FoundSegment]) -> Result<(), OpenError> {
        self.staged.finish().await?;
        for segment in segments.iter().rev() {
            remove_segment(self.disk, self.dir, segment.base).await?;
            self.truncated += segment.size;
        }
        Ok(())
    }
}

/// Validates a segment: only the headers below the recovery point, and whole batches from there on. Adds the
/// epochs that it finds to `epochs`, and begins to rewrite the batches above the recovery point.
async fn validate_segment<D: Disk>(
    disk: &D,
    dir: &Path,
    config: &LogConfig,
    (segment, from): (&FoundSegment, ScanStart),
    (recovery_point, clean_end): (Offset, Option<Offset>),
    next_base: Option<Offset>,
    epochs: &mut LeaderEpochCache,
) -> Result<ValidatedSegment<D::File>, OpenError> {
    let path = segment_file(dir, segment.base, names::LOG);
    if segment.is_lost {
        return Err(OpenError::Damaged {
            path,
            position: 0,
            flaw: InvalidBatch::missing_bytes(segment.size),
        });
    }
    let file = disk.open(&path, OpenMode::Write).await?;
    let mut scanner = BatchScanner::new(file.clone(), from.position, segment.size);
    let mut order = OrderValidator::new(segment.base);
    let mut validated = ValidatedSegment {
        size: segment.size,
        valid: from.position,
        end: from.offset,
        defect: None,
        indexes: from.indexes,
        rewrite: SegmentRewrite::new(file),
    };
    loop {
        let at = match scanner.next().await? {
            ScanStep::Batch(at) => at,
            ScanStep::End => return Ok(validated),
            ScanStep::InvalidBatch(defect) => {
                validated.defect = Some(defect);
                return Ok(validated);
            }
        };
        // These batches belong to the next segment. A crash undid their truncation or interrupted their move.
        if next_base.is_some_and(|next| at.header.base_offset >= next) {
            return Ok(validated);
        }
        let trusted = at.header.next_offset() <= recovery_point;
        if let Err(defect) = order.admit(&at.header, at.position) {
            validated.defect = Some(defect);
            return Ok(validated);
        }
        if next_base.is_none() && skips_clean_end(validated.end, &at.header, clean_end) {
            validated.defect = Some(InvalidBatch::TooFar);
            return Ok(validated);
        }
        if !trusted {
            match scanner.read_verified(&at).await? {
                Ok(batch) => validated.rewrite.push(at.position, &batch).await?,
                Err(error) => {
                    validated.defect = Some(InvalidBatch::Batch(error));
                    return Ok(validated);
                }
            }
        }
        // Only the scrub approves batches that an earlier process has written.
        validated.indexes.digest = None;
        validated.valid = scanner.position();
        validated.indexes.add_batch(&at.header, at.position, config);
        validated.end = at.header.next_offset();
        let epoch = at.header.leader_epoch;
        if epoch.0 >= 0 && epochs.latest().is_none_or(|latest| epoch > latest) {
            epochs.assign(epoch, at.header.base_offset);
        }
    }
}

/// Truncates a segment that extends beyond the next segment's base offset, because a crash has undone a
/// truncation. Returns `None` if the indexes also extend too far.
async fn truncate_moved_batches<D: Disk>(
    disk: &D,
    dir: &Path,
    sealed: SealedSegment,
    next_base: Offset,
) -> Result<Option<SealedSegment>, OpenError> {
    let SealedSegment { base, size, offset_entries, time_entries, .. } = sealed;
    let last = last_on_file::<D, OffsetEntry>(disk, dir, base, offset_entries).await?;
    let last_time = last_on_file::<D, TimeEntry>(disk, dir, base, time_entries).await?;
    if last.is_some_and(|last| last.offset >= next_base)
        || last_time.is_some_and(|last| last.offset >= next_base)
    {
        return Ok(None);
    }
    let from = last.map_or(0, |entry| u64::from(entry.position));
    let file = disk.open(&segment_file(dir, base, names::LOG), OpenMode::Write).await?;
    let mut scanner = BatchScanner::new(file.clone(), from, size);
    let end = loop {
        match scanner.next().await? {
            ScanStep::Batch(at) if at.header.base_offset >= next_base => break at.position,
            ScanStep::Batch(at) if at.header.next_offset() >= next_base => break scanner.position(),
            ScanStep::Batch(_) => {}
            // Corruption here is reported when a reader reaches it.
            ScanStep::End | ScanStep::InvalidBatch(_) => return Ok(Some(sealed)),
        }
    };
    if end < size {
        file.set_len(end).await?;
        file.sync().await.map_err(non_retriable)?;
    }
    Ok(Some(SealedSegment { size: end, ..sealed }))
}

/// Rebuilds the missing indexes of a segment below the recovery point. Truncates batches that belong to the
/// next segment.
async fn rebuild_indexes<D: Disk>(
    disk: &D,
    dir: &Path,
    config: &LogConfig,
    segment: &FoundSegment,
    next_base: Offset,
    staged: &mut StagedFiles<'_, D>,
) -> Result<SealedSegment, OpenError> {
    let mut ignored_epochs = LeaderEpochCache::default();
    let whole = (segment, ScanStart::beginning(segment.base));
    let trusted = (Offset(i64::MAX), None);
    let validated =
        validate_segment(disk, dir, config, whole, trusted, Some(next_base), &mut ignored_epochs).await?;
    if let Some(defect) = validated.defect
        && validated.end < next_base
    {
        let path = segment_file(dir, segment.base, names::LOG);
        return Err(OpenError::Damaged { path, position: validated.valid, flaw: defect });
    }
    let size = validated.valid;
    let (indexes, _) = validated.keep_valid().await?;
    Ok(store_indexes(disk, dir, segment.base, size, indexes, staged).await?)
}

/// Completes the indexes of a sealed segment and stages their files in `staged`.
pub(crate) async fn store_indexes<D: Disk>(
    disk: &D,
    dir: &Path,
    base: Offset,
    size: u64,
    mut indexes: Indexes,
    staged: &mut StagedFiles<'_, D>,
) -> Result<SealedSegment, DiskError> {
    indexes.complete();
    let (offsets, times) = (indexes.offsets.tail(), indexes.times.tail());
    recovery_rewrite::replace_index(disk, dir, base, encode_all(base, offsets), names::OFFSET_INDEX, staged)
        .await?;
    recovery_rewrite::replace_index(disk, dir, base, encode_all(base, times), names::TIME_INDEX, staged)
        .await?;
    Ok(indexes.describe(base, size))
}

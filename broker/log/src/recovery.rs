//! Recovers a log after an unclean shutdown: validates it, truncates it at the first invalid batch, and
//! rewrites the unsynced part.
//!
//! Everything below the recovery point was fsynced, so only batch headers are read there, and an invalid one
//! is corruption. From the recovery point on, each batch is validated in full. The first invalid batch ends
//! its segment, and a gap between two segments ends the log, because later data may be writes that a power
//! loss tore or reordered. After a kill without a power loss the rules are stricter. See `corruption`.
//!
//! Batches above the recovery point may be only in the page cache. The previous process may also have failed
//! to fsync them, which makes later fsyncs of that file unreliable. So they are copied to new files and
//! fsynced there (see `rewrite`). On return the durable end always equals the log end.
//!
//! Recovery can be repeated after a crash: files are replaced by renaming fsynced copies, and nothing is
//! removed before the preceding data is durable.
//!
//! Most logs are idle when their process is killed. They end at their recovery point and need no repair. If
//! everything was made durable at startup ([`Recovery::settled`]), recovery neither writes nor fsyncs them.

use crate::append::GAP_MIN;
use crate::batch_scanner::{BatchScanner, InvalidBatch, OrderValidator, ScanStep};
use crate::checkpoint::non_retriable;
use crate::cleaner::Compaction;
use crate::epochs::{self, LeaderEpochCache};
use crate::index::{encode_all, last_on_file};
use crate::names::{self, segment_file};
use crate::offset_index::OffsetEntry;
use crate::open::{ListedSegment, without_records};
use crate::producers::files::ProducerState;
use crate::recovery_rewrite::RecoveredSegment;
use crate::reset::OldFiles;
use crate::segment::{ActiveSegment, Indexes, SealedSegment, remove_files, remove_segment};
use crate::staged_files::StagedFiles;
use crate::sync::Durability;
use crate::time_index::TimeEntry;
use crate::{Log, LogConfig, OpenError, Recovered, Recovery, corruption, recovery_rewrite, reset};
use model::{DurableEnd, LogEnd, Offset};
use runtime::{Disk, DiskError, File, OpenMode};
use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

/// The result of validating one segment.
pub(crate) struct ValidatedSegment {
    /// The segment's base offset.
    pub(crate) base: Offset,
    /// The file's size in bytes.
    pub(crate) size: u64,
    /// Bytes of valid batches that belong to this segment.
    pub(crate) valid: u64,
    /// Bytes of valid batches that are entirely below the recovery point.
    pub(crate) trusted: u64,
    /// The base offset for the valid batches after `trusted`, if there are any. It is the end offset of the
    /// trusted batches, even if compaction left a gap there. Otherwise the new segment would appear to follow
    /// lost data.
    pub(crate) suffix_base: Option<Offset>,
    /// The offset after the last valid batch.
    pub(crate) end: Offset,
    /// The defect that stopped the validation before the end of the file.
    defect: Option<InvalidBatch>,
    /// Indexes of the trusted batches.
    pub(crate) indexes: Indexes,
}

/// Validates, repairs and opens the log. Removes from `snapshots` the producer snapshots that it deletes.
pub(crate) async fn recover<D: Disk>(
    disk: D,
    dir: Arc<Path>,
    config: LogConfig,
    recovery: Recovery,
    segments: Vec<ListedSegment>,
    epochs: Option<LeaderEpochCache>,
    snapshots: &mut BTreeSet<Offset>,
) -> Result<(Log<D>, Recovered), OpenError> {
    let recovery_point = recovery.recovery_point;
    // A killed recovery may have left a directory entry only in the page cache. Make it durable before
    // truncating batches that were moved to that segment.
    if !recovery.settled {
        disk.sync_dir(&dir).await?;
    }
    // Without a usable epoch checkpoint, read all batch headers to rebuild it.
    let first = match epochs {
        Some(_) => segments.partition_point(|segment| segment.base <= recovery_point).saturating_sub(1),
        None => 0,
    };
    let mut repair = Repair::new(&disk, &dir, &config);
    let mut sealed = repair.seal_below_recovery_point(&segments[..=first]).await?;
    let stored = epochs.clone();
    // If all segments are read, any earlier epoch belongs to the log before a reset. See `reset`.
    let mut epochs = epochs.filter(|_| first > 0).unwrap_or_default();
    // Later epochs are rebuilt from the batches that are kept.
    epochs.truncate_from_end(segments[first].base);
    let (end, dropped) = repair.validate_and_repair(&segments[first..], &recovery, &mut epochs).await?;
    if end < recovery_point {
        return Err(OpenError::Lost { end, reached: recovery_point });
    }
    repair.remove_segments(dropped).await?;
    let Repair { mut staged, truncated, rewritten, mut kept, .. } = repair;

    if recovery.log_start > end {
        let bases: Vec<Offset> = sealed.iter().map(|s| s.base).chain(kept.iter().map(|k| k.base)).collect();
        // All stored records are below the log start offset, so they have been deleted.
        let old = OldFiles { segments: &bases, snapshots };
        let active = reset::replace(&disk, &dir, old, recovery.log_start).await.map_err(DiskError::from)?;
        snapshots.clear();
        let log = without_records(disk, dir, config, active);
        let found = log.open_result(false, truncated, rewritten);
        return Ok((log, found));
    }
    let last = kept.pop().expect("a segment at least");
    let unvalidated = segments[..first].iter().filter_map(ListedSegment::as_sealed);
    let is_unchanged = recovery.settled
        && (truncated, rewritten, dropped.len()) == (0, 0, 0)
        && kept.is_empty()
        && sealed.iter().copied().eq(unvalidated);
    for RecoveredSegment { base, size, indexes, .. } in kept {
        sealed.push(store_indexes(&disk, &dir, base, size, indexes, &mut staged).await?);
    }
    staged.finish().await?;
    let start = recovery.log_start.max(segments[0].base);
    epochs.truncate_from_start(start);
    let durability = checkpoint_epochs(&disk, &dir, stored.as_ref(), &epochs, start..end).await?;
    let active = open_active(&disk, &dir, last, is_unchanged).await?;
    let log = Log {
        buffer: Default::default(),
        disk,
        dir,
        config,
        start,
        end: LogEnd(end),
        sealed: Arc::new(sealed),
        active,
        epochs,
        oldest: None,
        opened_end: end,
        removing: false,
        compaction: Compaction::new(recovery.clean_to(start, end)),
        producer_state: ProducerState::default(),
        durability,
    };
    let found = log.open_result(false, truncated, rewritten);
    Ok((log, found))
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
    let file = disk.open(&segment_file(dir, last.base, names::LOG), OpenMode::Write).await?;
    // The active segment's indexes are in memory. Stale index files with its name are removed before they
    // could be trusted. See `roll_at`.
    if !is_unchanged {
        // Truncated bytes and removed segments must not reappear, and directory entries may be only in the
        // page cache.
        file.sync().await.map_err(non_retriable)?;
        remove_files(disk, dir, last.base, &[names::OFFSET_INDEX, names::TIME_INDEX]).await?;
        disk.sync_dir(dir).await?;
    }
    let RecoveredSegment { base, size, indexes, is_original_file: sync_unreliable } = last;
    Ok(ActiveSegment {
        base,
        size,
        torn: false,
        truncated: false,
        sync_unreliable,
        file: Some(file),
        indexes,
    })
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
    /// Copies that replace their originals. A crash may safely leave either version.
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
        segments: &[ListedSegment],
    ) -> Result<Vec<SealedSegment>, OpenError> {
        let Repair { disk, dir, config, .. } = *self;
        let mut sealed = Vec::new();
        for (segment, next) in segments.iter().zip(&segments[1..]) {
            let indexed = match segment.as_sealed() {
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

    /// Validates and repairs `segments` up to the first gap. Returns the log end offset, and the segments
    /// after the gap.
    async fn validate_and_repair<'s>(
        &mut self,
        segments: &'s [ListedSegment],
        recovery: &Recovery,
        epochs: &mut LeaderEpochCache,
    ) -> Result<(Offset, &'s [ListedSegment]), OpenError> {
        let Repair { disk, dir, config, .. } = *self;
        let Recovery { recovery_point, clean_to, killed, .. } = *recovery;
        let mut end = segments[0].base;
        for (index, segment) in segments.iter().enumerate() {
            // Apache Kafka's cleaner leaves gaps between segments.
            if is_unexpected_gap(end, segment.base) && segment.base > recovery_point.max(clean_to) {
                if killed {
                    return Err(OpenError::Lost { end, reached: segment.base });
                }
                return Ok((end, &segments[index..]));
            }
            let next = segments.get(index + 1).map(|next| next.base);
            let validated =
                validate_segment(disk, dir, config, segment, recovery_point, next, epochs).await?;
            end = validated.end;
            // No record is missing if the next segment starts where the valid batches end.
            if let Some(defect) = validated.defect
                && next.is_none_or(|next| end < next)
            {
                let (path, position) = (segment_file(dir, segment.base, names::LOG), validated.valid);
                if end < recovery_point {
                    return Err(OpenError::Damaged { path, position, flaw: defect });
                }
                if killed
                    && (next.is_some()
                        || !corruption::is_partial_write(disk, &path, position, defect).await?)
                {
                    return Err(OpenError::Changed { path, position, flaw: defect });
                }
            }
            self.repair_segment(validated).await?;
        }
        Ok((end, &[]))
    }

    /// Finishes the staged copies, and then removes `segments`, the last one first.
    async fn remove_segments(&mut self, segments: &[ListedSegment]) -> Result<(), OpenError> {
        self.staged.finish().await?;
        for segment in segments.iter().rev() {
            remove_segment(self.disk, self.dir, segment.base).await?;
            self.truncated += segment.size;
        }
        Ok(())
    }

    /// Keeps the valid part of a segment and makes it durable.
    async fn repair_segment(&mut self, validated: ValidatedSegment) -> Result<(), OpenError> {
        self.truncated += validated.size - validated.valid;
        let suffix = validated.suffix_base;
        if let Some(suffix_base) = suffix {
            let staged = &mut self.staged;
            let new = recovery_rewrite::copy_suffix(
                self.disk,
                self.dir,
                self.config,
                &validated,
                suffix_base,
                staged,
            )
            .await?;
            self.rewritten += new.size;
            if validated.trusted > 0 {
                recovery_rewrite::truncate_to_trusted(self.disk, self.dir, &validated).await?;
                self.kept.push(RecoveredSegment {
                    base: validated.base,
                    size: validated.trusted,
                    indexes: validated.indexes,
                    is_original_file: true,
                });
            }
            self.kept.push(new);
            return Ok(());
        }
        if validated.size > validated.trusted {
            recovery_rewrite::truncate_to_trusted(self.disk, self.dir, &validated).await?;
        }
        self.kept.push(RecoveredSegment {
            base: validated.base,
            size: validated.trusted,
            indexes: validated.indexes,
            is_original_file: true,
        });
        Ok(())
    }
}

/// Validates a segment: only the headers below the recovery point, and whole batches from there on. Adds the
/// epochs that it finds to `epochs`.
async fn validate_segment<D: Disk>(
    disk: &D,
    dir: &Path,
    config: &LogConfig,
    segment: &ListedSegment,
    recovery_point: Offset,
    next_base: Option<Offset>,
    epochs: &mut LeaderEpochCache,
) -> Result<ValidatedSegment, OpenError> {
    let file = disk.open(&segment_file(dir, segment.base, names::LOG), OpenMode::Read).await?;
    let mut scanner = BatchScanner::new(file, 0, segment.size);
    let mut order = OrderValidator::new(segment.base);
    let mut validated = ValidatedSegment {
        base: segment.base,
        size: segment.size,
        valid: 0,
        trusted: 0,
        suffix_base: None,
        end: segment.base,
        defect: None,
        indexes: Indexes::new(segment.base),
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
        // These batches belong to the next segment. A crash undid their truncation or interrupted a rewrite.
        if next_base.is_some_and(|next| at.header.base_offset >= next) {
            return Ok(validated);
        }
        let trusted = at.header.next_offset() <= recovery_point;
        if let Err(defect) = order.admit(&at.header, at.position) {
            validated.defect = Some(defect);
            return Ok(validated);
        }
        if !trusted && let Err(error) = scanner.read_verified(&at).await? {
            validated.defect = Some(InvalidBatch::Batch(error));
            return Ok(validated);
        }
        validated.valid = scanner.position();
        if trusted {
            validated.trusted = validated.valid;
            validated.indexes.add_batch(&at.header, at.position, config);
        } else {
            validated.suffix_base.get_or_insert(validated.end);
        }
        validated.end = at.header.next_offset();
        let epoch = at.header.leader_epoch;
        if epoch.0 >= 0 && epochs.latest().is_none_or(|latest| epoch > latest) {
            epochs.assign(epoch, at.header.base_offset);
        }
    }
}

/// Truncates a segment that extends beyond the next segment's base offset. An earlier recovery moved those
/// batches, and the fsync of its truncation may have been ineffective after a failed fsync of that file (see
/// `rewrite`). Returns `None` if the indexes also extend too far, because their truncation is never fsynced.
async fn truncate_moved_batches<D: Disk>(
    disk: &D,
    dir: &Path,
    sealed: SealedSegment,
    next_base: Offset,
) -> Result<Option<SealedSegment>, OpenError> {
    let SealedSegment { base, size, offset_entries, time_entries } = sealed;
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

/// Rebuilds the missing indexes of a segment below the recovery point. Truncates batches that an interrupted
/// rewrite has already moved to the next segment.
async fn rebuild_indexes<D: Disk>(
    disk: &D,
    dir: &Path,
    config: &LogConfig,
    segment: &ListedSegment,
    next_base: Offset,
    staged: &mut StagedFiles<'_, D>,
) -> Result<SealedSegment, OpenError> {
    let mut ignored_epochs = LeaderEpochCache::default();
    let all = Offset(i64::MAX);
    let validated =
        validate_segment(disk, dir, config, segment, all, Some(next_base), &mut ignored_epochs).await?;
    if let Some(defect) = validated.defect
        && validated.end < next_base
    {
        let path = segment_file(dir, segment.base, names::LOG);
        return Err(OpenError::Damaged { path, position: validated.valid, flaw: defect });
    }
    if validated.size > validated.valid {
        recovery_rewrite::truncate_to_trusted(disk, dir, &validated).await?;
    }
    Ok(store_indexes(disk, dir, segment.base, validated.valid, validated.indexes, staged).await?)
}

/// Completes the indexes of a sealed segment and stages their files in `staged`.
async fn store_indexes<D: Disk>(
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
    Ok(SealedSegment { base, size, offset_entries: offsets.len() as u32, time_entries: times.len() as u32 })
}

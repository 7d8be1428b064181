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
use crate::batch_scanner::{Flaw, Order, Step, Walk};
use crate::checkpoint::past_retrying;
use crate::cleaner::Compaction;
use crate::corruption;
use crate::epochs::{self, Epochs};
use crate::index::{encode_all, last_on_file};
use crate::names::{self, segment_file};
use crate::offset_index::OffsetEntry;
use crate::open::{Listed, without_records};
use crate::producers::files::Account;
use crate::reset;
use crate::reset::Old;
use crate::rewrite::{self, Kept};
use crate::segment::{Active, Indexes, Sealed, remove_files, remove_segment};
use crate::staged_files::Round;
use crate::sync::Durability;
use crate::time_index::TimeEntry;
use crate::{Log, LogConfig, OpenError, Recovered, Recovery};
use model::{DurableEnd, LogEnd, Offset};
use runtime::{Disk, DiskError, File, OpenMode};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

/// The result of validating one segment.
pub(crate) struct Checked {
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
    flaw: Option<Flaw>,
    /// Indexes of the trusted batches.
    pub(crate) indexes: Indexes,
}

/// Validates, repairs and opens the log. Removes from `snapshots` the producer snapshots that it deletes.
pub(crate) async fn recover<D: Disk>(
    disk: D,
    dir: Arc<Path>,
    config: LogConfig,
    how: Recovery,
    segments: Vec<Listed>,
    epochs: Option<Epochs>,
    snapshots: &mut BTreeSet<Offset>,
) -> Result<(Log<D>, Recovered), OpenError> {
    let point = how.recovery_point;
    // A killed recovery may have left a directory entry only in the page cache. Make it durable before
    // truncating batches that were moved to that segment.
    if !how.settled {
        disk.sync_dir(&dir).await?;
    }
    // Without a usable epoch checkpoint, read all batch headers to rebuild it.
    let first = match epochs {
        Some(_) => segments.partition_point(|segment| segment.base <= point).saturating_sub(1),
        None => 0,
    };
    let mut repair = Repair::new(&disk, &dir, &config);
    let mut sealed = Vec::new();
    for (segment, next) in segments[..first].iter().zip(&segments[1..]) {
        let again = match segment.believed() {
            Some(sealed) => cut_again(&disk, &dir, sealed, next.base).await?,
            None => None,
        };
        sealed.push(match again {
            Some(sealed) => sealed,
            None => index_again(&disk, &dir, &config, segment, next.base, &mut repair.round).await?,
        });
    }
    let stored = epochs.clone();
    let mut epochs = epochs.unwrap_or_default();
    // Later epochs are rebuilt from the batches that are kept.
    epochs.truncate_from_end(segments[first].base);
    if first == 0 {
        // Any earlier epoch belongs to the log before a reset. See `reset`.
        epochs = Epochs::default();
    }

    let mut end = segments[first].base;
    let mut dropped = segments.len();
    for (index, segment) in segments.iter().enumerate().skip(first) {
        // Apache Kafka's cleaner leaves gaps between segments.
        if index > first && is_hole(end, segment.base) && segment.base > point.max(how.clean_to) {
            if how.killed {
                return Err(OpenError::Lost { end, reached: segment.base });
            }
            dropped = index;
            break;
        }
        let next = segments.get(index + 1).map(|next| next.base);
        let checked = check(&disk, &dir, &config, segment, point, next, &mut epochs).await?;
        end = checked.end;
        // No record is missing if the next segment starts where the valid batches end.
        if let Some(flaw) = checked.flaw
            && next.is_none_or(|next| end < next)
        {
            let (path, position) = (segment_file(&dir, segment.base, names::LOG), checked.valid);
            if end < point {
                return Err(OpenError::Damaged { path, position, flaw });
            }
            if how.killed
                && (next.is_some() || !corruption::is_cut_short(&disk, &path, position, flaw).await?)
            {
                return Err(OpenError::Changed { path, position, flaw });
            }
        }
        repair.settle(checked).await?;
    }
    if end < point {
        return Err(OpenError::Lost { end, reached: point });
    }
    let Repair { mut round, mut truncated, rewritten, mut kept, .. } = repair;
    round.finish().await?;
    for segment in segments[dropped..].iter().rev() {
        remove_segment(&disk, &dir, segment.base).await?;
        truncated += segment.size;
    }

    if how.log_start > end {
        let bases: Vec<Offset> = sealed.iter().map(|s| s.base).chain(kept.iter().map(|k| k.base)).collect();
        // All stored records are below the log start offset, so they have been deleted.
        let old = Old { segments: &bases, snapshots };
        let active = reset::replace(&disk, &dir, old, how.log_start).await.map_err(DiskError::from)?;
        snapshots.clear();
        let log = without_records(disk, dir, config, active);
        let found = log.found(false, truncated, rewritten);
        return Ok((log, found));
    }
    let last = kept.pop().expect("a segment at least");
    let believed = segments[..first].iter().filter_map(Listed::believed);
    let at_rest = how.settled
        && (truncated, rewritten, dropped) == (0, 0, segments.len())
        && kept.is_empty()
        && sealed.iter().copied().eq(believed);
    for Kept { base, size, indexes, .. } in kept {
        sealed.push(store_indexes(&disk, &dir, base, size, indexes, &mut round).await?);
    }
    round.finish().await?;
    let start = how.log_start.max(segments[0].base);
    epochs.truncate_from_start(start);
    let mut durability = Durability::new(DurableEnd(end));
    if stored.as_ref().is_some_and(|stored| stored.within(start, end) == epochs) {
        // The checkpoint has at most extra entries, such as an epoch without records. The next sync removes
        // them, as after a clean shutdown.
        if stored.as_ref() != Some(&epochs) {
            durability.epochs_changed();
        }
    } else if !epochs::store(&disk, &dir, epochs.encode()).await? {
        durability.epochs_missing();
    }
    let file = disk.open(&segment_file(&dir, last.base, names::LOG), OpenMode::Write).await?;
    // The active segment's indexes are in memory. Stale index files with its name are removed before they
    // could be trusted. See `roll_at`.
    if !at_rest {
        // Truncated bytes and removed segments must not reappear, and directory entries may be only in the
        // page cache.
        file.sync().await.map_err(past_retrying)?;
        remove_files(&disk, &dir, last.base, &[names::OFFSET_INDEX, names::TIME_INDEX]).await?;
        disk.sync_dir(&dir).await?;
    }
    let Kept { base, size, indexes, found: worn } = last;
    let active = Active { base, size, torn: false, cut: false, worn, file, indexes };
    let log = Log {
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
        compaction: Compaction::new(how.clean_to(start, end)),
        account: Account::default(),
        durability,
    };
    let found = log.found(false, truncated, rewritten);
    Ok((log, found))
}

/// Whether records are missing between the end of a segment and the base of the next. A new segment starts at
/// the log end, unless the gap is too wide for an index. See `Log::append`.
fn is_hole(end: Offset, next_base: Offset) -> bool {
    next_base != end && next_base.0 - end.0 < GAP_MIN
}

/// Repairs validated segments in order.
struct Repair<'a, D: Disk> {
    disk: &'a D,
    dir: &'a Path,
    config: &'a LogConfig,
    /// Copies that replace their originals. A crash may safely leave either version.
    round: Round<'a, D>,
    kept: Vec<Kept>,
    truncated: u64,
    rewritten: u64,
}

impl<'a, D: Disk> Repair<'a, D> {
    fn new(disk: &'a D, dir: &'a Path, config: &'a LogConfig) -> Repair<'a, D> {
        Repair {
            disk,
            dir,
            config,
            round: Round::new(disk, dir),
            kept: Vec::new(),
            truncated: 0,
            rewritten: 0,
        }
    }

    /// Keeps the valid part of a segment and makes it durable.
    async fn settle(&mut self, checked: Checked) -> Result<(), OpenError> {
        self.truncated += checked.size - checked.valid;
        let suffix = checked.suffix_base;
        if let Some(suffix_base) = suffix {
            let round = &mut self.round;
            let new =
                rewrite::copy_suffix(self.disk, self.dir, self.config, &checked, suffix_base, round).await?;
            self.rewritten += new.size;
            if checked.trusted > 0 {
                rewrite::trim(self.disk, self.dir, &checked).await?;
                self.kept.push(Kept {
                    base: checked.base,
                    size: checked.trusted,
                    indexes: checked.indexes,
                    found: true,
                });
            }
            self.kept.push(new);
            return Ok(());
        }
        if checked.size > checked.trusted {
            rewrite::trim(self.disk, self.dir, &checked).await?;
        }
        self.kept.push(Kept {
            base: checked.base,
            size: checked.trusted,
            indexes: checked.indexes,
            found: true,
        });
        Ok(())
    }
}

/// Validates a segment: only the headers below the recovery point, and whole batches from there on. Adds the
/// epochs that it finds to `epochs`.
async fn check<D: Disk>(
    disk: &D,
    dir: &Path,
    config: &LogConfig,
    segment: &Listed,
    point: Offset,
    next_base: Option<Offset>,
    epochs: &mut Epochs,
) -> Result<Checked, OpenError> {
    let file = disk.open(&segment_file(dir, segment.base, names::LOG), OpenMode::Read).await?;
    let mut walk = Walk::new(file, 0, segment.size);
    let mut order = Order::new(segment.base);
    let mut checked = Checked {
        base: segment.base,
        size: segment.size,
        valid: 0,
        trusted: 0,
        suffix_base: None,
        end: segment.base,
        flaw: None,
        indexes: Indexes::new(segment.base),
    };
    loop {
        let at = match walk.next().await? {
            Step::Batch(at) => at,
            Step::End => return Ok(checked),
            Step::Flaw(flaw) => {
                checked.flaw = Some(flaw);
                return Ok(checked);
            }
        };
        // These batches belong to the next segment. A crash undid their truncation or interrupted a rewrite.
        if next_base.is_some_and(|next| at.header.base_offset >= next) {
            return Ok(checked);
        }
        let trusted = at.header.next_offset() <= point;
        if let Err(flaw) = order.admit(&at.header, at.position) {
            checked.flaw = Some(flaw);
            return Ok(checked);
        }
        if !trusted && let Err(error) = walk.checked(&at).await? {
            checked.flaw = Some(Flaw::Batch(error));
            return Ok(checked);
        }
        checked.valid = walk.position();
        if trusted {
            checked.trusted = checked.valid;
            checked.indexes.note(&at.header, at.position, config);
        } else {
            checked.suffix_base.get_or_insert(checked.end);
        }
        checked.end = at.header.next_offset();
        let epoch = at.header.leader_epoch;
        if epoch.0 >= 0 && epochs.latest().is_none_or(|latest| epoch > latest) {
            epochs.assign(epoch, at.header.base_offset);
        }
    }
}

/// Truncates a segment that extends beyond the next segment's base offset. An earlier recovery moved those
/// batches, and the fsync of its truncation may have been ineffective after a failed fsync of that file (see
/// `rewrite`). Returns `None` if the indexes also extend too far, because their truncation is never fsynced.
async fn cut_again<D: Disk>(
    disk: &D,
    dir: &Path,
    sealed: Sealed,
    next_base: Offset,
) -> Result<Option<Sealed>, OpenError> {
    let Sealed { base, size, offset_entries, time_entries } = sealed;
    let last = last_on_file::<D, OffsetEntry>(disk, dir, base, offset_entries).await?;
    let last_time = last_on_file::<D, TimeEntry>(disk, dir, base, time_entries).await?;
    if last.is_some_and(|last| last.offset >= next_base)
        || last_time.is_some_and(|last| last.offset >= next_base)
    {
        return Ok(None);
    }
    let from = last.map_or(0, |entry| u64::from(entry.position));
    let file = disk.open(&segment_file(dir, base, names::LOG), OpenMode::Write).await?;
    let mut walk = Walk::new(file.clone(), from, size);
    let end = loop {
        match walk.next().await? {
            Step::Batch(at) if at.header.base_offset >= next_base => break at.position,
            Step::Batch(at) if at.header.next_offset() >= next_base => break walk.position(),
            Step::Batch(_) => {}
            // Corruption here is reported when a reader reaches it.
            Step::End | Step::Flaw(_) => return Ok(Some(sealed)),
        }
    };
    if end < size {
        file.set_len(end).await?;
        file.sync().await.map_err(past_retrying)?;
    }
    Ok(Some(Sealed { size: end, ..sealed }))
}

/// Rebuilds the missing indexes of a segment below the recovery point. Truncates batches that an interrupted
/// rewrite has already moved to the next segment.
async fn index_again<D: Disk>(
    disk: &D,
    dir: &Path,
    config: &LogConfig,
    segment: &Listed,
    next_base: Offset,
    round: &mut Round<'_, D>,
) -> Result<Sealed, OpenError> {
    let mut nowhere = Epochs::default();
    let all = Offset(i64::MAX);
    let checked = check(disk, dir, config, segment, all, Some(next_base), &mut nowhere).await?;
    if let Some(flaw) = checked.flaw
        && checked.end < next_base
    {
        let path = segment_file(dir, segment.base, names::LOG);
        return Err(OpenError::Damaged { path, position: checked.valid, flaw });
    }
    if checked.size > checked.valid {
        rewrite::trim(disk, dir, &checked).await?;
    }
    Ok(store_indexes(disk, dir, segment.base, checked.valid, checked.indexes, round).await?)
}

/// Completes the indexes of a sealed segment and stages their files in `staged`.
async fn store_indexes<D: Disk>(
    disk: &D,
    dir: &Path,
    base: Offset,
    size: u64,
    mut indexes: Indexes,
    round: &mut Round<'_, D>,
) -> Result<Sealed, DiskError> {
    indexes.complete();
    let (offsets, times) = (indexes.offsets.tail(), indexes.times.tail());
    rewrite::replace_index(disk, dir, base, encode_all(base, offsets), names::OFFSET_INDEX, round).await?;
    rewrite::replace_index(disk, dir, base, encode_all(base, times), names::TIME_INDEX, round).await?;
    Ok(Sealed { base, size, offset_entries: offsets.len() as u32, time_entries: times.len() as u32 })
}

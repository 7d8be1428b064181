//! Opens a log: lists its directory, then either trusts the files or recovers them.
//!
//! ```text
//! no segments                       -> an empty log
//! clean shutdown, consistent files  -> trusted; only the end of the last segment is read
//! otherwise                         -> recovery, from the recovery point on
//! epochs that the checkpoint lacks  -> recovery, with all batch headers
//! ```

mod listing;

use crate::batch_scanner::InvalidBatch;
use crate::cleaner::Compaction;
use crate::epochs::{self, LeaderEpochCache};
use crate::index::IndexEntry;
use crate::names::{self, segment_file};
use crate::offset_index::OffsetEntry;
use crate::producers::files::{self, ProducerState};
use crate::producers::replay::ProducerFiles;
use crate::recovery::FoundFiles;
use crate::recovery::index_mark;
use crate::reset::OldFiles;
use crate::segment::{ActiveSegment, SealedSegment};
use crate::segment_list::compare::{Comparison, Corrections, Expectations};
use crate::sync::Durability;
use crate::time_index::TimeEntry;
use crate::{Log, LogConfig, Recovery, corruption, recovery, reset};
use listing::{DirListing, list_files};
use model::{DurableEnd, LeaderEpoch, LogEnd, Offset};
use runtime::{Disk, DiskError, DiskErrorKind, Entry};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A log could not be opened.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpenError {
    /// The disk failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// A segment is corrupt below the recovery point, where everything was fsynced. Truncating it would lose
    /// acknowledged records.
    #[error("{path} is corrupt at byte {position}: {flaw}")]
    Damaged {
        /// The segment's file.
        path: PathBuf,
        /// The byte position in the file.
        position: u64,
        /// The defect.
        flaw: InvalidBatch,
    },
    /// A segment is corrupt above the recovery point, although the previous process was only killed and lost
    /// no writes.
    #[error("{path} is corrupt at byte {position}: {flaw}")]
    Changed {
        /// The segment's file.
        path: PathBuf,
        /// The byte position in the file.
        position: u64,
        /// The defect.
        flaw: InvalidBatch,
    },
    /// The log ends below the recovery point, or below data that a killed process wrote. Acknowledged records
    /// are lost.
    #[error("the log ends at offset {end}, but had reached offset {reached}")]
    Lost {
        /// The log end offset that was found.
        end: Offset,
        /// An offset that the log is known to have reached.
        reached: Offset,
    },
}

/// The result of opening a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recovered {
    /// The log start offset.
    pub start: Offset,
    /// The log end offset.
    pub end: LogEnd,
    /// The durable end. It equals `end`, because recovery fsyncs everything that it keeps.
    pub durable_end: DurableEnd,
    /// Whether the log needed no recovery: it is new, or the clean-shutdown file exists and the files match
    /// it.
    pub clean: bool,
    /// Bytes truncated after the last valid batch, including removed segments.
    pub truncated_bytes: u64,
    /// Bytes that were written again, because an earlier process may have failed to fsync them.
    pub rewritten_bytes: u64,
    /// What the comparison with the segment list has corrected.
    pub corrections: Corrections,
}

/// What the caller of [`Log::open`] knows about the log.
#[derive(Clone, Debug, Default)]
pub struct Opening {
    /// The state in which the previous process has left it.
    pub recovery: Recovery,
    /// What its topic and the checkpoints imply for its segments.
    pub expected: Expectations,
    /// The current entries of its directory, if the caller has listed it.
    pub entries: Option<Vec<Entry>>,
}

impl From<Recovery> for Opening {
    fn from(recovery: Recovery) -> Opening {
        Opening { recovery, ..Opening::default() }
    }
}

/// A segment of a log that is being opened.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FoundSegment {
    pub(crate) base: Offset,
    pub(crate) size: u64,
    /// The sizes of its index files, if they exist.
    pub(crate) offset_index: Option<u64>,
    pub(crate) time_index: Option<u64>,
    /// Whether the segment list has it. Recovery then never changes its file.
    pub(crate) is_listed: bool,
    /// Whether its file is missing or known to have changed.
    pub(crate) is_lost: bool,
}

impl FoundSegment {
    /// A segment without batches or indexes.
    pub(crate) fn empty(base: Offset) -> FoundSegment {
        FoundSegment { base, size: 0, offset_index: None, time_index: None, is_listed: false, is_lost: false }
    }

    /// The segment without validation. `None` if an index is missing or has a partial entry.
    pub(crate) fn as_sealed(&self) -> Option<SealedSegment> {
        let entries = |len: Option<u64>, entry_len: usize| {
            let (len, entry_len) = (len?, entry_len as u64);
            (len % entry_len == 0).then(|| (len / entry_len) as u32)
        };
        Some(SealedSegment {
            base: self.base,
            size: self.size,
            offset_entries: entries(self.offset_index, OffsetEntry::LEN)?,
            time_entries: entries(self.time_index, TimeEntry::LEN)?,
            ..SealedSegment::default()
        })
    }
}

impl<D: Disk> Log<D> {
    /// Opens the log in `dir`, and creates it if it is missing. On return the log and its directory entry are
    /// durable. Epochs without records may remain in the checkpoint until the next sync.
    ///
    /// The files are compared with the segment list, which only the metadata log lacks. The log opens even if
    /// listed segments are missing or have changed: see [`Log::damaged_segments`].
    ///
    /// If the log directory has a journal, call [`Log::replay_journal`] next.
    pub async fn open(
        disk: D,
        dir: PathBuf,
        config: LogConfig,
        opening: impl Into<Opening>,
    ) -> Result<(Log<D>, Recovered), OpenError> {
        let opening: Opening = opening.into();
        let again = Opening { entries: None, ..opening };
        let (log, found, unconfirmed) = Log::open_files(disk, dir, config, opening).await?;
        match unconfirmed {
            Some(epoch) if log.lacks_epoch_after(epoch).await => {}
            _ => return Ok((log, found)),
        }
        let (disk, dir, config) = (log.disk.clone(), log.dir.to_path_buf(), log.config.clone());
        drop(log);
        disk.remove_file(&dir.join(epochs::FILE)).await?;
        Ok((Box::pin(Log::open_files(disk, dir, config, again)).await?.0, found))
    }

    /// Also returns the checkpoint's epoch for the last fsynced batch, unless that batch was read and agrees.
    async fn open_files(
        disk: D,
        dir: PathBuf,
        config: LogConfig,
        Opening { mut recovery, expected, entries }: Opening,
    ) -> Result<(Log<D>, Recovered, Option<LeaderEpoch>), OpenError> {
        let entries = list_or_create(&disk, &dir, entries, &recovery).await?;
        let mut files = list_files(&disk, &dir, entries).await?;
        files.is_tiered |= expected.is_tiered;
        let DirListing { is_tiered, has_remote_marker, .. } = files;
        let mut comparison = match (config.producers, files.has_list) {
            (false, _) => None,
            (true, false) => Some(Comparison::default()),
            (true, true) => Some(Comparison::load(&disk, &dir).await?),
        };
        if let Some(comparison) = comparison.as_mut().filter(|_| files.reset_markers.is_empty()) {
            let expected = Expectations { is_tiered, ..expected };
            let applied = comparison
                .apply((&disk, &dir), (&config, expected), &mut files.segments, &mut recovery)
                .await;
            if applied.is_err() {
                remove_temp_files(&disk, &dir).await;
            }
            applied?;
        }
        let stored = if is_tiered { epochs::load(&disk, &dir).await? } else { None };
        let (mut log, mut found, unconfirmed) =
            Log::open_segments(disk, dir, config, recovery, files, comparison.as_ref()).await?;
        if is_tiered {
            log.attach_remote_prefix(recovery.log_start, stored, has_remote_marker).await?;
        }
        if let Some(comparison) = comparison {
            found.corrections = comparison.finish(&mut log).await?;
        }
        Ok((log, found, unconfirmed))
    }

    async fn open_segments(
        disk: D,
        dir: PathBuf,
        config: LogConfig,
        recovery: Recovery,
        files: DirListing,
        comparison: Option<&Comparison>,
    ) -> Result<(Log<D>, Recovered, Option<LeaderEpoch>), OpenError> {
        let DirListing { has_epochs, is_corrupt, journal_tokens, transaction_indexes, .. } = files;
        let (mut segments, mut snapshots) = (files.segments, files.snapshots);
        let dir: Arc<Path> = dir.into();
        let clean_end = corruption::clean_end(&recovery, is_corrupt);
        // If an earlier start found corruption, never truncate, however the previous process stopped.
        let recovery =
            if is_corrupt { Recovery { clean: false, killed: true, ..recovery } } else { recovery };
        for at in files.reset_markers {
            let bases: Vec<Offset> = segments.iter().map(|segment| segment.base).collect();
            let old = OldFiles { segments: &bases, snapshots: &snapshots };
            reset::finish(&disk, &dir, old, at).await?;
            snapshots.clear();
            segments = vec![FoundSegment::empty(at)];
        }
        // Validate the whole last segment of a log that is known to be corrupt.
        let last = segments.last().filter(|_| !is_corrupt);
        let mut mark = index_mark::select(&disk, &dir, files.index_marks, last).await?;
        if segments.is_empty() {
            remove_orphans(&disk, &dir, snapshots, transaction_indexes, is_corrupt).await?;
            let (mut log, found) = open_without_segments(disk, dir, config, recovery).await?;
            if let Some(comparison) = comparison {
                comparison.attach(&mut log).await?;
            }
            log.durability.journal.tokens = journal_tokens;
            return Ok((log, found, None));
        }
        // Opening a missing file takes longer than reading an existing one.
        let epochs = if has_epochs { epochs::load(&disk, &dir).await? } else { None };
        let epochs = usable_epochs(epochs, &segments, recovery.log_start, files.is_tiered);
        let sealed = &segments[..segments.len() - 1];
        let unindexed =
            sealed.iter().find(|segment| segment.offset_index.is_none()).map(|segment| segment.base);
        let (mut log, found, stored, read) = if recovery.clean
            && let Some(epochs) = epochs.clone()
            && let Some((log, last_epoch)) =
                open_clean(&disk, &dir, &config, &recovery, &segments, epochs).await?
        {
            let (found, stored) = (log.open_result(true, 0, 0), log.latest_epoch());
            (log, found, stored, last_epoch)
        } else {
            let last_synced = Offset(recovery.recovery_point.0 - 1);
            let stored = epochs.as_ref().and_then(|epochs| epochs.at(last_synced));
            let files =
                FoundFiles { segments, epochs, snapshots: &mut snapshots, mark: &mut mark, clean_end };
            let (log, found) = recover_or_mark(disk, dir, config, (recovery, is_corrupt), files).await?;
            let read = log.epoch_at(last_synced);
            (log, found, stored, read)
        };
        // No batch was read if the recovery point is at the start of a later segment.
        let has_read =
            log.sealed.is_empty() || !log.segment_bases().any(|base| base == recovery.recovery_point);
        if let Some(comparison) = comparison {
            comparison.attach(&mut log).await?;
        }
        log.durability.snapshot.mark = mark;
        log.durability.journal.tokens = journal_tokens;
        log.remote_start = Some(recovery.log_start).filter(|start| files.is_tiered && *start < log.start);
        log.load_producers(ProducerFiles { snapshots, transaction_indexes, unindexed }, &recovery).await?;
        Ok((log, found, stored.filter(|_| read > stored || !has_read)))
    }

    pub(crate) fn open_result(&self, clean: bool, truncated_bytes: u64, rewritten_bytes: u64) -> Recovered {
        self.assert_invariants();
        Recovered {
            start: self.start,
            end: self.end,
            durable_end: self.durable_end(),
            clean,
            truncated_bytes,
            rewritten_bytes,
            corrections: Corrections::default(),
        }
    }
}

/// Recovers a log, and writes or removes its corruption marker.
async fn recover_or_mark<D: Disk>(
    disk: D,
    dir: Arc<Path>,
    config: LogConfig,
    (recovery, is_corrupt): (Recovery, bool),
    files: FoundFiles<'_>,
) -> Result<(Log<D>, Recovered), OpenError> {
    let recovered = recovery::recover(disk.clone(), dir.clone(), config, recovery, files).await;
    let failed = recovered.as_ref().err();
    if failed.is_some() {
        remove_temp_files(&disk, &dir).await;
    }
    match failed {
        Some(OpenError::Disk(_)) => {}
        Some(error) if (recovery.killed || recovery.clean) && !is_corrupt => {
            corruption::write_marker(&disk, &dir, error).await?
        }
        None if is_corrupt => corruption::remove_marker(&disk, &dir).await?,
        _ => {}
    }
    recovered
}

/// Lists `dir`, and creates it if it is missing. On return its entry in its parent is durable.
async fn list_or_create<D: Disk>(
    disk: &D,
    dir: &Path,
    known: Option<Vec<Entry>>,
    recovery: &Recovery,
) -> Result<Vec<Entry>, OpenError> {
    let listed = if let Some(entries) = known { Ok(entries) } else { disk.list(dir).await };
    let (entries, created) = match listed {
        Ok(entries) => (entries, false),
        Err(error) if error.kind == DiskErrorKind::NotFound => {
            disk.create_dir(dir).await?;
            (Vec::new(), true)
        }
        Err(error) => return Err(error.into()),
    };
    if created || !(recovery.clean || recovery.settled) {
        // Also if the directory existed: after a kill, its entry may be only in the page cache.
        disk.sync_dir(dir.parent().unwrap_or(Path::new(""))).await?;
    }
    Ok(entries)
}

/// The leader epochs according to the `stored` checkpoint, or `None` if recovery must rebuild them.
fn usable_epochs(
    mut stored: Option<LeaderEpochCache>,
    segments: &[FoundSegment],
    log_start: Offset,
    is_tiered: bool,
) -> Option<LeaderEpochCache> {
    // The epochs of a remote prefix are added later.
    if let Some(stored) = stored.as_mut().filter(|_| is_tiered) {
        stored.truncate_from_start(segments[0].base);
    }
    if segments.iter().all(|segment| segment.size == 0) {
        // An empty log has at most one epoch, at its base offset. A checkpoint with other entries
        // describes deleted records or the log before a reset (see `reset`), and must be replaced.
        let has_others =
            stored.is_some_and(|stored| stored.entries().iter().any(|epoch| epoch.start != segments[0].base));
        return (!has_others).then(LeaderEpochCache::default);
    }
    // Batches at or above the log start have epochs, so an empty checkpoint is corrupt.
    let has_batches = segments.iter().any(|segment| segment.size > 0 && segment.base >= log_start);
    stored.filter(|stored| !stored.entries().is_empty() || !has_batches)
}

/// Removes the temporary files of a failed recovery. On a full disk they could block the recovery of every
/// log, and a corrupt log may stay on disk for a long time.
async fn remove_temp_files<D: Disk>(disk: &D, dir: &Path) {
    let Ok(entries) = disk.list(dir).await else { return };
    for entry in entries.iter().filter(|entry| entry.name.ends_with(names::CLEANED)) {
        // The next attempt removes any file that remains.
        let _ = disk.remove_file(&dir.join(&entry.name)).await;
    }
}

/// Removes the files that describe the segments of a log that has none.
async fn remove_orphans<D: Disk>(
    disk: &D,
    dir: &Path,
    snapshots: BTreeSet<Offset>,
    transaction_indexes: Vec<Offset>,
    is_corrupt: bool,
) -> Result<(), OpenError> {
    for snapshot in snapshots {
        files::remove(disk, dir, snapshot).await?;
    }
    for base in transaction_indexes {
        disk.remove_file(&segment_file(dir, base, names::TRANSACTION_INDEX)).await?;
    }
    if is_corrupt {
        corruption::remove_marker(disk, dir).await?;
    }
    Ok(())
}

/// Opens a log that has no segments.
async fn open_without_segments<D: Disk>(
    disk: D,
    dir: Arc<Path>,
    config: LogConfig,
    recovery: Recovery,
) -> Result<(Log<D>, Recovered), OpenError> {
    let base = recovery.log_start;
    if base < recovery.recovery_point {
        return Err(OpenError::Lost { end: base, reached: recovery.recovery_point });
    }
    let log = empty(disk, dir, config, base).await?;
    let found = log.open_result(true, 0, 0);
    Ok((log, found))
}

/// Creates an empty log at `base`. The first segment's directory entry is fsynced at once: if a crash lost it
/// and kept a later one, the log would appear to start there.
async fn empty<D: Disk>(
    disk: D,
    dir: Arc<Path>,
    config: LogConfig,
    base: Offset,
) -> Result<Log<D>, DiskError> {
    let active = ActiveSegment::create(&disk, &dir, base).await?;
    disk.sync_dir(&dir).await?;
    Ok(without_records(disk, dir, config, active))
}

/// An empty, durable log at the base offset of `active`.
pub(crate) fn without_records<D: Disk>(
    disk: D,
    dir: Arc<Path>,
    config: LogConfig,
    active: ActiveSegment<D>,
) -> Log<D> {
    let start = active.base;
    let durability = Durability::new(DurableEnd(start));
    let (epochs, sealed, account) = (LeaderEpochCache::default(), Arc::default(), ProducerState::default());
    let (end, oldest, removing, compaction) = (LogEnd(start), None, false, Compaction::new(start));
    Log {
        disk,
        dir,
        config,
        start,
        remote_start: None,
        end,
        sealed,
        active,
        epochs,
        oldest,
        opened_end: start,
        removing,
        buffer: Default::default(),
        list: Default::default(),
        compaction,
        producer_state: account,
        durability,
    }
}

/// Opens a log after a clean shutdown, without recovery. Returns it with the epoch of the active segment's
/// last batch, or `None` if the files are inconsistent.
async fn open_clean<D: Disk>(
    disk: &D,
    dir: &Arc<Path>,
    config: &LogConfig,
    recovery: &Recovery,
    segments: &[FoundSegment],
    epochs: LeaderEpochCache,
) -> Result<Option<(Log<D>, Option<LeaderEpoch>)>, OpenError> {
    let sealed: Option<Vec<SealedSegment>> = segments.iter().map(FoundSegment::as_sealed).collect();
    let Some(mut sealed) = sealed else { return Ok(None) };
    let last = sealed.pop().expect("a segment at least");
    let Some((active, order)) = ActiveSegment::load(disk, dir, last, config).await? else { return Ok(None) };
    let end = order.expected;
    // A clean shutdown checkpoints the log end, so a higher end may come from a corrupt base offset.
    let is_beyond = (last.base.plus(1)..end).contains(&recovery.recovery_point);
    if end < recovery.recovery_point || end < recovery.log_start || is_beyond {
        return Ok(None);
    }
    let start = recovery.log_start.max(segments[0].base);
    let mut durability = Durability::new(DurableEnd(end));
    let within = epochs.within(start, end);
    if within != epochs {
        // If an epoch without records stayed in the checkpoint, it would cover records of earlier epochs that
        // are replicated later.
        durability.epochs_changed();
    }
    let log = Log {
        disk: disk.clone(),
        dir: dir.clone(),
        config: config.clone(),
        start,
        remote_start: None,
        end: LogEnd(end),
        sealed: Arc::new(sealed),
        active,
        epochs: within,
        oldest: None,
        opened_end: end,
        removing: false,
        buffer: Default::default(),
        list: Default::default(),
        compaction: Compaction::new(recovery.clean_to(start, end)),
        producer_state: ProducerState::default(),
        durability,
    };
    Ok(Some((log, Some(order.epoch).filter(|epoch| *epoch != LeaderEpoch::UNKNOWN))))
}

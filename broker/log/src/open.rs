//! Opening a log: surveying the directory, and believing it or not.
//!
//! ```text
//! no segments                   -> an empty log
//! clean file, ends fit together -> believed; only the end of the last segment is read
//! otherwise                     -> recovery, from the recovery point on
//! ```

use crate::batch_scanner::Flaw;
use crate::cleaner::Compaction;
use crate::corruption;
use crate::epochs::{self, Epochs};
use crate::index::IndexEntry;
use crate::names::{self, FileName, segment_file};
use crate::offset_index::OffsetEntry;
use crate::producers::files::{self, Account};
use crate::recovery;
use crate::reset;
use crate::reset::Old;
use crate::segment::{Active, Sealed};
use crate::swap;
use crate::sync::Durability;
use crate::time_index::TimeEntry;
use crate::{Log, LogConfig, Recovery};
use model::{DurableEnd, LogEnd, Offset};
use runtime::{Disk, DiskError, DiskErrorKind, Entry, EntryKind};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A log could not be opened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OpenError {
    /// The disk failed.
    Disk(DiskError),
    /// Below the recovery point, where everything had been synced, the bytes are not a log. Cutting them off
    /// would lose acknowledged records.
    Damaged {
        /// The segment's file.
        path: PathBuf,
        /// Where in it.
        position: u64,
        /// What is wrong.
        flaw: Flaw,
    },
    /// The same above it, where a process that was killed has left all that it wrote.
    Changed {
        /// The segment's file.
        path: PathBuf,
        /// Where in it.
        position: u64,
        /// What is wrong.
        flaw: Flaw,
    },
    /// The log ends below the recovery point, or before what a process has written that was killed: acknowledged records are gone.
    Lost {
        /// Where it ends.
        end: Offset,
        /// How far it reached at the least.
        reached: Offset,
    },
}

impl From<DiskError> for OpenError {
    fn from(error: DiskError) -> OpenError {
        OpenError::Disk(error)
    }
}

impl fmt::Display for OpenError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            OpenError::Disk(error) => error.fmt(f),
            OpenError::Damaged { path, position, flaw } | OpenError::Changed { path, position, flaw } => {
                write!(f, "{} is damaged at byte {position}: {flaw}", path.display())
            }
            OpenError::Lost { end, reached } => {
                write!(f, "the log ends at offset {end}, and had reached {reached}")
            }
        }
    }
}

impl std::error::Error for OpenError {}

/// What opening found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recovered {
    /// First offset that readers may have.
    pub start: Offset,
    /// Where the log goes on.
    pub end: LogEnd,
    /// What survives a power cut from now on. Equal to `end`: recovery syncs what it keeps.
    pub durable_end: DurableEnd,
    /// Whether the log needed no recovery: it is new, or the clean-shutdown file exists and the files match it.
    pub clean: bool,
    /// Bytes cut off behind the last whole batch, removed segments included.
    pub truncated_bytes: u64,
    /// Bytes written again, to a new file, because an earlier incarnation may have failed to sync them.
    pub rewritten_bytes: u64,
}

/// A segment as the directory lists it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Listed {
    pub(crate) base: Offset,
    pub(crate) size: u64,
    /// Lengths of its index files, where there are any.
    pub(crate) offset_index: Option<u64>,
    pub(crate) time_index: Option<u64>,
}

impl Listed {
    /// As it is, if its indexes have whole entries.
    pub(crate) fn believed(&self) -> Option<Sealed> {
        let entries = |len: Option<u64>, entry_len: usize| {
            let (len, entry_len) = (len?, entry_len as u64);
            (len % entry_len == 0).then(|| (len / entry_len) as u32)
        };
        Some(Sealed {
            base: self.base,
            size: self.size,
            offset_entries: entries(self.offset_index, OffsetEntry::LEN)?,
            time_entries: entries(self.time_index, TimeEntry::LEN)?,
        })
    }
}

impl<D: Disk> Log<D> {
    /// Opens the log in `dir`, creating it when it is missing. On return everything in it is durable, and so is
    /// the directory's name; but for epochs in which nothing was written, which go with the next sync.
    pub async fn open(
        disk: D,
        dir: PathBuf,
        config: LogConfig,
        how: Recovery,
    ) -> Result<(Log<D>, Recovered), OpenError> {
        let (entries, created) = match disk.list(&dir).await {
            Ok(entries) => (entries, false),
            Err(error) if error.kind == DiskErrorKind::NotFound => {
                disk.create_dir(&dir).await?;
                (Vec::new(), true)
            }
            Err(error) => return Err(error.into()),
        };
        if created || !(how.clean || how.settled) {
            // Also when it was there: its name may live in memory only, since before a kill.
            disk.sync_dir(dir.parent().unwrap_or(Path::new(""))).await?;
        }
        let Survey { mut segments, mut snapshots, transaction_indexes, marks, has_epochs, is_damaged } =
            survey(&disk, &dir, entries).await?;
        let dir: Arc<Path> = dir.into();
        // Whatever has happened since that was found: nothing is cut off.
        let how = if is_damaged { Recovery { clean: false, killed: true, ..how } } else { how };
        for at in marks {
            let bases: Vec<Offset> = segments.iter().map(|segment| segment.base).collect();
            let old = Old { segments: &bases, snapshots: &snapshots };
            reset::finish(&disk, &dir, old, at).await?;
            snapshots.clear();
            segments = vec![Listed { base: at, size: 0, offset_index: None, time_index: None }];
        }
        if segments.is_empty() {
            for snapshot in snapshots {
                files::remove(&disk, &dir, snapshot).await?;
            }
            for base in transaction_indexes {
                disk.remove_file(&segment_file(&dir, base, names::TRANSACTION_INDEX)).await?;
            }
            if is_damaged {
                corruption::forget(&disk, &dir).await?;
            }
            return fresh(disk, dir, config, how).await;
        }
        // To look for a file that is not there takes longer than to read one that is.
        let mut epochs = if has_epochs { epochs::load(&disk, &dir).await? } else { None };
        if segments.iter().all(|segment| segment.size == 0) {
            // Nothing has been written in any but the last epoch, if it is there. What tells of more is to be replaced: it is
            // another log's, which was here before (see `start_over`), or of records that are gone.
            let others = |known: &Epochs| known.entries().iter().any(|epoch| epoch.start != segments[0].base);
            let others = epochs.as_ref().is_some_and(others);
            epochs = (!others).then(Epochs::default);
        } else {
            // What is stored from the log's start on has epochs: a checkpoint without any is damaged.
            let has_any = segments.iter().any(|segment| segment.size > 0 && segment.base >= how.log_start);
            epochs = epochs.filter(|known| !known.entries().is_empty() || !has_any);
        }
        if how.clean
            && let Some(epochs) = epochs.clone()
            && let Some(mut log) = believe(&disk, &dir, &config, &how, &segments, epochs).await?
        {
            log.load_producers(snapshots, &transaction_indexes).await?;
            let found = log.found(true, 0, 0);
            return Ok((log, found));
        }
        let (place, at) = (disk.clone(), dir.clone());
        let recovered = recovery::recover(disk, dir, config, how, segments, epochs, &mut snapshots).await;
        let failed = recovered.as_ref().err();
        if failed.is_some() {
            discard_unfinished(&place, &at).await;
        }
        match failed {
            Some(OpenError::Disk(_)) => {}
            Some(error) if how.killed && !is_damaged => corruption::note(&place, &at, error).await?,
            None if is_damaged => corruption::forget(&place, &at).await?,
            _ => {}
        }
        let (mut log, found) = recovered?;
        log.load_producers(snapshots, &transaction_indexes).await?;
        Ok((log, found))
    }

    pub(crate) fn found(&self, clean: bool, truncated_bytes: u64, rewritten_bytes: u64) -> Recovered {
        self.assert_invariants();
        Recovered {
            start: self.start,
            end: self.end,
            durable_end: self.durable_end(),
            clean,
            truncated_bytes,
            rewritten_bytes,
        }
    }
}

/// What a partition's directory holds.
struct Survey {
    /// Ascending.
    segments: Vec<Listed>,
    /// Of producers.
    snapshots: BTreeSet<Offset>,
    /// Base offsets of the transaction index files.
    transaction_indexes: Vec<Offset>,
    /// Where the log is to begin anew, before anything else: none, or one.
    marks: Vec<Offset>,
    /// Whether there is a checkpoint of its epochs.
    has_epochs: bool,
    /// Whether an earlier start has found it damaged.
    is_damaged: bool,
}

/// Lists the segments, of what is in the directory, and removes what unfinished work has left.
async fn survey<D: Disk>(disk: &D, dir: &Path, mut entries: Vec<Entry>) -> Result<Survey, OpenError> {
    let (mut marks, mut has_epochs, mut is_damaged) = (Vec::new(), false, false);
    let mut logs = BTreeMap::new();
    let (mut offset_indexes, mut time_indexes) = (BTreeMap::new(), BTreeMap::new());
    let (mut snapshots, mut transaction_indexes) = (BTreeSet::new(), Vec::new());
    if swap::recover(disk, dir, &entries).await? {
        entries = disk.list(dir).await?;
    }
    for entry in entries {
        let EntryKind::File { len } = entry.kind else { continue };
        match FileName::parse(&entry.name) {
            FileName::Log(base) => drop(logs.insert(base, len)),
            FileName::OffsetIndex(base) => drop(offset_indexes.insert(base, len)),
            FileName::TimeIndex(base) => drop(time_indexes.insert(base, len)),
            FileName::Producers(end) => drop(snapshots.insert(end)),
            FileName::StartOver(at) => marks.push(at),
            FileName::Leftover => disk.remove_file(&dir.join(entry.name)).await?,
            FileName::Other => {
                if entry.name.ends_with(names::TRANSACTION_INDEX) {
                    transaction_indexes.extend(names::first_offset(&entry.name));
                }
                has_epochs |= entry.name == epochs::FILE;
                is_damaged |= entry.name == corruption::FILE;
            }
        }
    }
    for (suffix, indexes) in [(names::OFFSET_INDEX, &offset_indexes), (names::TIME_INDEX, &time_indexes)] {
        for base in indexes.keys().filter(|base| !logs.contains_key(base)) {
            disk.remove_file(&segment_file(dir, *base, suffix)).await?;
        }
    }
    let listed = logs.into_iter().map(|(base, size)| Listed {
        base,
        size,
        offset_index: offset_indexes.remove(&base),
        time_index: time_indexes.remove(&base),
    });
    Ok(Survey { segments: listed.collect(), snapshots, transaction_indexes, marks, has_epochs, is_damaged })
}

/// Removes what a recovery has written that came to nothing. While all logs of a full disk hold on to what they could get, none of them is
/// ever recovered; and a damaged log may be kept for long.
async fn discard_unfinished<D: Disk>(disk: &D, dir: &Path) {
    let Ok(entries) = disk.list(dir).await else { return };
    for entry in entries.iter().filter(|entry| entry.name.ends_with(names::UNFINISHED)) {
        // What stays is removed by the next attempt.
        let _ = disk.remove_file(&dir.join(&entry.name)).await;
    }
}

/// A log without records.
async fn fresh<D: Disk>(
    disk: D,
    dir: Arc<Path>,
    config: LogConfig,
    how: Recovery,
) -> Result<(Log<D>, Recovered), OpenError> {
    let base = how.log_start;
    if base < how.recovery_point {
        return Err(OpenError::Lost { end: base, reached: how.recovery_point });
    }
    let log = empty(disk, dir, config, base).await?;
    let found = log.found(true, 0, 0);
    Ok((log, found))
}

/// A log without records that begins at `base`. The first segment's name is made durable at once: were it lost and
/// a later one kept, the log would seem to begin there.
async fn empty<D: Disk>(
    disk: D,
    dir: Arc<Path>,
    config: LogConfig,
    base: Offset,
) -> Result<Log<D>, DiskError> {
    let active = Active::create(&disk, &dir, base).await?;
    disk.sync_dir(&dir).await?;
    Ok(without_records(disk, dir, config, active))
}

/// A log that begins and ends where `active` begins, durably.
pub(crate) fn without_records<D: Disk>(
    disk: D,
    dir: Arc<Path>,
    config: LogConfig,
    active: Active<D>,
) -> Log<D> {
    let start = active.base;
    let durability = Durability::new(DurableEnd(start));
    let (epochs, sealed, account) = (Epochs::default(), Arc::default(), Account::default());
    let (end, oldest, removing, compaction) = (LogEnd(start), None, false, Compaction::new(start));
    Log {
        disk,
        dir,
        config,
        start,
        end,
        sealed,
        active,
        epochs,
        oldest,
        opened_end: start,
        removing,
        compaction,
        account,
        durability,
    }
}

/// Takes the directory as it is, which the clean-shutdown file vouches for. `None` when it does not bear that out.
async fn believe<D: Disk>(
    disk: &D,
    dir: &Arc<Path>,
    config: &LogConfig,
    how: &Recovery,
    segments: &[Listed],
    epochs: Epochs,
) -> Result<Option<Log<D>>, OpenError> {
    let sealed: Option<Vec<Sealed>> = segments.iter().map(Listed::believed).collect();
    let Some(mut sealed) = sealed else { return Ok(None) };
    let last = sealed.pop().expect("a segment at least");
    let Some((active, end)) = Active::load(disk, dir, last, config).await? else { return Ok(None) };
    if end < how.recovery_point || end < how.log_start {
        return Ok(None);
    }
    let start = how.log_start.max(segments[0].base);
    let mut durability = Durability::new(DurableEnd(end));
    let within = epochs.within(start, end);
    if within != epochs {
        // Left on file, an epoch in which nothing was written would claim what others wrote before it, and is copied from them now.
        durability.epochs_changed();
    }
    Ok(Some(Log {
        disk: disk.clone(),
        dir: dir.clone(),
        config: config.clone(),
        start,
        end: LogEnd(end),
        sealed: Arc::new(sealed),
        active,
        epochs: within,
        oldest: None,
        opened_end: end,
        removing: false,
        compaction: Compaction::new(how.clean_to(start, end)),
        account: Account::default(),
        durability,
    }))
}

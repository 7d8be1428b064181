//! Atomically replaces old segments with new ones, even across a crash (Kafka's `replaceSegments`).
//!
//! ```text
//! begin_swap         -> Swap       readers use the open files of the new segments
//! run: write the next segment list durable
//!      .cleaned -> .swap           durable, last segment first; renaming the first one commits the swap
//!      remove the old segments     durable, with the rename of the next segment list
//!      .swap -> final names        durable
//! finish_swap
//! ```
//!
//! Startup rolls back an uncommitted swap and completes a committed one. Only appends, syncs and reads may
//! run meanwhile. A read that was planned earlier could open either version of a file, so it returns an error
//! and the caller plans it again.

use crate::batch_scanner::{BatchScanner, ScanStep};
use crate::checkpoint::replace;
use crate::cleaner::TransactionChanges;
use crate::index::IndexEntry;
use crate::names::{self, segment_file};
use crate::open::OpenError;
use crate::producers::files;
use crate::segment::{SealedSegment, remove_files, remove_segment};
use crate::segment_list::{self, PlannedList};
use crate::temp_segment::temp_path;
use crate::{AbortedTransactions, Log};
use model::Offset;
use runtime::{Disk, DiskError, DiskErrorKind, Entry, EntryKind, File, OpenMode};
use std::future::ready;
use std::path::Path;
use std::sync::Arc;
use sync::Generation;

/// Old segments and the new segments that replace them.
pub struct Replacement<D: Disk> {
    /// The old segments, which are adjacent.
    pub(crate) old: Vec<SealedSegment>,
    /// The new segments, which cover the same offset range. Their content is fsynced, but their directory
    /// entries are not.
    pub(crate) new: Vec<NewSegment<D::File>>,
    pub(crate) origin: Origin,
    pub(crate) transactions: TransactionChanges,
    /// The cleaning or the repair that wrote them.
    pub(crate) generation: Generation,
}

/// Where the new segments come from.
pub(crate) enum Origin {
    Compaction,
    /// Only the indexes are new.
    Indexes,
    /// A repair has restored one segment. If it `is_clipped`, it lacks batches below the log start offset.
    Segment {
        aborted: AbortedTransactions,
        is_clipped: bool,
    },
    /// A repair has copied them from a replica that may be compacted more or less than this one.
    Prefix {
        aborted: AbortedTransactions,
    },
}

/// A new segment, and its files.
#[derive(Clone)]
pub(crate) struct NewSegment<F> {
    pub(crate) segment: SealedSegment,
    pub(crate) log: F,
    pub(crate) offsets: F,
    pub(crate) times: F,
}

impl<F: File> NewSegment<F> {
    /// The file of the index with entry type `E`.
    pub(crate) fn index<E: IndexEntry>(&self) -> &F {
        if E::SUFFIX == names::OFFSET_INDEX { &self.offsets } else { &self.times }
    }
}

/// The pending file operations of a segment replacement.
#[must_use = "the log stays blocked until the swap is run and finished"]
pub struct Swap<D: Disk> {
    disk: D,
    /// The base offsets of the old segments. `new` holds those of the new ones.
    old: Vec<Offset>,
    new: Vec<Offset>,
    /// The producer snapshots in which a transaction may be open whose marker the swap removes. A replay from
    /// such a snapshot would never end that transaction.
    stale_snapshots: Vec<Offset>,
    origin: Origin,
    /// Whether the new segments abort transactions that no transaction index has.
    adds_aborted: bool,
    list: Option<PlannedList>,
    done: Swapped,
}

/// Proof that a swap has run.
#[must_use = "pass it to Log::finish_swap"]
#[derive(Debug)]
pub struct Swapped {
    dir: Arc<Path>,
    /// The producer snapshots that are stale, or at base offsets that no longer exist.
    snapshots: Vec<Offset>,
    /// Whether the segment list has the new segments.
    is_listed: bool,
}

impl<D: Disk> Swap<D> {
    /// Renames and removes the files. It repeats a rename that found no space for as long as `free_space`
    /// returns true. After an error the caller must take the log directory offline.
    pub async fn run<F: Future<Output = bool>>(
        self,
        mut free_space: impl FnMut(DiskError) -> F,
    ) -> Result<Swapped, DiskError> {
        let Swap { disk, old, new, stale_snapshots, origin, adds_aborted, list, mut done } = self;
        if let Origin::Indexes = origin {
            for suffix in [names::OFFSET_INDEX, names::TIME_INDEX] {
                let (from, to) =
                    (temp_path(&done.dir, new[0], suffix), segment_file(&done.dir, new[0], suffix));
                rename(&disk, &from, &to, &mut free_space).await?;
            }
            return disk.sync_dir(&done.dir).await.map(|()| done);
        }
        if let Some(list) = list {
            // Only the list tells the next start that the transaction indexes describe the old segments.
            let is_required = adds_aborted || matches!(origin, Origin::Prefix { .. });
            done.is_listed = write_next_list(&disk, &done.dir, &list, is_required, &mut free_space).await?;
        }
        for at in stale_snapshots {
            files::remove(&disk, &done.dir, at).await?;
        }
        // Make the `.cleaned` entries durable first. Otherwise a later `.swap` file could appear committed
        // without the first one.
        disk.sync_dir(&done.dir).await?;
        for base in new.iter().rev() {
            // Rename the `.log` last, because recovery ignores indexes without it.
            for suffix in [names::OFFSET_INDEX, names::TIME_INDEX, names::LOG] {
                let (from, to) = (temp_path(&done.dir, *base, suffix), swap(&done.dir, *base, suffix));
                rename(&disk, &from, &to, &mut free_space).await?;
            }
            disk.sync_dir(&done.dir).await?;
        }
        complete(&disk, &done.dir, (&old, &new), done.is_listed, free_space).await?;
        for at in &done.snapshots {
            files::remove(&disk, &done.dir, *at).await?;
        }
        Ok(done)
    }
}

impl<D: Disk> Log<D> {
    /// Starts to replace segments, and directs readers to the new ones. Returns `None` if the cleaning that
    /// wrote them was cancelled. Until [`Log::finish_swap`], only appends, rolls and syncs may modify the
    /// log.
    pub fn begin_swap(&mut self, replacement: Replacement<D>) -> Option<Swap<D>> {
        let Replacement { old, new, origin, mut transactions, generation } = replacement;
        assert!(self.compaction.swapping.is_none(), "two swaps at once");
        if self.is_failed() || !self.is_cleaned_by(&generation) {
            return None;
        }
        let at = self.sealed.partition_point(|segment| segment.base < old[0].base);
        let file = |segment: &SealedSegment| (segment.base, segment.size);
        let current = self.sealed[at..].iter().take(old.len());
        assert!(current.map(file).eq(old.iter().map(file)), "the segments changed during the cleaning");
        let end = self.sealed.get(at + old.len()).map_or(self.active.base, |next| next.base);
        let index = &mut self.producer_state.transactions;
        match &origin {
            Origin::Compaction | Origin::Indexes => {}
            Origin::Segment { aborted, is_clipped } => {
                index.add_rebuilt(aborted);
                transactions.last_removed_marker = is_clipped.then_some(self.start);
            }
            Origin::Prefix { aborted } => {
                index.discard(Offset::ZERO..end);
                index.add_rebuilt(aborted);
                transactions.last_removed_marker = Some(end.plus(-1));
                self.compaction.clean_to = Offset::ZERO;
            }
        }
        let adds_aborted = old.iter().any(|segment| segment.lacks_aborted);
        let old: Vec<Offset> = old.iter().map(|segment| segment.base).collect();
        let mut sealed = self.sealed.to_vec();
        sealed.splice(at..at + old.len(), new.iter().map(|new| new.segment));
        self.sealed = Arc::new(sealed);
        let bases: Vec<Offset> = new.iter().map(|new| new.segment.base).collect();
        self.compaction.swap_began(new);
        self.producer_state.transactions.remove_compacted(transactions.emptied);
        let is_stale = |at: &&Offset| transactions.last_removed_marker.is_some_and(|marker| **at <= marker);
        let stale_snapshots = self.producer_state.snapshots.iter().filter(is_stale).copied().collect();
        let is_obsolete = |at: &&Offset| is_stale(at) || (old.contains(at) && !bases.contains(at));
        let snapshots = self.producer_state.snapshots.iter().filter(is_obsolete).copied().collect();
        let done = Swapped { dir: self.dir.clone(), snapshots, is_listed: false };
        let list = self.begin_list_write(segment_list::ALL);
        self.oldest = None;
        self.assert_invariants();
        Some(Swap {
            disk: self.disk.clone(),
            old,
            new: bases,
            stale_snapshots,
            origin,
            adds_aborted,
            list,
            done,
        })
    }

    /// Completes a swap that has run.
    pub fn finish_swap(&mut self, swapped: Swapped) {
        assert_eq!(swapped.dir, self.dir, "the swap of another log");
        assert!(self.compaction.swapping.take().is_some(), "a swap ended that was not begun");
        self.list.is_stale |= !swapped.is_listed;
        for at in swapped.snapshots {
            self.producer_state.snapshots.remove(&at);
        }
    }
}

/// Completes or rolls back a swap that a crash interrupted, given the directory's entries. Returns whether
/// there was one.
pub(crate) async fn recover<D: Disk>(disk: &D, dir: &Path, entries: &[Entry]) -> Result<bool, OpenError> {
    // The files with a suffix: their base offsets, names without the suffix, and entries.
    let named = |suffix| {
        let stems = entries.iter().filter_map(move |entry| Some((entry, entry.name.strip_suffix(suffix)?)));
        stems.filter_map(|(entry, stem)| Some((names::first_offset(stem)?, stem, entry)))
    };
    if named(names::SWAP).next().is_none() {
        return Ok(false);
    }
    // After a kill, the entries may be only in the page cache.
    disk.sync_dir(dir).await?;
    // The first new segment is renamed last. While it is still `.cleaned`, the later `.swap` files are
    // uncommitted.
    let unfinished = named(names::CLEANED).map(|(base, ..)| base).min();
    let is_committed = |base: Offset| unfinished.is_none_or(|unfinished| base < unfinished);
    let mut new = Vec::new();
    for (base, stem, entry) in named(names::SWAP) {
        if let EntryKind::File { len } = entry.kind
            && stem.ends_with(names::LOG)
            && is_committed(base)
        {
            new.push((base, end_of(disk, dir, base, len).await?));
        }
    }
    for (base, _, entry) in named(names::SWAP) {
        if !new.iter().any(|(committed, _)| *committed == base) {
            disk.remove_file(&dir.join(&entry.name)).await?;
        }
    }
    // Make these removals durable before the `.cleaned` file that marks them as uncommitted is removed.
    disk.sync_dir(dir).await?;
    let logs = named(names::LOG).map(|(base, ..)| base);
    let old: Vec<Offset> =
        logs.filter(|base| new.iter().any(|(from, to)| (*from..*to).contains(base))).collect();
    let new: Vec<Offset> = new.into_iter().map(|(base, _)| base).collect();
    let has_list = !new.is_empty() && entries.iter().any(|entry| entry.name == segment_list::NEXT_FILE);
    complete(disk, dir, (&old, &new), has_list, |_| ready(false)).await?;
    Ok(true)
}

/// The end offset of a `.swap` segment. Its content was fsynced before it got that name.
async fn end_of<D: Disk>(disk: &D, dir: &Path, base: Offset, size: u64) -> Result<Offset, OpenError> {
    let path = swap(dir, base, names::LOG);
    let mut scanner = BatchScanner::new(disk.open(&path, OpenMode::Read).await?, 0, size);
    let mut end = base;
    loop {
        let position = scanner.position();
        match scanner.next().await? {
            ScanStep::Batch(at) => end = at.header.next_offset(),
            ScanStep::End => return Ok(end),
            ScanStep::InvalidBatch(flaw) => return Err(OpenError::Damaged { path, position, flaw }),
        }
    }
}

/// Durably writes the list that applies after the swap. If the disk has no space for it, removes the current
/// list instead and returns false.
async fn write_next_list<D: Disk, F: Future<Output = bool>>(
    disk: &D,
    dir: &Path,
    list: &PlannedList,
    is_required: bool,
    free_space: &mut impl FnMut(DiskError) -> F,
) -> Result<bool, DiskError> {
    loop {
        match replace(disk, dir, segment_list::NEXT_FILE, list.build().encode()).await {
            Err(error) if error.is_shortage() && !is_required => {
                return segment_list::remove(disk, dir).await.map(|()| false);
            }
            Err(error) if error.is_shortage() && free_space(error.clone()).await => {}
            written => return written.map(|()| true),
        }
    }
}

/// Replaces the old segments with committed new ones.
async fn complete<D: Disk, F: Future<Output = bool>>(
    disk: &D,
    dir: &Path,
    (old, new): (&[Offset], &[Offset]),
    has_list: bool,
    mut free_space: impl FnMut(DiskError) -> F,
) -> Result<(), DiskError> {
    for base in old {
        match new.contains(base) {
            // The rename of the new `.log` replaces the old one.
            true => remove_files(disk, dir, *base, &[names::OFFSET_INDEX, names::TIME_INDEX]).await?,
            false => remove_segment(disk, dir, *base).await?,
        }
    }
    if has_list {
        rename(disk, &dir.join(segment_list::NEXT_FILE), &dir.join(segment_list::FILE), &mut free_space)
            .await?;
    }
    // A crash must not restore an old file next to a new one.
    disk.sync_dir(dir).await?;
    for base in new {
        for suffix in [names::OFFSET_INDEX, names::TIME_INDEX, names::LOG] {
            let (from, to) = (swap(dir, *base, suffix), segment_file(dir, *base, suffix));
            match rename(disk, &from, &to, &mut free_space).await {
                // Some files may have been renamed before a crash.
                Err(error) if error.kind == DiskErrorKind::NotFound => {}
                moved => moved?,
            }
        }
    }
    disk.sync_dir(dir).await
}

/// Renames a file. A rename that fails for lack of space has changed nothing, so it can be repeated.
async fn rename<D: Disk, F: Future<Output = bool>>(
    disk: &D,
    from: &Path,
    to: &Path,
    free_space: &mut impl FnMut(DiskError) -> F,
) -> Result<(), DiskError> {
    loop {
        match disk.rename(from, to).await {
            Err(error) if error.is_shortage() && free_space(error.clone()).await => {}
            result => return result,
        }
    }
}

fn swap(dir: &Path, base: Offset, suffix: &str) -> std::path::PathBuf {
    segment_file(dir, base, &format!("{suffix}{}", names::SWAP))
}

#[cfg(test)]
#[path = "swap_test.rs"]
mod tests;

//! Atomically replaces old segments with new ones, even across a crash (Kafka's `replaceSegments`).
//!
//! ```text
//! begin_swap         -> Swap       readers use the open files of the new segments
//! run: .cleaned -> .swap           durable, last segment first; renaming the first one commits the swap
//!      remove the old segments     durable
//!      .swap -> final names        durable
//! finish_swap
//! ```
//!
//! Startup rolls back an uncommitted swap and completes a committed one. Only appends, syncs and reads may
//! run meanwhile. A read that was planned earlier could open either version of a file, so it returns an error
//! and the caller plans it again.

use crate::Log;
use crate::batch_scanner::{BatchScanner, ScanStep};
use crate::cleaner::TransactionChanges;
use crate::index::IndexEntry;
use crate::names::{self, segment_file};
use crate::open::OpenError;
use crate::producers::files;
use crate::segment::{SealedSegment, remove_files, remove_segment};
use crate::temp_segment::temp_path;
use model::Offset;
use runtime::{Disk, DiskError, DiskErrorKind, Entry, EntryKind, File, OpenMode};
use std::future::ready;
use std::path::Path;
use std::sync::{Arc, Weak};

/// Old segments and the new segments that replace them.
pub struct Replacement<D: Disk> {
    /// The old segments, which are adjacent.
    pub(crate) old: Vec<SealedSegment>,
    /// The new segments, which cover the same offset range. Their content is fsynced, but their directory
    /// entries are not.
    pub(crate) new: Vec<NewSegment<D::File>>,
    pub(crate) transactions: TransactionChanges,
    /// The token of the cleaning that wrote them.
    pub(crate) alive: Weak<()>,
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
    done: Swapped,
}

/// Proof that a swap has run.
#[must_use = "pass it to Log::finish_swap"]
#[derive(Debug)]
pub struct Swapped {
    dir: Arc<Path>,
    /// The producer snapshots that are stale, or at base offsets that no longer exist.
    snapshots: Vec<Offset>,
}

impl<D: Disk> Swap<D> {
    /// Renames and removes the files. After an error the caller must take the log directory offline.
    pub async fn run(self) -> Result<Swapped, DiskError> {
        self.run_with(|_| ready(false)).await
    }

    /// Like [`Swap::run`], but repeats a rename that found no space for as long as `free_space` returns true.
    #[doc(hidden)]
    pub async fn run_with<F: Future<Output = bool>>(
        self,
        mut free_space: impl FnMut(DiskError) -> F,
    ) -> Result<Swapped, DiskError> {
        let Swap { disk, old, new, stale_snapshots, done } = self;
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
        complete(&disk, &done.dir, &old, &new, free_space).await?;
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
        let Replacement { old, new, transactions, alive } = replacement;
        assert!(self.compaction.swapping.is_none(), "two swaps at once");
        if self.is_failed() || !self.is_cleaned_by(&alive) {
            return None;
        }
        let at = self.sealed.partition_point(|segment| segment.base < old[0].base);
        assert_eq!(
            self.sealed.get(at..at + old.len()),
            Some(&old[..]),
            "the segments changed during the cleaning"
        );
        let old: Vec<Offset> = old.iter().map(|segment| segment.base).collect();
        let mut sealed = self.sealed.to_vec();
        sealed.splice(at..at + old.len(), new.iter().map(|new| new.segment));
        self.sealed = Arc::new(sealed);
        let bases: Vec<Offset> = new.iter().map(|new| new.segment.base).collect();
        (self.compaction.swapping, self.compaction.names_token) = (Some(Arc::new(new)), Arc::new(()));
        self.producer_state.transactions.remove_compacted(transactions.emptied);
        let is_stale = |at: &&Offset| transactions.last_removed_marker.is_some_and(|marker| **at <= marker);
        let stale_snapshots = self.producer_state.snapshots.iter().filter(is_stale).copied().collect();
        let is_obsolete = |at: &&Offset| is_stale(at) || (old.contains(at) && !bases.contains(at));
        let snapshots = self.producer_state.snapshots.iter().filter(is_obsolete).copied().collect();
        let done = Swapped { dir: self.dir.clone(), snapshots };
        self.oldest = None;
        self.assert_invariants();
        Some(Swap { disk: self.disk.clone(), old, new: bases, stale_snapshots, done })
    }

    /// Completes a swap that has run.
    pub fn finish_swap(&mut self, swapped: Swapped) {
        assert_eq!(swapped.dir, self.dir, "the swap of another log");
        assert!(self.compaction.swapping.take().is_some(), "a swap ended that was not begun");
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
    complete(disk, dir, &old, &new, |_| ready(false)).await?;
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

/// Replaces the old segments with committed new ones.
async fn complete<D: Disk, F: Future<Output = bool>>(
    disk: &D,
    dir: &Path,
    old: &[Offset],
    new: &[Offset],
    mut free_space: impl FnMut(DiskError) -> F,
) -> Result<(), DiskError> {
    for base in old {
        match new.contains(base) {
            // The rename of the new `.log` replaces the old one.
            true => remove_files(disk, dir, *base, &[names::OFFSET_INDEX, names::TIME_INDEX]).await?,
            false => remove_segment(disk, dir, *base).await?,
        }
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
            Err(error) if error.kind == DiskErrorKind::NoSpace && free_space(error.clone()).await => {}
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

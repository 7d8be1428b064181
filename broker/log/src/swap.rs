//! Putting new segments in the place of old ones, all of them or none, whatever cuts it short (Kafka's `replaceSegments`).
//!
//! ```text
//! begin_swap         -> Swap       readers go to the new segments, by their open files
//! run: .cleaned -> .swap           durable, the last segment first. With the first one's name they count
//!      the old segments are removed, durably
//!      .swap -> their own names    durable
//! finish_swap
//! ```
//!
//! A start undoes what does not count yet and completes what does. The log may be written to and read meanwhile, and nothing
//! else. A read that was planned before may meet any of the files: it is told so when it ends, and planned again.

use crate::Log;
use crate::batch_scanner::{Step, Walk};
use crate::index::IndexEntry;
use crate::names::{self, segment_file};
use crate::open::OpenError;
use crate::producers::files;
use crate::segment::{Sealed, remove_files, remove_segment};
use crate::temp_segment::unfinished;
use model::Offset;
use runtime::{Disk, DiskError, DiskErrorKind, Entry, EntryKind, File, OpenMode};
use std::path::Path;
use std::sync::{Arc, Weak};

/// Segments, and those that are to take their place.
pub struct Replacement<D: Disk> {
    /// Neighbours.
    pub(crate) old: Vec<Sealed>,
    /// Written and synced, and not durable by name. They begin where the old ones begin, and end where those end.
    pub(crate) new: Vec<Renewed<D::File>>,
    /// Of the cleaning that has made them.
    pub(crate) alive: Weak<()>,
}

/// A new segment, and its files.
#[derive(Clone)]
pub(crate) struct Renewed<F> {
    pub(crate) segment: Sealed,
    pub(crate) log: F,
    pub(crate) offsets: F,
    pub(crate) times: F,
}

impl<F: File> Renewed<F> {
    /// One of its indexes.
    pub(crate) fn index<E: IndexEntry>(&self) -> &F {
        if E::SUFFIX == names::OFFSET_INDEX { &self.offsets } else { &self.times }
    }
}

/// Files on the way to their names.
#[must_use = "the log waits for its swap to come back"]
pub struct Swap<D: Disk> {
    disk: D,
    /// Old segments and new ones, by their first offsets.
    old: Vec<Offset>,
    new: Vec<Offset>,
    done: Swapped,
}

/// Proof that a swap has run.
#[must_use = "hand it to Log::finish_swap"]
#[derive(Debug)]
pub struct Swapped {
    dir: Arc<Path>,
    /// Snapshots of producers that stood beside segments that are gone.
    snapshots: Vec<Offset>,
}

impl<D: Disk> Swap<D> {
    /// Moves the files. After an error the log's directory must be fenced.
    pub async fn run(self) -> Result<Swapped, DiskError> {
        let Swap { disk, old, new, done } = self;
        // That a later one counts means that the first one is there.
        disk.sync_dir(&done.dir).await?;
        for base in new.iter().rev() {
            // The batches last: what has none is not a segment.
            for suffix in [names::OFFSET_INDEX, names::TIME_INDEX, names::LOG] {
                disk.rename(&unfinished(&done.dir, *base, suffix), &swap(&done.dir, *base, suffix)).await?;
            }
            disk.sync_dir(&done.dir).await?;
        }
        complete(&disk, &done.dir, &old, &new).await?;
        for at in &done.snapshots {
            files::remove(&disk, &done.dir, *at).await?;
        }
        Ok(done)
    }
}

impl<D: Disk> Log<D> {
    /// Begins to put new segments in the place of old ones. `None` if the cleaning that has made them is over. From here on
    /// readers are sent to the new ones. Appends, rolls and syncs may go on, nothing else, until the swap comes back through
    /// [`Log::finish_swap`].
    pub fn begin_swap(&mut self, replacement: Replacement<D>) -> Option<Swap<D>> {
        let Replacement { old, new, alive } = replacement;
        assert!(self.compaction.moving.is_none(), "two swaps at once");
        if self.is_fenced() || !self.is_cleaned_by(&alive) {
            return None;
        }
        let at = self.sealed.partition_point(|segment| segment.base < old[0].base);
        assert_eq!(self.sealed.get(at..at + old.len()), Some(&old[..]), "changed while it was cleaned");
        let old: Vec<Offset> = old.iter().map(|segment| segment.base).collect();
        let mut sealed = self.sealed.to_vec();
        sealed.splice(at..at + old.len(), new.iter().map(|new| new.segment));
        self.sealed = Arc::new(sealed);
        let bases: Vec<Offset> = new.iter().map(|new| new.segment.base).collect();
        (self.compaction.moving, self.compaction.intact) = (Some(Arc::new(new)), Arc::new(()));
        let beside = |at: &&Offset| old.contains(at) && !bases.contains(at);
        let snapshots = self.account.snapshots.iter().filter(beside).copied().collect();
        let done = Swapped { dir: self.dir.clone(), snapshots };
        self.oldest = None;
        self.assert_invariants();
        Some(Swap { disk: self.disk.clone(), old, new: bases, done })
    }

    /// Takes back a swap that has run.
    pub fn finish_swap(&mut self, swapped: Swapped) {
        assert_eq!(swapped.dir, self.dir, "the swap of another log");
        assert!(self.compaction.moving.take().is_some(), "a swap ended that was not begun");
        for at in swapped.snapshots {
            self.account.snapshots.remove(&at);
        }
    }
}

/// Completes or undoes a swap that a crash has cut short, of the files that a directory lists. Whether there was one.
pub(crate) async fn recover<D: Disk>(disk: &D, dir: &Path, entries: &[Entry]) -> Result<bool, OpenError> {
    // The files that are called so, by their first offsets, and their names without that.
    let named = |suffix| {
        let stems = entries.iter().filter_map(move |entry| Some((entry, entry.name.strip_suffix(suffix)?)));
        stems.filter_map(|(entry, stem)| Some((names::first_offset(stem)?, stem, entry)))
    };
    if named(names::SWAP).next().is_none() {
        return Ok(false);
    }
    // They may live in memory only, since before a kill.
    disk.sync_dir(dir).await?;
    // While the first new segment has not got its name, none of them counts: it gets it last.
    let unfinished = named(names::UNFINISHED).map(|(base, ..)| base).min();
    let counts = |base: Offset| unfinished.is_none_or(|unfinished| base < unfinished);
    let mut new = Vec::new();
    for (base, stem, entry) in named(names::SWAP) {
        if let EntryKind::File { len } = entry.kind
            && stem.ends_with(names::LOG)
            && counts(base)
        {
            new.push((base, end_of(disk, dir, base, len).await?));
        }
    }
    for (base, _, entry) in named(names::SWAP) {
        if !new.iter().any(|(counting, _)| *counting == base) {
            disk.remove_file(&dir.join(&entry.name)).await?;
        }
    }
    // Before what tells that they don't count is removed as well.
    disk.sync_dir(dir).await?;
    let logs = named(names::LOG).map(|(base, ..)| base);
    let old: Vec<Offset> =
        logs.filter(|base| new.iter().any(|(from, to)| (*from..*to).contains(base))).collect();
    let new: Vec<Offset> = new.into_iter().map(|(base, _)| base).collect();
    complete(disk, dir, &old, &new).await?;
    Ok(true)
}

/// Where a segment ends that has not got its name yet. It was durable before it was called so.
async fn end_of<D: Disk>(disk: &D, dir: &Path, base: Offset, size: u64) -> Result<Offset, OpenError> {
    let path = swap(dir, base, names::LOG);
    let mut walk = Walk::new(disk.open(&path, OpenMode::Read).await?, 0, size);
    let mut end = base;
    loop {
        let position = walk.position();
        match walk.next().await? {
            Step::Batch(at) => end = at.header.next_offset(),
            Step::End => return Ok(end),
            Step::Flaw(flaw) => return Err(OpenError::Damaged { path, position, flaw }),
        }
    }
}

/// Has new segments, which count already, take the place of old ones.
async fn complete<D: Disk>(disk: &D, dir: &Path, old: &[Offset], new: &[Offset]) -> Result<(), DiskError> {
    for base in old {
        match new.contains(base) {
            // Its batches are there until the new ones are.
            true => remove_files(disk, dir, *base, &[names::OFFSET_INDEX, names::TIME_INDEX]).await?,
            false => remove_segment(disk, dir, *base).await?,
        }
    }
    // None of them may come back beside a new one.
    disk.sync_dir(dir).await?;
    for base in new {
        for suffix in [names::OFFSET_INDEX, names::TIME_INDEX, names::LOG] {
            match disk.rename(&swap(dir, *base, suffix), &segment_file(dir, *base, suffix)).await {
                // Some may have been moved before a crash.
                Err(error) if error.kind == DiskErrorKind::NotFound => {}
                moved => moved?,
            }
        }
    }
    disk.sync_dir(dir).await
}

fn swap(dir: &Path, base: Offset, suffix: &str) -> std::path::PathBuf {
    segment_file(dir, base, &format!("{suffix}{}", names::SWAP))
}

#[cfg(test)]
#[path = "swap_test.rs"]
mod tests;

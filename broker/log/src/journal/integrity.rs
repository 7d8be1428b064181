//! Distinguishes corruption of the journal from a torn write. It performs no I/O.
//!
//! The writer begins a frame only after the fsync of the previous one in that file. So a file was fsynced up
//! to the start of its last valid frame, and up to its length in the manifest. Invalid or missing bytes below
//! that position are corruption. Those above it are a torn write, or are from an earlier use of the file.

use super::manifest::Manifest;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

/// A position in the journal. The order is that of the writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Location {
    /// The file's number.
    pub(super) file: u64,
    pub(super) position: u64,
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "byte {} of tidemark-{:020}-*.journal", self.position, self.file)
    }
}

/// What the frames and the manifests prove about the journal.
#[derive(Debug, Default)]
pub(super) struct Integrity {
    /// The bytes that are known to have been fsynced, by file number.
    fsynced: BTreeMap<u64, u64>,
    /// The start of the last run of fsynced frames that are missing or have invalid entries. They may have
    /// had records of any log.
    pub(super) last_lost: Option<Location>,
}

impl Integrity {
    /// `frames` has the byte ranges of each file's frames with valid entries, in order. An empty range
    /// follows a last frame that is known to be fsynced. The keys of both maps are the numbers in the file
    /// names.
    pub(super) fn of(
        frames: &BTreeMap<u64, Vec<Range<u64>>>,
        manifests: &BTreeMap<u64, Manifest>,
    ) -> Integrity {
        let mut fsynced: BTreeMap<u64, u64> =
            frames.iter().filter_map(|(file, frames)| Some((*file, frames.last()?.start))).collect();
        for (number, manifest) in manifests {
            // The segments have the records of these files.
            fsynced.retain(|file, _| !(*number..manifest.first).contains(file));
            for (file, length) in (manifest.first..).zip(&manifest.lengths) {
                let known = fsynced.entry(file).or_default();
                *known = (*known).max(*length);
            }
        }
        let last_lost = fsynced.iter().rev().find_map(|(&file, &length)| {
            let position = last_gap(frames.get(&file).map_or(&[], Vec::as_slice), length)?;
            Some(Location { file, position })
        });
        Integrity { fsynced, last_lost }
    }

    /// Whether the byte at this location is known to have been fsynced.
    pub(super) fn was_fsynced(&self, at: Location) -> bool {
        self.fsynced.get(&at.file).is_some_and(|length| at.position < *length)
    }
}

/// The start of the last range below `length` that no frame covers.
fn last_gap(frames: &[Range<u64>], length: u64) -> Option<u64> {
    let mut covered_from = length;
    for frame in frames.iter().rev() {
        if frame.end < covered_from {
            return Some(frame.end);
        }
        covered_from = frame.start;
    }
    (covered_from > 0).then_some(0)
}

#[cfg(test)]
#[path = "integrity_prop.rs"]
mod properties;

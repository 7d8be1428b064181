//! Distinguishes corruption of the journal from a torn write. It performs no I/O.
//!
//! Each frame says how much of its file was fsynced before its write began, and so do a frame's copy and the
//! manifest. Invalid or missing bytes below the highest such position are corruption. Those above it are a
//! torn write, also if a valid frame follows them, or are from an earlier use of the file.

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

/// What the frames of one file prove.
#[derive(Debug, Default)]
pub(super) struct Coverage {
    /// The byte ranges of the frames with valid entries, in order.
    pub(super) frames: Vec<Range<u64>>,
    /// The bytes that they, or their copies, show to have been fsynced.
    pub(super) fsynced: u64,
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
    /// The keys of both maps are the numbers in the file names.
    pub(super) fn of(files: &BTreeMap<u64, Coverage>, manifests: &BTreeMap<u64, Manifest>) -> Integrity {
        let mut fsynced: BTreeMap<u64, u64> = files.iter().map(|(file, it)| (*file, it.fsynced)).collect();
        for (number, manifest) in manifests {
            // The segments have the records of these files.
            fsynced.retain(|file, _| !(*number..manifest.first).contains(file));
            for (file, length) in (manifest.first..).zip(&manifest.lengths) {
                let known = fsynced.entry(file).or_default();
                *known = (*known).max(*length);
            }
        }
        let last_lost = fsynced.iter().rev().find_map(|(&file, &length)| {
            let position = last_gap(files.get(&file).map_or(&[], |it| &it.frames), length)?;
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
        covered_from = covered_from.min(frame.start);
    }
    (covered_from > 0).then_some(0)
}

#[cfg(test)]
#[path = "integrity_prop.rs"]
mod properties;

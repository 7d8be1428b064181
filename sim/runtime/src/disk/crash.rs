//! Computes the disk contents after a power loss.
//!
//! A device writes sectors in any order, each at any version that the page cache has held since the last
//! fsync. File lengths and names are metadata and survive independently of the data. For each file and
//! directory, the seed first picks a style (everything, nothing, stopped mid-write, any mixture) and then the
//! details. Uniform choices alone would almost never produce the clean prefixes that most real crashes leave.

use super::SECTOR_BYTES;
use super::directory::{DirNode, apply};
use super::file::{Change, Dirty, FileNode};
use crate::random::Stream;
use std::collections::{BTreeMap, BTreeSet};

/// Probability that a change covered by a failed fsync reached the device anyway, in parts per million.
const FAILED_SYNC_KEPT_PPM: u32 = 250_000;

/// How a crash treats the unsynced changes of one file or directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CrashStyle {
    Everything,
    Nothing,
    /// A prefix of the changes, plus part of the next one.
    Prefix,
    /// Most sectors at their last version.
    Most,
    /// Each sector at an independently chosen version.
    Any,
    /// The final length, and no data.
    LengthOnly,
}

impl CrashStyle {
    fn draw(rng: &mut Stream) -> CrashStyle {
        const STYLES: [CrashStyle; 6] = [
            CrashStyle::Everything,
            CrashStyle::Nothing,
            CrashStyle::Prefix,
            CrashStyle::Most,
            CrashStyle::Any,
            CrashStyle::LengthOnly,
        ];
        STYLES[rng.index(STYLES.len())]
    }
}

impl FileNode {
    /// Discards the page cache.
    pub(super) fn crash(&mut self, rng: &mut Stream) {
        let mut dirty = std::mem::take(&mut self.dirty);
        dirty.retain(|dirty| !dirty.sync_failed || rng.chance(FAILED_SYNC_KEPT_PPM));
        let image = if dirty.is_empty() { self.durable.clone() } else { self.surviving_image(&dirty, rng) };
        let (modified_ms, unreadable) = (self.modified_ms, self.unreadable.take());
        *self = FileNode::from_image(image);
        (self.modified_ms, self.unreadable) = (modified_ms, unreadable);
    }

    fn surviving_image(&self, dirty: &[Dirty], rng: &mut Stream) -> super::image::Image {
        let style = CrashStyle::draw(rng);
        let prefix_len = rng.index(dirty.len() + 1);
        let mut image = self.durable.clone();
        let longest = dirty.iter().map(|dirty| dirty.len_after).max().unwrap_or(0).max(image.len());
        image.set_len(longest);
        let sectors = by_sector(dirty);
        // In the torn change, sectors below this one were written.
        let torn_at = dirty.get(prefix_len).and_then(|dirty| tear(&dirty.change, rng));
        for (sector, changes) in &sectors {
            let versions = match style {
                CrashStyle::Everything => changes.len(),
                CrashStyle::Nothing | CrashStyle::LengthOnly => 0,
                CrashStyle::Prefix => {
                    let whole = changes.iter().filter(|number| **number < prefix_len).count();
                    let torn = changes.contains(&prefix_len) && torn_at.is_some_and(|at| *sector < at);
                    whole + usize::from(torn)
                }
                CrashStyle::Most if rng.chance(900_000) => changes.len(),
                CrashStyle::Most | CrashStyle::Any => rng.index(changes.len() + 1),
            };
            for number in &changes[..versions] {
                write_sector(&mut image, &dirty[*number].change, *sector);
            }
        }
        let lengths =
            |number: usize| if number == 0 { self.durable.len() } else { dirty[number - 1].len_after };
        image.set_len(match style {
            CrashStyle::Everything | CrashStyle::LengthOnly => lengths(dirty.len()),
            CrashStyle::Nothing => lengths(0),
            CrashStyle::Prefix => lengths(prefix_len + usize::from(torn_at.is_some() && rng.chance(500_000))),
            CrashStyle::Most | CrashStyle::Any => lengths(rng.index(dirty.len() + 1)),
        });
        image
    }
}

/// Which changes touch each sector, in order.
fn by_sector(dirty: &[Dirty]) -> BTreeMap<u64, Vec<usize>> {
    let mut sectors: BTreeMap<u64, Vec<usize>> = BTreeMap::new();
    for (number, dirty) in dirty.iter().enumerate() {
        let (from, to) = range(&dirty.change);
        for sector in from / SECTOR_BYTES..to.div_ceil(SECTOR_BYTES) {
            sectors.entry(sector).or_default().push(number);
        }
    }
    sectors
}

/// The byte range that a change writes or truncates.
fn range(change: &Change) -> (u64, u64) {
    match change {
        Change::Write { offset, .. } => (*offset, offset + change.bytes()),
        Change::SetLen { before, after } => (*after, *before.max(after)),
    }
}

/// Picks the sector at which a change is torn: only earlier sectors are written.
fn tear(change: &Change, rng: &mut Stream) -> Option<u64> {
    let (from, to) = range(change);
    let (from, to) = (from / SECTOR_BYTES, to.div_ceil(SECTOR_BYTES));
    if from < to { Some(rng.between(from, to)) } else { None }
}

/// Applies the part of a change that lies within one sector.
fn write_sector(image: &mut super::image::Image, change: &Change, sector: u64) {
    let (start, end) = (sector * SECTOR_BYTES, (sector + 1) * SECTOR_BYTES);
    match change {
        Change::Write { offset, parts } => {
            let mut at = *offset;
            for part in parts {
                let (from, to) = (at.max(start), (at + part.len() as u64).min(end));
                if from < to {
                    image.write(from, &part[(from - at) as usize..(to - at) as usize]);
                }
                at += part.len() as u64;
            }
        }
        Change::SetLen { before, after } => {
            let (from, to) = (start.max(*after), end.min(*before));
            if from < to {
                image.write(from, &[0; SECTOR_BYTES as usize][..(to - from) as usize]);
            }
        }
    }
}

impl DirNode {
    /// Discards a random subset of the unsynced name changes. Changes to unrelated names may be reordered. A
    /// change that depends on a discarded one is also discarded, because the file system's journal keeps
    /// their order.
    pub(super) fn crash(&mut self, rng: &mut Stream) {
        let pending = std::mem::take(&mut self.pending);
        let style = CrashStyle::draw(rng);
        let prefix_len = rng.index(pending.len() + 1);
        let mut undone = BTreeSet::new();
        for (number, pending) in pending.iter().enumerate() {
            let kept = match style {
                CrashStyle::Everything => true,
                CrashStyle::Nothing => false,
                CrashStyle::Prefix | CrashStyle::LengthOnly => number < prefix_len,
                CrashStyle::Most => rng.chance(900_000),
                CrashStyle::Any => rng.chance(500_000),
            };
            let names = pending.change.names();
            if kept && !names.iter().any(|name| undone.contains(*name)) {
                apply(&mut self.durable, &pending.change);
            } else {
                undone.extend(names);
            }
        }
        self.live = self.durable.clone();
    }
}

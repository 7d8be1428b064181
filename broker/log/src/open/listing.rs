//! Classifies the files in the directory of a log that is being opened.

use super::{FoundSegment, OpenError};
use crate::names::{self, FileName, segment_file};
use crate::recovery::index_mark::IndexMark;
use crate::{corruption, epochs, journal, segment_list, swap, tiered};
use model::Offset;
use runtime::{Disk, Entry, EntryKind};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The files in a partition's directory.
pub(super) struct DirListing {
    /// The segments, in offset order.
    pub(super) segments: Vec<FoundSegment>,
    /// The offsets of the producer snapshots.
    pub(super) snapshots: BTreeSet<Offset>,
    /// Base offsets of the transaction index files.
    pub(super) transaction_indexes: Vec<Offset>,
    /// The offset of a pending reset, which must be completed first. There is at most one.
    pub(super) reset_markers: Vec<Offset>,
    /// Whether the leader epoch checkpoint exists.
    pub(super) has_epochs: bool,
    /// Whether the segment list exists.
    pub(super) has_list: bool,
    /// Whether an earlier start left a corruption marker.
    pub(super) is_corrupt: bool,
    pub(super) has_remote_marker: bool,
    /// Whether the log may have a remote prefix.
    pub(super) is_tiered: bool,
    pub(super) journal_tokens: Vec<u64>,
    pub(super) index_marks: Vec<IndexMark>,
}

/// Classifies the directory's entries, and removes files left by interrupted operations.
pub(super) async fn list_files<D: Disk>(
    disk: &D,
    dir: &Path,
    mut entries: Vec<Entry>,
) -> Result<DirListing, OpenError> {
    let (mut reset_markers, mut has_epochs, mut is_corrupt) = (Vec::new(), false, false);
    let (mut logs, mut journal_tokens, mut index_marks) = (BTreeMap::new(), Vec::new(), Vec::new());
    let (mut offset_indexes, mut time_indexes) = (BTreeMap::new(), BTreeMap::new());
    let (mut snapshots, mut transaction_indexes) = (BTreeSet::new(), Vec::new());
    if swap::recover(disk, dir, &entries).await? {
        entries = disk.list(dir).await?;
    }
    let has_list = entries.iter().any(|entry| entry.name == segment_list::FILE);
    let has_remote_marker = entries.iter().any(|entry| entry.name == tiered::MARKER);
    for entry in entries {
        let EntryKind::File { len } = entry.kind else { continue };
        match FileName::parse(&entry.name) {
            FileName::Log(base) => drop(logs.insert(base, len)),
            FileName::OffsetIndex(base) => drop(offset_indexes.insert(base, len)),
            FileName::TimeIndex(base) => drop(time_indexes.insert(base, len)),
            FileName::Producers(end) => drop(snapshots.insert(end)),
            FileName::ResetMarker(at) => reset_markers.push(at),
            FileName::Leftover => match IndexMark::parse(&entry.name) {
                Some(mark) => index_marks.push(mark),
                None => disk.remove_file(&dir.join(entry.name)).await?,
            },
            FileName::Other => {
                if entry.name.ends_with(names::TRANSACTION_INDEX) {
                    transaction_indexes.extend(names::first_offset(&entry.name));
                }
                journal_tokens.extend(journal::parse_token(&entry.name));
                has_epochs |= entry.name == epochs::FILE;
                is_corrupt |= entry.name == corruption::FILE;
            }
        }
    }
    for (suffix, indexes) in [(names::OFFSET_INDEX, &offset_indexes), (names::TIME_INDEX, &time_indexes)] {
        for base in indexes.keys().filter(|base| !logs.contains_key(base)) {
            disk.remove_file(&segment_file(dir, *base, suffix)).await?;
        }
    }
    let listed = logs.into_iter().map(|(base, size)| FoundSegment {
        size,
        offset_index: offset_indexes.remove(&base),
        time_index: time_indexes.remove(&base),
        ..FoundSegment::empty(base)
    });
    Ok(DirListing {
        segments: listed.collect(),
        snapshots,
        transaction_indexes,
        reset_markers,
        has_epochs,
        has_list,
        is_corrupt,
        has_remote_marker,
        is_tiered: has_remote_marker,
        journal_tokens,
        index_marks,
    })
}

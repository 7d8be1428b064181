//! Describes the journal of a stopped broker for an operator. It verifies every checksum and changes nothing.

use super::format::{self, FileId};
use super::integrity::Location;
use super::{frames, manifest};
use crate::PartitionName;
use model::Offset;
use runtime::{Disk, DiskError, EntryKind, OpenMode};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// The journal of a log directory.
#[derive(Debug, Default)]
pub struct JournalReport {
    /// The files, oldest first.
    pub files: Vec<JournalFileReport>,
    /// The location of the last fsynced frames that are missing, or whose entries are invalid in both copies.
    /// They may have had records of any log.
    pub lost_frames: Option<String>,
}

/// One journal file.
#[derive(Debug)]
pub struct JournalFileReport {
    /// Its name in the log directory.
    pub path: PathBuf,
    /// The frames whose entries are known.
    pub frames: Vec<JournalFrameReport>,
}

/// One frame.
#[derive(Debug)]
pub struct JournalFrameReport {
    /// Its bytes in the file.
    pub range: Range<u64>,
    /// Whether its own entries are corrupt, so that these come from their copy.
    pub is_restored: bool,
    /// Its entries that have batches.
    pub entries: Vec<JournalEntryReport>,
}

/// Consecutive batches of one log.
#[derive(Debug)]
pub struct JournalEntryReport {
    /// The partition that has the entry's token. `None` if the entry no longer applies to any log.
    pub partition: Option<PartitionName>,
    /// The log end offsets before and after the batches.
    pub offsets: Range<Offset>,
    /// The batches' bytes in the file.
    pub range: Range<u64>,
    /// Whether they match their checksum.
    pub is_valid: bool,
    /// Whether they are known to have been fsynced. Other invalid batches are a torn write.
    pub was_fsynced: bool,
}

/// Reads the journal of the log directory `disk`.
pub async fn inspect_journal<D: Disk>(disk: &D) -> Result<JournalReport, DiskError> {
    let listing = disk.list(Path::new("")).await?;
    let files: Vec<FileId> = listing.iter().filter_map(|entry| FileId::parse(&entry.name)).collect();
    let names = Vec::from_iter(listing.iter().map(|entry| entry.name.clone()));
    let manifests = manifest::read_all(disk, names.iter()).await?;
    let (found, integrity) = frames::read(disk, &files, &manifests).await?;
    let mut owners = BTreeMap::new();
    let dirs = listing.iter().filter(|entry| entry.kind == EntryKind::Dir && !files.is_empty());
    for name in Vec::from_iter(dirs.filter_map(|entry| PartitionName::from_dir(&entry.name))) {
        for file in crate::repair::list_readable(disk, &name.dir()).await?.unwrap_or_default() {
            owners.extend(
                format::parse_token(&file.name).map(|it| (format::key(&name.dir(), it), name.clone())),
            );
        }
    }
    let mut report =
        JournalReport { files: Vec::new(), lost_frames: integrity.last_lost.map(|at| at.to_string()) };
    for (id, of_file) in found {
        let file = disk.open(&id.path(), OpenMode::Read).await?;
        let mut frames = Vec::new();
        for (start, frame) in of_file.frames {
            let mut entries = Vec::new();
            for (position, entry) in format::positions(start, &frame.entries) {
                if entry.len > 0 && entry.is_of_log() {
                    entries.push(JournalEntryReport {
                        partition: owners.get(&entry.key).cloned(),
                        offsets: entry.from..entry.to,
                        range: position..position + u64::from(entry.len),
                        is_valid: frames::or_unreadable(frames::read_data(&file, position, entry).await)?
                            .is_some(),
                        was_fsynced: integrity.was_fsynced(Location { file: id.number, position }),
                    });
                }
            }
            let range = start..start + format::frame_len(&frame.entries);
            frames.push(JournalFrameReport { range, is_restored: frame.is_restored, entries });
        }
        report.files.push(JournalFileReport { path: id.path(), frames });
    }
    Ok(report)
}

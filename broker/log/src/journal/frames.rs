//! Finds the frames in the journal files, and reads their entries but not their batches.
//!
//! The search skips an invalid frame and continues at the next block, so one corrupt frame does not hide the
//! later ones. It then takes the skipped frame's entries from their copy, in the next frame or the manifest.
//! An unreadable block is an error unless it is part of a frame whose entries are known.

use super::format::{self, BLOCK, Entry, FileId, FrameCopy};
use super::integrity::Integrity;
use super::manifest::Manifest;
use bytes::Bytes;
use model::limits::limits;
use records::batch::crc32c;
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::collections::{BTreeMap, btree_map};
use std::ops::Range;

/// A frame whose entries are known.
pub(super) struct Frame {
    pub(super) entries: Vec<Entry>,
    /// Whether the frame's own entries are invalid, so that these come from the copy.
    pub(super) is_restored: bool,
}

/// The frames of one file.
#[derive(Default)]
pub(super) struct FileFrames {
    /// The frames by position.
    pub(super) frames: BTreeMap<u64, Frame>,
    /// The end of the last frame of which a copy was read. A frame is copied only after its fsync.
    copied_end: Option<u64>,
}

/// Reads the frames of `files`, and returns them with what they and the `manifests` prove.
pub(super) async fn read<D: Disk>(
    disk: &D,
    files: &[FileId],
    manifests: &BTreeMap<u64, Manifest>,
) -> Result<(BTreeMap<FileId, FileFrames>, Integrity), DiskError> {
    let mut copies: Vec<FrameCopy> = manifests.values().filter_map(|it| it.last_frame.clone()).collect();
    let (mut found, mut unreadable) = (BTreeMap::new(), Vec::new());
    for id in files {
        let file = disk.open(&id.path(), OpenMode::Read).await?;
        let frames = search(&file, *id, &mut unreadable).await?;
        let mut previous_end = None;
        for (position, frame) in &frames {
            if previous_end.replace(position + format::frame_len(&frame.entries)) != Some(*position) {
                copies.extend(read_copy(&file, *position, &frame.entries).await?);
            }
        }
        found.insert(*id, FileFrames { frames, copied_end: None });
    }
    while let Some(FrameCopy { file: id, position, entries }) = copies.pop() {
        let Some(FileFrames { frames, copied_end }) = found.get_mut(&id) else { continue };
        *copied_end = (*copied_end).max(Some(position + format::frame_len(&entries)));
        if let btree_map::Entry::Vacant(slot) = frames.entry(position) {
            let file = disk.open(&id.path(), OpenMode::Read).await?;
            copies.extend(read_copy(&file, position, &entries).await?);
            slot.insert(Frame { entries, is_restored: true });
        }
    }
    for (id, position, error) in unreadable {
        let frame = found[&id].frames.range(..=position).next_back();
        if frame.is_none_or(|(start, frame)| start + format::frame_len(&frame.entries) <= position) {
            return Err(error);
        }
    }
    let ranges = found.iter().map(|(id, FileFrames { frames, copied_end })| {
        let ranges = frames.iter().map(|(at, frame)| *at..at + format::frame_len(&frame.entries));
        let is_last = |end: &u64| frames.range(end..).next().is_none();
        (id.number, ranges.chain(copied_end.filter(is_last).map(|end| end..end)).collect())
    });
    let integrity = Integrity::of(&ranges.collect(), manifests);
    Ok((found, integrity))
}

/// Adds the blocks that it skips after a read error to `unreadable`.
async fn search(
    file: &impl File,
    id: FileId,
    unreadable: &mut Vec<(FileId, u64, DiskError)>,
) -> Result<BTreeMap<u64, Frame>, DiskError> {
    let size = file.len().await?;
    let (mut position, mut buffer, mut may_reread) = (0, Bytes::new(), true);
    let mut frames = BTreeMap::new();
    while position < size {
        let entries = match read_table(file, position..size, &mut buffer).await {
            Err(error) if error.kind == DiskErrorKind::Unreadable => {
                unreadable.extend((!may_reread).then_some((id, position, error)));
                None
            }
            table => format::decode((id.salt, position), &table?),
        };
        // A read can return wrong bytes once, so the first of a run of invalid blocks is read twice.
        if std::mem::replace(&mut may_reread, entries.is_some()) && entries.is_none() {
            buffer = Bytes::new();
            continue;
        }
        let step = entries.as_deref().map_or(BLOCK, format::frame_len);
        frames.extend(entries.map(|entries| (position, Frame { entries, is_restored: false })));
        position += step;
        buffer = buffer.slice(buffer.len().min(step as usize)..);
    }
    Ok(frames)
}

/// The bytes that would be the header and the entries of a frame at the start of `rest`. `buffer` has the
/// bytes from there on that have been read.
async fn read_table(file: &impl File, rest: Range<u64>, buffer: &mut Bytes) -> Result<Bytes, DiskError> {
    if buffer.len() < format::HEADER_LEN {
        *buffer = match file.read_at(rest.start, limits().journal_search_bytes).await {
            Err(error) if error.kind == DiskErrorKind::Unreadable => {
                file.read_at(rest.start, BLOCK as usize).await?
            }
            bytes => bytes?,
        };
    }
    match format::table_len(buffer).filter(|len| rest.start + len <= rest.end) {
        Some(len) if len <= buffer.len() as u64 => Ok(buffer.slice(..len as usize)),
        Some(len) => file.read_at(rest.start, len as usize).await,
        None => Ok(Bytes::new()),
    }
}

/// The copy in the frame at `position`, if it has a valid one.
async fn read_copy(
    file: &impl File,
    position: u64,
    entries: &[Entry],
) -> Result<Option<FrameCopy>, DiskError> {
    let Some((at, entry)) = format::positions(position, entries).last().filter(|(_, it)| it.is_copy()) else {
        return Ok(None);
    };
    Ok(or_unreadable(read_data(file, at, entry).await)?.and_then(|bytes| FrameCopy::decode(&bytes)))
}

/// The data of an entry, or `None` if it is torn or corrupt.
pub(super) async fn read_data(file: &impl File, at: u64, entry: &Entry) -> Result<Option<Bytes>, DiskError> {
    // A read can return wrong bytes once.
    for _attempt in 0..2 {
        let bytes = file.read_at(at, entry.len as usize).await?;
        if bytes.len() == entry.len as usize && crc32c(&bytes) == entry.crc {
            return Ok(Some(bytes));
        }
    }
    Ok(None)
}

/// Treats unreadable data as corrupt.
pub(super) fn or_unreadable(data: Result<Option<Bytes>, DiskError>) -> Result<Option<Bytes>, DiskError> {
    match data {
        Err(error) if error.kind == DiskErrorKind::Unreadable => Ok(None),
        data => data,
    }
}

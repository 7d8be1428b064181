//! Finds the frames in the journal files, and reads their entries but not their batches.
//!
//! The search skips an invalid frame and continues at the next block, so one corrupt frame does not hide the
//! later ones. It then takes the skipped frame's entries from their copy, in a later frame or the manifest.
//! An unreadable block is an error unless it is part of a frame whose entries are known.

use super::format::{self, BLOCK, Entry, FileId, FrameCopy};
use super::integrity::{Coverage, Integrity};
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
    copied_end: u64,
}

/// Reads the frames of `files`, and returns them with what they and the `manifests` prove.
pub(super) async fn read<D: Disk>(
    disk: &D,
    files: &[FileId],
    manifests: &BTreeMap<u64, Manifest>,
) -> Result<(BTreeMap<FileId, FileFrames>, Integrity), DiskError> {
    let mut copies: Vec<FrameCopy> = manifests.values().flat_map(|it| it.last_frames.clone()).collect();
    let (mut found, mut unreadable) = (BTreeMap::new(), Vec::new());
    for id in files {
        let file = disk.open(&id.path(), OpenMode::Read).await?;
        let frames = search(&file, *id, &mut unreadable).await?;
        let (mut previous_end, mut gap_end) = (None, None);
        for (&position, Frame { entries, .. }) in &frames {
            if previous_end.replace(position + format::frame_len(entries)) != Some(position) {
                gap_end = Some(position);
            }
            // The first frame that began after the gap was durable has the last of its copies.
            if gap_end.is_some() {
                copies.extend(read_copies(&file, position, entries).await?);
                gap_end.take_if(|end| format::durable_before(position, entries) >= *end);
            }
        }
        found.insert(*id, FileFrames { frames, copied_end: 0 });
    }
    while let Some(copy) = copies.pop() {
        let Some(FileFrames { frames, copied_end }) = found.get_mut(&copy.file) else { continue };
        *copied_end = copy.end().max(*copied_end);
        if let btree_map::Entry::Vacant(slot) = frames.entry(copy.position) {
            let file = disk.open(&copy.file.path(), OpenMode::Read).await?;
            copies.extend(read_copies(&file, copy.position, &copy.entries).await?);
            slot.insert(Frame { entries: copy.entries, is_restored: true });
        }
    }
    for (id, position, error) in unreadable {
        let frame = found[&id].frames.range(..=position).next_back();
        if frame.is_none_or(|(start, frame)| start + format::frame_len(&frame.entries) <= position) {
            return Err(error);
        }
    }
    let coverage = found.iter().map(|(id, FileFrames { frames, copied_end })| {
        let ranges = frames.iter().map(|(at, frame)| *at..at + format::frame_len(&frame.entries));
        let durable = frames.iter().map(|(at, frame)| format::durable_before(*at, &frame.entries));
        (id.number, Coverage { frames: ranges.collect(), fsynced: durable.fold(*copied_end, u64::max) })
    });
    let integrity = Integrity::of(&coverage.collect(), manifests);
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

/// The valid copies in the frame at `position`.
async fn read_copies(
    file: &impl File,
    position: u64,
    entries: &[Entry],
) -> Result<Vec<FrameCopy>, DiskError> {
    let mut copies = Vec::new();
    for (at, entry) in Vec::from_iter(format::positions(position, entries).filter(|(_, it)| it.is_copy())) {
        copies.extend(or_unreadable(read_data(file, at, entry).await)?.and_then(|it| FrameCopy::decode(&it)));
    }
    Ok(copies)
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

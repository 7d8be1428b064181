//! The simulator's independent parser for the cluster metadata in a data directory: the log, snapshots and
//! `quorum-state`.

use super::data_dir::Files;
use crate::checkers::{Batch, Metadata, Snapshot};
use bytes::Bytes;
use model::{LeaderEpoch, Offset};
use records::batch::{BatchHeader, split};
use records::metadata::MetadataRecord;
use records::snapshot::{Part, Reader, metadata};
use std::ops::Range;

/// Name prefix of the metadata log's directories.
pub const DIR: &str = "__cluster_metadata-";

/// Reads the metadata in `dir`. Its log begins at `start`, and `located` lists each batch with its segment
/// path and position.
pub(crate) fn read(files: &Files, dir: &str, start: Offset, located: Vec<(Batch, String, u64)>) -> Metadata {
    let mut read = Metadata { epoch: epoch(files, dir), start, ..Metadata::default() };
    for (batch, path, position) in located {
        let bytes = files.get(&path).map_or(Bytes::new(), |bytes| bytes.slice(position as usize..));
        read.records.push(records_of(bytes));
        read.batches.push(batch);
    }
    let in_dir = |path: &str| path.strip_prefix(dir)?.strip_prefix('/').map(str::to_string);
    for (path, bytes) in files {
        let Some((end, epoch)) = in_dir(path).and_then(|name| snapshot_id(&name)) else { continue };
        // The snapshot at offset 0 has what a dynamic quorum was formatted with, and is not an image.
        if end > Offset::ZERO
            && let Ok(records) = snapshot(bytes)
        {
            read.snapshots.push(Snapshot { end, epoch, records });
        }
    }
    read.snapshots.sort_by_key(|snapshot| (snapshot.end, snapshot.epoch));
    read
}

/// The records at these offsets in the segments of a metadata log, ascending.
pub fn records_at(segments: &Files, offsets: Range<Offset>) -> Vec<(Offset, MetadataRecord)> {
    let mut found = Vec::new();
    for batch in segments.values().flat_map(|bytes| split(bytes.clone()).map_while(Result::ok)) {
        if let Ok(header) = BatchHeader::parse(&batch)
            && offsets.contains(&header.base_offset)
        {
            found.extend((header.base_offset.0..).map(Offset).zip(records_of(batch)));
        }
    }
    found
}

/// The records of a snapshot file, or an error if it is incomplete.
pub(crate) fn snapshot(bytes: &Bytes) -> Result<Vec<MetadataRecord>, String> {
    let mut reader = Reader::new();
    let mut records = Vec::new();
    for batch in split(bytes.clone()) {
        let batch = batch.map_err(|error| error.to_string())?;
        if let Part::Data(batch) = reader.read(&batch).map_err(|error| error.to_string())? {
            records.extend(metadata(&batch).map_err(|error| error.to_string())?);
        }
    }
    reader.finish().map_err(|error| error.to_string())?;
    Ok(records)
}

/// Parses a snapshot's file name into its end offset and epoch.
pub(crate) fn snapshot_id(name: &str) -> Option<(Offset, LeaderEpoch)> {
    let (end, epoch) = name.strip_suffix(".checkpoint")?.split_once('-')?;
    Some((Offset(end.parse().ok()?), LeaderEpoch(epoch.parse().ok()?)))
}

/// The records of the batch that these bytes begin with.
fn records_of(bytes: Bytes) -> Vec<MetadataRecord> {
    let header = BatchHeader::parse(&bytes).expect("the batch was already parsed by the replay");
    if header.is_control() {
        return Vec::new();
    }
    metadata(&bytes.slice(..header.total_len())).unwrap_or_default()
}

fn epoch(files: &Files, dir: &str) -> Option<LeaderEpoch> {
    let text = files.get(&format!("{dir}/quorum-state"))?;
    let state: serde_json::Value = serde_json::from_slice(text).ok()?;
    Some(LeaderEpoch(i32::try_from(state.get("leaderEpoch")?.as_i64()?).ok()?))
}

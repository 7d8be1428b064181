//! The simulator's independent parser for producer snapshots (Kafka's `ProducerSnapshot`, version 1). Checks
//! a snapshot against the batches below its offset.
//!
//! Every producer with a batch below that offset must have an entry for its last batch, unless it may have
//! expired. Every entry that refers to an offset still in the log must match a batch. A transaction marker
//! sets the epoch, and a new epoch has no last batch.

use records::batch::{BatchHeader, crc32c};
use std::collections::BTreeMap;

/// The default `producer.id.expiration.ms`, which no scenario lowers.
pub const EXPIRATION_MS: i64 = 86_400_000;
const ENTRIES_AT: usize = 10;
const ENTRY_LEN: usize = 46;

/// The producer state that a batch or a snapshot entry records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ProducerEntry {
    id: i64,
    epoch: i16,
    last_sequence: i32,
    last_offset: i64,
}

/// A batch's producer state, and whether the batch is old enough for its producer to expire.
pub(crate) type ProducerBatch = (ProducerEntry, bool);

/// The last offset of a marker, and of one that compaction has emptied.
const MARKER: i64 = -1;
const EMPTY_MARKER: i64 = -2;

/// The producer state of a batch or a marker; `None` if it has no producer ID.
pub(crate) fn signature(header: &BatchHeader) -> Option<ProducerEntry> {
    (header.producer_id.0 >= 0).then(|| ProducerEntry {
        id: header.producer_id.0,
        epoch: header.producer_epoch,
        last_sequence: header.last_sequence(),
        last_offset: match (header.is_control(), header.record_count) {
            (false, _) => header.last_offset().0,
            (true, 0) => EMPTY_MARKER,
            (true, _) => MARKER,
        },
    })
}

const INVALID_SNAPSHOT: &str = "invalid producer snapshot";

/// Describes the first producer whose entry does not match its last batch in `below`.
pub(crate) fn check_last_batches(bytes: &[u8], below: &[ProducerBatch]) -> Option<String> {
    let Some(entries) = entries(bytes) else { return Some(INVALID_SNAPSHOT.to_owned()) };
    let in_snapshot: BTreeMap<_, _> = entries.iter().map(|entry| (entry.id, *entry)).collect();
    let mut in_log: BTreeMap<i64, ProducerBatch> = BTreeMap::new();
    for (batch, is_old) in below {
        let before =
            in_log.remove(&batch.id).filter(|(before, was_old)| before.epoch == batch.epoch && !was_old);
        match (batch.last_offset, before) {
            // A replay ignores it, so the entry depends on whether the log was replayed since the compaction.
            (EMPTY_MARKER, _) => None,
            (MARKER, Some((before, _))) => in_log.insert(batch.id, (before, *is_old)),
            _ => in_log.insert(batch.id, (*batch, *is_old)),
        };
    }
    let matches = |entry: &ProducerEntry, last: &ProducerEntry| match last.last_offset {
        MARKER => entry.epoch == last.epoch,
        _ => entry == last,
    };
    let mismatch = in_log
        .iter()
        .find(|(id, (last, is_old))| in_snapshot.get(id).map_or(!is_old, |entry| !matches(entry, last)));
    mismatch.map(|(id, (signature, _))| {
        format!(
            "the entry of producer {id} is {:?}, but its last batch is {signature:?}",
            in_snapshot.get(id)
        )
    })
}

/// Describes the first inconsistency in a snapshot. `first` is the first offset on disk, and `below` has the
/// producer state of each batch below the snapshot's offset, in order.
pub(crate) fn check_snapshot(bytes: &[u8], first: i64, below: &[ProducerBatch]) -> Option<String> {
    let Some(entries) = entries(bytes) else { return Some(INVALID_SNAPSHOT.to_owned()) };
    if let Some(why) = check_last_batches(bytes, below) {
        return Some(why);
    }
    let unmatched = |entry: &&ProducerEntry| {
        entry.last_offset >= first && !below.iter().any(|(batch, _)| batch == *entry)
    };
    entries.iter().find(unmatched).map(|entry| format!("no batch matches entry {entry:?}"))
}

/// The first offset of each producer's open transaction in a valid snapshot, or -1.
pub(crate) fn open_transactions(bytes: &[u8]) -> BTreeMap<i64, i64> {
    let entries = bytes.get(ENTRIES_AT..).unwrap_or_default().chunks_exact(ENTRY_LEN);
    entries.map(|entry| (i64::from_be_bytes(field(entry, 0)), i64::from_be_bytes(field(entry, 38)))).collect()
}

fn entries(bytes: &[u8]) -> Option<Vec<ProducerEntry>> {
    let entries = bytes.get(ENTRIES_AT..)?;
    let version = i16::from_be_bytes(field(bytes, 0));
    let crc = u32::from_be_bytes(field(bytes, 2));
    let count = i32::from_be_bytes(field(bytes, 6));
    let whole = version == 1
        && crc == crc32c(&bytes[6..])
        && entries.len() == usize::try_from(count).ok()? * ENTRY_LEN;
    let entry = |entry: &[u8]| ProducerEntry {
        id: i64::from_be_bytes(field(entry, 0)),
        epoch: i16::from_be_bytes(field(entry, 8)),
        last_sequence: i32::from_be_bytes(field(entry, 10)),
        last_offset: i64::from_be_bytes(field(entry, 14)),
    };
    whole.then(|| entries.chunks_exact(ENTRY_LEN).map(entry).collect())
}

fn field<const N: usize>(bytes: &[u8], at: usize) -> [u8; N] {
    bytes[at..at + N].try_into().expect("as many bytes as a field has")
}

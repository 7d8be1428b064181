//! The simulator's independent parser for producer snapshots (Kafka's `ProducerSnapshot`, version 1). Checks
//! a snapshot against the batches below its offset.
//!
//! Every producer with a batch below that offset must have an entry for its last batch. Every entry that
//! refers to an offset still in the log must match a batch. No run is long enough for a producer ID to
//! expire.

use records::batch::{BatchHeader, crc32c};
use std::collections::BTreeMap;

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

/// The producer state of a batch; `None` unless it is a data batch from an idempotent producer.
pub(crate) fn signature(header: &BatchHeader) -> Option<ProducerEntry> {
    (header.producer_id.0 >= 0 && !header.is_control()).then(|| ProducerEntry {
        id: header.producer_id.0,
        epoch: header.producer_epoch,
        last_sequence: header.last_sequence(),
        last_offset: header.last_offset().0,
    })
}

const INVALID_SNAPSHOT: &str = "invalid producer snapshot";

/// Describes the first producer whose entry does not match its last batch in `below`.
pub(crate) fn check_last_batches(bytes: &[u8], below: &[ProducerEntry]) -> Option<String> {
    let Some(entries) = entries(bytes) else { return Some(INVALID_SNAPSHOT.to_owned()) };
    let last = |of: &[ProducerEntry]| of.iter().map(|one| (one.id, *one)).collect::<BTreeMap<_, _>>();
    let (in_snapshot, in_log) = (last(&entries), last(below));
    let mismatch = in_log.iter().find(|(id, signature)| in_snapshot.get(id) != Some(signature));
    mismatch.map(|(id, signature)| {
        format!(
            "the entry of producer {id} is {:?}, but its last batch is {signature:?}",
            in_snapshot.get(id)
        )
    })
}

/// Describes the first inconsistency in a snapshot. `first` is the first offset on disk, and `below` has the
/// producer state of each batch below the snapshot's offset, in order.
pub(crate) fn check_snapshot(bytes: &[u8], first: i64, below: &[ProducerEntry]) -> Option<String> {
    let Some(entries) = entries(bytes) else { return Some(INVALID_SNAPSHOT.to_owned()) };
    if let Some(why) = check_last_batches(bytes, below) {
        return Some(why);
    }
    let unmatched = |entry: &&ProducerEntry| entry.last_offset >= first && !below.contains(entry);
    entries.iter().find(unmatched).map(|entry| format!("no batch matches entry {entry:?}"))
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

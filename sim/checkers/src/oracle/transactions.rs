//! The simulator's independent parser for `.txnindex` files. It checks them, and the open transactions in
//! producer snapshots, against the batches of a log.

use bytes::Bytes;
use records::batch::{self, BatchHeader};
use std::collections::BTreeMap;

/// Bytes of an index entry: the version (int16), the producer ID, the first offset, the marker's offset and
/// the last stable offset.
const ENTRY_LEN: usize = 34;
pub(super) const ABORT_KEY: [u8; 4] = [0, 0, 0, 0];

/// The transactions that have records in a log.
pub(super) struct Transactions {
    all: Vec<Transaction>,
    /// The offset of each marker, and whether it aborts. Its transaction may have no records left.
    markers: BTreeMap<i64, bool>,
    /// The first offset on disk. A transaction may have begun below it.
    first: i64,
}

struct Transaction {
    producer: i64,
    first: i64,
    /// The offset of its marker; `i64::MAX` if it is open.
    marker: i64,
}

impl Transactions {
    /// Reads the segments of a log that starts at offset `first`, up to the first invalid batch.
    pub(super) fn read<'a>(first: i64, segments: impl Iterator<Item = &'a Bytes>) -> Transactions {
        let (mut all, mut markers, mut open) = (Vec::new(), BTreeMap::new(), BTreeMap::new());
        for bytes in segments.flat_map(|segment| batch::split(segment.clone())).map_while(Result::ok) {
            let Ok(header) = BatchHeader::parse(&bytes) else { break };
            let (producer, base) = (header.producer_id.0, header.base_offset.0);
            if !header.is_transactional() || header.record_count == 0 {
                continue;
            }
            if header.is_control() {
                let key = batch::records(&bytes).next().and_then(|record| record.ok()?.key);
                markers.insert(base, key.is_some_and(|key| key[..] == ABORT_KEY));
                all.extend(open.remove(&producer).map(|first| Transaction { producer, first, marker: base }));
            } else {
                open.entry(producer).or_insert(base);
            }
        }
        all.extend(open.into_iter().map(|(producer, first)| Transaction {
            producer,
            first,
            marker: i64::MAX,
        }));
        Transactions { all, markers, first }
    }

    /// Describes the first inconsistency in the index of the segment with the offsets `from..below`.
    pub(super) fn check_index(&self, from: i64, below: i64, bytes: &[u8]) -> Option<String> {
        if !bytes.len().is_multiple_of(ENTRY_LEN) {
            return Some(format!(
                "length {} is not a multiple of the {ENTRY_LEN}-byte entry size",
                bytes.len()
            ));
        }
        let mut entries = BTreeMap::new();
        for entry in bytes.chunks_exact(ENTRY_LEN) {
            let [producer, first, marker, stable] =
                [2, 10, 18, 26].map(|at| i64::from_be_bytes(entry[at..at + 8].try_into().expect("8 bytes")));
            if !(from..below).contains(&marker) || self.markers.get(&marker) != Some(&true) {
                return Some(format!("this segment has no abort marker at offset {marker}"));
            }
            // A fetch stops its search at the first entry whose last stable offset is beyond its records.
            if let Some(open) = self.open_at(marker + 1).find(|open| open.first < stable) {
                return Some(format!(
                    "the abort at offset {marker} has last stable offset {stable}, but a transaction is open \
                     at {}",
                    open.first
                ));
            }
            entries.insert(marker, (producer, first));
        }
        let mut in_segment = self.all.iter().filter(|it| (from..below).contains(&it.marker));
        in_segment.find_map(|Transaction { producer, first, marker }| {
            let is_listed =
                entries.get(marker).is_some_and(|entry| entry.0 == *producer && entry.1 <= *first);
            (self.markers[marker] && !is_listed)
                .then(|| format!("the aborted transaction from offset {first} to {marker} is not listed"))
        })
    }

    /// Describes the first producer whose open transaction is wrong in a snapshot at offset `at`. `firsts`
    /// has the first offset of each producer's open transaction in the snapshot, or -1.
    pub(super) fn check_snapshot(&self, at: i64, firsts: &BTreeMap<i64, i64>) -> Option<String> {
        if self.all.is_empty() || at < self.first {
            return None;
        }
        let open: BTreeMap<i64, i64> = self.open_at(at).map(|open| (open.producer, open.first)).collect();
        firsts.iter().find_map(|(producer, found)| {
            let expected = open.get(producer).copied().unwrap_or(-1);
            (*found != expected && !(0..self.first).contains(found)).then(|| {
                format!("the open transaction of producer {producer} begins at {found} instead of {expected}")
            })
        })
    }

    /// The transactions that are open when the log ends at `end`.
    fn open_at(&self, end: i64) -> impl Iterator<Item = &Transaction> {
        self.all.iter().filter(move |transaction| transaction.first < end && transaction.marker >= end)
    }
}

/// The offset of the marker in the last entry of an index.
pub(super) fn last_marker(index: &[u8]) -> Option<i64> {
    Some(i64::from_be_bytes(*index.chunks_exact(ENTRY_LEN).next_back()?[18..].first_chunk()?))
}

#[cfg(test)]
#[path = "transactions_test.rs"]
mod tests;

//! The indexes that are stored with a remote segment, in the formats of Kafka's local files.

use bytes::{Buf, BufMut};
use model::{EpochStart, LeaderEpoch, Offset, ProducerId, Timestamp};
use std::fmt::Write;

const OFFSET_ENTRY_LEN: usize = 8;
const TIME_ENTRY_LEN: usize = 12;
const ABORT_LEN: usize = 34;

/// Kafka's indexes of a remote segment, in their order in one object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum IndexKind {
    Offset,
    Timestamp,
    /// The producers' state at the segment's end.
    ProducerSnapshot,
    /// The log's leader epochs up to the segment's end.
    LeaderEpoch,
    /// The transactions whose abort markers are in the segment.
    Transaction,
}

impl IndexKind {
    pub const ALL: [IndexKind; 5] = [
        IndexKind::Offset,
        IndexKind::Timestamp,
        IndexKind::ProducerSnapshot,
        IndexKind::LeaderEpoch,
        IndexKind::Transaction,
    ];
}

/// An entry of a transaction index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Abort {
    pub producer: ProducerId,
    pub first: Offset,
    pub marker: Offset,
    /// No transaction that ends later starts below this offset.
    pub last_stable: Offset,
}

/// The last entry at or below `offset` of the offset index of a segment: an offset, and the position of a
/// batch that starts at or below it.
pub fn index_entry_below(index: &[u8], base: Offset, offset: Offset) -> Option<(Offset, u32)> {
    let decode = |entry: &[u8; OFFSET_ENTRY_LEN]| {
        let mut entry = &entry[..];
        (Offset(base.0.saturating_add(entry.get_u32().into())), entry.get_u32())
    };
    let entries = index.as_chunks().0;
    entries[..entries.partition_point(|entry| decode(entry).0 <= offset)].last().map(decode)
}

/// An offset of the segment below which every record is older than `timestamp`.
pub fn time_entry_below(index: &[u8], base: Offset, timestamp: Timestamp) -> Offset {
    let decode = |entry: &[u8; TIME_ENTRY_LEN]| {
        let mut entry = &entry[..];
        (Timestamp(entry.get_i64()), Offset(base.0.saturating_add(entry.get_u32().into())))
    };
    let entries = index.as_chunks().0;
    entries[..entries.partition_point(|entry| decode(entry).0 < timestamp)]
        .last()
        .map_or(base, |it| decode(it).1)
}

pub(crate) fn encode_aborts(aborts: &[Abort]) -> Vec<u8> {
    let mut index = Vec::with_capacity(aborts.len() * ABORT_LEN);
    for Abort { producer, first, marker, last_stable } in aborts {
        index.put_i16(0);
        [producer.0, first.0, marker.0, last_stable.0].into_iter().for_each(|field| index.put_i64(field));
    }
    index
}

/// `None` if the index is malformed.
pub fn decode_aborts(index: &[u8]) -> Option<Vec<Abort>> {
    let (entries, []) = index.as_chunks::<ABORT_LEN>() else { return None };
    let decode = |entry: &[u8; ABORT_LEN]| {
        let mut entry = &entry[..];
        let (version, producer) = (entry.get_i16(), ProducerId(entry.get_i64()));
        let [first, marker, last_stable] = std::array::from_fn(|_| Offset(entry.get_i64()));
        (version == 0 && first <= marker).then_some(Abort { producer, first, marker, last_stable })
    };
    entries
        .iter()
        .map(decode)
        .collect::<Option<Vec<Abort>>>()
        .filter(|all| all.is_sorted_by_key(|it| it.marker))
}

pub(crate) fn encode_epochs(epochs: &[EpochStart]) -> Vec<u8> {
    let mut text = format!("0\n{}\n", epochs.len());
    epochs
        .iter()
        .for_each(|it| writeln!(text, "{} {}", it.epoch.0, it.start.0).expect("writing to a string"));
    text.into_bytes()
}

/// `None` if the index is malformed.
pub fn decode_epochs(index: &[u8]) -> Option<Vec<EpochStart>> {
    let mut lines = str::from_utf8(index).ok()?.lines();
    let count: usize = lines.next().filter(|version| *version == "0").and(lines.next())?.parse().ok()?;
    let decode = |line: &str| {
        let (epoch, start) = line.split_once(' ')?;
        Some(EpochStart { epoch: LeaderEpoch(epoch.parse().ok()?), start: Offset(start.parse().ok()?) })
    };
    let epochs: Vec<EpochStart> = lines.map(decode).collect::<Option<_>>()?;
    (epochs.len() == count && epochs.is_sorted_by(|a, b| a.epoch < b.epoch && a.start <= b.start))
        .then_some(epochs)
}

//! Compares the segments that the cleaner has written with the log that it has read.

use super::transactions::ABORT_KEY;
use bytes::Bytes;
use records::batch::{BatchHeader, Record, records, split};
use std::collections::{BTreeMap, BTreeSet};

type Batches = BTreeMap<i64, (BatchHeader, Bytes)>;

/// Describes a change that compaction must not make. The `new` segments replace those of `log` from offset
/// `first` on.
pub(super) fn check(
    log: impl Iterator<Item = Bytes>,
    first: i64,
    new: impl Iterator<Item = Bytes>,
) -> Option<String> {
    let (old, new) = (batches(log), batches(new));
    let replaced = first..=*new.last_key_value()?.0;
    if let Some(base) = new.keys().find(|base| !old.contains_key(base)) {
        return Some(format!("wrote a batch at offset {base}, where none began"));
    }
    // The log is read backwards, so these describe the batches after the current one.
    let (mut committed_keys, mut markers) = (BTreeSet::new(), BTreeMap::new());
    for (base, (header, bytes)) in old.iter().rev() {
        let marker: Option<Marker> =
            markers.get(&header.producer_id).copied().filter(|_| header.is_transactional());
        if !header.is_control() && header.record_count > 0 && marker.is_some_and(|it| it.is_removed) {
            return Some(format!("removed the marker of the batch at offset {base}"));
        }
        if *base < first && !header.is_control() {
            continue;
        }
        let mut kept = None;
        if replaced.contains(base) && new.get(base).is_none_or(|(_, copy)| copy != bytes) {
            let before = old.range(..base).next_back().map(|(_, (before, _))| before.leader_epoch);
            kept = Some(match new.get(base) {
                Some((copy, bytes)) if is_same_batch(header, copy) => readable(bytes),
                Some((copy, _)) => return Some(format!("changed {header:?} to {copy:?}")),
                None if before < Some(header.leader_epoch) => {
                    return Some(format!("removed the batch at offset {base}, which starts a leader epoch"));
                }
                None => Vec::new(),
            });
        }
        let has_horizon = header.delete_horizon().is_some();
        for record in readable(bytes).into_iter().rev() {
            let is_removed = kept.as_mut().is_some_and(|kept| kept.pop_if(|last| *last == record).is_none());
            let is_removable = if header.is_control() {
                let aborts = record.key.is_some_and(|key| key[..] == ABORT_KEY);
                markers.insert(header.producer_id, Marker { aborts, is_removed });
                has_horizon
            } else if header.is_transactional() && marker.is_none_or(|it| it.aborts) {
                marker.is_some()
            } else {
                record.key.is_none_or(|key| !committed_keys.insert(key))
                    || (record.value.is_none() && has_horizon)
            };
            if is_removed && !is_removable {
                return Some(format!("removed or changed the record at offset {}", record.offset));
            }
        }
        if let Some(record) = kept.and_then(|mut kept| kept.pop()) {
            return Some(format!("changed the record at offset {}", record.offset));
        }
    }
    None
}

#[derive(Clone, Copy)]
struct Marker {
    aborts: bool,
    is_removed: bool,
}

fn batches(segments: impl Iterator<Item = Bytes>) -> Batches {
    let all = segments.flat_map(|segment| split(segment).map_while(Result::ok));
    all.filter_map(|bytes| BatchHeader::parse(&bytes).ok().map(|it| (it.base_offset.0, (it, bytes))))
        .collect()
}

fn readable(batch: &Bytes) -> Vec<Record> {
    records(batch).map_while(Result::ok).collect()
}

fn is_same_batch(old: &BatchHeader, new: &BatchHeader) -> bool {
    let identity = |it: &BatchHeader| {
        let producer = (it.producer_id, it.producer_epoch, it.base_sequence);
        (
            it.last_offset(),
            it.leader_epoch,
            producer,
            it.is_transactional(),
            it.is_control(),
            it.timestamp_type(),
        )
    };
    let keeps_horizon = old.delete_horizon().is_none_or(|horizon| new.delete_horizon() == Some(horizon));
    identity(old) == identity(new) && (keeps_horizon || new.record_count == 0)
}

#[cfg(test)]
#[path = "compaction_test.rs"]
mod tests;

//! A copy in memory of a coordinator's log, which can be compacted and replayed without I/O.

use super::coordinator::Loader;
use bytes::Bytes;
use model::Timestamp;
use records::batch::{BatchBuilder, BatchHeader, Compression, Record, records};
use records::control::TransactionMarker;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Batches in log order. Those that the coordinator has generated lack their offsets.
#[derive(Default)]
pub struct LogCopy {
    batches: Vec<Arc<Batch>>,
}

struct Batch {
    header: BatchHeader,
    /// Never compressed, because the batch is replayed many times.
    bytes: Bytes,
    records: Vec<Record>,
}

impl Batch {
    /// The batch of `header` with only these records; `None` if there are none.
    fn with_records(header: &BatchHeader, records: Vec<Record>) -> Option<Arc<Batch>> {
        if records.is_empty() {
            return None;
        }
        let mut builder = BatchBuilder::in_place_of(header).compression(Compression::None);
        records.iter().for_each(|record| builder.push_record(record));
        let bytes = builder.build();
        Some(Arc::new(Batch { header: BatchHeader::parse(&bytes).expect("just built"), bytes, records }))
    }

    fn filtered(self: &Arc<Batch>, keeps: &[bool]) -> Option<Arc<Batch>> {
        if !keeps.contains(&false) {
            return Some(self.clone());
        }
        let kept = self.records.iter().zip(keeps).filter(|(_, keeps)| **keeps);
        Batch::with_records(&self.header, kept.map(|(record, _)| record.clone()).collect())
    }
}

/// What compaction does with a tombstone that is the last record of its key.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Tombstones {
    Keep,
    Remove,
}

impl LogCopy {
    /// Adds a batch that the coordinator has applied.
    pub(super) fn push_batch(&mut self, batch: &Bytes) {
        let header = BatchHeader::parse(batch).expect("the coordinator has read the batch");
        self.batches.extend(Batch::with_records(&header, records(batch).map_while(Result::ok).collect()));
    }

    /// Adds keys and values as one batch.
    pub fn push_records(&mut self, records: &[(Bytes, Option<Bytes>)], now: Timestamp) {
        if !records.is_empty() {
            let mut builder = BatchBuilder::produced();
            records.iter().for_each(|(key, value)| builder.push(now, Some(key), value.as_deref()));
            self.push_batch(&builder.build());
        }
    }

    pub(super) fn record_count(&self) -> usize {
        self.batches.iter().map(|batch| batch.records.len()).sum()
    }

    /// Replays all batches. The last quarter counts as uncommitted, for which loaders have other code.
    pub fn replay<L: Loader>(&self, mut loader: L) -> Result<L, String> {
        let committed = self.batches.len() - self.batches.len() / 4;
        for (index, batch) in self.batches.iter().enumerate() {
            loader
                .replay(&batch.header, &batch.bytes, index < committed)
                .map_err(|error| error.to_string())?;
        }
        Ok(loader)
    }

    /// The log after a cleaner has compacted everything below the last stable offset.
    pub(super) fn compacted(&self, tombstones: Tombstones) -> LogCopy {
        let stable = self.stable_batches();
        let mut kept = vec![None; stable];
        // The index of each producer's next marker, if that is a commit.
        let mut commits = BTreeMap::new();
        let mut later_keys = BTreeSet::new();
        for (index, batch) in self.batches.iter().enumerate().rev() {
            let Batch { header, bytes, records } = &**batch;
            if header.is_control() {
                let is_commit = TransactionMarker::read(header, bytes).is_some_and(|it| it.committed);
                commits.insert(header.producer_id, is_commit.then_some(index));
                continue;
            }
            let commit = commits.get(&header.producer_id).copied().flatten();
            if index >= stable || (header.is_transactional() && commit.is_none()) {
                continue;
            }
            let mut keeps = vec![false; records.len()];
            for (keeps, Record { key, value, .. }) in keeps.iter_mut().zip(records).rev() {
                *keeps =
                    later_keys.insert(key.as_deref()) && (value.is_some() || tombstones == Tombstones::Keep);
            }
            kept[index] = batch.filtered(&keeps);
            if let Some(commit) = commit.filter(|commit| *commit < stable && kept[index].is_some()) {
                kept[commit] = Some(self.batches[commit].clone());
            }
        }
        LogCopy {
            batches: kept.into_iter().flatten().chain(self.batches[stable..].iter().cloned()).collect(),
        }
    }

    /// The number of batches before the first one of an open transaction.
    fn stable_batches(&self) -> usize {
        let mut open = BTreeMap::new();
        for (index, batch) in self.batches.iter().enumerate() {
            if batch.header.is_control() {
                open.remove(&batch.header.producer_id);
            } else if batch.header.is_transactional() {
                open.entry(batch.header.producer_id).or_insert(index);
            }
        }
        open.into_values().min().unwrap_or(self.batches.len())
    }
}

#[cfg(test)]
#[path = "log_copy_test.rs"]
mod tests;

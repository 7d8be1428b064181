//! The aborted transactions of a log, stored in Kafka's `.txnindex` files.
//!
//! Tidemark coordinates no transactions, but a log has them if Kafka wrote it or if it was replicated from a
//! Kafka leader. A `read_committed` consumer skips the records of the transactions that a fetch response
//! lists.
//!
//! A segment's file has one entry for each abort marker in that segment. The files are written before each
//! producer snapshot, and the entries after a snapshot are rebuilt when the log replays its producers. All
//! entries from the log start offset on are kept in memory, 32 bytes each.

use crate::Log;
use crate::checkpoint::replace;
use crate::names::{self, segment_file};
use crate::producers::Producers;
use bytes::{Buf, BufMut, Bytes};
use model::{Offset, ProducerId};
use records::batch::{BatchHeader, records};
use records::control::ControlRecord;
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

/// Bytes of an entry: the version (int16, 0), then the four fields of [`AbortedTransaction`] (int64 each).
const ENTRY_LEN: usize = 34;

/// One aborted transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AbortedTransaction {
    /// Its producer.
    pub producer: ProducerId,
    /// The offset of its first record.
    pub first: Offset,
    /// The offset of its abort marker.
    pub marker: Offset,
    /// The last stable offset after the abort: no transaction that ends later starts below it.
    pub last_stable: Offset,
}

/// A log's aborted transactions at one moment, in the order of their markers. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct AbortedTransactions(Option<Arc<Vec<AbortedTransaction>>>);

impl AbortedTransactions {
    /// The transactions that overlap the offset range `from..below`.
    pub fn overlapping(&self, from: Offset, below: Offset) -> impl Iterator<Item = &AbortedTransaction> {
        let later = &self.all()[self.all().partition_point(|aborted| aborted.marker < from)..];
        let last = later.iter().position(|aborted| aborted.last_stable >= below);
        let candidates = &later[..last.map_or(later.len(), |last| last + 1)];
        candidates.iter().filter(move |aborted| from < below && aborted.first < below)
    }

    fn all(&self) -> &[AbortedTransaction] {
        self.0.as_deref().map_or(&[], Vec::as_slice)
    }

    fn to_mut(&mut self) -> &mut Vec<AbortedTransaction> {
        Arc::make_mut(self.0.get_or_insert_default())
    }
}

/// The aborted transactions of a log, and the state of their files.
#[derive(Default)]
pub(crate) struct TransactionIndex {
    aborted: AbortedTransactions,
    /// By base offset: each file's first marker and number of entries. Entries are added and removed only at
    /// the ends, and a truncation is saved at once, so these two show whether a file is current.
    files: BTreeMap<Offset, (Option<Offset>, usize)>,
}

impl TransactionIndex {
    /// Reads the files of the segments at `bases`. A partial entry at the end of a file is a torn write.
    pub(crate) async fn load<D: Disk>(disk: &D, dir: &Path, bases: &[Offset]) -> Result<Self, DiskError> {
        let mut index = TransactionIndex::default();
        for base in bases {
            let file = disk.open(&segment_file(dir, *base, names::TRANSACTION_INDEX), OpenMode::Read).await?;
            let content = file.read_at(0, file.len().await? as usize).await?;
            let entries: Vec<AbortedTransaction> = content.chunks_exact(ENTRY_LEN).map(decode).collect();
            // A crash may have extended the file with zeros.
            let valid = entries.iter().filter(|entry| entry.first < entry.marker);
            index.files.insert(*base, file_summary(&entries));
            valid.for_each(|entry| index.insert(*entry));
        }
        Ok(index)
    }

    /// Records the transaction that the control batch aborts, if it aborts one. `producers` is the table
    /// before that batch.
    pub(crate) fn apply(&mut self, header: &BatchHeader, batch: &Bytes, producers: &Producers) {
        let (producer, marker) = (header.producer_id, header.last_offset());
        let Some(first) = producers.get(producer).and_then(|known| known.transaction()) else { return };
        let control = records(batch).next().and_then(|record| ControlRecord::decode(&record.ok()?).ok());
        if matches!(control, Some(ControlRecord::Abort(_))) {
            let others = producers.iter().filter(|(id, _)| *id != producer);
            let open = others.filter_map(|(_, other)| other.transaction()).min();
            let last_stable = open.unwrap_or(header.next_offset());
            self.insert(AbortedTransaction { producer, first, marker, last_stable });
        }
    }

    fn insert(&mut self, entry: AbortedTransaction) {
        if let Err(at) = self.aborted.all().binary_search_by_key(&entry.marker, |known| known.marker) {
            self.aborted.to_mut().insert(at, entry);
        }
    }

    /// Drops the transactions whose markers are outside `start..end`.
    fn retain(&mut self, start: Offset, end: Offset) {
        let within = |aborted: &AbortedTransaction| (start..end).contains(&aborted.marker);
        if !self.aborted.all().iter().all(within) {
            self.aborted.to_mut().retain(within);
        }
    }

    /// Brings the files up to date, durably, for segments at `bases` (ascending, not empty).
    async fn save<D: Disk>(&mut self, disk: &D, dir: &Path, bases: &[Offset]) -> Result<(), DiskError> {
        let aborted = self.aborted.clone();
        let segment = |entry: &AbortedTransaction| {
            bases[bases.partition_point(|base| *base <= entry.marker).saturating_sub(1)]
        };
        let by_segment = aborted.all().chunk_by(|one, next| segment(one) == segment(next));
        let wanted: BTreeMap<Offset, &[AbortedTransaction]> =
            by_segment.map(|entries| (segment(&entries[0]), entries)).collect();
        for (base, entries) in &wanted {
            if self.files.get(base) != Some(&file_summary(entries)) {
                let name = format!("{:020}{}", base.0, names::TRANSACTION_INDEX);
                replace(disk, dir, &name, encode(entries)).await?;
                self.files.insert(*base, file_summary(entries));
            }
        }
        // Last, because compaction may have moved their entries to the file of an earlier segment.
        let stale: Vec<Offset> =
            self.files.keys().copied().filter(|base| !wanted.contains_key(base)).collect();
        for base in &stale {
            match disk.remove_file(&segment_file(dir, *base, names::TRANSACTION_INDEX)).await {
                Err(error) if error.kind != DiskErrorKind::NotFound => return Err(error),
                _ => self.files.remove(base),
            };
        }
        if !stale.is_empty() {
            disk.sync_dir(dir).await?;
        }
        Ok(())
    }
}

impl<D: Disk> Log<D> {
    /// The aborted transactions of this log.
    pub fn aborted_transactions(&self) -> AbortedTransactions {
        self.producer_state.transactions.aborted.clone()
    }

    /// Drops the transactions that are no longer in the log, and brings the files up to date. A log without
    /// aborted transactions does no I/O here.
    pub(crate) async fn save_aborted(&mut self) -> Result<(), DiskError> {
        let index = &mut self.producer_state.transactions;
        if index.files.is_empty() && index.aborted.all().is_empty() {
            return Ok(());
        }
        index.retain(self.start, self.end.0);
        let bases: Vec<Offset> =
            self.sealed.iter().map(|segment| segment.base).chain([self.active.base]).collect();
        index.save(&self.disk, &self.dir, &bases).await
    }

    /// Removes the entries of markers at or beyond the log end, durably, before other records take their
    /// offsets.
    pub(crate) async fn truncate_aborted(&mut self) -> Result<(), DiskError> {
        match self.producer_state.transactions.aborted.all().last() {
            Some(last) if last.marker >= self.end.0 => self.save_aborted().await,
            _ => Ok(()),
        }
    }
}

fn file_summary(entries: &[AbortedTransaction]) -> (Option<Offset>, usize) {
    (entries.first().map(|first| first.marker), entries.len())
}

fn decode(mut entry: &[u8]) -> AbortedTransaction {
    let _version = entry.get_i16();
    AbortedTransaction {
        producer: ProducerId(entry.get_i64()),
        first: Offset(entry.get_i64()),
        marker: Offset(entry.get_i64()),
        last_stable: Offset(entry.get_i64()),
    }
}

fn encode(entries: &[AbortedTransaction]) -> Bytes {
    let mut content = Vec::with_capacity(entries.len() * ENTRY_LEN);
    for entry in entries {
        content.put_i16(0);
        for field in [entry.producer.0, entry.first.0, entry.marker.0, entry.last_stable.0] {
            content.put_i64(field);
        }
    }
    content.into()
}

#[cfg(test)]
#[path = "aborted_test.rs"]
mod tests;

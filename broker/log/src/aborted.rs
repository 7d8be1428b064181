//! The aborted transactions of a log, in memory.
//!
//! A `read_committed` consumer skips the records of the transactions that a fetch response lists. A log keeps
//! one entry of 32 bytes for each aborted transaction that has records in its segments. `transaction_index`
//! stores the entries.

use model::limits::limits;
use model::{Offset, ProducerId};
use std::sync::Arc;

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

/// Consecutive entries; never empty.
type Chunk = Arc<Vec<AbortedTransaction>>;

/// A log's aborted transactions at one moment, in the order of their markers. Cheap to clone.
///
/// Clones share chunks, so an abort during a read copies one chunk and not all entries.
#[derive(Clone, Debug, Default)]
pub struct AbortedTransactions(Option<Arc<Vec<Chunk>>>);

impl AbortedTransactions {
    /// The transactions that overlap the offset range `from..below`.
    pub fn overlapping(&self, from: Offset, below: Offset) -> impl Iterator<Item = &AbortedTransaction> {
        let mut is_complete = from >= below;
        self.ended_from(from)
            .take_while(move |aborted| !std::mem::replace(&mut is_complete, aborted.last_stable >= below))
            .filter(move |aborted| aborted.first < below)
    }

    /// These transactions, together with those of the remote segments.
    pub fn with(&self, remote: impl IntoIterator<Item = AbortedTransaction>) -> AbortedTransactions {
        let mut all = self.clone();
        remote.into_iter().for_each(|entry| _ = all.insert(entry));
        all
    }

    /// The transactions whose markers are at or above `from`.
    pub(crate) fn ended_from(&self, from: Offset) -> impl Iterator<Item = &AbortedTransaction> {
        let (first, later) = match self.chunks()[self.chunk_of(from)..].split_first() {
            Some((first, later)) => (&first[first.partition_point(|aborted| aborted.marker < from)..], later),
            None => (&[][..], &[][..]),
        };
        first.iter().chain(later.iter().flat_map(|chunk| chunk.iter()))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.chunks().is_empty()
    }

    /// Adds a transaction, unless its marker is known. Returns whether it was added.
    pub(crate) fn insert(&mut self, entry: AbortedTransaction) -> bool {
        let at = self.chunk_of(entry.marker);
        let Some(chunk) = self.chunks().get(at) else {
            let chunks = self.chunks_mut();
            match chunks.last_mut().filter(|last| last.len() < limits().aborted_chunk_entries) {
                Some(last) => Arc::make_mut(last).push(entry),
                None => chunks.push(Arc::new(vec![entry])),
            }
            return true;
        };
        let Err(position) = chunk.binary_search_by_key(&entry.marker, |known| known.marker) else {
            return false;
        };
        let chunks = self.chunks_mut();
        let chunk = Arc::make_mut(&mut chunks[at]);
        chunk.insert(position, entry);
        if chunk.len() > limits().aborted_chunk_entries {
            let upper = chunk.split_off(limits().aborted_chunk_entries / 2);
            chunks.insert(at + 1, Arc::new(upper));
        }
        true
    }

    /// Removes the transactions whose markers match `is_removed`.
    pub(crate) fn remove(&mut self, is_removed: impl Fn(Offset) -> bool) {
        if self.is_empty() {
            return;
        }
        let matches = |aborted: &AbortedTransaction| is_removed(aborted.marker);
        self.chunks_mut().retain_mut(|chunk| {
            if chunk.iter().any(matches) {
                let entries = Arc::make_mut(chunk);
                entries.retain(|aborted| !matches(aborted));
                entries.shrink_to_fit();
            }
            !chunk.is_empty()
        });
    }

    /// The index of the first chunk with a marker at or above `offset`.
    fn chunk_of(&self, offset: Offset) -> usize {
        self.chunks().partition_point(|chunk| chunk[chunk.len() - 1].marker < offset)
    }

    fn chunks(&self) -> &[Chunk] {
        self.0.as_deref().map_or(&[], Vec::as_slice)
    }

    fn chunks_mut(&mut self) -> &mut Vec<Chunk> {
        Arc::make_mut(self.0.get_or_insert_default())
    }
}

#[cfg(test)]
#[path = "aborted_prop.rs"]
mod properties;

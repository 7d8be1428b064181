//! `aborted_reads`: a `read_uncommitted` consumer received records of a transaction that was aborted.

use super::Finding;
use super::finding::{Origin, record_count};
use super::log::{LogIndex, Marker};
use super::partition::Partition;
use std::collections::BTreeMap;
use std::ops::Range;

const REMEDY: &str = "Set isolation.level=read_committed on every consumer of a topic that a transactional \
                      producer writes.";

/// The `read_uncommitted` Fetch responses that had transactional batches.
#[derive(Default)]
pub(super) struct UncommittedReads(Vec<(Range<i64>, Origin)>);

impl UncommittedReads {
    pub fn entries(&self) -> usize {
        self.0.len()
    }

    pub fn delivered(&mut self, offsets: Range<i64>, origin: Origin) {
        self.0.push((offsets, origin));
    }

    pub fn finding(&self, partition: &Partition, log: &LogIndex) -> Option<Finding> {
        let reads = self
            .0
            .iter()
            .flat_map(|(offsets, origin)| log.overlapping(offsets.clone()).map(move |batch| (batch, origin)));
        let mut aborted = reads
            .filter(|(batch, _)| batch.count() > 0 && log.marker(batch) == Some(Marker::Abort))
            .peekable();
        let &(first, origin) = aborted.peek()?;
        let counts: BTreeMap<i64, usize> = aborted
            .filter(|(_, other)| other.client_id == origin.client_id)
            .map(|(batch, _)| (batch.offsets().start, batch.count()))
            .collect();
        let what = format!(
            "fetched {partition} with read_uncommitted and received {} of aborted transactions, starting at \
             offset {}.",
            record_count(counts.values().sum()),
            first.offsets().start
        );
        Some(origin.finding("aborted_reads", &what, REMEDY))
    }
}

#[cfg(test)]
#[path = "aborted_reads_test.rs"]
mod tests;

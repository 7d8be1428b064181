//! Decodes fetched batches into records. It checks CRCs and skips partial batches, control batches,
//! aborted transactions and compaction gaps.
//!
//! Batches are decoded one at a time on demand, so buffered data stays compressed until it is polled.

use super::aborted::AbortedTransactions;
use super::config::Progress;
use bytes::Bytes;
use model::LeaderEpoch;
use records::batch::{self, BatchError, BatchHeader, Record};
use std::collections::VecDeque;

/// A record returned by a consumer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Consumed {
    /// The topic name.
    pub topic: String,
    /// The partition index.
    pub partition: i32,
    /// The record's offset.
    pub offset: i64,
    /// The timestamp in milliseconds since the Unix epoch, or -1 if there is none.
    pub timestamp_ms: i64,
    /// The leader epoch in which the record was written.
    pub leader_epoch: i32,
    /// The record's key.
    pub key: Option<Bytes>,
    /// The record's value.
    pub value: Option<Bytes>,
    /// The headers as (name, value) pairs, in order.
    pub headers: Vec<(Bytes, Option<Bytes>)>,
}

impl Consumed {
    /// The position to commit after this record has been processed.
    pub fn progress(&self) -> Progress {
        Progress { offset: self.offset + 1, leader_epoch: self.leader_epoch }
    }

    /// The approximate memory that the record takes, in bytes.
    pub fn memory_bytes(&self) -> usize {
        let len = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len);
        let headers = self.headers.iter().map(|header| size_of_val(header) + header.0.len() + len(&header.1));
        size_of::<Consumed>() + self.topic.len() + len(&self.key) + len(&self.value) + headers.sum::<usize>()
    }
}

/// The fetched data of one partition that has not been returned yet.
#[derive(Debug, Default)]
pub(super) struct FetchBuffer {
    rest: Bytes,
    /// The remaining records of the current batch.
    records: VecDeque<Record>,
    epoch: LeaderEpoch,
    /// The offset after the current batch.
    next: i64,
    aborted: AbortedTransactions,
}

/// The next item in the fetched data.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Next {
    /// A record, its leader epoch and the position after it.
    Record(Box<Record>, LeaderEpoch, i64),
    /// A batch with no records to return: its leader epoch and the position after it.
    Skipped(LeaderEpoch, i64),
    /// The fetched data is exhausted.
    End,
}

impl FetchBuffer {
    pub(super) fn new(rest: Bytes) -> FetchBuffer {
        FetchBuffer { rest, ..FetchBuffer::default() }
    }

    /// Skips the records of these transactions.
    pub(super) fn without(self, aborted: AbortedTransactions) -> FetchBuffer {
        FetchBuffer { aborted, ..self }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.rest.is_empty() && self.records.is_empty()
    }

    /// Returns the next record at or after `from`. An error discards the remaining data.
    pub(super) fn next(&mut self, from: i64, batch_bytes_max: usize) -> Result<Next, BatchError> {
        loop {
            while let Some(record) = self.records.pop_front() {
                let last = self.records.is_empty();
                if record.offset.0 >= from {
                    let next = if last { self.next } else { record.offset.0 + 1 };
                    return Ok(Next::Record(Box::new(record), self.epoch, next));
                }
            }
            let rest = std::mem::take(&mut self.rest);
            match batch::frame(&rest) {
                Ok(len) => {
                    self.rest = rest.slice(len..);
                    self.open(&rest.slice(..len), from, batch_bytes_max)
                        .inspect_err(|_| self.rest = Bytes::new())?;
                }
                // A response may end with a partial batch.
                Err(BatchError::Truncated { .. }) => return Ok(Next::End),
                Err(error) => return Err(error),
            }
            if self.records.is_empty() && self.next > from {
                return Ok(Next::Skipped(self.epoch, self.next));
            }
        }
    }

    fn open(&mut self, batch: &Bytes, from: i64, batch_bytes_max: usize) -> Result<(), BatchError> {
        let header = BatchHeader::parse(batch)?;
        (self.epoch, self.next) = (header.leader_epoch, header.next_offset().0);
        batch::check_crc(batch)?;
        let is_aborted = self.aborted.check(&header, batch, batch_bytes_max)?;
        if is_aborted || header.is_control() || self.next <= from {
            return Ok(());
        }
        let mut records = VecDeque::new();
        for record in batch::records_capped(batch, batch_bytes_max) {
            let record = record?;
            if record.offset.0 >= from {
                records.push_back(record);
            }
        }
        // Store the records only if the whole batch decodes, so that none is returned after the error.
        self.records = records;
        Ok(())
    }
}

#[cfg(test)]
#[path = "reading_test.rs"]
mod tests;

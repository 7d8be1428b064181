//! The reference model of one partition: the records that the shard has acknowledged, to a producer or, by
//! its fetch position, to a leader.

use crate::check::Checked;
use bytes::Bytes;
use model::{LeaderEpoch, Offset, Timestamp};
use records::batch::{BatchBuilder, BatchHeader};
use std::collections::BTreeMap;

/// The only record of a batch. Its timestamp tells it from the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Record(pub(super) Timestamp);

impl Record {
    pub(super) fn batch(self, mut builder: BatchBuilder, bytes: usize) -> Bytes {
        builder.push(self.0, None, Some(&vec![7; bytes]));
        builder.build()
    }
}

/// The offsets, epochs and records of whole batches.
pub(super) fn parse(mut batches: &[u8]) -> Vec<(Offset, LeaderEpoch, Record)> {
    let mut records = Vec::new();
    while let Ok(header) = BatchHeader::parse(batches) {
        records.push((header.base_offset, header.leader_epoch, Record(header.max_timestamp)));
        batches = &batches[header.total_len()..];
    }
    records
}

#[derive(Debug, Default)]
pub(super) struct Expected {
    acknowledged: BTreeMap<Offset, Record>,
    /// The highest offset that the follower has fetched from.
    pub(super) replicated: Offset,
    /// DeleteRecords may have removed the records below this offset.
    pub(super) deleted: Offset,
    /// The number of times that records were given up. A response to an earlier request promises nothing.
    pub(super) losses: u64,
}

impl Expected {
    pub(super) fn acknowledge(&mut self, offset: Offset, record: Record) -> Checked {
        let before = self.acknowledged.insert(offset, record);
        ensure!(
            before.is_none_or(|it| it == record),
            "{offset} is acknowledged for {before:?} and {record:?}"
        );
        Ok(())
    }

    /// Gives up the records from `offset` on, as an unclean election does.
    pub(super) fn lose_from(&mut self, offset: Offset) {
        self.acknowledged.split_off(&offset);
        (self.replicated, self.losses) = (self.replicated.min(offset), self.losses + 1);
    }

    /// Checks the records of a read from `from`.
    pub(super) fn check_read(&self, from: Offset, records: &[(Offset, LeaderEpoch, Record)]) -> Checked {
        for (index, (offset, _, record)) in records.iter().enumerate() {
            ensure_eq!(*offset, from.plus(index as i64), "a read has a gap");
            let acknowledged = self.acknowledged.get(offset);
            ensure!(
                acknowledged.is_none_or(|it| it == record),
                "{offset} has {record:?}, not {acknowledged:?}"
            );
        }
        Ok(())
    }

    /// Checks that a log with these offsets has every acknowledged record, apart from those that were deleted
    /// on request or are older than `expired`.
    pub(super) fn check_range(&self, start: Offset, end: Offset, expired: Timestamp) -> Checked {
        for (offset, record) in &self.acknowledged {
            ensure!(*offset < end, "the log ends at {end}, and {offset} was acknowledged");
            let may_be_deleted = *offset < self.deleted || record.0 < expired;
            ensure!(*offset >= start || may_be_deleted, "{record:?} at {offset} is below the start {start}");
        }
        Ok(())
    }
}

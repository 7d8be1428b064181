//! Matches the entries of a segment's indexes with its batches, in one pass over both.

use crate::offset_index::OffsetEntry;
use crate::time_index::TimeEntry;
use model::Timestamp;
use records::batch::BatchHeader;

/// The progress of the comparison. An index is valid if all of its entries have matched.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct IndexMatch {
    /// The numbers of entries that have matched a batch.
    pub(crate) offsets: usize,
    pub(crate) times: usize,
    /// Whether the highest timestamp so far has no entry. Retention expires a segment by the last entry.
    pub(crate) lacks_highest: bool,
    /// Whether a batch starts at the position of the next offset entry. Before Apache Kafka 4.0, the entry
    /// could have the offset of a later batch.
    is_position_valid: bool,
    max_timestamp: Option<Timestamp>,
}

impl IndexMatch {
    /// Compares the next batch with the first entry of each index that has not matched yet.
    pub(crate) fn add(
        &mut self,
        header: &BatchHeader,
        position: u64,
        (offset, time): (Option<OffsetEntry>, Option<TimeEntry>),
    ) {
        if let Some(entry) = offset {
            self.is_position_valid |= u64::from(entry.position) == position;
            if self.is_position_valid && entry.offset == header.last_offset() {
                (self.offsets, self.is_position_valid) = (self.offsets + 1, false);
            }
        }
        if header.max_timestamp > self.max_timestamp.unwrap_or(Timestamp::NONE) {
            (self.max_timestamp, self.lacks_highest) = (Some(header.max_timestamp), true);
        }
        let offsets = header.base_offset..header.next_offset();
        if time.is_some_and(|it| Some(it.timestamp) == self.max_timestamp && offsets.contains(&it.offset)) {
            (self.times, self.lacks_highest) = (self.times + 1, false);
        }
    }
}

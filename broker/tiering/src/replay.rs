//! Replays `__remote_log_metadata` into the list of each partition's remote segments.
//!
//! Each list is ordered by start offset, and a search stops at the highest end of the earlier segments.

use crate::segment::{PARTITION_DELETE_FINISHED, RemoteSegment, SegmentState, TopicPartition};
use model::{EpochEnd, Offset, PartitionIndex, PartitionKey, TopicId, Uuid};
use records::remote_log::{RemoteLogRecord, RemoteLogSegmentMetadataUpdateRecord};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// A partition's list of segments grows by this fraction of its length.
const GROWTH_DIVISOR: usize = 4;

/// The remote segments of all partitions, with their topics' names. Size limit: the partitions that have had
/// one, until their deletion.
#[derive(Debug, Default)]
pub struct RemoteLogs(BTreeMap<PartitionKey, (Arc<str>, RemoteSegments)>);

/// The remote segments of one partition. Several leaders may have copied the same offsets, and after an
/// unclean election with different records.
#[derive(Clone, Debug, Default)]
pub struct RemoteSegments {
    /// Ordered by start offset and ID. Size limit: the segments that are not deleted.
    segments: VecDeque<RemoteSegment>,
    /// For each segment, an offset that neither its end nor that of an earlier one exceeds. It ends a search.
    ends_max: VecDeque<Offset>,
    /// The highest end of a finished copy whose deletion has started, unless other copies had its records.
    pub(crate) deleted_end: Offset,
    /// The number and the bytes of the finished copies.
    finished: (u64, u64),
    /// Whether a deletion has finished. Otherwise the list has every segment that a record has started.
    pub has_deleted: bool,
}

/// The reason why a record changes nothing. A former leader's late record is a normal cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidRecord {
    #[error("the record has impossible offsets, epochs, or an unknown state")]
    Malformed,
    #[error("segment {0} is unknown, or already deleted")]
    UnknownSegment(Uuid),
    #[error("segment {0} cannot change from {1:?} to {2:?}")]
    Transition(Uuid, SegmentState, SegmentState),
}

impl RemoteLogs {
    pub fn replay(&mut self, record: &RemoteLogRecord) -> Result<(), InvalidRecord> {
        let named = record.partition();
        let key = PartitionKey { topic: TopicId(named.id), index: PartitionIndex(named.partition) };
        match record {
            RemoteLogRecord::Segment(record) => {
                let is_started = record.remote_log_segment_state == SegmentState::CopyStarted as i8;
                let segment = RemoteSegment::from_record(record)
                    .filter(|_| is_started && is_topic_name(&named.name))
                    .ok_or(InvalidRecord::Malformed)?;
                self.0
                    .entry(key)
                    .or_insert_with(|| (named.name.as_str().into(), Default::default()))
                    .1
                    .add(segment)
            }
            RemoteLogRecord::Update(record) => {
                let unknown = InvalidRecord::UnknownSegment(record.remote_log_segment_id.id);
                self.0.get_mut(&key).ok_or(unknown)?.1.update(record)
            }
            RemoteLogRecord::PartitionDelete(record) => {
                if record.remote_partition_delete_state == PARTITION_DELETE_FINISHED {
                    self.0.remove(&key);
                }
                Ok(())
            }
        }
    }

    /// It is empty for a partition that has never had a remote segment.
    pub fn of(&self, key: PartitionKey) -> &RemoteSegments {
        static NONE: RemoteSegments = RemoteSegments {
            segments: VecDeque::new(),
            ends_max: VecDeque::new(),
            deleted_end: Offset::ZERO,
            finished: (0, 0),
            has_deleted: false,
        };
        self.0.get(&key).map_or(&NONE, |(_, segments)| segments)
    }

    /// Forgets the partitions that `is_lost` selects.
    pub fn forget(&mut self, is_lost: impl Fn(PartitionKey) -> bool) {
        self.0.retain(|key, _| !is_lost(*key));
    }

    /// A partition with its topic's name, if it has had a remote segment.
    pub fn partition(&self, key: PartitionKey) -> Option<TopicPartition> {
        self.0.get(&key).map(|(name, _)| TopicPartition { name: name.clone(), key })
    }

    /// The partitions that have had a remote segment.
    pub fn partitions(&self) -> impl Iterator<Item = TopicPartition> {
        self.0.iter().map(|(key, (name, _))| TopicPartition { name: name.clone(), key: *key })
    }
}

/// The name becomes a part of the objects' keys.
fn is_topic_name(name: &str) -> bool {
    (1..=249).contains(&name.len())
        && name.bytes().all(|it| it.is_ascii_alphanumeric() || b"._-".contains(&it))
}

impl RemoteSegments {
    /// All segments in any state, by start offset.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &RemoteSegment> {
        self.segments.iter()
    }

    /// The number and the bytes of the finished copies whose deletion has not started.
    pub fn finished_totals(&self) -> (u64, u64) {
        self.finished
    }

    /// A finished copy that ends here. A follower takes its epochs and producers, and fetches from its end.
    pub fn ending_at(&self, end: EpochEnd) -> Option<&RemoteSegment> {
        self.finished_with(end.end.plus(-1)).find(|segment| segment.last_epoch() == end)
    }

    /// The state of a segment, unless it is deleted or unknown.
    pub fn state_of(&self, RemoteSegment { start, id, .. }: &RemoteSegment) -> Option<SegmentState> {
        let at = self.segments.binary_search_by_key(&(*start, *id), |it| (it.start, it.id)).ok()?;
        Some(self.segments[at].state)
    }

    /// The finished copies that contain an offset.
    pub(crate) fn finished_with(&self, offset: Offset) -> impl Iterator<Item = &RemoteSegment> {
        self.finished_among(self.count_up_to(offset, 0), offset)
    }

    /// The number of segments that start at or below an offset, which is known to be `at_least`.
    pub(crate) fn count_up_to(&self, offset: Offset, at_least: usize) -> usize {
        let is_above = |at: &usize| self.segments.get(*at).is_none_or(|it| it.start > offset);
        let near = (at_least..at_least + 4).find(is_above);
        near.unwrap_or_else(|| self.segments.partition_point(|it| it.start <= offset))
    }

    /// As [`RemoteSegments::finished_with`], given the result of [`RemoteSegments::count_up_to`].
    pub(crate) fn finished_among(
        &self,
        count: usize,
        offset: Offset,
    ) -> impl Iterator<Item = &RemoteSegment> {
        let near =
            (0..count).rev().take_while(move |at| offset < self.ends_max[*at]).map(|at| &self.segments[at]);
        near.filter(move |it| offset < it.end && it.state == SegmentState::CopyFinished)
    }

    /// The finished copies that start above an offset, in order.
    pub(crate) fn finished_after(&self, offset: Offset) -> impl Iterator<Item = &RemoteSegment> {
        let later = self.segments.range(self.segments.partition_point(|it| it.start <= offset)..);
        later.filter(|it| it.state == SegmentState::CopyFinished)
    }

    /// Whether the finished copies have all records of a segment.
    fn has_records_of(&self, segment: &RemoteSegment) -> bool {
        let step = |offset: &Offset| {
            let ends = self.finished_with(*offset).filter_map(|other| {
                let last = other.end.min(segment.end).plus(-1);
                (other.epoch_at(last) == segment.epoch_at(last)).then_some(other.end)
            });
            ends.max()
        };
        std::iter::successors(Some(segment.start), step).any(|end| end >= segment.end)
    }

    fn add(&mut self, segment: RemoteSegment) -> Result<(), InvalidRecord> {
        let found = match self.segments.back() {
            Some(last) if last.start < segment.start => Err(self.segments.len()),
            _ => self.segments.binary_search_by_key(&(segment.start, segment.id), |it| (it.start, it.id)),
        };
        match found {
            // A retry has appended the record twice.
            Ok(at) if self.segments[at].state == SegmentState::CopyStarted => Ok(()),
            Ok(at) => Err(InvalidRecord::Transition(segment.id, self.segments[at].state, segment.state)),
            Err(at) => {
                let end_max = at.checked_sub(1).map_or(segment.end, |at| self.ends_max[at].max(segment.end));
                self.ends_max.range_mut(at..).take_while(|it| **it < end_max).for_each(|it| *it = end_max);
                // With retention the queues wrap around, and so touch all of their capacity.
                if self.segments.len() == self.segments.capacity() {
                    let more = self.segments.len() / GROWTH_DIVISOR + 1;
                    self.segments.reserve_exact(more);
                    self.ends_max.reserve_exact(more);
                }
                self.ends_max.insert(at, end_max);
                self.segments.insert(at, segment);
                Ok(())
            }
        }
    }

    fn update(&mut self, record: &RemoteLogSegmentMetadataUpdateRecord) -> Result<(), InvalidRecord> {
        let id = record.remote_log_segment_id.id;
        let state =
            SegmentState::from_code(record.remote_log_segment_state).ok_or(InvalidRecord::Malformed)?;
        // Copies finish near the back, and deletions are near the front.
        let len = self.segments.len();
        let mut positions = (0..len.div_ceil(2)).flat_map(|distance| [len - 1 - distance, distance]);
        let at = positions.find(|at| self.segments[*at].id == id).ok_or(InvalidRecord::UnknownSegment(id))?;
        let segment = &mut self.segments[at];
        if !segment.state.may_become(state) {
            return Err(InvalidRecord::Transition(id, segment.state, state));
        }
        let is_given_up = (segment.state, state) == (SegmentState::CopyFinished, SegmentState::DeleteStarted);
        let ((count, bytes), size) = (self.finished, u64::from(segment.bytes));
        self.finished = match [segment.state, state].map(|it| it == SegmentState::CopyFinished) {
            [false, true] => (count + 1, bytes + size),
            [true, false] => (count - 1, bytes - size),
            _ => (count, bytes),
        };
        (segment.state, segment.custom) = (state, record.custom_metadata.as_deref().map(Box::from));
        if is_given_up && !self.has_records_of(&self.segments[at]) {
            self.deleted_end = self.deleted_end.max(self.segments[at].end);
        }
        if state == SegmentState::DeleteFinished {
            self.has_deleted = true;
            self.segments.remove(at);
            self.ends_max.remove(at);
        }
        Ok(())
    }
}

#[cfg(test)]
#[path = "replay_test.rs"]
mod tests;

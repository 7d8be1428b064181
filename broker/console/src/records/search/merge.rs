//! Merges the matches of several partitions into one page, in order of time.
//!
//! Each match has a rank that rises along its partition, even where timestamps do not. The page holds the
//! lowest ranks, and the partition that stands at the lowest rank is read next. When the page overflows, its
//! highest match goes back to the offsets that remain. So consecutive pages have each match exactly once.

use super::Span;
use bytes::Bytes;
use model::CollectByInsert;
use records::batch::{Header, Record};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// Maximum size of the records of one page. A page has at least one record.
const PAGE_BYTES_MAX: usize = 16 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    /// Oldest first.
    Forward,
    /// Newest first.
    Backward,
}

impl Direction {
    /// Maps a timestamp or an offset to a number that rises in this direction.
    fn order(self, number: i64) -> i64 {
        if self == Direction::Forward { number } else { !number }
    }
}

/// How a record's transaction has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// It was committed, or the record has no transaction.
    Committed,
    Aborted,
    /// The record is at or after the last stable offset, where the leader reports no outcome.
    Unstable,
}

/// A record that matches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Hit {
    pub partition: i32,
    pub record: Record,
    pub outcome: Outcome,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// The furthest timestamp that the partition has reached.
    time: i64,
    partition: i32,
    offset: i64,
}

pub(super) struct Merge {
    direction: Direction,
    hits_max: usize,
    /// The remaining offsets of each partition, and the furthest timestamp that it has reached.
    partitions: BTreeMap<i32, (Span, i64)>,
    /// The furthest timestamp and the index of each partition that may still add to the page.
    queue: BTreeSet<(i64, i32)>,
    page: BTreeMap<Rank, Hit>,
    page_bytes: usize,
    /// The lowest rank that did not fit.
    cutoff: Option<Rank>,
}

impl Merge {
    pub fn new(direction: Direction, hits_max: usize, mut spans: BTreeMap<i32, Span>) -> Merge {
        assert!(hits_max > 0, "a page holds at least one record");
        spans.retain(|_, span| !span.offsets.is_empty());
        Merge {
            direction,
            hits_max,
            queue: spans.keys().map(|partition| (i64::MIN, *partition)).collect_by_insert(),
            partitions: spans
                .into_iter()
                .map(|(partition, span)| (partition, (span, i64::MIN)))
                .collect_by_insert(),
            page: BTreeMap::new(),
            page_bytes: 0,
            cutoff: None,
        }
    }

    pub fn hits_max(&self) -> usize {
        self.hits_max
    }

    pub fn is_full(&self) -> bool {
        self.cutoff.is_some()
    }

    /// The partition to read next, or `None` if none can change the page.
    pub fn next_partition(&self) -> Option<(i32, Span)> {
        let &(_, partition) = self.queue.first()?;
        self.can_add(partition).then(|| (partition, self.partitions[&partition].0.clone()))
    }

    /// Reads no more of a partition for this page.
    pub fn stop(&mut self, partition: i32) {
        self.queue.remove(&(self.partitions[&partition].1, partition));
    }

    /// Takes the matches among the partition's next `offsets`, in the direction of the search. Returns
    /// whether the partition can add more to the page.
    pub fn advance(
        &mut self,
        partition: i32,
        hits: Vec<Hit>,
        offsets: &Range<i64>,
        timestamp: Option<i64>,
    ) -> bool {
        for hit in hits {
            let time = self.reach(partition, hit.record.timestamp.0);
            self.insert(Rank { time, partition, offset: self.direction.order(hit.record.offset.0) }, hit);
            if !self.is_queued(partition) {
                return false;
            }
        }
        if let Some(timestamp) = timestamp {
            self.reach(partition, timestamp);
        }
        let direction = self.direction;
        let remaining = self.remaining(partition);
        match direction {
            Direction::Forward => remaining.start = offsets.end,
            Direction::Backward => remaining.end = offsets.start,
        }
        if remaining.is_empty() {
            self.stop(partition);
        }
        self.can_add(partition)
    }

    /// The page, and the offsets that remain.
    pub fn finish(self) -> (Vec<Hit>, BTreeMap<i32, Span>) {
        let spans = self.partitions.into_iter().map(|(partition, (span, _))| (partition, span));
        (
            self.page.into_values().collect(),
            spans.filter(|(_, span)| !span.offsets.is_empty()).collect_by_insert(),
        )
    }

    fn is_queued(&self, partition: i32) -> bool {
        self.queue.contains(&(self.partitions[&partition].1, partition))
    }

    fn can_add(&self, partition: i32) -> bool {
        let time = self.partitions[&partition].1;
        self.is_queued(partition) && self.cutoff.is_none_or(|it| (time, partition) < (it.time, it.partition))
    }

    fn remaining(&mut self, partition: i32) -> &mut Range<i64> {
        &mut self.partitions.get_mut(&partition).expect("the partition is searched").0.offsets
    }

    /// Records that a queued partition has reached a timestamp, and returns its furthest one.
    fn reach(&mut self, partition: i32, timestamp: i64) -> i64 {
        let (_, time) = self.partitions.get_mut(&partition).expect("the partition is searched");
        assert!(self.queue.remove(&(*time, partition)), "only a queued partition is read");
        *time = self.direction.order(timestamp).max(*time);
        self.queue.insert((*time, partition));
        *time
    }

    fn insert(&mut self, rank: Rank, hit: Hit) {
        if self.cutoff.is_some_and(|cutoff| rank > cutoff) {
            return self.put_back(&hit);
        }
        self.page_bytes += content_bytes(&hit.record);
        self.page.insert(rank, Hit { record: copied(&hit.record), ..hit });
        while self.page.len() > self.hits_max || (self.page_bytes > PAGE_BYTES_MAX && self.page.len() > 1) {
            let (rank, hit) = self.page.pop_last().expect("the page is not empty");
            self.page_bytes -= content_bytes(&hit.record);
            self.cutoff = Some(rank);
            self.put_back(&hit);
        }
    }

    /// Makes the next page start at this match.
    fn put_back(&mut self, hit: &Hit) {
        match self.direction {
            Direction::Forward => self.remaining(hit.partition).start = hit.record.offset.0,
            Direction::Backward => self.remaining(hit.partition).end = hit.record.offset.0 + 1,
        }
        self.stop(hit.partition);
    }
}

/// The memory of a record's key, value and headers.
pub(super) fn content_bytes(record: &Record) -> usize {
    let len = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len);
    let headers =
        record.headers.iter().map(|header| size_of::<Header>() + header.key.len() + len(&header.value));
    len(&record.key) + len(&record.value) + headers.sum::<usize>()
}

/// A copy that does not keep the record's whole batch in memory.
fn copied(record: &Record) -> Record {
    let copy = |bytes: &Option<Bytes>| bytes.as_deref().map(Bytes::copy_from_slice);
    let header = |it: &Header| Header { key: Bytes::copy_from_slice(&it.key), value: copy(&it.value) };
    let headers = record.headers.iter().map(header).collect();
    Record { key: copy(&record.key), value: copy(&record.value), headers, ..*record }
}

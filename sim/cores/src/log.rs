//! The model of a replicated, compacted log, and the operations on it that all coordinators share.

use crate::driver::Kinds;
use bytes::Bytes;
use model::{Instant, ProducerId, Timestamp};
use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

/// The wall clock at a time of the monotonic clock.
pub(crate) fn wall(now: Instant) -> Timestamp {
    Timestamp(1_700_000_000_000 + (now.0 / 1_000_000) as i64)
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum LogEvent {
    /// The high watermark advances over this percentage of the uncommitted records.
    Commit { percent: u8 },
    /// A new leader has the whole log. Its high watermark is `lag` records behind the previous leader's.
    Reload { lag: usize },
    /// Like `Reload`, but the new leader has only this percentage of the uncommitted records.
    LoseTail { kept_percent: u8, lag: usize },
    /// The cleaner compacts this percentage of the committed records, or a snapshot is taken.
    Compact { percent: u8, removes_tombstones: bool },
}

impl LogEvent {
    pub(crate) const COMMIT_ALL: LogEvent = LogEvent::Commit { percent: 100 };

    /// Adds the events to a machine's own kinds of operation. `commits` is the weight of `Commit`.
    pub(crate) fn added_to<T: Debug + 'static>(
        mut kinds: Kinds<T>,
        commits: u32,
        wrap: fn(LogEvent) -> T,
    ) -> Kinds<T> {
        kinds.extend(
            LogEvent::kinds(commits).into_iter().map(|(weight, it)| (weight, it.prop_map(wrap).boxed())),
        );
        kinds
    }

    fn kinds(commits: u32) -> Kinds<LogEvent> {
        let percent = || (0..=255u8).prop_map(|percent| percent.min(100));
        let lag = || (0..16usize).prop_map(|lag| lag.saturating_sub(6));
        kinds![
            commits => percent().prop_map(|percent| LogEvent::Commit { percent }),
            1 => lag().prop_map(|lag| LogEvent::Reload { lag }),
            1 => fields!(LogEvent::LoseTail { kept_percent: 0..100u8, lag: lag() }),
            1 => fields!(LogEvent::Compact { percent: percent(), removes_tombstones: any::<bool>() }),
        ]
    }
}

/// The result of a [`LogEvent`].
pub(crate) enum LogChange {
    /// The leader's high watermark has advanced over this many records.
    Committed(usize),
    /// The machine must load a new core from the log.
    NewLeader,
    Compacted,
}

/// What the cleaner sees of a record.
#[derive(Clone, Debug)]
pub(crate) enum Header {
    /// A record of a topic without compaction.
    Unkeyed,
    Keyed {
        key: Bytes,
        is_tombstone: bool,
        transaction: Option<ProducerId>,
    },
    Marker {
        producer: ProducerId,
        commits: bool,
    },
}

impl Header {
    /// The header of a record outside any transaction.
    pub(crate) fn of(key: &Bytes, value: &Option<Bytes>) -> Header {
        Header::Keyed { key: key.clone(), is_tombstone: value.is_none(), transaction: None }
    }
}

pub(crate) struct Entry<R> {
    pub(crate) offset: usize,
    pub(crate) header: Header,
    pub(crate) record: R,
    /// The offset of its batch's first record. A batch is committed or lost as a whole.
    base_offset: usize,
    /// Whether the cleaner has removed the record. Only the reference models still read it.
    is_removed: bool,
}

/// Invariant: `cleaned <= high_watermark <= committed <= end`.
pub(crate) struct Log<R> {
    /// All records by offset, including those that the cleaner has removed.
    pub(crate) history: Vec<Entry<R>>,
    /// The end of the records that no leader can lose.
    pub(crate) committed: usize,
    /// The end of the records that the current leader knows to be committed.
    pub(crate) high_watermark: usize,
    /// The log end offset at which the current leader started.
    pub(crate) inherited: usize,
    cleaned: usize,
    reloads: usize,
}

impl<R> Log<R> {
    pub(crate) fn new() -> Log<R> {
        Log { history: Vec::new(), committed: 0, high_watermark: 0, inherited: 0, cleaned: 0, reloads: 0 }
    }

    pub(crate) fn end(&self) -> usize {
        self.history.len()
    }

    /// Appends a batch of one record.
    pub(crate) fn append(&mut self, header: Header, record: R) {
        self.append_to_batch(self.end(), header, record);
    }

    /// Appends a record to the batch that starts at `base_offset`.
    pub(crate) fn append_to_batch(&mut self, base_offset: usize, header: Header, record: R) {
        self.history.push(Entry { offset: self.end(), header, record, base_offset, is_removed: false });
    }

    /// The records that a new leader reads.
    pub(crate) fn stored(&self) -> impl Iterator<Item = &Entry<R>> {
        self.history.iter().filter(|entry| !entry.is_removed)
    }

    /// Removes the committed records below `offset`, as DeleteRecords does.
    pub(crate) fn delete_before(&mut self, offset: usize) {
        self.history[..offset].iter_mut().for_each(|entry| entry.is_removed = true);
    }

    pub(crate) fn apply(&mut self, event: LogEvent) -> LogChange {
        let lag = match event {
            LogEvent::Commit { percent } => {
                self.committed = self.between(self.committed, self.end(), percent);
                let previous = std::mem::replace(&mut self.high_watermark, self.committed);
                return LogChange::Committed(self.committed - previous);
            }
            LogEvent::Compact { percent, removes_tombstones } => {
                self.compact(self.between(self.cleaned, self.high_watermark, percent), removes_tombstones);
                return LogChange::Compacted;
            }
            LogEvent::Reload { lag } => {
                self.reloads += 1;
                lag
            }
            LogEvent::LoseTail { kept_percent, lag } => {
                self.history.truncate(self.between(self.committed, self.end(), kept_percent));
                lag
            }
        };
        self.high_watermark = self.batch_start(self.committed.saturating_sub(lag)).max(self.cleaned);
        self.inherited = self.end();
        LogChange::NewLeader
    }

    /// The log's part of [`Machine::effects`](crate::driver::Machine::effects).
    pub(crate) fn effects(&self) -> String {
        format!("{:?}", (self.end(), self.committed, self.stored().count(), self.reloads))
    }

    fn between(&self, from: usize, to: usize, percent: u8) -> usize {
        self.batch_start(from + (to - from) * usize::from(percent) / 100)
    }

    pub(crate) fn batch_start(&self, offset: usize) -> usize {
        self.history.get(offset).map_or(offset, |entry| entry.base_offset)
    }

    /// Removes the aborted and the replaced records below both `end` and the last stable offset.
    fn compact(&mut self, mut end: usize, removes_tombstones: bool) {
        let (mut outcomes, mut aborted) = (BTreeMap::new(), BTreeSet::new());
        for entry in self.history[..self.high_watermark].iter().rev() {
            match entry.header {
                Header::Marker { producer, commits } => _ = outcomes.insert(producer, commits),
                Header::Keyed { transaction: Some(producer), .. } => match outcomes.get(&producer) {
                    None => end = end.min(entry.base_offset),
                    Some(false) => _ = aborted.insert(entry.offset),
                    Some(true) => {}
                },
                _ => {}
            }
        }
        let mut keys = BTreeSet::new();
        for entry in self.history[..end].iter_mut().rev().filter(|entry| !entry.is_removed) {
            let Header::Keyed { key, is_tombstone, .. } = &entry.header else { continue };
            entry.is_removed = aborted.contains(&entry.offset)
                || !keys.insert(&key[..])
                || (*is_tombstone && removes_tombstones);
        }
        self.cleaned = self.cleaned.max(end);
    }
}

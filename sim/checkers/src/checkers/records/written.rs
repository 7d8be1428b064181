//! Every batch that a leader of one partition has written.
//!
//! Leaders overwrite what their predecessors have not committed, so the batches form a tree. Each path from
//! its root is a log, and a [`Tip`] names that log by its last batch.

use crate::history::Value;
use bytes::Bytes;
use model::{Instant, LeaderEpoch, Offset, ProducerId};
use records::batch::{self, BatchError, BatchHeader, crc32c};
use std::collections::BTreeSet;

/// The decompressed size above which a batch is not decoded. No broker of a scenario accepts it.
const RECORDS_BYTES_MAX: usize = 64 << 20;

/// A log, as the position of its last batch. The default is the empty log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Tip {
    branch: u32,
    len: u32,
}

/// A record without its bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Record {
    pub(super) offset: Offset,
    pub(super) timestamp: i64,
    /// The hash of its key.
    pub(super) key: Option<u64>,
    /// The hash of its key, its value and its headers.
    digest: u64,
    pub(super) is_tombstone: bool,
    /// Present if a workload has sent it.
    pub(super) value: Option<Value>,
}

/// What a batch has, wherever it is stored.
#[derive(Debug)]
pub(super) struct Contents {
    pub(super) header: BatchHeader,
    pub(super) records: Vec<Record>,
    /// In a marker: whether it commits.
    pub(super) commits: Option<bool>,
}

/// A written batch.
#[derive(Debug)]
pub(super) struct Batch {
    /// The log that it ends.
    pub(super) tip: Tip,
    pub(super) contents: Contents,
    pub(super) written_at: Instant,
    pub(super) committed_at: Option<Instant>,
}

/// Consecutive batches.
#[derive(Debug, Default)]
struct Branch {
    /// The log that they continue. It is on an earlier branch.
    fork: Tip,
    batches: Vec<Batch>,
}

#[derive(Debug)]
pub(super) struct Written {
    branches: Vec<Branch>,
    by_producer: BTreeSet<(ProducerId, Offset, Tip)>,
    by_key: BTreeSet<(u64, Offset, Tip)>,
    by_digest: BTreeSet<(u64, Tip)>,
    /// The producers that have written in a transaction.
    pub(super) transactional: BTreeSet<ProducerId>,
}

fn mix(hash: u64, next: u64) -> u64 {
    (hash.rotate_left(23) ^ next).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

fn hash(bytes: &Option<Bytes>) -> Option<u64> {
    bytes.as_ref().map(|bytes| (bytes.len() as u64 + 1) << 32 | u64::from(crc32c(bytes)))
}

impl Contents {
    pub(super) fn decode(bytes: &Bytes) -> Result<Contents, BatchError> {
        let (header, mut records, mut commits) = (BatchHeader::parse(bytes)?, Vec::new(), None);
        for record in batch::records_capped(bytes, RECORDS_BYTES_MAX) {
            let batch::Record { offset, timestamp, key, value, headers } = record?;
            if header.is_control() {
                commits = key.as_deref().map(|key| key == [0, 0, 0, 1]);
            }
            let headers = headers.into_iter().flat_map(|it| [hash(&Some(it.key)), hash(&it.value)]);
            let parts = [hash(&key), hash(&value)].into_iter().chain(headers);
            records.push(Record {
                offset,
                timestamp: timestamp.0,
                key: hash(&key).filter(|_| !header.is_control()),
                digest: parts.map(Option::unwrap_or_default).fold(1, mix),
                is_tombstone: value.is_none(),
                value: Value::from_record(key.as_deref(), value.as_deref()).ok(),
            });
        }
        Ok(Contents { header, records, commits })
    }

    /// The hash of what a leader must not change in a producer's batch.
    pub(super) fn digest(&self) -> u64 {
        let BatchHeader { producer_id, producer_epoch, base_sequence, .. } = self.header;
        let producer = [producer_id.0, producer_epoch.into(), base_sequence.into()].map(|it| it as u64);
        producer.into_iter().chain(self.records.iter().map(|it| it.digest)).fold(1, mix)
    }
}

impl Batch {
    pub(super) fn header(&self) -> &BatchHeader {
        &self.contents.header
    }

    pub(super) fn base(&self) -> Offset {
        self.header().base_offset
    }

    pub(super) fn end(&self) -> Offset {
        self.header().next_offset()
    }

    pub(super) fn epoch(&self) -> LeaderEpoch {
        self.header().leader_epoch
    }

    /// Whether it has records of a transaction, and no marker.
    pub(super) fn needs_marker(&self) -> bool {
        self.header().is_transactional() && !self.header().is_control()
    }

    pub(super) fn was_committed_by(&self, time: Instant) -> bool {
        self.committed_at.is_some_and(|at| at < time)
    }
}

impl Default for Written {
    fn default() -> Written {
        let (by_producer, by_key, by_digest, transactional) = Default::default();
        Written { branches: vec![Branch::default()], by_producer, by_key, by_digest, transactional }
    }
}

impl Written {
    /// Adds a batch to a log, unless an earlier attempt has.
    pub(super) fn push(&mut self, log: Tip, contents: Contents, now: Instant) -> Tip {
        let header = contents.header;
        let same = |it: &&Batch| *it.header() == header && self.cut(it.tip, it.base()) == log;
        if let Some(earlier) = self.ending_at(header.next_offset(), header.leader_epoch).find(same) {
            return earlier.tip;
        }
        let mut tip = Tip { len: log.len + 1, ..log };
        if self.branch(log).batches.len() > log.len as usize {
            tip = Tip { branch: self.branches.len() as u32, len: 1 };
            self.branches.push(Branch { fork: log, batches: Vec::new() });
        }
        self.by_producer.extend(header.has_producer_id().then_some((
            header.producer_id,
            header.base_offset,
            tip,
        )));
        self.transactional.extend(header.is_transactional().then_some(header.producer_id));
        self.by_key.extend(contents.records.iter().filter_map(|it| Some((it.key?, it.offset, tip))));
        self.by_digest.insert((contents.digest(), tip));
        let batch = Batch { tip, contents, written_at: now, committed_at: None };
        self.branches[tip.branch as usize].batches.push(batch);
        tip
    }

    fn branch(&self, log: Tip) -> &Branch {
        &self.branches[log.branch as usize]
    }

    /// The last batch of a log.
    pub(super) fn last(&self, log: Tip) -> Option<&Batch> {
        self.branch(log).batches[..log.len as usize].last()
    }

    pub(super) fn last_mut(&mut self, log: Tip) -> Option<&mut Batch> {
        self.branches[log.branch as usize].batches[..log.len as usize].last_mut()
    }

    pub(super) fn end(&self, log: Tip) -> Offset {
        self.last(log).map_or(Offset::ZERO, Batch::end)
    }

    /// The part of a log that ends at `end` or before.
    pub(super) fn cut(&self, mut log: Tip, end: Offset) -> Tip {
        loop {
            let len = self.branch(log).batches[..log.len as usize].partition_point(|it| it.end() <= end);
            if len > 0 || log.branch == 0 {
                return Tip { len: len as u32, ..log };
            }
            log = self.branch(log).fork;
        }
    }

    /// The longest log with which both begin.
    pub(super) fn common(&self, mut first: Tip, mut second: Tip) -> Tip {
        while first.branch != second.branch {
            let later = if first.branch > second.branch { &mut first } else { &mut second };
            *later = self.branch(*later).fork;
        }
        first.min(second)
    }

    pub(super) fn begins_with(&self, log: Tip, prefix: Tip) -> bool {
        self.common(log, prefix) == prefix
    }

    /// The batches of a log that end after `from`.
    pub(super) fn batches(&self, mut log: Tip, from: Offset) -> impl DoubleEndedIterator<Item = &Batch> {
        let mut parts = Vec::new();
        while log.len > 0 {
            let all = &self.branch(log).batches[..log.len as usize];
            let skipped = all.partition_point(|it| it.end() <= from);
            parts.push(&all[skipped..]);
            log = if skipped == 0 { self.branch(log).fork } else { Tip::default() };
        }
        parts.into_iter().rev().flatten()
    }

    /// The batch of a log that has this offset.
    pub(super) fn at(&self, log: Tip, offset: Offset) -> Option<&Batch> {
        self.batches(log, offset).next().filter(|it| it.base() <= offset)
    }

    fn ending_at(&self, end: Offset, epoch: LeaderEpoch) -> impl Iterator<Item = &Batch> {
        let found = self.branches.iter().filter_map(move |Branch { batches, .. }| {
            Some(&batches[batches.binary_search_by_key(&end, Batch::end).ok()?])
        });
        found.filter(move |it| it.epoch() == epoch)
    }

    /// The batch of which a replica has this copy. Compaction changes only the checksum. A leader writes an
    /// offset twice in one epoch if the first write has failed or was lost.
    pub(super) fn find(&self, end: Offset, epoch: LeaderEpoch, crc: u32) -> Option<&Batch> {
        let rank = |it: &&Batch| (it.header().crc == crc, it.committed_at.is_some(), it.written_at);
        self.ending_at(end, epoch).max_by_key(rank)
    }

    /// The batches of a producer at these offsets in any log, in the order of their offsets.
    pub(super) fn of_producer(
        &self,
        id: ProducerId,
        from: Offset,
        to: Offset,
    ) -> impl DoubleEndedIterator<Item = &Batch> {
        let found = self.by_producer.range((id, from, Tip::default())..(id, to.max(from), Tip::default()));
        found.filter_map(|(.., tip)| self.last(*tip))
    }

    /// The batches of a producer in one log, from the last to the first.
    pub(super) fn latest_of(&self, id: ProducerId, log: Tip) -> impl Iterator<Item = &Batch> {
        self.of_producer(id, Offset::ZERO, self.end(log))
            .rev()
            .filter(move |it| self.begins_with(log, it.tip))
    }

    /// The batches of any log that have this key after an offset.
    pub(super) fn with_key(&self, key: u64, after: Offset) -> impl Iterator<Item = &Batch> {
        let found = self.by_key.range((key, Offset(after.0 + 1), Tip::default())..);
        found.take_while(move |(own, ..)| *own == key).filter_map(|(.., tip)| self.last(*tip))
    }

    /// The batches of any log that have this [digest](Contents::digest).
    pub(super) fn with_digest(&self, digest: u64) -> impl Iterator<Item = &Batch> {
        let found = self.by_digest.range((digest, Tip::default())..);
        found.take_while(move |(own, _)| *own == digest).filter_map(|(_, tip)| self.last(*tip))
    }

    /// Whether the transaction of a batch is committed. `None` until its marker is.
    pub(super) fn outcome(&self, batch: &Batch) -> Option<bool> {
        if !batch.needs_marker() {
            return Some(true);
        }
        let mut later = self.of_producer(batch.header().producer_id, batch.end(), Offset(i64::MAX));
        let ends = |it: &Batch| it.committed_at.is_some() && self.begins_with(it.tip, batch.tip);
        later.find_map(|it| it.contents.commits.filter(|_| ends(it)))
    }

    /// The batches of a producer's transaction that is open at the end of a log, from the last to the first.
    pub(super) fn open_batches(&self, id: ProducerId, log: Tip) -> impl Iterator<Item = &Batch> {
        self.latest_of(id, log).take_while(|it| !it.header().is_control()).filter(|it| it.needs_marker())
    }
}

#[cfg(test)]
#[path = "written_prop.rs"]
mod properties;

//! Describes small runs with transactions, for the checkers' unit tests.
//!
//! Transaction `n` has the producer number `n`, and its record at offset `o` has the counter `o`.

use super::{Batch, BatchKind, Log, Name, Observed, Processed, ProducerEpoch, Read, ReadAs, Unsequenced};
use crate::checkers::TopicPartition;
use crate::checkers::audits::Observation;
use crate::checkers::support::history_builder::HistoryBuilder;
use crate::history::Value;
use model::{PartitionIndex, PartitionKey, TopicId, Uuid};

/// Partition 0 of a topic.
pub(super) fn tp(topic: &str) -> TopicPartition {
    (topic.into(), 0)
}

/// Partition 0 of a topic, whose ID depends on the length of its name.
pub(super) fn key(topic: &str) -> PartitionKey {
    PartitionKey { topic: TopicId(Uuid([topic.len() as u8; 16])), index: PartitionIndex(0) }
}

pub(super) fn name(n: u32) -> Name {
    Name(value(n, 0))
}

pub(super) fn value(n: u32, offset: i64) -> Value {
    Value { client: n, counter: offset as u64 }
}

/// An epoch of producer ID 7.
pub(super) fn epoch(epoch: i16) -> ProducerEpoch {
    ProducerEpoch { id: 7, epoch }
}

/// The batch of transaction `n` at an offset, in epoch 0 of producer ID `n`.
pub(super) fn data(n: u32, base: i64) -> Batch {
    Batch { kind: BatchKind::Transactional, records: vec![(base, value(n, base))], ..marker(n, base, true) }
}

pub(super) fn marker(n: u32, base: i64, commit: bool) -> Batch {
    let producer = ProducerEpoch { id: n.into(), epoch: 0 };
    Batch { base, next: base + 1, producer, kind: BatchKind::Marker { commit }, records: Vec::new() }
}

/// A `read_committed` fetch from offset 0 to `next`, which returns the records of (transaction, offset).
pub(super) fn read(topic: &str, next: i64, records: &[(u32, i64)]) -> Read {
    let records =
        records.iter().map(|(n, offset)| (*offset, value(*n, *offset), ReadAs::Committed)).collect();
    Read { tp: tp(topic), read_committed: true, from: 0, next, ends: None, records }
}

/// A run without observations.
pub(super) fn run() -> HistoryBuilder {
    HistoryBuilder::topic(true)
}

impl HistoryBuilder {
    pub(super) fn saw(self, observed: Observed) -> HistoryBuilder {
        self.later(1).audited(1, Observation::Transactional(observed))
    }

    /// Transaction `n` begins in an epoch of producer ID 7.
    pub(super) fn began(self, n: u32, in_epoch: i16) -> HistoryBuilder {
        self.saw(Observed::Began { transaction: name(n), id: "id".into(), producer: epoch(in_epoch) })
    }

    /// Transaction `n` writes one record, which is acknowledged at `offset`.
    pub(super) fn wrote(self, n: u32, topic: &str, offset: i64) -> HistoryBuilder {
        let values = vec![value(n, offset)];
        self.saw(Observed::Sent { transaction: Some(name(n)), tp: tp(topic), values: values.clone() })
            .saw(Observed::Written { values, base: Some(offset) })
    }

    /// Transaction `n` sends a request that gets no response.
    pub(super) fn requested(self, n: u32, request: Unsequenced) -> HistoryBuilder {
        self.saw(Observed::Requested(name(n), request))
    }

    pub(super) fn committed(self, n: u32) -> HistoryBuilder {
        self.requested(n, Unsequenced::Commit)
            .saw(Observed::Responded(name(n), Unsequenced::Commit))
            .saw(Observed::Committed(name(n)))
    }

    /// Transaction `n` reads records of `t` for group `g`, each given as (transaction, offset).
    pub(super) fn processed(self, n: u32, inputs: &[(u32, i64)]) -> HistoryBuilder {
        let next = inputs.last().map_or(0, |(_, offset)| offset + 1);
        let inputs = inputs.iter().map(|(writer, offset)| value(*writer, *offset)).collect();
        self.saw(Observed::Processed(name(n), Processed { group: "g".into(), tp: tp("t"), inputs, next }))
    }

    /// The current coordinator of group `g` returns a stable offset.
    pub(super) fn has_offset(self, offset: i64, of: Option<u32>) -> HistoryBuilder {
        self.saw(Observed::OffsetFetched {
            group: "g".into(),
            offset,
            transaction: of.map(name),
            is_current: true,
        })
    }

    pub(super) fn fetched(self, topic: &str, next: i64, records: &[(u32, i64)]) -> HistoryBuilder {
        self.saw(Observed::Read(read(topic, next, records)))
    }

    pub(super) fn has_log(self, topic: &str, batches: &[Batch]) -> HistoryBuilder {
        self.saw(Observed::Log(Log { tp: tp(topic), batches: batches.to_vec() }))
    }
}

//! Describes small runs with transactions, for the checkers' unit tests.
//!
//! Transaction `n` has the producer number `n`, and its record at offset `o` has the counter `o`.

use super::{Name, Observed, Processed, ProducerEpoch, Unsequenced};
use crate::checkers::TopicPartition;
use crate::checkers::audits::Observation;
use crate::checkers::records::builder::{Fixture, Write};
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

    /// A partition has committed these batches, which the next observation shows to the tracker.
    pub(super) fn has_log(self, topic: &str, writes: &[Write]) -> HistoryBuilder {
        let run = self.with_log(topic, key(topic), Fixture::new().commit(writes, &[1]));
        run.saw(Observed::InitRequested { id: "other".into(), timeout_ms: 0, names_epoch: false })
    }

    /// The record of transaction `n` at offset 0 gets its marker.
    pub(super) fn ended(self, n: u32, topic: &str, commits: bool) -> HistoryBuilder {
        self.has_log(topic, &[Write::Transactional(n.into()), Write::Marker(n.into(), commits)])
    }
}

//! Fetch, ListOffsets, OffsetForLeaderEpoch and DeleteRecords on a small log of valid batches.
//!
//! The topic keeps the producer's compression, so batches have the same size on both brokers.

use super::Catalog;
use super::produce::{codec, config, create_topic, recent, to_partition};
use super::values::*;
use crate::case::Step;
use proptest::prelude::*;

fn offset() -> Json {
    mostly(pick![0, 0, 0, 1, 2, 3, 5, 8], 12, pick![-1, -2, 30, i64::MAX])
}

fn byte_limit() -> Json {
    sometimes(35, pick![0, 1, 60, 100, 200, 400, 1000, -1, i32::MAX])
}

fn fetch() -> Json {
    let partition = object! {
        Partition: partition(),
        FetchOffset: offset(),
        PartitionMaxBytes: byte_limit(),
        CurrentLeaderEpoch: leader_epoch(),
        LastFetchedEpoch: sometimes(12, pick![0, 0, 1, -2]),
        LogStartOffset: sometimes(5, pick![0, 3]),
    };
    object! {
        MaxWaitMs: sometimes(30, pick![1, 10, -1]),
        MinBytes: sometimes(30, pick![1, 100, 1_000_000, -1]),
        MaxBytes: byte_limit(),
        IsolationLevel: sometimes(30, pick![1]),
        RackId: sometimes(5, pick!["rack"]),
        Topics: few(object! {Topic: topic(), Partitions: few(partition)}),
    }
}

/// A fetch session with incremental requests, and a produce between them.
fn session(catalog: &Catalog, produce: Steps) -> Steps {
    let fetch = |version: i16, id: Json, epoch: Json, topics: Json| {
        let forgotten = one(object! {Topic: pick!["~a"], Partitions: one(pick![0, 1])});
        let body = object! {SessionId: id, SessionEpoch: epoch, Topics: topics, ForgottenTopicsData: sometimes(15, forgotten)};
        body.prop_map(move |body| vec![Step { version: Some(version), ..Step::new("Fetch", body) }]).boxed()
    };
    let topics = || {
        one(
            object! {Topic: topic(), Partitions: list(object! {Partition: partition(), FetchOffset: offset()}, 1..3)},
        )
    };
    let at = |version: i16| {
        let next = |epoch: i32| {
            let id = mostly(pick!["$session"], 5, pick![0, 12345]);
            fetch(version, id, mostly(pick![epoch], 12, pick![0, -1, 9]), sometimes(50, topics()))
        };
        (
            1,
            sequence(vec![
                fetch(version, pick![0], pick![0], topics()),
                next(1),
                produce.clone(),
                next(2),
                next(3),
            ]),
        )
    };
    weighted(vec![at(7), at(11), at(12), at(*catalog.versions["Fetch"].end())])
}

/// A log, then reads with all parameters.
pub fn case(catalog: &Catalog) -> Steps {
    let record =
        object! {timestamp: mostly(recent(), 5, pick![-1, 0]), value: sometimes(30, pick![100, 300])};
    let batch = object! {codec: codec(), records: list(record, 1..4)};
    let produce = latest("Produce", object! {TopicData: to_partition(pick![0, 0, 0, 1], batch)});
    let in_topics = |name: &'static str, partition: Json| {
        few(fields(vec![(name, topic()), ("Partitions", few(partition))]))
    };
    let list_offsets = object! {
        ReplicaId: sometimes(8, pick![-2, 0, 5]),
        IsolationLevel: sometimes(30, pick![1]),
        TimeoutMs: sometimes(10, pick![0]),
        Topics: in_topics("Name", object! {
            PartitionIndex: partition(),
            CurrentLeaderEpoch: leader_epoch(),
            Timestamp: mostly(recent(), 60, pick![-1, -2, -3, -3, -4, -5, -6, -7, 0, 1, "T+1000000", i64::MAX]),
        }),
    };
    let epoch_end = object! {
        ReplicaId: sometimes(20, pick![-2, 5]),
        Topics: in_topics("Topic", object! {Partition: partition(), CurrentLeaderEpoch: leader_epoch(), LeaderEpoch: pick![0, 0, 1, -1, -2]}),
    };
    let delete = object! {Topics: in_topics("Name", object! {PartitionIndex: partition(), Offset: offset()})};
    let read = weighted(vec![
        (10, catalog.request("Fetch", fetch())),
        (8, catalog.request("ListOffsets", list_offsets)),
        (2, catalog.request("OffsetForLeaderEpoch", epoch_end)),
        (2, catalog.request("DeleteRecords", delete)),
        (1, session(catalog, produce.clone())),
    ]);
    let create = create_topic(vec![
        config("index.interval.bytes", pick!["0", "100"]),
        config("cleanup.policy", pick!["compact", "compact,delete", "delete"]),
    ]);
    sequence(vec![create, repeated(produce, 0..7), repeated(read, 10..25)])
}

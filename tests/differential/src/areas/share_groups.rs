//! Share groups: membership and offsets, share sessions, dead letters, and the share coordinator's own APIs.
//!
//! Kafka initializes the state of subscribed partitions in the background, which changes the group epoch at a
//! random time. So members subscribe only to a topic whose offsets were set first, and that keeps them.

use super::Catalog;
use super::values::*;
use proptest::prelude::*;
use serde_json::json;

fn group() -> Json {
    mostly(pick!["~g"], 8, pick!["~other"])
}

fn name() -> Json {
    mostly(pick!["~a", "~a", "~b"], 10, pick!["~missing"])
}

/// Creates the topics, writes the offsets 0 to 5 of `~a` in three batches, and starts the group there.
fn setup() -> Steps {
    let records = json!({"records": [{}, {}]});
    let produce = json!({"TopicData": [{"Name": "~a", "PartitionData": [{"Records": records}]}]});
    let start = json!({"GroupId": "~g", "Topics": [{"TopicName": "~a", "Partitions": [{"StartOffset": 0}]}]});
    sequence(vec![
        fixed("CreateTopics", json!({"Topics": [{"Name": "~a"}, {"Name": "~b", "NumPartitions": 2}]})),
        repeated(fixed("Produce", produce), 3),
        fixed("AlterShareGroupOffsets", start),
    ])
}

fn describe(catalog: &Catalog) -> Steps {
    let topics = one(object! {TopicName: name(), Partitions: pick![[0]]});
    let offsets =
        object! {Groups: one(object! {GroupId: pick!["~g"], Topics: mostly(topics, 40, pick![NULL])})};
    let groups = object! {GroupIds: one(group()), IncludeAuthorizedOperations: flag(20)};
    weighted(vec![
        (2, catalog.request("DescribeShareGroupOffsets", offsets)),
        (1, catalog.request("ShareGroupDescribe", groups)),
    ])
}

fn alter(catalog: &Catalog, name: Json) -> Steps {
    let partition = object! {PartitionIndex: mostly(pick![0], 15, pick![9]), StartOffset: pick![0, 2, 6]};
    let topics = one(object! {TopicName: name, Partitions: one(partition)});
    catalog.request("AlterShareGroupOffsets", object! {GroupId: pick!["~g"], Topics: topics})
}

/// An administrator sets and deletes offsets.
fn offsets(catalog: &Catalog) -> Steps {
    let delete = object! {GroupId: group(), Topics: one(object! {TopicName: name()})};
    weighted(vec![
        (3, alter(catalog, name())),
        (3, catalog.request("DeleteShareGroupOffsets", delete)),
        (5, describe(catalog)),
    ])
}

/// Members join and leave.
fn membership(catalog: &Catalog) -> Steps {
    let heartbeat = object! {
        GroupId: mostly(pick!["~g"], 5, pick![""]),
        MemberId: mostly(pick!["first", "second"], 5, pick![""]),
        MemberEpoch: pick![0, 0, 0, -1, -1, 99, -2],
        RackId: sometimes(15, pick!["rack", ""]),
        SubscribedTopicNames: sometimes(85, pick![["~a"]]),
    };
    weighted(vec![
        (6, catalog.request("ShareGroupHeartbeat", heartbeat)),
        (3, describe(catalog)),
        (1, alter(catalog, pick!["~a"])),
        (
            1,
            catalog
                .request("ListGroups", object! {TypesFilter: sometimes(50, pick![["share"], ["classic"]])}),
        ),
    ])
}

/// The fields of a request in the share session, for the partition of `~a`.
fn in_session(epoch: Json, partition: Json) -> Json {
    object! {
        GroupId: pick!["~g"],
        MemberId: pick!["AAAAAAAAAAAAAAAAAAAAAQ"],
        ShareSessionEpoch: epoch,
        Topics: one(object! {TopicId: pick!["~a"], Partitions: one(partition)}),
    }
}

fn acquire_all(catalog: &Catalog, epoch: i32) -> Steps {
    let limits = object! {MaxWaitMs: pick![2000], MinBytes: pick![1, 100], MaxRecords: pick![100], BatchSize: pick![100]};
    catalog.request("ShareFetch", merged(vec![in_session(pick![epoch], object! {}), limits]))
}

/// A member acquires all records, acknowledges some, and closes its session.
fn session(catalog: &Catalog) -> Steps {
    let acknowledge = |epoch: i32| {
        let offsets = pick![(0, 0), (0, 1), (1, 4), (2, 3), (5, 5), (0, 5), (3, 1)];
        let batch = (offsets, pick![1, 1, 2, 3, 9]).prop_map(|(offsets, kind)| {
            json!([{"FirstOffset": offsets[0], "LastOffset": offsets[1], "AcknowledgeTypes": [kind]}])
        });
        let partition = object! {AcknowledgementBatches: batch.boxed()};
        catalog.request("ShareAcknowledge", in_session(mostly(pick![epoch], 8, pick![0, 99]), partition))
    };
    sequence(vec![acquire_all(catalog, 0), acknowledge(1), acknowledge(2), acknowledge(-1)])
}

/// A member rejects records or takes them to the delivery limit, and a consumer waits for their dead letters.
/// Kafka writes those in one batch only for a single record or a whole acquisition.
fn dead_letters(catalog: &Catalog) -> Steps {
    let config = |name: &str, value: Json| object! {Name: pick![name], Value: value};
    let set = |name, value| {
        let group =
            object! {ResourceType: pick![32], ResourceName: pick!["~g"], Configs: one(config(name, value))};
        catalog.request("IncrementalAlterConfigs", object! {Resources: one(group)})
    };
    let acknowledge = |epoch: i32, first: i64, last: i64, kind: i8| {
        let batches = json!([{"FirstOffset": first, "LastOffset": last, "AcknowledgeTypes": [kind]}]);
        catalog.request(
            "ShareAcknowledge",
            in_session(pick![epoch], object! {AcknowledgementBatches: pick![batches]}),
        )
    };
    let enable = config("errors.deadletterqueue.group.enable", mostly(pick!["true"], 10, pick!["false"]));
    let topic = object! {Name: pick!["dlq.~d"], Configs: one(enable)};
    let released_twice =
        sequence(vec![acknowledge(1, 0, 5, 2), acquire_all(catalog, 2), acknowledge(3, 0, 5, 2)]);
    let letters = json!([{"Topic": "dlq.~d", "Partitions": [{}]}]);
    sequence(vec![
        catalog.request("CreateTopics", object! {Topics: one(topic)}),
        set("errors.deadletterqueue.topic.name", mostly(pick!["dlq.~d"], 10, pick!["", "~b", "__~d"])),
        set("errors.deadletterqueue.copy.record.enable", pick!["true", "true", "false", "yes"]),
        set("share.delivery.count.limit", pick!["2"]),
        acquire_all(catalog, 0),
        weighted(vec![(1, acknowledge(1, 0, 5, 3)), (1, acknowledge(1, 3, 3, 3)), (1, released_twice)]),
        fixed("Fetch", json!({"MaxWaitMs": 1000, "MinBytes": 1, "Topics": letters})),
    ])
}

/// The requests that brokers send to the share coordinator, for a group that no group coordinator knows.
fn state(catalog: &Catalog) -> Steps {
    let request = |api, partition: Json| {
        let topics = one(object! {TopicId: pick!["~b"], Partitions: one(partition)});
        catalog.request(api, object! {GroupId: pick!["~state"], Topics: topics})
    };
    let batch = pick![
        json!({"FirstOffset": 4, "LastOffset": 5, "DeliveryState": 2, "DeliveryCount": 1}),
        json!({"FirstOffset": 11, "LastOffset": 12, "DeliveryState": 3, "DeliveryCount": 1}),
        json!({"FirstOffset": 7, "LastOffset": 9, "DeliveryState": 0, "DeliveryCount": 2}),
    ];
    let write = object! {
        StateEpoch: mostly(pick![2], 20, pick![1]),
        LeaderEpoch: mostly(pick![1], 20, pick![0]),
        StartOffset: pick![3],
        DeliveryCompleteCount: pick![0],
        StateBatches: one(batch),
    };
    let read = request("ReadShareGroupState", object! {LeaderEpoch: pick![1]});
    let step = weighted(vec![
        (4, request("WriteShareGroupState", write)),
        (2, read.clone()),
        (1, request("ReadShareGroupState", object! {LeaderEpoch: pick![0]})),
        (2, request("ReadShareGroupStateSummary", object! {})),
        (1, request("InitializeShareGroupState", object! {StateEpoch: pick![1]})),
    ]);
    sequence(vec![
        request("InitializeShareGroupState", object! {StateEpoch: pick![2], StartOffset: pick![0, 3]}),
        read,
        repeated(step, 3..8),
        repeated(request("DeleteShareGroupState", object! {}), 2),
        request("ReadShareGroupStateSummary", object! {}),
    ])
}

/// Requests of one of the five kinds.
pub fn case(catalog: &Catalog) -> Steps {
    let kinds = vec![
        repeated(offsets(catalog), 4..10),
        repeated(membership(catalog), 4..10),
        session(catalog),
        dead_letters(catalog),
        state(catalog),
    ];
    sequence(vec![setup(), weighted(kinds.into_iter().map(|kind| (1, kind)).collect())])
}

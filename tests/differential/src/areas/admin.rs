//! Admin requests on topics and partitions, in random order.

use super::Catalog;
use super::produce::to_partition;
use super::values::*;
use serde_json::json;

/// The length of the prefix that replaces `~`.
const PREFIX_LENGTH: usize = 20;

/// A name for a new topic: valid, colliding with another one, at the length limit, or invalid.
fn new_name() -> Json {
    let of_length = |length: usize| format!("~{}", "x".repeat(length - PREFIX_LENGTH));
    let odd = pick![
        "~c.d",
        "~c_d",
        "~c.d",
        "~c_d",
        "~A",
        "",
        ".",
        "..",
        "~bad name",
        "~é",
        "~a/b",
        "__cluster_metadata",
        of_length(249),
        of_length(250)
    ];
    mostly(pick!["~a", "~b", "~b", "~c"], 25, odd)
}

fn replicas() -> Json {
    mostly(pick![[1]], 35, pick![[2], [1, 1], [1, 2], [-1], Vec::<i32>::new()])
}

fn create_topics() -> Json {
    let counted = object! {
        NumPartitions: sometimes(60, pick![2, 3, 3, -1, 0, -2, 100_001]),
        ReplicationFactor: sometimes(25, pick![-1, -1, 0, 2, -2]),
    };
    let assigned = object! {
        NumPartitions: mostly(pick![-1], 10, pick![1]),
        ReplicationFactor: mostly(pick![-1], 10, pick![1]),
        Assignments: list(object! {PartitionIndex: pick![0, 0, 0, 1, 1, 2, -1], BrokerIds: replicas()}, 1..3),
    };
    let configs = one(
        object! {Name: pick!["retention.ms", "min.insync.replicas", "no.such.config"], Value: pick!["2", "2", "x", NULL]},
    );
    let topic = merged(vec![
        object! {Name: new_name(), Configs: sometimes(15, configs)},
        mostly(counted, 25, assigned),
    ]);
    object! {Topics: few(topic), validateOnly: flag(20)}
}

/// A topic by name, by id, by both or by neither.
fn name_or_id() -> Json {
    weighted(vec![
        (12, object! {Name: topic()}),
        (6, object! {TopicId: topic()}),
        (1, object! {Name: topic(), TopicId: topic()}),
        (1, object! {}),
    ])
}

/// A list of topics, each with a list of partition indexes.
fn partitions(name: &'static str, indexes: &'static str) -> Json {
    few(fields(vec![(name, topic()), (indexes, few(partition()))]))
}

/// Requests that create, change, describe and delete topics.
pub fn case(catalog: &Catalog) -> Steps {
    let metadata = object! {
        Topics: sometimes(85, few(mostly(object! {Name: topic()}, 30, object! {Name: new_name()}))),
        AllowAutoTopicCreation: flag(30),
        IncludeClusterAuthorizedOperations: flag(20),
        IncludeTopicAuthorizedOperations: flag(20),
    };
    let create_partitions = object! {
        Topics: few(object! {Name: topic(), Count: pick![1, 2, 3, 3, 4, 4, 0, -1], Assignments: sometimes(30, list(object! {BrokerIds: replicas()}, 0..3))}),
        ValidateOnly: flag(20),
    };
    let describe = object! {
        // Without topics the request would page through the test's own topics too.
        Topics: list(object! {Name: topic()}, 1..4),
        ResponsePartitionLimit: sometimes(40, pick![1, 2, 3, 0, -1]),
        Cursor: sometimes(25, object! {TopicName: topic(), PartitionIndex: partition()}),
    };
    let reassign = object! {
        AllowReplicationFactorChange: sometimes(20, pick![false]),
        Topics: few(object! {Name: topic(), Partitions: few(object! {PartitionIndex: partition(), Replicas: sometimes(75, replicas())})}),
    };
    let delete_records = object! {
        Topics: few(object! {Name: topic(), Partitions: few(object! {PartitionIndex: partition(), Offset: pick![0, 1, -1, -2, 9]})}),
    };
    let move_dirs = object! {
        Dirs: few(object! {Path: mostly(pick!["$log_dir"], 30, pick!["/no/such/dir", "relative", ""]), Topics: partitions("Name", "Partitions")}),
    };
    let produce = object! {TopicData: to_partition(partition(), object! {records: list(object! {}, 1..3)})};
    let elect = object! {ElectionType: pick![0, 0, 0, 1, 1, 2], TopicPartitions: sometimes(85, partitions("Topic", "Partitions"))};
    let step = weighted(vec![
        (8, catalog.request("CreateTopics", create_topics())),
        (3, catalog.request("DeleteTopics", object! {Topics: few(name_or_id()), TopicNames: few(topic())})),
        (4, catalog.request("CreatePartitions", create_partitions)),
        (4, catalog.request("Metadata", metadata)),
        (1, catalog.request_since("Metadata", 10, object! {Topics: few(name_or_id())})),
        (4, catalog.request("DescribeTopicPartitions", describe)),
        (3, catalog.request("Produce", produce)),
        (2, catalog.request("DeleteRecords", delete_records)),
        (3, catalog.request("ElectLeaders", elect)),
        (3, catalog.request("AlterPartitionReassignments", reassign)),
        (
            2,
            catalog.request(
                "ListPartitionReassignments",
                object! {Topics: sometimes(70, partitions("Name", "PartitionIndexes"))},
            ),
        ),
        (2, catalog.request("DescribeLogDirs", object! {Topics: partitions("Topic", "Partitions")})),
        (2, catalog.request("AlterReplicaLogDirs", move_dirs)),
        (2, catalog.request("DescribeProducers", object! {Topics: partitions("Name", "PartitionIndexes")})),
        (
            1,
            catalog.request(
                "ListConfigResources",
                object! {ResourceTypes: list(pick![2, 2, 4, 8, 16, 32, 0, 3], 0..3)},
            ),
        ),
    ]);
    sequence(vec![
        fixed("CreateTopics", json!({"Topics": [{"Name": "~a", "NumPartitions": 2}]})),
        repeated(step, 6..16),
    ])
}

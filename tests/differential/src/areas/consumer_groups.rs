//! Consumer groups of KIP-848: two clients and an administrator, in random order.
//!
//! Kafka's uniform assignor chooses among equally balanced assignments by the order of a hash table. So a
//! member subscribes to at most one topic that exists, each case uses one assignor, and only the numbers of
//! partitions are compared. Kafka matches a regular expression in the background, so only empty and invalid
//! ones are sent.

use super::Catalog;
use super::values::*;
use serde_json::{Value, json};

const HEARTBEAT: &str = "ConsumerGroupHeartbeat";

fn group() -> Json {
    mostly(pick!["~g"], 5, pick!["~other", ""])
}

fn topics() -> Json {
    mostly(pick![["~a"]], 25, pick![["~b"], ["~missing"], ["~a", "~missing"], ["~a", "~a"], json!([])])
}

fn epoch(client: u8) -> Json {
    mostly(pick![format!("$consumer_epoch{client}")], 10, pick![-3, 99])
}

/// The fields that identify a client in a heartbeat: usually right, sometimes another client's.
fn identity(client: u8, is_static: bool) -> Json {
    let member = format!("consumer{client}");
    let usual = match is_static {
        true => object! {MemberId: pick![member], InstanceId: pick![format!("instance{client}")]},
        false => object! {MemberId: pick![member]},
    };
    let odd = object! {MemberId: pick![member], InstanceId: pick![""]};
    merged(vec![object! {GroupId: group()}, mostly(usual, 4, odd)])
}

/// The requests of one client. The first strategy joins the group; the second is any action.
fn client(catalog: &Catalog, client: u8, is_static: bool, assignor: &str) -> (Steps, Steps) {
    let heartbeat = |fields: Vec<Json>| {
        catalog.request(HEARTBEAT, merged([vec![identity(client, is_static)], fields].concat()))
    };
    let join = object! {
        MemberEpoch: pick![0],
        RebalanceTimeoutMs: mostly(pick![60_000], 4, pick![-1]),
        SubscribedTopicNames: mostly(topics(), 4, pick![NULL]),
        ServerAssignor: mostly(pick![assignor], 4, pick!["sticky"]),
        RackId: sometimes(15, pick!["east", "west", ""]),
        TopicPartitions: mostly(pick![json!([])], 4, pick![NULL]),
    };
    let alive = object! {
        MemberEpoch: epoch(client),
        TopicPartitions: sometimes(70, pick![format!("$owned{client}")]),
    };
    let change = object! {
        SubscribedTopicNames: sometimes(70, topics()),
        SubscribedTopicRegex: sometimes(15, pick!["", "("]),
        RebalanceTimeoutMs: sometimes(30, pick![60_000, 90_000]),
        RackId: sometimes(15, pick!["east", "west"]),
    };
    let member = format!("consumer{client}");
    let commit = object! {
        GroupId: group(),
        MemberId: pick![member],
        GenerationIdOrMemberEpoch: epoch(client),
        Topics: one(object! {Name: topic(), Partitions: one(object! {PartitionIndex: partition()})}),
    };
    let producer = object! {TransactionalId: pick!["~txn0"], ProducerId: pick!["$producer0"], ProducerEpoch: pick!["$epoch0"]};
    let transaction = sequence(vec![
        fixed("InitProducerId", json!({"TransactionalId": "~txn0"})),
        catalog.request_since("TxnOffsetCommit", 5, merged(vec![producer.clone(), commit.clone()])),
        catalog.request_since("EndTxn", 5, merged(vec![producer, object! {Committed: flag(70)}])),
    ]);
    let fetch = object! {Groups: one(object! {GroupId: group(), MemberId: pick![member], MemberEpoch: epoch(client)})};
    let restart = object! {MemberId: pick![format!("restarted{client}")]};
    let action = weighted(vec![
        (4, heartbeat(vec![join.clone()])),
        (10, heartbeat(vec![alive.clone()])),
        (3, heartbeat(vec![alive, change])),
        (2, heartbeat(vec![object! {MemberEpoch: pick![-1, -2]}])),
        (u32::from(is_static), heartbeat(vec![join.clone(), restart])),
        (3, catalog.request_since("OffsetCommit", 8, commit)),
        (2, transaction),
        (1, catalog.request_since("OffsetFetch", 9, fetch)),
    ]);
    (heartbeat(vec![join]), action)
}

fn administrator(catalog: &Catalog) -> Steps {
    let describe = object! {GroupIds: one(group()), IncludeAuthorizedOperations: flag(20)};
    let list_groups = object! {
        StatesFilter: sometimes(40, few(pick!["Stable", "Empty", "reconciling", "Assigning"])),
        TypesFilter: sometimes(40, few(pick!["classic", "Consumer", "consumer"])),
    };
    let offsets = || {
        object! {
            GroupId: group(),
            Topics: one(object! {Name: topic(), Partitions: one(object! {PartitionIndex: partition()})}),
        }
    };
    weighted(vec![
        (8, catalog.request("ConsumerGroupDescribe", describe)),
        (1, catalog.request("DescribeGroups", object! {Groups: one(group())})),
        (3, catalog.request("ListGroups", list_groups)),
        (2, catalog.request("DeleteGroups", object! {GroupsNames: one(group())})),
        (2, catalog.request("OffsetCommit", offsets())),
        (2, catalog.request("OffsetDelete", offsets())),
        (
            1,
            fixed(
                "CreatePartitions",
                json!({"Topics": [{"Name": "~b", "Count": 4, "Assignments": Value::Null}]}),
            ),
        ),
        (1, fixed("DeleteTopics", json!({"Topics": [{"Name": "~b"}]}))),
    ])
}

/// Requests to one group, whose members are dynamic, static, or one of each.
pub fn case(catalog: &Catalog) -> Steps {
    let with = |first_static: bool, second_static: bool, assignor: &str| {
        let (join, first) = client(catalog, 0, first_static, assignor);
        let (second_join, second) = client(catalog, 1, second_static, assignor);
        let step = weighted(vec![(3, first), (3, second), (2, administrator(catalog))]);
        let topics = json!([{"Name": "~a", "NumPartitions": 4}, {"Name": "~b", "NumPartitions": 2}]);
        sequence(vec![
            fixed("CreateTopics", json!({"Topics": topics})),
            join,
            repeated(second_join, 0..2),
            repeated(step, 6..16),
            fixed("ConsumerGroupDescribe", json!({"GroupIds": ["~g"]})),
        ])
    };
    weighted(vec![
        (2, with(false, false, "uniform")),
        (1, with(false, false, "range")),
        (1, with(true, false, "uniform")),
        (1, with(true, true, "range")),
    ])
}

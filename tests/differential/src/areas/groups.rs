//! The classic group protocol and committed offsets: two clients and an administrator, in random order.
//!
//! Kafka breaks two kinds of ties by the order of a hash table: which member becomes the leader, and which of
//! two protocols with equal votes wins. So there are only two clients, which makes the first rare, and both
//! prefer the same protocol.

use super::Catalog;
use super::values::*;
use proptest::prelude::*;
use serde_json::{Value, json};

fn group() -> Json {
    mostly(pick!["~g"], 5, pick!["~other", ""])
}

/// The fields that identify a client in a request: usually right, sometimes stale or another client's.
fn identity(client: u8, is_static: bool) -> Json {
    let member = format!("$member{client}");
    let instance = format!("instance{client}");
    let usual = match is_static {
        true => object! {MemberId: pick![member], GroupInstanceId: pick![instance]},
        false => object! {MemberId: pick![member]},
    };
    let odd = object! {MemberId: pick![member, "unknown"], GroupInstanceId: sometimes(50, pick!["instance0", "instance1"])};
    mostly(usual, 6, odd)
}

fn generation() -> Json {
    mostly(pick!["$generation"], 12, pick![-1, 0, 1, 99])
}

fn protocols() -> Json {
    let metadata =
        mostly(pick!["subscribe:~a"], 25, pick!["subscribe:~a,~b", "subscribe:~b", "subscribe:", "", "junk"]);
    let names = mostly(
        pick![["range"], ["range", "roundrobin"]],
        10,
        pick![["roundrobin"], ["range", "range"], Vec::<String>::new()],
    );
    let protocols = |(names, metadata): (Value, Value)| {
        crate::case::elements(&names).iter().map(|name| json!({"Name": name, "Metadata": metadata})).collect()
    };
    (names, metadata).prop_map(protocols).boxed()
}

fn offsets() -> Json {
    let partition = object! {
        PartitionIndex: partition(),
        CommittedOffset: pick![0, 1, 5, 1000, -1, -5, i64::MAX],
        CommittedLeaderEpoch: sometimes(25, pick![0, 7, -2]),
        CommittedMetadata: sometimes(40, pick!["", "note", "note", "é".repeat(3000), "x".repeat(4096), "x".repeat(4097)]),
    };
    few(object! {Name: topic(), Partitions: few(partition)})
}

/// The requests of one client. The first strategy joins the group; the second is any action.
fn client(catalog: &Catalog, client: u8, is_static: bool) -> (Steps, Steps) {
    let from_client =
        |fields: Json| merged(vec![object! {GroupId: group()}, identity(client, is_static), fields]);
    let join_fields = object! {
        Protocols: protocols(),
        ProtocolType: sometimes(5, pick!["connect", ""]),
        SessionTimeoutMs: sometimes(4, pick![0, -1, 5999, 1_800_000, 1_800_001]),
        Reason: sometimes(10, pick!["", "rejoin"]),
    };
    let since = if is_static { 5 } else { 0 };
    let join = catalog.request_since("JoinGroup", since, from_client(join_fields.clone()));
    let restart = merged(vec![
        object! {GroupId: group(), GroupInstanceId: pick![format!("instance{client}")]},
        join_fields,
    ]);
    let assignment =
        object! {MemberId: pick!["$member0", "$member1"], Assignment: pick!["first", "second", ""]};
    let sync = catalog.request(
        "SyncGroup",
        from_client(object! {
            GenerationId: generation(),
            ProtocolType: sometimes(60, mostly(pick!["consumer"], 8, pick!["connect"])),
            ProtocolName: sometimes(60, mostly(pick!["range"], 8, pick!["roundrobin"])),
            Assignments: list(assignment, 0..3),
        }),
    );
    let commit = from_client(object! {GenerationIdOrMemberEpoch: generation(), Topics: offsets()});
    let leaving =
        mostly(identity(client, is_static), 20, object! {GroupInstanceId: pick!["instance0", "instance1"]});
    let leave =
        object! {GroupId: group(), MemberId: pick![format!("$member{client}")], Members: few(leaving)};
    // A new dynamic member gets its id from the first response and joins with the second request.
    let enter = sequence(vec![repeated(join.clone(), if is_static { 1 } else { 2 }), sync.clone()]);
    let action = weighted(vec![
        (3, enter.clone()),
        (4, join),
        (3, sync),
        (if is_static { 3 } else { 0 }, catalog.request_since("JoinGroup", 5, restart)),
        (4, catalog.request("Heartbeat", from_client(object! {GenerationId: generation()}))),
        (4, catalog.request("OffsetCommit", commit)),
        (2, catalog.request("LeaveGroup", leave)),
    ]);
    (enter, action)
}

fn administrator(catalog: &Catalog) -> Steps {
    let topics = || sometimes(70, few(object! {Name: topic(), PartitionIndexes: few(partition())}));
    let fetch = object! {
        GroupId: group(),
        Topics: topics(),
        Groups: few(object! {GroupId: group(), Topics: topics()}),
        RequireStable: flag(30),
    };
    let list_groups = object! {
        StatesFilter: sometimes(40, few(pick!["Stable", "Empty", "stable", "PreparingRebalance", "CompletingRebalance", " Empty ", "none"])),
        TypesFilter: sometimes(30, few(pick!["classic", "Classic", "consumer", "none"])),
    };
    let delete_offsets = object! {
        GroupId: group(),
        Topics: few(object! {Name: topic(), Partitions: few(object! {PartitionIndex: partition()})}),
    };
    let commit =
        object! {GroupId: group(), Topics: offsets(), RetentionTimeMs: sometimes(20, pick![86_400_000])};
    weighted(vec![
        (5, catalog.request("OffsetCommit", commit)),
        (6, catalog.request("OffsetFetch", fetch)),
        (
            6,
            catalog.request(
                "DescribeGroups",
                object! {Groups: few(group()), IncludeAuthorizedOperations: flag(20)},
            ),
        ),
        (3, catalog.request("ListGroups", list_groups)),
        (2, catalog.request("DeleteGroups", object! {GroupsNames: few(group())})),
        (3, catalog.request("OffsetDelete", delete_offsets)),
        (1, fixed("DeleteTopics", json!({"Topics": [{"Name": "~b"}]}))),
    ])
}

/// Requests to one group, whose members are dynamic, static, or one of each.
pub fn case(catalog: &Catalog) -> Steps {
    let with = |first_static: bool, second_static: bool| {
        let (enter, first) = client(catalog, 0, first_static);
        let (_, second) = client(catalog, 1, second_static);
        let step = weighted(vec![(3, first), (3, second), (4, administrator(catalog))]);
        sequence(vec![
            fixed("CreateTopics", json!({"Topics": [{"Name": "~a", "NumPartitions": 2}, {"Name": "~b"}]})),
            repeated(enter, 0..2),
            repeated(step, 6..16),
            fixed("DescribeGroups", json!({"Groups": ["~g"]})),
            fixed("OffsetFetch", json!({"Groups": [{"GroupId": "~g"}]})),
        ])
    };
    weighted(vec![(2, with(false, false)), (1, with(true, false)), (1, with(true, true))])
}

//! Streams groups (KIP-1071): two members and an administrator, in random order.
//!
//! The assignors choose differently among balanced assignments. So a topology with two members has one
//! subtopology with an even number of tasks, and only the numbers of tasks are compared. Kafka assigns no
//! warm-up tasks, so each case turns them off.

use super::Catalog;
use super::values::*;
use serde_json::{Value, json};

fn group() -> Json {
    mostly(pick!["~g"], 5, pick!["~other", ""])
}

fn topology(subtopologies: Value) -> Value {
    json!({"Epoch": 1, "Subtopologies": subtopologies})
}

fn reading(sources: &[&str], changelogs: Value) -> Value {
    topology(json!([{"SubtopologyId": "0", "SourceTopics": sources, "StateChangelogTopics": changelogs}]))
}

/// Joins `~a` with a repartitioned `~b`.
fn joining(partitions: i32) -> Value {
    topology(json!([
        {"SubtopologyId": "0", "SourceTopics": ["~b"], "RepartitionSinkTopics": ["~shuffle"]},
        {
            "SubtopologyId": "1",
            "SourceTopics": ["~a"],
            "RepartitionSourceTopics": [{"Name": "~shuffle", "Partitions": partitions}],
            "StateChangelogTopics": [{"Name": "~log", "TopicConfigs": [{"Key": "cleanup.policy", "Value": "compact"}]}],
            "CopartitionGroups": [{"SourceTopics": [0], "RepartitionSourceTopics": [0]}],
        },
    ]))
}

fn invalid_topology() -> Json {
    pick![
        NULL,
        reading(&["__consumer_offsets"], json!([])),
        reading(&["no topic"], json!([])),
        reading(&["~a"], json!([{"Name": "~log", "Partitions": 4}])),
        topology(json!([{"SubtopologyId": "0", "SourceTopicRegex": ["a.*"]}]))
    ]
}

fn task_offsets() -> Json {
    let at = |offset| json!({"SubtopologyId": "0", "Partition": 1, "Offset": offset});
    pick![json!([]), json!([at(7)]), json!([at(i64::MAX)])]
}

fn set_config(name: &str, value: &str) -> Steps {
    let configs = json!([{"Name": format!("streams.{name}"), "Value": value}]);
    let resource = json!({"ResourceType": 32, "ResourceName": "~g", "Configs": configs});
    fixed("IncrementalAlterConfigs", json!({"Resources": [resource]}))
}

/// Sets a group config, to a valid or an invalid value.
fn configure() -> Steps {
    weighted(vec![
        (3, set_config("rack.aware.assignment.tags", "zone")),
        (2, set_config("rack.aware.assignment.tags", "zone, cluster")),
        (1, set_config("rack.aware.assignment.tags", "zone,zone")),
        (1, set_config("rack.aware.assignment.tags", "")),
        (5, set_config("num.standby.replicas", "1")),
        (1, set_config("num.warmup.replicas", "21")),
        (1, set_config("acceptable.recovery.lag", "5000000000")),
        (1, set_config("acceptable.recovery.lag", "-1")),
        (1, set_config("task.offset.interval.ms", "15000")),
        (1, set_config("task.offset.interval.ms", "14999")),
        (1, set_config("assignor.name", "sticky")),
        (1, set_config("assignor.name", "uniform")),
    ])
}

/// The requests of one member. The first strategy joins the group; the second is any action.
fn member(catalog: &Catalog, client: u8, topology: &Value) -> (Steps, Steps) {
    let id = format!("consumer{client}");
    let heartbeat = |fields: Vec<Json>| {
        let identity = object! {
            GroupId: group(),
            MemberId: mostly(pick![id], 3, pick![""]),
            EndpointInformationEpoch: pick![-1],
            ShutdownApplication: flag(3),
            TaskOffsets: sometimes(30, task_offsets()),
            TaskEndOffsets: sometimes(30, task_offsets()),
        };
        catalog.request("StreamsGroupHeartbeat", merged([vec![identity], fields].concat()))
    };
    let owning = |active: Json| {
        object! {ActiveTasks: active, StandbyTasks: pick![json!([])], WarmupTasks: pick![json!([])]}
    };
    let epoch = || mostly(pick![format!("$consumer_epoch{client}")], 10, pick![-3, 99]);
    let join = |topology: Json| {
        let fields = object! {
            MemberEpoch: pick![0],
            RebalanceTimeoutMs: mostly(pick![60_000], 4, pick![-1]),
            Topology: topology,
            ProcessId: pick![format!("process{client}")],
            RackId: sometimes(15, pick!["east", ""]),
            ClientTags: sometimes(30, pick![json!([{"Key": "zone", "Value": "a"}])]),
        };
        heartbeat(vec![fields, owning(pick![json!([])])])
    };
    let unknown_task = json!([{"SubtopologyId": "0", "Partitions": [9]}]);
    let report = owning(mostly(pick![format!("$owned{client}")], 6, pick![NULL, unknown_task]));
    let commit = merged(vec![offsets(), object! {MemberId: pick![id], GenerationIdOrMemberEpoch: epoch()}]);
    let fetch = object! {Groups: one(object! {GroupId: group(), MemberId: pick![id], MemberEpoch: epoch()})};
    let action = weighted(vec![
        (3, join(pick![topology])),
        (1, join(invalid_topology())),
        (4, heartbeat(vec![object! {MemberEpoch: epoch()}])),
        (8, heartbeat(vec![object! {MemberEpoch: epoch()}, report])),
        (2, heartbeat(vec![object! {MemberEpoch: pick![-1, -2]}])),
        (3, catalog.request_since("OffsetCommit", 8, commit)),
        (1, catalog.request_since("OffsetFetch", 9, fetch)),
    ]);
    (join(pick![topology]), action)
}

fn offsets() -> Json {
    let topics = one(object! {Name: topic(), Partitions: one(object! {PartitionIndex: partition()})});
    object! {GroupId: group(), Topics: topics}
}

fn administrator(catalog: &Catalog) -> Steps {
    let describe = object! {GroupIds: one(group()), IncludeAuthorizedOperations: flag(20)};
    let filters = object! {
        StatesFilter: sometimes(40, few(pick!["Stable", "Empty", "notready", "not_ready"])),
        TypesFilter: sometimes(40, few(pick!["classic", "Streams"])),
    };
    let growth = json!({"Topics": [{"Name": "~a", "Count": 6, "Assignments": Value::Null}]});
    weighted(vec![
        (8, catalog.request("StreamsGroupDescribe", describe)),
        (1, catalog.request("ConsumerGroupDescribe", object! {GroupIds: one(group())})),
        (2, catalog.request("ListGroups", filters)),
        (2, catalog.request("DeleteGroups", object! {GroupsNames: one(group())})),
        (2, catalog.request("OffsetCommit", offsets())),
        (2, catalog.request("OffsetDelete", offsets())),
        (2, fixed("CreatePartitions", growth)),
        (3, configure()),
        (
            1,
            catalog.request(
                "StreamsGroupTopologyDescriptionUpdate",
                object! {GroupId: group(), MemberId: pick!["consumer0", ""]},
            ),
        ),
    ])
}

/// Requests to one group with one topology.
pub fn case(catalog: &Catalog) -> Steps {
    let with = |members: u8, topology: Value| {
        let (join, first) = member(catalog, 0, &topology);
        let (second_join, second) = member(catalog, members - 1, &topology);
        let topics = json!([{"Name": "~a", "NumPartitions": 4}, {"Name": "~b", "NumPartitions": 2}]);
        sequence(vec![
            fixed("CreateTopics", json!({"Topics": topics})),
            set_config("num.warmup.replicas", "0"),
            repeated(configure(), 0..3),
            join,
            repeated(second_join, 0..2),
            repeated(weighted(vec![(3, first), (3, second), (2, administrator(catalog))]), 6..14),
            fixed("StreamsGroupDescribe", json!({"GroupIds": ["~g"]})),
        ])
    };
    weighted(vec![
        (3, with(2, reading(&["~a", "~b"], json!([])))),
        (3, with(2, reading(&["~a"], json!([{"Name": "~log"}])))),
        (1, with(2, reading(&["~a", "~missing"], json!([])))),
        (1, with(1, reading(&["~a"], json!([{"Name": "~log", "ReplicationFactor": 3}])))),
        (2, with(1, joining(0))),
        (1, with(1, joining(3))),
    ])
}

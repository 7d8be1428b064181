//! Listed differences in the group protocol.

use super::{Known, SERVER_ERROR, has_repeats, response, state};
use crate::case::{Step, elements, find_all};
use crate::compare::Difference;
use crate::connection::OUTCOME;
use crate::pair::Exchange;
use serde_json::Value;

pub const KNOWN: &[Known] = &[
    state("repeated-protocol", |d| {
        let repeats =
            |protocols: &&Value| has_repeats(elements(protocols).iter().map(|protocol| &protocol["Name"]));
        is_group_api(d) && d.sent("JoinGroup", "Protocols").iter().any(repeats)
    }),
    response(crate::regroup::ID, |d| {
        d.api("OffsetFetch")
            && d.path[0] == "Groups"
            && has_repeats(d.requested_elements("Groups").iter().map(|group| &group["GroupId"]))
    }),
    state("rejected-first-request", |d| {
        let mut errors = d.earlier.iter().flat_map(|exchange| find_all(&exchange.kafka, "ErrorCode"));
        let rejected = errors
            .any(|error| error == "INCONSISTENT_GROUP_PROTOCOL" || error == "OFFSET_METADATA_TOO_LARGE");
        let no_group =
            ["GROUP_ID_NOT_FOUND", "ILLEGAL_GENERATION", "Dead"].iter().any(|value| d.tidemark == value);
        // Kafka never writes such a group to its log, so it cannot describe it after a later JoinGroup
        // either.
        let unwritten = d.api("DescribeGroups") && (d.kafka == "GROUP_ID_NOT_FOUND" || d.kafka == "Dead");
        rejected && (no_group || unwritten || d.api("ListGroups") && d.tidemark.is_null())
    }),
    // Difference `pending-instance-id`: A client joins with a dynamic member's new id and an instance id.
    // Kafka fails with UNKNOWN_SERVER_ERROR. Tidemark returns UNKNOWN_MEMBER_ID or FENCED_INSTANCE_ID, which
    // are regular errors of JoinGroup. After UNKNOWN_MEMBER_ID, Java, librdkafka and KafkaJS join without the
    // id.
    state("pending-instance-id", |d| {
        let was_pending =
            d.earlier.iter().any(|exchange| exchange.kafka["ErrorCode"] == "MEMBER_ID_REQUIRED");
        let has_instance_id = d.step().body["GroupInstanceId"].is_string();
        d.api("JoinGroup")
            && d.kafka == SERVER_ERROR
            && d.tidemark != "NONE"
            && was_pending
            && has_instance_id
    }),
    state("repeated-static-join", |d| {
        let body = &d.step().body;
        let has_joined = |step: &Step| {
            step.api == d.step().api
                && step.body["MemberId"] == body["MemberId"]
                && step.body["InstanceId"] == body["InstanceId"]
        };
        d.errors("UNRELEASED_INSTANCE_ID", "NONE") && d.steps[..d.earlier.len()].iter().any(has_joined)
    }),
    response("invalid-regex-first", |d| {
        let rejected =
            ["GROUP_ID_NOT_FOUND", "UNKNOWN_MEMBER_ID", "FENCED_MEMBER_EPOCH", "FENCED_INSTANCE_ID"];
        rejected.iter().any(|error| d.errors(error, "INVALID_REGULAR_EXPRESSION"))
    }),
    response("assignment-with-epoch", |d| {
        d.api("ConsumerGroupHeartbeat") && d.path == ["Assignment"] && d.kafka.is_null()
    }),
    response("assignment-with-epoch", |d| {
        d.api("StreamsGroupHeartbeat")
            && d.path.len() == 1
            && d.field().ends_with("Tasks")
            && d.kafka.is_null()
    }),
    response("shutdown-in-first-join", |d| {
        let requests_it =
            |step: &Step| step.body["ShutdownApplication"] == true && step.body["Topology"].is_object();
        d.kafka.is_null() && d.tidemark["StatusCode"] == 4 && d.steps.iter().any(requests_it)
    }),
    response("internal-topic-partitions", |d| {
        let is_ready =
            find_all(&d.exchange.kafka, "GroupState").iter().all(|state| state.as_str() != Some("NotReady"));
        d.api("StreamsGroupDescribe") && d.field() == "Partitions" && *d.kafka == 0 && is_ready
    }),
    response("offsets-in-first-join", |d| {
        let reports_them = |step: &Step| step.body["Topology"].is_object() && step.body[d.field()].is_array();
        d.api("StreamsGroupDescribe")
            && d.field().ends_with("Offsets")
            && d.kafka.is_null()
            && d.steps.iter().any(reports_them)
    }),
    response("not-ready-filter", |d| {
        d.api("ListGroups")
            && d.kafka.is_null()
            && d.tidemark["GroupState"] == "NotReady"
            && d.requested_elements("StatesFilter").iter().any(|state| state.as_str() == Some("notready"))
    }),
    // Difference `leader-choice`: The group's leader leaves. Kafka picks the next one by the hash of random
    // member ids, which cannot be reproduced. Tidemark picks deterministically. Any member may be chosen on
    // Kafka, so a client cannot tell.
    state("leader-choice", |d| {
        let (kafka, tidemark) =
            (find_all(&d.exchange.kafka, "Leader"), find_all(&d.exchange.tidemark, "Leader"));
        let has_choice = kafka.iter().filter(|leader| **leader != "").count() > 1;
        has_choice
            && kafka.len() == tidemark.len()
            && kafka != tidemark
            && !d.sent("LeaveGroup", "GroupId").is_empty()
    }),
    response("superseded-request", |d| {
        let errors = find_all(d.tidemark, "ErrorCode");
        let superseded = !errors.is_empty() && errors.iter().all(|error| *error == "REBALANCE_IN_PROGRESS");
        let waits = |(step, exchange): (&Step, &Exchange)| {
            step.api == d.step().api
                && step.body["MemberId"] == d.step().body["MemberId"]
                && exchange.kafka[OUTCOME].is_string()
        };
        d.field() == "Released" && d.kafka.is_null() && superseded && d.steps.iter().zip(d.earlier).any(waits)
    }),
    response("superseded-request", |d| {
        let errors = find_all(d.tidemark, "ErrorCode");
        let has_left = !errors.is_empty() && errors.iter().all(|error| *error == "UNKNOWN_MEMBER_ID");
        let was_syncing = !d.sent("SyncGroup", "MemberId").is_empty();
        d.api("LeaveGroup") && d.field() == "Released" && d.kafka.is_null() && has_left && was_syncing
    }),
];

fn is_group_api(d: &Difference) -> bool {
    d.step().api.contains("Group")
        || ["Heartbeat", "OffsetCommit", "OffsetDelete"].iter().any(|api| d.api(api))
}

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
    state("current-subscription", |d| {
        let subscribed = "GROUP_SUBSCRIBED_TO_TOPIC";
        let protocols = d.sent("JoinGroup", "Protocols");
        let changed = protocols.iter().any(|other| other[0]["Metadata"] != protocols[0][0]["Metadata"]);
        d.api("OffsetDelete") && changed && (d.errors(subscribed, "NONE") || d.errors("NONE", subscribed))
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
    state("pending-member", |d| {
        is_group_api(d) && (0..d.steps.len()).any(|at| removes_a_pending_member(d, at))
    }),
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
    response("streams-version-1", |d| {
        matches!(d.key_in("ApiKeys"), Some("88" | "89")) && d.field() == "MaxVersion" && *d.tidemark == 1
    }),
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

/// Whether this step is a LeaveGroup for a client whose last JoinGroup only gave it a member id.
fn removes_a_pending_member(d: &Difference, at: usize) -> bool {
    let is_pending = |member: &Value| {
        let mut earlier = d.steps[..at].iter().zip(d.earlier);
        let joins = |step: &Step, exchange: &Exchange| {
            let failed = exchange.kafka["ErrorCode"]
                .as_str()
                .is_some_and(|error| !["NONE", "MEMBER_ID_REQUIRED"].contains(&error));
            step.api == "JoinGroup" && step.body["MemberId"] == *member && !failed
        };
        earlier
            .rfind(|(step, exchange)| joins(step, exchange))
            .is_some_and(|(_, it)| it.kafka["ErrorCode"] == "MEMBER_ID_REQUIRED")
    };
    d.steps[at].api == "LeaveGroup" && find_all(&d.steps[at].body, "MemberId").into_iter().any(is_pending)
}

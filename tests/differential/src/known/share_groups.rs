//! Listed differences in share groups.

use super::{Known, response, state};
use crate::case::find_all;
use serde_json::Value;

pub const KNOWN: &[Known] = &[
    // Difference `repeated-state-deletion`: A connection sends its first DeleteShareGroupState for existing
    // state. Kafka deletes the state, so a delayed request erases newer state. Tidemark returns
    // COORDINATOR_LOAD_IN_PROGRESS. Only brokers send this request, and Kafka's repeat it on that error.
    response("repeated-state-deletion", |d| {
        d.api("DeleteShareGroupState") && d.errors("NONE", "COORDINATOR_LOAD_IN_PROGRESS")
    }),
    response("unread-share-state", |d| {
        let is_summary = d.api("ReadShareGroupStateSummary") || d.api("DescribeShareGroupOffsets");
        is_summary && d.field() == "LeaderEpoch" && *d.kafka == 0 && *d.tidemark == -1
    }),
    state("unread-share-state", |d| {
        let was_read = d.steps.iter().any(|step| step.api == "ReadShareGroupState" && step.user.is_none());
        d.api("WriteShareGroupState") && d.errors("NONE", "FENCED_STATE_EPOCH") && !was_read
    }),
    response("denied-topic-id", |d| {
        let is_denied = |response: &Value| {
            find_all(response, "ErrorCode").iter().any(|code| *code == "TOPIC_AUTHORIZATION_FAILED")
        };
        d.api("AlterShareGroupOffsets")
            && d.field() == "Responses"
            && is_denied(&d.exchange.kafka)
            && is_denied(&d.exchange.tidemark)
    }),
    response("initializing-heartbeat", |d| {
        d.api("ShareGroupHeartbeat") && d.field() == "HeartbeatIntervalMs" && *d.tidemark == 500
    }),
    response("share-group-epoch", |d| {
        (d.api("ShareGroupHeartbeat") || d.api("ShareGroupDescribe"))
            && ["GroupEpoch", "AssignmentEpoch", "MemberEpoch"].iter().any(|field| d.field() == *field)
            && d.kafka.as_i64() > Some(0)
            && d.tidemark.as_i64() > d.kafka.as_i64()
    }),
];

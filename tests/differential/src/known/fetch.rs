//! Listed differences in Fetch and ListOffsets.

use super::{Known, SERVER_ERROR, response, state};
use serde_json::Value;

/// The timestamp with which ListOffsets asks for the record with the highest timestamp.
const MAX_TIMESTAMP: i64 = -3;

pub const KNOWN: &[Known] = &[
    response("negative-fetch-size", |d| {
        let limits = [d.requested("MaxBytes"), d.requested("PartitionMaxBytes")].concat();
        d.api("Fetch") && d.kafka_has(SERVER_ERROR) && limits.iter().any(|limit| limit.as_i64() < Some(0))
    }),
    state("session-per-connection", |d| {
        let earlier = &d.steps[..d.steps.len() - 1];
        let since_first = earlier.iter().filter(|step| step.api == "Fetch").skip_while(|step| step.body["SessionEpoch"] != 0);
        let is_full = |epoch: &Value| epoch.is_null() || *epoch == -1 || *epoch == 0;
        d.tidemark == "FETCH_SESSION_ID_NOT_FOUND" && since_first.skip(1).any(|step| is_full(&step.body["SessionEpoch"]))
    }),
    response("max-timestamp-deleted", |d| {
        let asks_for_max = d.requested("Timestamp").iter().any(|timestamp| **timestamp == MAX_TIMESTAMP);
        let is_result = matches!(d.field(), "Offset" | "Timestamp" | "LeaderEpoch");
        d.api("ListOffsets") && asks_for_max && is_result && !d.sent("DeleteRecords", "Offset").is_empty()
    }),
];

//! Listed differences in Fetch and ListOffsets.

use super::{Known, SERVER_ERROR, response, state};
use crate::case::{elements, find_all};
use serde_json::Value;

/// The timestamp with which ListOffsets asks for the record with the highest timestamp.
const MAX_TIMESTAMP: i64 = -3;

pub const KNOWN: &[Known] = &[
    // Difference `negative-fetch-size`: A byte limit is negative. Kafka fails with UNKNOWN_SERVER_ERROR.
    // Tidemark treats the limit as 0.
    response("negative-fetch-size", |d| {
        let limits = [d.requested("MaxBytes"), d.requested("PartitionMaxBytes")].concat();
        d.api("Fetch") && d.kafka_has(SERVER_ERROR) && limits.iter().any(|limit| limit.as_i64() < Some(0))
    }),
    state("fetch-sessions", |d| {
        let earlier = &d.steps[..d.steps.len() - 1];
        let since_first = earlier
            .iter()
            .filter(|step| step.api == "Fetch")
            .skip_while(|step| step.body["SessionEpoch"] != 0);
        let is_full = |epoch: &Value| epoch.is_null() || *epoch == -1 || *epoch == 0;
        d.tidemark == "FETCH_SESSION_ID_NOT_FOUND"
            && since_first.skip(1).any(|step| is_full(&step.body["SessionEpoch"]))
    }),
    state("fetch-sessions", |d| {
        let names_no_partition =
            elements(&d.step().body["Topics"]).iter().all(|topic| elements(&topic["Partitions"]).is_empty());
        let declined = d.field() == "SessionId" && *d.tidemark == 0 && names_no_partition;
        let emptied = d.field() == "Responses"
            && d.exchange.kafka["SessionId"] == 0
            && !d.requested("ForgottenTopicsData").is_empty();
        d.api("Fetch") && (declined || emptied)
    }),
    response("fetch-sessions", |d| {
        let is_incremental =
            d.step().body["SessionEpoch"].as_i64() > Some(0) && !d.requested("Topics").is_empty();
        let no_records = find_all(d.tidemark, "Records").iter().all(|records| elements(records).is_empty());
        is_incremental && matches!(d.field(), "Responses" | "Partitions") && d.kafka.is_null() && no_records
    }),
    response("fetch-max-bytes", |d| {
        let is_tight = d.step().body["MaxBytes"].as_i64().is_some_and(|max| max < 1 << 20);
        d.field() == "Records" && is_tight && d.requested_elements("Partitions").len() > 1
    }),
    response("fetch-max-bytes", |d| {
        let is_limited = !d.requested("MaxBytes").is_empty() || !d.requested("PartitionMaxBytes").is_empty();
        let is_empty_list = d.tidemark.as_array().is_some_and(Vec::is_empty);
        d.field() == "AbortedTransactions"
            && d.kafka.is_null()
            && is_empty_list
            && is_limited
            && d.step().body["IsolationLevel"] == 1
    }),
    response("max-timestamp-deleted", |d| {
        let asks_for_max = d.requested("Timestamp").iter().any(|timestamp| **timestamp == MAX_TIMESTAMP);
        let is_result = matches!(d.field(), "Offset" | "Timestamp" | "LeaderEpoch");
        d.api("ListOffsets") && asks_for_max && is_result && !d.sent("DeleteRecords", "Offset").is_empty()
    }),
];

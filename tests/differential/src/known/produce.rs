//! Listed differences in the validation of batches, and their effects on what a consumer reads.

use super::{Known, SERVER_ERROR, response, state};
use crate::case::{elements, find_all};
use crate::compare::Difference;
use crate::connection::CLOSED;
use serde_json::Value;

const LOG_APPEND_TIME: i64 = 8;
const TRANSACTIONAL: i64 = 16;
const DELETE_HORIZON: i64 = 64;
const RESERVED: i64 = 128;

pub const KNOWN: &[Known] = &[
    // Difference `invalid-batch-error`: A payload cannot be decompressed, a codec is unknown, or a compressed
    // batch has wrong offset deltas. Kafka fails with UNKNOWN_SERVER_ERROR. Tidemark returns INVALID_RECORD
    // or another specific error.
    response("invalid-batch-error", |d| d.api("Produce") && d.kafka == SERVER_ERROR && d.tidemark != "NONE"),
    // Difference `unknown-magic`: A batch has a format above 2, or an unknown codec. Kafka may fail all
    // partitions of the request. Tidemark fails only that partition, because the other batches are valid.
    state("unknown-magic", |d| {
        let unknown_codec = d.requested("attributes").iter().any(|attributes| **attributes == 7);
        d.api("Produce")
            && d.errors(SERVER_ERROR, "NONE")
            && unknown_codec
            && d.requested("Records").len() > 1
    }),
    state("recompression-failure", |d| {
        let accepted = d.errors(SERVER_ERROR, "NONE") || d.kafka == CLOSED;
        let numbers = [d.requested("timestamp"), d.requested("producer_id")].concat();
        d.api("Produce")
            && accepted
            && numbers.iter().any(|number| number.as_i64().is_some_and(|number| number < -1))
    }),
    // Difference `transactional-batch`: A request without a transactional id has a transactional batch with
    // an invalid header. Kafka fails the request with TRANSACTIONAL_ID_AUTHORIZATION_FAILED. Tidemark fails
    // only that partition.
    state("transactional-batch", |d| {
        let flagged = d.requested("attributes").iter().any(|attributes| **attributes == TRANSACTIONAL);
        d.api("Produce") && flagged && d.kafka == "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"
    }),
    // Difference `malformed-record`: A record's length is wrong, or its timestamp overflows. Kafka accepts
    // some such records. Tidemark returns INVALID_RECORD, because consumers stop at them, or read a wrong
    // time.
    state("malformed-record", |d| stricter(d, |batch| !find_all(batch, "length_error").is_empty())),
    state("malformed-record", |d| stricter(d, overflows_a_timestamp)),
    state("unknown-magic", |d| {
        d.api("Produce")
            && d.kafka == "CORRUPT_MESSAGE"
            && d.requested("magic").iter().any(|magic| magic.as_i64() > Some(2))
    }),
    // Difference `truncated-second-batch`: A second batch is incomplete. Kafka drops it and acknowledges,
    // which loses its records. Tidemark returns CORRUPT_MESSAGE.
    state("truncated-second-batch", |d| {
        let is_truncated =
            |batch: &&Value| batch["copies"] == 2 && batch["resize"].as_i64().is_some_and(|bytes| bytes < 0);
        let rejected = d.tidemark == "CORRUPT_MESSAGE" || d.tidemark == CLOSED;
        d.api("Produce") && rejected && d.requested("Records").iter().any(is_truncated)
    }),
    // Difference `negative-producer-epoch`: A batch has a producer id and a negative epoch. Kafka accepts it.
    // Tidemark returns INVALID_RECORD, because such a producer cannot be fenced.
    state("negative-producer-epoch", |d| {
        stricter(d, |batch| batch["producer_epoch"] == -1 && batch["producer_id"] != -1)
    }),
    // Difference `renumbered-offsets`: An uncompressed batch has wrong offset deltas. Kafka stores them, so
    // consumers see wrong offsets. Tidemark renumbers the records.
    response("renumbered-offsets", |d| {
        let misnumbered = |batch: &Value| {
            let mut records = elements(&batch["records"]).iter().enumerate();
            batch["codec"].is_null()
                && records.any(|(at, record)| record.get("offset_delta").is_some_and(|delta| delta != at))
        };
        let is_offset = matches!(d.field(), "offset" | "Offset" | "LeaderEpoch");
        // Kafka's lookup by time skips a record whose wrong offset is below the log start.
        let is_lookup = d.api("ListOffsets") && d.field() == "Timestamp";
        (is_offset || is_lookup) && produced(d, misnumbered)
    }),
    // Difference `client-flags`: A client sets a delete horizon, LogAppendTime or a reserved flag. Kafka
    // keeps the horizon and trusts the header's time, so it may delete tombstones and records early, and it
    // sometimes clears reserved bits. Tidemark clears the horizon, uses the records' times, and keeps
    // reserved bits.
    response("client-flags", |d| {
        let without =
            |attributes: &Value, bits: i64| attributes.as_i64().map(|attributes| attributes & !bits);
        d.field() == "attributes"
            && without(d.kafka, DELETE_HORIZON | RESERVED) == without(d.tidemark, RESERVED)
    }),
    response("client-flags", |d| {
        let is_time =
            matches!(d.field(), "max_timestamp" | "timestamp" | "LastTimestamp") || d.api("ListOffsets");
        is_time && produced(d, |batch| batch["attributes"] == LOG_APPEND_TIME)
    }),
    state("client-flags", |d| {
        let flagged = d.requested("attributes").iter().any(|attributes| **attributes == LOG_APPEND_TIME);
        let about_time = d.kafka == "INVALID_TIMESTAMP"
            || d.tidemark == "INVALID_TIMESTAMP"
            || d.field() == "RecordErrors";
        d.api("Produce") && flagged && (about_time || d.tidemark == CLOSED)
    }),
];

/// Whether Tidemark rejected a batch with this fault, and Kafka accepted it or found only a later fault.
fn stricter(d: &Difference, fault: fn(&Value) -> bool) -> bool {
    let rejected = d.tidemark == "INVALID_RECORD" || d.tidemark == CLOSED || d.field() == "RecordErrors";
    d.api("Produce") && rejected && d.requested("Records").into_iter().any(fault)
}

/// Whether the distance between the base timestamp and a record's timestamp exceeds 64 bits.
fn overflows_a_timestamp(batch: &Value) -> bool {
    // A timestamp that is relative to the start of the case, or missing, is positive.
    let number = |timestamp: &Value| timestamp.as_i64().unwrap_or(1 << 40);
    let base = number(batch.get("base_timestamp").unwrap_or(&batch["records"][0]["timestamp"]));
    elements(&batch["records"]).iter().any(|record| number(&record["timestamp"]).checked_sub(base).is_none())
}

/// Whether the request reads, and an earlier request has produced a batch with this property.
fn produced(d: &Difference, property: fn(&Value) -> bool) -> bool {
    !d.api("Produce") && d.sent("Produce", "Records").into_iter().any(property)
}

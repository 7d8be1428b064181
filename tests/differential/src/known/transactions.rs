//! Listed differences in the transaction APIs.

use super::{Known, state};

const TRANSACTIONAL: i64 = 16;

pub const KNOWN: &[Known] = &[
    // Difference `stale-verification`: A producer's transactional batch has failed verification, and it then
    // sends a batch with a higher sequence outside a transaction, or a later one. Kafka returns
    // OUT_OF_ORDER_SEQUENCE_NUMBER. Tidemark accepts the next sequence, because the failed batch left nothing
    // in the log.
    state("stale-verification", |d| {
        let is_transactional = |attributes: &&serde_json::Value| **attributes == TRANSACTIONAL;
        // Kafka's state of the failed verification outlasts a batch outside a transaction.
        let batches = d.sent("Produce", "Records").into_iter().map(|batch| &batch["attributes"]);
        let follows_plain_batch =
            batches.skip_while(|it| !is_transactional(it)).any(|it| !is_transactional(&it));
        d.api("Produce")
            && d.errors("OUT_OF_ORDER_SEQUENCE_NUMBER", "NONE")
            && (follows_plain_batch || !d.requested("attributes").iter().any(is_transactional))
            && d.sent("Produce", "attributes").iter().any(is_transactional)
    }),
    state("init-waits", |d| d.api("InitProducerId") && d.errors("CONCURRENT_TRANSACTIONS", "NONE")),
    state("fenced-init", |d| {
        d.api("InitProducerId") && d.errors("CONCURRENT_TRANSACTIONS", "PRODUCER_FENCED")
    }),
];

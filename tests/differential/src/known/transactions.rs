//! Listed differences in the transaction APIs.

use super::{Known, state};

const TRANSACTIONAL: i64 = 16;

pub const KNOWN: &[Known] = &[
    state("stale-verification", |d| {
        let is_transactional = |attributes: &&serde_json::Value| **attributes == TRANSACTIONAL;
        d.api("Produce")
            && d.errors("OUT_OF_ORDER_SEQUENCE_NUMBER", "NONE")
            && !d.requested("attributes").iter().any(is_transactional)
            && d.sent("Produce", "attributes").iter().any(is_transactional)
    }),
    state("init-waits", |d| d.api("InitProducerId") && d.errors("CONCURRENT_TRANSACTIONS", "NONE")),
    state("fenced-init", |d| {
        d.api("InitProducerId") && d.errors("CONCURRENT_TRANSACTIONS", "PRODUCER_FENCED")
    }),
];

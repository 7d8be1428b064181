//! Listed differences in authorization.

use super::{Known, SERVER_ERROR, response};
use crate::case::elements;
use crate::compare::Difference;
use serde_json::Value;

pub const KNOWN: &[Known] = &[
    response("authorization-first", |d| {
        let is_invalid =
            ["INVALID_CONFIG", "INVALID_REQUEST", SERVER_ERROR].iter().any(|error| d.kafka == error);
        let is_denied = d.tidemark.as_str().is_some_and(|error| error.ends_with("_AUTHORIZATION_FAILED"));
        d.step().api.ends_with("AlterConfigs") && is_invalid && is_denied
    }),
    response("denied-topic-order", |d| {
        d.api("DescribeTopicPartitions") && d.field() == "Name" && swaps_denied_topics(d)
    }),
];

/// Whether both names are those of topics that both brokers deny.
fn swaps_denied_topics(d: &Difference) -> bool {
    let denies = |response: &Value, name: &Value| {
        let mut topics = elements(&response["Topics"]).iter();
        topics.any(|topic| topic["Name"] == *name && topic["ErrorCode"] == "TOPIC_AUTHORIZATION_FAILED")
    };
    [d.kafka, d.tidemark]
        .into_iter()
        .all(|name| denies(&d.exchange.kafka, name) && denies(&d.exchange.tidemark, name))
}

//! Listed differences in authorization.

use super::{Known, SERVER_ERROR, response, state};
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
    // Difference `denied-topic-order`: DescribeTopicPartitions names several denied topics. Kafka lists them
    // in the order of a hash table, and Tidemark by name. The order has no meaning.
    response("denied-topic-order", |d| {
        d.api("DescribeTopicPartitions") && d.field() == "Name" && swaps_denied_topics(d)
    }),
    response("hidden-group-topics", |d| {
        d.api("DescribeGroups") && d.field() == "MemberMetadata" && d.step().user.is_some()
    }),
    state("dead-letter-rights", |d| {
        let is_dead_letter_config =
            |name: &&Value| name.as_str().is_some_and(|name| name.starts_with("errors.deadletterqueue."));
        d.step().api.ends_with("AlterConfigs")
            && d.errors("NONE", "TOPIC_AUTHORIZATION_FAILED")
            && d.requested("Name").iter().any(is_dead_letter_config)
    }),
    state("ineffective-denial", |d| {
        let denies_no_user = |acl: &Value| {
            acl["PermissionType"] == 2 && acl["Principal"].as_str().is_some_and(|it| !it.starts_with("User:"))
        };
        d.api("CreateAcls")
            && d.errors("NONE", "INVALID_REQUEST")
            && elements(&d.step().body["Creations"]).iter().any(denies_no_user)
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

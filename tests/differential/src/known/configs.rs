//! Listed differences in topic and broker configs.

use super::{Known, SERVER_ERROR, response, state};
use crate::compare::Difference;

/// Configs with another default: the name, Kafka's default and Tidemark's.
const DEFAULTS: &[(&str, &str, &str)] = &[
    ("flush.messages", "9223372036854775807", "1"),
    ("group.initial.rebalance.delay.ms", "3000", "0"),
    ("log.dir", "/tmp/kafka-logs", "tidemark-data"),
    ("log.flush.interval.messages", "9223372036854775807", "1"),
];

pub const KNOWN: &[Known] = &[
    response("defaults", |d| {
        let is = |(name, kafka, tidemark): &(&str, &str, &str)| {
            d.config() == Some(name) && d.kafka == kafka && d.tidemark == tidemark
        };
        d.field() == "Value" && DEFAULTS.iter().any(is)
    }),
    response("own-configs", |d| {
        d.field() == "Configs"
            && d.kafka.is_null()
            && d.config().is_some_and(|name| name.starts_with("tidemark."))
    }),
    response("missing-broker-configs", |d| {
        d.field() == "Configs" && d.tidemark.is_null() && d.key_in("Results") == Some("4 1")
    }),
    response("fixed-listeners", |d| {
        d.field() == "ReadOnly"
            && *d.tidemark == true
            && matches!(d.config(), Some("listeners" | "listener.security.protocol.map"))
    }),
    state("nan-config", |d| {
        rejected_only_by_tidemark(d) && d.requested("Value").iter().any(|value| *value == "NaN")
    }),
    state("unknown-config-operation", |d| {
        d.errors(SERVER_ERROR, "INVALID_REQUEST")
            && d.requested("ConfigOperation").iter().any(|op| op.as_i64() > Some(3))
    }),
];

fn rejected_only_by_tidemark(d: &Difference) -> bool {
    d.errors("NONE", "INVALID_CONFIG") || d.errors("NONE", "INVALID_REQUEST")
}

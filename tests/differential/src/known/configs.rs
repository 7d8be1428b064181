//! Listed differences in topic and broker configs.

use super::{Known, SERVER_ERROR, response, state};
use crate::compare::Difference;
use model::config::{Lookup, Scope, lookup};
use serde_json::Value;

/// Configs with another default: the name, the end of Kafka's default, and Tidemark's.
const DEFAULTS: &[(&str, &str, &str)] = &[
    ("flush.messages", "9223372036854775807", "1"),
    ("group.initial.rebalance.delay.ms", "3000", "0"),
    ("log.dir", "/kafka-logs", "tidemark-data"),
    ("log.flush.interval.messages", "9223372036854775807", "1"),
];

/// Configs that Kafka requires and for which Tidemark has a default.
const REQUIRED: &[&str] = &["controller.listener.names", "node.id", "process.roles"];

const THREAD_COUNTS: &[&str] = &[
    "background.threads",
    "log.cleaner.threads",
    "num.io.threads",
    "num.network.threads",
    "num.recovery.threads.per.data.dir",
    "num.replica.fetchers",
];

const REMOTE_WAIT: &str = "remote.fetch.max.wait.ms";

const APPEND: i64 = 2;
const SUBTRACT: i64 = 3;

pub const KNOWN: &[Known] = &[
    response("defaults", |d| {
        let is = |(name, kafka, tidemark): &(&str, &str, &str)| {
            d.config() == Some(name)
                && d.kafka.as_str().is_some_and(|value| value.ends_with(kafka))
                && d.tidemark == tidemark
        };
        d.field() == "Value" && DEFAULTS.iter().any(is)
    }),
    response("defaults", |d| {
        d.field() == "Synonyms"
            && d.kafka.is_null()
            && d.config().is_some_and(|name| REQUIRED.contains(&name))
    }),
    response("own-configs", |d| {
        let is_own = |name: &str| {
            ["tidemark.", "rlmm.config.", "rsm.config."].iter().any(|prefix| name.starts_with(prefix))
                || name == "share.coordinator.state.topic.prune.interval.ms"
        };
        d.field() == "Configs" && d.kafka.is_null() && d.config().is_some_and(is_own)
    }),
    response("missing-broker-configs", |d| {
        let is_broker = d.key_in("Results").is_some_and(|key| key.starts_with("4 "));
        d.field() == "Configs" && d.tidemark.is_null() && is_broker && d.config().is_some_and(is_missing)
    }),
    state("missing-broker-configs", |d| {
        let rejected = d.tidemark == "INVALID_REQUEST" || d.tidemark == "INVALID_CONFIG" && changes_a_list(d);
        rejected && broker_configs(d).any(is_missing)
    }),
    state("missing-broker-configs", |d| {
        // Kafka's broker does not know this setting of its authorizer, and stores it like any unknown name.
        d.tidemark == "INVALID_REQUEST" && broker_configs(d).any(|name| name == "super.users")
    }),
    response("fixed-listeners", |d| {
        d.field() == "ReadOnly" && *d.tidemark == true && d.config().is_some_and(is_of_listeners)
    }),
    state("fixed-listeners", |d| d.tidemark == "INVALID_REQUEST" && broker_configs(d).any(is_of_listeners)),
    response("static-remote-wait", |d| d.field() == "ReadOnly" && d.config() == Some(REMOTE_WAIT)),
    state("static-remote-wait", |d| {
        d.tidemark == "INVALID_REQUEST" && broker_configs(d).any(|it| it == REMOTE_WAIT)
    }),
    state("thread-counts", |d| {
        d.kafka == "INVALID_REQUEST" && broker_configs(d).any(|name| THREAD_COUNTS.contains(&name))
    }),
    state("zero-connections", |d| {
        let is_limit = |name: &str| matches!(name, "max.connections" | "max.connection.creation.rate");
        let is_zero = |value: &&Value| value.as_str().is_some_and(|value| value.trim().parse() == Ok(0));
        d.kafka == "INVALID_REQUEST"
            && broker_configs(d).any(is_limit)
            && d.requested("Value").iter().any(is_zero)
    }),
    state("any-broker", |d| {
        let is_other =
            |name: &&Value| name.as_str().and_then(|name| name.parse::<i32>().ok()).is_some_and(|id| id != 1);
        alters_a_broker(d) && d.kafka == "INVALID_REQUEST" && d.requested("ResourceName").iter().any(is_other)
    }),
    state("local-retention", |d| {
        let is_local =
            |name: &&Value| name.as_str().is_some_and(|name| name.starts_with("log.local.retention."));
        let local_is_set = ["AlterConfigs", "IncrementalAlterConfigs"]
            .iter()
            .any(|api| d.sent(api, "Name").iter().any(is_local));
        d.kafka == "INVALID_REQUEST"
            && local_is_set
            && broker_configs(d).any(|name| name.contains(".retention."))
    }),
    state("negative-flush-interval", |d| {
        let is_negative = |value: &&Value| value.as_str().is_some_and(|value| value.trim().starts_with('-'));
        let is_interval =
            |name: &str| matches!(name, "log.flush.interval.ms" | "log.flush.scheduler.interval.ms");
        d.tidemark == "INVALID_REQUEST"
            && broker_configs(d).any(is_interval)
            && d.requested("Value").iter().any(is_negative)
    }),
    state("conflicting-defaults", |d| {
        d.errors("NONE", "INVALID_REQUEST")
            && broker_configs(d).any(|name| name.ends_with(".compaction.lag.ms"))
    }),
    state("dedupe-buffer", |d| {
        let is_minimum = |value: &&Value| value.as_str().is_some_and(|value| value.trim() == "1048576");
        d.kafka == "INVALID_REQUEST"
            && broker_configs(d).any(|name| name == "log.cleaner.dedupe.buffer.size")
            && d.requested("Value").iter().any(is_minimum)
    }),
    state("nan-config", |d| {
        let rejected = d.tidemark == "INVALID_CONFIG" || d.tidemark == "INVALID_REQUEST";
        rejected && d.requested("Value").iter().any(|value| *value == "NaN")
    }),
    response("config-operation", |d| {
        let unknown = d.requested("ConfigOperation").iter().any(|op| op.as_i64() > Some(SUBTRACT));
        let without_default = changes_a_list(d) && alters_a_broker(d);
        // With a second fault in a topic's configs, Kafka reports the one that comes first in its hash table.
        let second_fault =
            unknown && d.requested("Name").len() > 1 && d.errors("INVALID_CONFIG", "INVALID_REQUEST");
        second_fault || d.kafka == SERVER_ERROR && d.tidemark != "NONE" && (unknown || without_default)
    }),
];

/// Whether Tidemark does not have this broker config.
fn is_missing(name: &str) -> bool {
    !matches!(lookup(Scope::Broker, name), Lookup::Known(_))
}

/// Whether this broker config describes listeners or their security.
fn is_of_listeners(name: &str) -> bool {
    matches!(name, "listeners" | "listener.security.protocol.map" | "principal.builder.class")
        || ["ssl.", "sasl.", "listener.name."].iter().any(|start| name.starts_with(start))
}

fn alters_a_broker(d: &Difference) -> bool {
    d.step().api.ends_with("AlterConfigs")
        && d.field() == "ErrorCode"
        && d.requested("ResourceType") == [&Value::from(4)]
}

/// The names of the broker configs that the request changes, if the difference is in its error code.
fn broker_configs<'a>(d: &'a Difference) -> impl Iterator<Item = &'a str> {
    d.requested("Name").into_iter().filter(|_| alters_a_broker(d)).filter_map(Value::as_str)
}

fn changes_a_list(d: &Difference) -> bool {
    d.requested("ConfigOperation").iter().any(|op| *op == APPEND || *op == SUBTRACT)
}

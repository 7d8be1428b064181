//! The state of a cluster for a bug report. It has names, addresses and numbers, and no record or secret.

use super::Examination;
use crate::admin::{Admin, AdminError, ConfigEntry, ConfigSource, TopicDescription};
use crate::http::without_credentials;
use futures_util::future::BoxFuture;
use inspection::{ClientQuery, LoadWindow};
use serde_json::{Value, json};

/// The busiest clients that a bundle lists.
const CLIENTS_MAX: usize = 100;

/// A part that could not be collected is replaced by the cause.
fn or_error<T>(result: Result<T, &AdminError>, convert: impl FnOnce(T) -> Value) -> Value {
    result.map_or_else(|error| json!({"error": error.to_string()}), convert)
}

/// The brokers already hide passwords, but a URL may contain one.
fn config_json(entries: &[ConfigEntry]) -> Value {
    let set = entries.iter().filter(|it| it.source != ConfigSource::Default);
    let value = |it: &ConfigEntry| it.value.as_deref().filter(|_| !it.is_sensitive).map(without_credentials);
    set.map(|it| json!({"key": it.name, "value": value(it), "source": it.source.name()})).collect()
}

fn topic_json(topic: &TopicDescription, configs: Value) -> Value {
    let partitions = topic.partitions.iter();
    let partitions = partitions.map(
        |at| json!({"partition": at.index, "leader": at.leader, "replicas": at.replicas, "isr": at.in_sync}),
    );
    json!({"topic": topic.name, "configs": configs, "partitions": Value::from_iter(partitions)})
}

impl Admin {
    /// Adds the configs, the quorum, the moves and the clients to what the checks have seen.
    pub fn bundle<'a>(&'a mut self, seen: &'a Examination) -> BoxFuture<'a, Value> {
        Box::pin(async move {
            let Examination { status, storage, brokers, nodes, broker_configs, .. } = seen;
            let names = Vec::from_iter(status.topics.iter().map(|topic| topic.name.clone()));
            let overrides = self.topic_overrides(&names).await;
            let topic = |it: &TopicDescription| {
                topic_json(it, or_error(overrides.as_ref(), |all| json!(all.get(&it.name))))
            };
            let brokers = brokers.iter().map(|it| {
                let configs = broker_configs.get(&it.id).map(|configs| or_error(configs.as_deref(), config_json));
                let address = it.endpoint.as_ref().map(ToString::to_string);
                json!({"id": it.id, "address": address, "rack": it.rack, "fenced": it.is_fenced, "configs": configs})
            });
            let directories = storage.all_directories().map(|(id, it)| {
                let logs = it.replicas.iter().map(|log| (log.partition.to_string(), log.bytes));
                json!({
                    "broker": id, "path": it.path, "offline": it.is_offline, "total_bytes": it.total_bytes,
                    "usable_bytes": it.usable_bytes, "log_bytes": Value::from_iter(logs),
                })
            });
            let corrupt = storage
                .corrupt
                .iter()
                .map(|((at, id), state)| format!("{at} on broker {id}: {}", state.name()));
            let stores =
                storage.store_failures.iter().map(|(id, why)| (id.to_string(), without_credentials(why)));
            let groups = status.groups.iter();
            let groups = groups.map(|it| json!({"group": it.name, "state": it.state, "members": it.members, "lag": it.lag.records()}));
            let query =
                ClientQuery { window: LoadWindow::Long, limit: CLIENTS_MAX, ..ClientQuery::default() };
            let (quorum, features) = (self.quorum().await, self.features().await);
            let (moves, clients) = (self.reassignments().await, self.client_loads(query).await);
            json!({
                "collected_ms": self.runtime.wall_ms(),
                "collected_by": env!("CARGO_PKG_VERSION"),
                "cluster_id": status.cluster_id,
                "findings": seen.findings(),
                "nodes": or_error(nodes.as_ref(), |nodes| json!(nodes)),
                "quorum": or_error(quorum.as_ref(), |quorum| json!(format!("{quorum:?}"))),
                "features": or_error(features.as_ref(), |all| all.iter().map(|it| (&*it.name, it.finalized_level)).collect()),
                "brokers": Value::from_iter(brokers),
                "log_directories": Value::from_iter(directories),
                "corrupt_logs": Value::from_iter(corrupt),
                "store_failures": Value::from_iter(stores),
                "registry_failure": storage.registry_failure,
                "topics": Value::from_iter(status.topics.iter().map(topic)),
                "reassignments": or_error(moves.as_ref(), |all| all.iter().map(|it| (it.partition.to_string(), it.target())).collect()),
                "groups": Value::from_iter(groups),
                "clients": or_error(clients.as_ref(), |clients| json!(clients)),
            })
        })
    }
}

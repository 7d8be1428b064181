//! A node's Prometheus metrics: counters, resource usage, and the state of its partitions and groups.
//!
//! Partition and group metrics use kafka_exporter's names (`kafka_topic_partition_current_offset`,
//! `kafka_consumergroup_lag`), so its dashboards work without it. One node reports each of them: the leader
//! for a partition, and the coordinator for a group. Kafka's JMX metrics have the names that Strimzi's
//! exporter rules give them (`kafka_server_replicamanager_leadercount`). The node's own metrics start with
//! `tidemark_`, or with the standard `process_`.

mod balancer;
mod certificates;
mod clients;
mod disk;
mod groups;
mod http;
pub(crate) mod lag;
mod log_dirs;
mod memory;
mod network;
mod node;
mod partitions;
mod prometheus;
mod quorum;
mod registry;
mod remote;
mod scrub;
mod share;
pub(crate) mod tier_usage;
mod topics;
mod transactions;

use crate::context::Context;
use crate::security::Access;
use controller::ClusterImage;
use model::config::Overrides;
use model::{BrokerId, PartitionKey};
use prometheus::MetricsWriter;
use runtime::RuntimeMetrics;
use shard::messages::LogStats;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The data from which the metrics page is rendered.
struct MetricsInputs<'a> {
    /// This node's ID.
    me: BrokerId,
    /// False on a dedicated controller.
    is_broker: bool,
    /// The active controller, if this node is in contact with one.
    controller: Option<BrokerId>,
    image: Arc<ClusterImage>,
    /// The node's static settings, which also supply defaults for topic configs.
    given: &'a Overrides,
    /// The logs on this broker.
    logs: BTreeMap<PartitionKey, LogStats>,
    /// The groups that this broker coordinates.
    groups: Vec<lag::Group>,
    /// The high watermarks of the partitions that those groups consume.
    ends: lag::Ends,
    metrics_snapshot: &'a RuntimeMetrics,
}

/// Renders the metrics page. A restricted `reader` gets no series of a topic or group that it may not
/// describe.
pub async fn page(
    context: &Context,
    metrics_snapshot: &RuntimeMetrics,
    http_stats: &::http::Stats,
    reader: Option<Access>,
) -> String {
    let groups = lag::groups(context).await.groups;
    let logs: BTreeMap<_, _> =
        context.shards.measure().await.into_iter().map(|log| (log.partition, log)).collect();
    let (me, controller) = (context.settings.node_id, context.metadata.leadership().active());
    let image = context.image();
    let mut ends = lag::local_ends(&image, me, logs.values());
    let remote = lag::remote_partitions(&image, &groups, &ends);
    ends.extend(context.remote_offsets.lookup(remote).await);
    let (given, is_broker) = (&context.settings.given, context.settings.roles.broker);
    let mut text = MetricsWriter::for_reader(reader.clone());
    memory::write(&mut text, context, &http_stats.pools());
    http::write(&mut text, http_stats);
    certificates::write(&mut text, context);
    network::write_errors(&mut text, &context.diagnostics.errors);
    network::write_connections(&mut text, context);
    // A restricted reader may not describe the cluster, and so not its clients.
    if reader.is_none() {
        clients::write_traffic(&mut text, context);
        clients::write_pushed(&mut text, context);
    }
    disk::write_space(&mut text, context);
    log_dirs::write(&mut text, context);
    scrub::write(&mut text, &context.shards.scrub);
    if let Some(disk) = context.disk_metrics() {
        disk::write(&mut text, &disk);
    }
    quorum::write_controller(&mut text, context);
    balancer::write(&mut text, context);
    quorum::write_raft(&mut text, context).await;
    groups::write_states(&mut text, context).await;
    transactions::write(&mut text, context).await;
    remote::write(&mut text, context);
    remote::write_topics(&mut text, context).await;
    share::write(&mut text, context).await;
    registry::write(&mut text, context).await;
    let inputs =
        MetricsInputs { me, is_broker, controller, image, given, logs, groups, ends, metrics_snapshot };
    write(&inputs, reader) + &text.finish()
}

fn write(inputs: &MetricsInputs<'_>, reader: Option<Access>) -> String {
    let mut text = MetricsWriter::for_reader(reader);
    node::write(&mut text, inputs);
    topics::write(&mut text, inputs);
    partitions::write(&mut text, inputs);
    groups::write(&mut text, inputs);
    text.finish()
}

#[cfg(test)]
#[path = "metrics_test.rs"]
mod tests;

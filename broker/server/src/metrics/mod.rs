//! A node's Prometheus metrics: counters, resource usage, and the state of its partitions and groups.
//!
//! Partition and group metrics use kafka_exporter's names (`kafka_topic_partition_current_offset`,
//! `kafka_consumergroup_lag`), so its dashboards work without it. One node reports each of them: the leader
//! for a partition, and the coordinator for a group. The node's own metrics start with `tidemark_`, or with
//! the standard `process_`.

mod certificates;
mod groups;
mod http;
mod memory;
mod node;
mod partitions;
mod prometheus;
mod registry;
mod share;
mod topics;
mod transactions;

use crate::context::Context;
use crate::shard::messages::LogStats;
use controller::ClusterImage;
use coordinator::{GroupRequest, GroupResponse, GroupSummary};
use model::config::Overrides;
use model::{BrokerId, Offset, PartitionKey};
use prometheus::MetricsWriter;
use runtime::RuntimeMetrics;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The data from which the metrics page is rendered.
struct MetricsInputs<'a> {
    /// This node's ID.
    me: BrokerId,
    /// The active controller, if this node is in contact with one.
    controller: Option<BrokerId>,
    image: Arc<ClusterImage>,
    /// The node's static settings, which also supply defaults for topic configs.
    given: &'a Overrides,
    /// The logs on this broker.
    logs: BTreeMap<PartitionKey, LogStats>,
    /// The groups that this broker coordinates.
    groups: Vec<GroupSummary>,
    /// The high watermarks of the remote partitions that those groups consume.
    remote_high_watermarks: BTreeMap<PartitionKey, Offset>,
    metrics_snapshot: &'a RuntimeMetrics,
}

/// Renders the metrics page.
pub async fn page(
    context: &Context,
    metrics_snapshot: &RuntimeMetrics,
    http_stats: &::http::Stats,
) -> String {
    let logs = context.shards.measure().await.into_iter().map(|log| (log.partition, log)).collect();
    let mut groups = Vec::new();
    for pending in context.coordinators.broadcast(&GroupRequest::Survey).await {
        // Skip coordinators that have stopped or are still loading.
        if let Ok(GroupResponse::Surveyed(surveyed)) = pending.response().await.map(|response| response.body)
        {
            groups.extend(surveyed);
        }
    }
    let (me, controller) = (context.settings.node_id, context.metadata.leadership().active());
    let image = context.image();
    let remote_high_watermarks =
        context.remote_offsets.lookup(groups::remote_partitions(&image, &logs, &groups)).await;
    let given = &context.settings.given;
    let mut memory = MetricsWriter::default();
    memory::write(&mut memory, context, &http_stats.pools());
    http::write(&mut memory, http_stats);
    certificates::write(&mut memory, context);
    groups::write_states(&mut memory, context).await;
    transactions::write(&mut memory, context).await;
    share::write(&mut memory, context).await;
    registry::write(&mut memory, context).await;
    write(&MetricsInputs {
        me,
        controller,
        image,
        given,
        logs,
        groups,
        remote_high_watermarks,
        metrics_snapshot,
    }) + &memory.finish()
}

fn write(inputs: &MetricsInputs<'_>) -> String {
    let mut text = MetricsWriter::default();
    node::write(&mut text, inputs);
    topics::write(&mut text, inputs);
    partitions::write(&mut text, inputs);
    groups::write(&mut text, inputs);
    text.finish()
}

#[cfg(test)]
#[path = "metrics_test.rs"]
mod tests;

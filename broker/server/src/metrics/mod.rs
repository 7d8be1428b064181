//! A node's Prometheus metrics: counters, resource usage, and the state of its partitions and groups.
//!
//! Partition and group metrics use kafka_exporter's names (`kafka_topic_partition_current_offset`,
//! `kafka_consumergroup_lag`), so its dashboards work without it. One node reports each of them: the leader
//! for a partition, and the coordinator for a group. The node's own metrics start with `tidemark_`, or with
//! the standard `process_`.

mod groups;
mod memory;
mod node;
mod partitions;
mod prometheus;
mod topics;

use crate::context::Context;
use crate::shard::messages::Measured;
use controller::ClusterImage;
use coordinator::{Answer, Question, Surveyed};
use model::config::Overrides;
use model::{BrokerId, Offset, PartitionKey};
use prometheus::Text;
use runtime::Figures;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The data from which the metrics page is rendered.
struct Seen<'a> {
    /// This node's ID.
    me: BrokerId,
    /// The active controller, if this node is in contact with one.
    controller: Option<BrokerId>,
    image: Arc<ClusterImage>,
    /// The node's static settings, which also supply defaults for topic configs.
    given: &'a Overrides,
    /// The logs on this broker.
    logs: BTreeMap<PartitionKey, Measured>,
    /// The groups that this broker coordinates.
    groups: Vec<Surveyed>,
    /// The high watermarks of the remote partitions that those groups consume.
    ends: BTreeMap<PartitionKey, Offset>,
    figures: &'a Figures,
}

/// Renders the metrics page.
pub async fn page(context: &Context, figures: &Figures) -> String {
    let logs = context.shards.measure().await.into_iter().map(|log| (log.partition, log)).collect();
    let mut groups = Vec::new();
    for asking in context.coordinators.broadcast(&Question::Survey).await {
        // Skip coordinators that have stopped or are still loading.
        if let Ok(Answer::Surveyed(surveyed)) = asking.response().await {
            groups.extend(surveyed);
        }
    }
    let (me, controller) = (context.settings.node_id, context.metadata.leadership().active());
    let image = context.image();
    let ends = context.ends.of(groups::elsewhere(&image, &logs, &groups)).await;
    let given = &context.settings.given;
    let mut memory = Text::default();
    memory::write(&mut memory, context);
    write(&Seen { me, controller, image, given, logs, groups, ends, figures }) + &memory.done()
}

fn write(seen: &Seen<'_>) -> String {
    let mut text = Text::default();
    node::write(&mut text, seen);
    topics::write(&mut text, seen);
    partitions::write(&mut text, seen);
    groups::write(&mut text, seen);
    text.done()
}

#[cfg(test)]
#[path = "metrics_test.rs"]
mod tests;

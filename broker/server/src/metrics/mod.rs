//! The figures of a node for Prometheus: what it has counted, what it uses, and how its partitions and groups are.
//!
//! Partitions and groups have the names that kafka_exporter has made common (`kafka_topic_partition_current_offset`,
//! `kafka_consumergroup_lag`), so that dashboards made for it work without it. Each is told of by one node: a partition by its
//! leader, a group by its coordinator. All that is the node's own begins with `tidemark_`, or `process_` as everywhere.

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

/// What a page is made of.
struct Seen<'a> {
    /// The node.
    me: BrokerId,
    /// The active controller, if it is heard of.
    controller: Option<BrokerId>,
    image: Arc<ClusterImage>,
    /// What its file says: topics' configs come from there, too.
    given: &'a Overrides,
    /// The logs that are here.
    logs: BTreeMap<PartitionKey, Measured>,
    /// The groups that are coordinated here.
    groups: Vec<Surveyed>,
    /// How far partitions are committed that they read and that are elsewhere.
    ends: BTreeMap<PartitionKey, Offset>,
    figures: &'a Figures,
}

/// The page as of now.
pub async fn page(context: &Context, figures: &Figures) -> String {
    let logs = context.shards.measure().await.into_iter().map(|log| (log.partition, log)).collect();
    let mut groups = Vec::new();
    for asking in context.coordinators.broadcast(&Question::Survey).await {
        // Whose coordinator has gone, or has yet to read them, can't be told of here.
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

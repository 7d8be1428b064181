//! Metrics for the groups that this broker coordinates: their number by type and state and, with
//! kafka_exporter's names, their members, committed offsets and lag.

use super::MetricsInputs;
use super::prometheus::{MetricType, MetricsWriter};
use crate::context::Context;
use crate::shard::messages::LogStats;
use controller::ClusterImage;
use coordinator::{GroupRequest, GroupResponse, GroupSummary, List};
use model::{Offset, PartitionIndex, PartitionKey};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum committed offsets on the metrics page, so that a scrape does not time out. Further offsets are
/// only counted.
const OFFSETS_MAX: usize = 100_000;

/// The partitions that have committed offsets and no log on this broker.
pub(super) fn remote_partitions(
    image: &ClusterImage,
    logs: &BTreeMap<PartitionKey, LogStats>,
    groups: &[GroupSummary],
) -> BTreeSet<PartitionKey> {
    let offsets = groups.iter().flat_map(|group| &group.offsets).take(OFFSETS_MAX);
    let read = offsets.filter_map(|(topic, index, _)| Some(image.topic_named(topic)?.key(*index)));
    read.filter(|partition| !logs.contains_key(partition)).collect()
}

/// Writes the number of groups of each type in each state.
pub(super) async fn write_states(text: &mut MetricsWriter, context: &Context) {
    let mut counts: BTreeMap<(&str, &str), usize> = BTreeMap::new();
    for pending in context.coordinators.broadcast(&GroupRequest::List(List::default())).await {
        // Skip coordinators that have stopped or are still loading.
        if let Ok(GroupResponse::Listed(groups)) = pending.response().await.map(|response| response.body) {
            groups.iter().for_each(|group| *counts.entry((group.group_type, group.state)).or_default() += 1);
        }
    }
    text.family("tidemark_groups", MetricType::Gauge, "Groups that this broker coordinates.");
    for ((group_type, state), count) in counts {
        text.sample("tidemark_groups", &[("type", group_type), ("state", state)], count);
    }
}

pub(super) fn write(text: &mut MetricsWriter, inputs: &MetricsInputs<'_>) {
    text.family("kafka_consumergroup_members", MetricType::Gauge, "Number of members in the group.");
    for group in &inputs.groups {
        text.sample("kafka_consumergroup_members", &[("consumergroup", &group.group)], group.members);
    }
    let all = inputs.groups.iter().flat_map(|group| {
        group
            .offsets
            .iter()
            .map(|(topic, index, offset)| (group.group.as_str(), topic.as_str(), *index, *offset))
    });
    let reported: Vec<_> = all.clone().take(OFFSETS_MAX).collect();
    let help = "Committed offset of the group for the partition.";
    text.family("kafka_consumergroup_current_offset", MetricType::Gauge, help);
    for (group, topic, index, offset) in &reported {
        sample(text, "kafka_consumergroup_current_offset", (group, topic, *index), offset.0);
    }
    let help = "Records between the group's committed offset and the partition's high watermark.";
    text.family("kafka_consumergroup_lag", MetricType::Gauge, help);
    for (group, topic, index, offset) in &reported {
        if let Some(end) = end(inputs, topic, *index) {
            sample(
                text,
                "kafka_consumergroup_lag",
                (group, topic, *index),
                end.0.saturating_sub(offset.0).max(0),
            );
        }
    }
    let omitted = all.count() - reported.len();
    let help = "Committed offsets omitted from this page because of its size limit.";
    text.single("tidemark_consumergroup_offsets_untold", MetricType::Gauge, help, omitted);
}

/// The partition's high watermark, if this broker knows it.
fn end(inputs: &MetricsInputs<'_>, topic: &str, index: PartitionIndex) -> Option<Offset> {
    let partition = inputs.image.topic_named(topic)?.key(index);
    let here = inputs.logs.get(&partition).map(|log| log.high_watermark);
    here.or_else(|| inputs.remote_high_watermarks.get(&partition).copied())
}

fn sample(
    text: &mut MetricsWriter,
    name: &str,
    (group, topic, index): (&str, &str, PartitionIndex),
    value: i64,
) {
    let index = index.to_string();
    text.sample(name, &[("consumergroup", group), ("topic", topic), ("partition", &index)], value);
}

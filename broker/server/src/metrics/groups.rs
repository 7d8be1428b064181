//! Metrics for the groups that this broker coordinates: their number by type and state and, with
//! kafka_exporter's names, their members, offsets and lag. A value that is unknown has no sample, and neither
//! has a sum that would include it.

use super::MetricsInputs;
use super::lag::{Group, Position};
use super::prometheus::{MetricType, MetricsWriter, bounded};
use crate::context::Context;
use coordinator::{GroupRequest, GroupResponse, List};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// Maximum samples of each family with offsets or lags, so that a scrape does not time out. Further offsets
/// are only counted.
const OFFSETS_MAX: usize = 100_000;

/// A group with its ID as a label value.
type Labelled<'a> = (Cow<'a, str>, &'a Group);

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
    let groups: Vec<Labelled<'_>> = inputs.groups.iter().map(|group| (bounded(&group.id), group)).collect();
    text.family("kafka_consumergroup_members", MetricType::Gauge, "Number of members in the group.");
    for (id, group) in &groups {
        text.sample("kafka_consumergroup_members", &[("consumergroup", id)], group.members);
    }
    let offset = |position: &Position| position.offset.map(i64::unsigned_abs);
    let lag = |position: &Position| position.lag(&inputs.image, &inputs.ends);

    let help = "Committed offset of the group for the partition, or the start offset of a share group.";
    write_partitions(text, ("kafka_consumergroup_current_offset", help), &groups, &offset);
    let help = "Sum of the group's offsets over the topic's partitions.";
    write_sums(text, ("kafka_consumergroup_current_offset_sum", help), "consumergroup", &groups, &offset);
    let help = "Records from the group's offset to the high watermark, except those that a share group has completed.";
    write_partitions(text, ("kafka_consumergroup_lag", help), &groups, &lag);
    let help = "Sum of the group's lag over the topic's partitions. Missing while the lag of one is unknown.";
    write_sums(text, ("kafka_consumergroup_lag_sum", help), "consumergroup", &groups, &lag);

    let offsets: usize = inputs.groups.iter().map(|group| group.positions.len()).sum();
    let help = "Committed offsets omitted from this page because of its size limit.";
    text.single(
        "tidemark_consumergroup_offsets_untold",
        MetricType::Gauge,
        help,
        offsets.saturating_sub(OFFSETS_MAX),
    );

    let share: Vec<Labelled<'_>> = groups.into_iter().filter(|(_, group)| group.is_share).collect();
    let help = "Backlog of a share group: records of the topic whose delivery is not complete.";
    write_sums(text, ("tidemark_share_group_lag", help), "group", &share, &lag);
}

fn write_partitions(
    text: &mut MetricsWriter,
    (name, help): (&str, &str),
    groups: &[Labelled<'_>],
    value: &dyn Fn(&Position) -> Option<u64>,
) {
    text.family(name, MetricType::Gauge, help);
    let positions = groups.iter().flat_map(|(id, group)| group.positions.iter().map(move |at| (id, at)));
    for (id, at) in positions.take(OFFSETS_MAX) {
        if let Some(value) = value(at) {
            let index = at.index.to_string();
            text.sample(name, &[("consumergroup", id), ("topic", &at.topic), ("partition", &index)], value);
        }
    }
}

fn write_sums(
    text: &mut MetricsWriter,
    (name, help): (&str, &str),
    group_label: &str,
    groups: &[Labelled<'_>],
    value: &dyn Fn(&Position) -> Option<u64>,
) {
    text.family(name, MetricType::Gauge, help);
    let topics = groups.iter().flat_map(|(id, group)| {
        group.positions.chunk_by(|a, b| a.topic == b.topic).map(move |positions| (id, positions))
    });
    for (id, positions) in topics.take(OFFSETS_MAX) {
        if let Some(sum) = positions.iter().try_fold(0u64, |sum, at| Some(sum.saturating_add(value(at)?))) {
            text.sample(name, &[(group_label, id), ("topic", &positions[0].topic)], sum);
        }
    }
}

//! Metrics for the partitions that this broker leads, mostly with kafka_exporter's names, and for all local
//! logs.

use super::MetricsInputs;
use super::prometheus::{MetricType, MetricsWriter};
use crate::shard::messages::LogStats;
use controller::{Partition, Topic};
use model::config::ElectionConfig;

/// A partition that this broker leads.
struct LedPartition<'a> {
    topic: &'a Topic,
    index: String,
    partition: &'a Partition,
    log: &'a LogStats,
}

/// A metric family: its name, its help text, and the function that computes a partition's value.
type Family = (&'static str, &'static str, fn(&LedPartition<'_>) -> i64);

const FAMILIES: &[Family] = &[
    ("kafka_topic_partition_current_offset", "High watermark of the partition.", |led| {
        led.log.high_watermark.0
    }),
    ("kafka_topic_partition_oldest_offset", "Log start offset of the partition.", |led| led.log.start.0),
    ("kafka_topic_partition_leader", "ID of the partition's leader.", |led| {
        led.partition.leader.map_or(-1, |leader| leader.0.into())
    }),
    ("kafka_topic_partition_leader_is_preferred", "1 if the preferred replica is the leader.", |led| {
        (led.partition.leader == led.partition.replicas.first().copied()).into()
    }),
    ("kafka_topic_partition_replicas", "Number of replicas.", |led| led.partition.replicas.len() as i64),
    ("kafka_topic_partition_in_sync_replica", "Number of in-sync replicas.", |led| {
        led.partition.isr.len() as i64
    }),
    ("kafka_topic_partition_under_replicated_partition", "1 if the partition is under-replicated.", |led| {
        (led.partition.isr.len() < led.partition.replicas.len()).into()
    }),
    (
        "tidemark_partition_open_transactions",
        "Transactions that have records in the partition and no marker.",
        |led| led.log.open_transactions as i64,
    ),
    (
        "tidemark_partition_last_stable_offset_lag",
        "Offsets between the last stable offset and the high watermark.",
        |led| led.log.high_watermark.0 - led.log.last_stable.0,
    ),
];

pub(super) fn write(text: &mut MetricsWriter, inputs: &MetricsInputs<'_>) {
    let led: Vec<LedPartition<'_>> = inputs.logs.values().filter_map(|log| led(inputs, log)).collect();
    let first = led.iter().filter(|led| led.log.partition.index.0 == 0);
    text.family("kafka_topic_partitions", MetricType::Gauge, "Number of partitions of the topic.");
    for LedPartition { topic, .. } in first {
        text.sample("kafka_topic_partitions", &[("topic", &topic.name)], topic.partitions.len());
    }
    for (name, help, value) in FAMILIES {
        text.family(name, MetricType::Gauge, help);
        for led in &led {
            text.sample(name, &[("topic", &led.topic.name), ("partition", &led.index)], value(led));
        }
    }
    let under_min_isr = led.iter().filter(|led| is_under_min_isr(inputs, led)).count();
    let help =
        "Partitions led by this broker that reject acks=all because the ISR is below min.insync.replicas.";
    text.single("tidemark_partitions_under_min_isr", MetricType::Gauge, help, under_min_isr);
    write_logs(text, inputs, "tidemark_log_size_bytes", "Size of the local log in bytes.", |log| log.bytes);
    write_logs(
        text,
        inputs,
        "tidemark_log_lag",
        "Committed records that the local log lacks.",
        LogStats::lag,
    );
}

/// Whether too few replicas are in sync to commit anything.
fn is_under_min_isr(inputs: &MetricsInputs<'_>, led: &LedPartition<'_>) -> bool {
    let (replicas, in_sync) = (led.partition.replicas.len(), led.partition.isr.len());
    if in_sync == replicas {
        // The common case, which needs no lookup of the topic's configs.
        return false;
    }
    let config = ElectionConfig::resolve(&inputs.image.layers(&led.topic.name, inputs.me, inputs.given));
    in_sync < config.min_insync_replicas as usize
}

fn write_logs(
    text: &mut MetricsWriter,
    inputs: &MetricsInputs<'_>,
    name: &str,
    help: &str,
    value: fn(&LogStats) -> u64,
) {
    text.family(name, MetricType::Gauge, help);
    for log in inputs.logs.values() {
        let Some(topic) = inputs.image.topic(log.partition.topic) else { continue };
        let index = log.partition.index.to_string();
        text.sample(name, &[("topic", &topic.name), ("partition", &index)], value(log));
    }
}

fn led<'a>(inputs: &'a MetricsInputs<'_>, log: &'a LogStats) -> Option<LedPartition<'a>> {
    let topic = inputs.image.topic(log.partition.topic)?;
    let partition = topic.partition(log.partition.index)?;
    let index = log.partition.index.to_string();
    (partition.leader == Some(inputs.me)).then_some(LedPartition { topic, index, partition, log })
}

//! Metrics for the partitions that this broker leads, mostly with kafka_exporter's and Strimzi's names, and
//! for all local logs.

use super::MetricsInputs;
use super::prometheus::{MetricType, MetricsWriter};
use controller::{Partition, Topic};
use model::config::ElectionConfig;
use shard::messages::LogStats;
use std::collections::BTreeMap;

/// A partition that this broker leads.
struct LedPartition<'a> {
    topic: &'a Topic,
    index: String,
    partition: &'a Partition,
    log: &'a LogStats,
    /// `min.insync.replicas`, capped at the replication factor.
    min_isr: usize,
}

impl LedPartition<'_> {
    /// Whether too few replicas are in sync to commit anything.
    fn is_under_min_isr(&self) -> bool {
        self.partition.isr.len() < self.min_isr
    }

    /// Whether the loss of one more replica would stop commits.
    fn is_at_min_isr(&self) -> bool {
        self.partition.isr.len() == self.min_isr
    }

    /// Whether the ISR is smaller than the replication factor (KIP-352).
    fn is_under_replicated(&self) -> bool {
        self.partition.isr.len() < replication_factor(self.partition)
    }
}

/// As in Kafka, this excludes the replicas that a reassignment is adding.
fn replication_factor(partition: &Partition) -> usize {
    partition.replicas.iter().filter(|id| !partition.adding.contains(id)).count()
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
    (
        "kafka_topic_partition_under_replicated_partition",
        "1 if the ISR is smaller than the replication factor, which omits replicas that are being added.",
        |led| led.is_under_replicated().into(),
    ),
    ("kafka_cluster_partition_atminisr", "1 if the size of the ISR equals min.insync.replicas.", |led| {
        led.is_at_min_isr().into()
    }),
    ("kafka_cluster_partition_underminisr", "1 if the ISR is smaller than min.insync.replicas.", |led| {
        led.is_under_min_isr().into()
    }),
    ("kafka_cluster_partition_replicascount", "Replication factor of the partition.", |led| {
        replication_factor(led.partition) as i64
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
    let led = led_partitions(inputs);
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
    let under_min_isr = led.iter().filter(|led| led.is_under_min_isr()).count();
    let help =
        "Partitions led by this broker that reject acks=all because the ISR is below min.insync.replicas.";
    text.single("tidemark_partitions_under_min_isr", MetricType::Gauge, help, under_min_isr);
    if inputs.is_broker {
        write_replica_manager(text, inputs, &led);
        write_reassignments(text, inputs, &led);
    }
    for name in ["tidemark_log_size_bytes", "kafka_log_log_size"] {
        write_logs(text, inputs, name, "Size of the local log in bytes.", |log| log.bytes);
    }
    write_logs(
        text,
        inputs,
        "tidemark_log_lag",
        "Committed records that the local log lacks.",
        LogStats::lag,
    );
}

/// Strimzi's dashboard counts the brokers by these series, so a dedicated controller must not have them.
fn write_replica_manager(text: &mut MetricsWriter, inputs: &MetricsInputs<'_>, led: &[LedPartition<'_>]) {
    let count = |is_counted: fn(&LedPartition<'_>) -> bool| led.iter().filter(|led| is_counted(led)).count();
    let gauges = [
        ("kafka_server_replicamanager_partitioncount", "Replicas on this broker.", inputs.logs.len()),
        ("kafka_server_replicamanager_leadercount", "Partitions led by this broker.", led.len()),
        (
            "kafka_server_replicamanager_underreplicatedpartitions",
            "Partitions led by this broker whose ISR is smaller than the replication factor.",
            count(|led| led.is_under_replicated()),
        ),
        (
            "kafka_server_replicamanager_reassigningpartitions",
            "Partitions led by this broker that are being reassigned.",
            count(|led| led.partition.is_moving()),
        ),
        (
            "kafka_server_replicamanager_atminisrpartitioncount",
            "Partitions led by this broker whose ISR is at min.insync.replicas.",
            count(|led| led.is_at_min_isr()),
        ),
        (
            "kafka_server_replicamanager_underminisrpartitioncount",
            "Partitions led by this broker whose ISR is below min.insync.replicas.",
            count(|led| led.is_under_min_isr()),
        ),
    ];
    for (name, help, value) in gauges {
        text.single(name, MetricType::Gauge, help, value);
    }
}

/// The sums of these over all brokers give the progress of the cluster's reassignments.
fn write_reassignments(text: &mut MetricsWriter, inputs: &MetricsInputs<'_>, led: &[LedPartition<'_>]) {
    let total: u64 = led.iter().map(|led| led.log.bytes * led.partition.adding.len() as u64).sum();
    let help = "Size of the logs that this broker leads, once for each replica that is being added to them.";
    text.single("tidemark_reassignment_total_bytes", MetricType::Gauge, help, total);
    let is_adding = |log: &&LogStats| {
        let partition = inputs.image.partition(log.partition);
        partition.is_some_and(|partition| partition.adding.contains(&inputs.me))
    };
    let copied: u64 = inputs.logs.values().filter(is_adding).map(|log| log.bytes).sum();
    let help = "Size of the replicas that are being added to this broker.";
    text.single("tidemark_reassignment_copied_bytes", MetricType::Gauge, help, copied);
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

fn led_partitions<'a>(inputs: &'a MetricsInputs<'_>) -> Vec<LedPartition<'a>> {
    let mut min_isr_by_topic = BTreeMap::new();
    let led = |log: &'a LogStats| {
        let topic = inputs.image.topic(log.partition.topic)?;
        let partition = topic.partition(log.partition.index).filter(|it| it.leader == Some(inputs.me))?;
        let configured = *min_isr_by_topic.entry(log.partition.topic).or_insert_with(|| {
            ElectionConfig::resolve(&inputs.image.layers(&topic.name, inputs.me, inputs.given))
                .min_insync_replicas
        });
        let (index, min_isr) =
            (log.partition.index.to_string(), replication_factor(partition).min(configured as usize));
        Some(LedPartition { topic, index, partition, log, min_isr })
    };
    inputs.logs.values().filter_map(led).collect()
}

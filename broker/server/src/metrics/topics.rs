//! Traffic metrics for the topics with partitions on this broker, like Kafka's `BrokerTopicMetrics`.

use super::MetricsInputs;
use super::prometheus::{MetricType, MetricsWriter};
use crate::support::topic_stats::TopicStats;
use std::collections::BTreeMap;

/// A metric family: its name, its help text, and the function that reads a topic's counter.
type Family = (&'static str, &'static str, fn(&TopicStats) -> u64);

const FAMILIES: &[Family] = &[
    ("tidemark_topic_messages_in_total", "Records appended as the leader.", |topic| topic.messages_in.get()),
    ("tidemark_topic_bytes_in_total", "Bytes appended as the leader, as stored.", |topic| {
        topic.bytes_in.get()
    }),
    ("tidemark_topic_bytes_out_total", "Bytes of records sent to consumers.", |topic| topic.bytes_out.get()),
    (
        "tidemark_topic_replication_bytes_in_total",
        "Bytes of records replicated from other brokers.",
        |topic| topic.replication_bytes_in.get(),
    ),
    ("tidemark_topic_replication_bytes_out_total", "Bytes of records sent to followers.", |topic| {
        topic.replication_bytes_out.get()
    }),
];

pub(super) fn write(text: &mut MetricsWriter, inputs: &MetricsInputs<'_>) {
    let counted = inputs.logs.values().filter_map(|log| {
        let topic = inputs.image.topic(log.partition.topic)?;
        Some((&*topic.name, &*log.traffic))
    });
    // All partitions of a topic share the same counters.
    let topics: BTreeMap<&str, &TopicStats> = counted.collect();
    for (name, help, value) in FAMILIES {
        text.family(name, MetricType::Counter, help);
        for (topic, traffic) in &topics {
            text.sample(name, &[("topic", topic)], value(traffic));
        }
    }
}

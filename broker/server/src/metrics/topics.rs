//! Traffic metrics for the topics with partitions on this broker, like Kafka's `BrokerTopicMetrics`.

use super::MetricsInputs;
use super::prometheus::{MetricType, MetricsWriter};
use shard::topic_stats::TopicStats;
use std::collections::BTreeMap;

/// The names of a metric family, its help text, and the function that reads a topic's counter.
type Family = (&'static [&'static str], &'static str, fn(&TopicStats) -> u64);

const FAMILIES: &[Family] = &[
    (
        &["tidemark_topic_messages_in_total", "kafka_server_brokertopicmetrics_messagesin_total"],
        "Records appended as the leader.",
        |topic| topic.messages_in.get(),
    ),
    (
        &["tidemark_topic_bytes_in_total", "kafka_server_brokertopicmetrics_bytesin_total"],
        "Bytes appended as the leader, as stored.",
        |topic| topic.bytes_in.get(),
    ),
    (
        &["tidemark_topic_bytes_out_total", "kafka_server_brokertopicmetrics_bytesout_total"],
        "Bytes of records sent to consumers.",
        |topic| topic.bytes_out.get(),
    ),
    (
        &["tidemark_topic_replication_bytes_in_total"],
        "Bytes of records replicated from other brokers.",
        |topic| topic.replication_bytes_in.get(),
    ),
    (&["tidemark_topic_replication_bytes_out_total"], "Bytes of records sent to followers.", |topic| {
        topic.replication_bytes_out.get()
    }),
    (
        &["kafka_server_brokertopicmetrics_totalproducerequests_total"],
        "Produce requests, counted once for each partition.",
        |topic| topic.requests.produce.total.get(),
    ),
    (
        &["kafka_server_brokertopicmetrics_failedproducerequests_total"],
        "Produce requests with an error that Kafka counts as a failure, such as INVALID_RECORD.",
        |topic| topic.requests.produce.failed.get(),
    ),
    (
        &["kafka_server_brokertopicmetrics_totalfetchrequests_total"],
        "Fetch requests, counted once for each partition. A fetch session skips its idle partitions.",
        |topic| topic.requests.fetch.total.get(),
    ),
    (
        &["kafka_server_brokertopicmetrics_failedfetchrequests_total"],
        "Fetch requests with an error that Kafka counts as a failure, such as CORRUPT_MESSAGE.",
        |topic| topic.requests.fetch.failed.get(),
    ),
];

pub(super) fn write(text: &mut MetricsWriter, inputs: &MetricsInputs<'_>) {
    let counted = inputs.logs.values().filter_map(|log| {
        let topic = inputs.image.topic(log.partition.topic)?;
        Some((&*topic.name, &*log.traffic))
    });
    // All partitions of a topic share the same counters.
    let topics: BTreeMap<&str, &TopicStats> = counted.collect();
    for (names, help, value) in FAMILIES {
        for name in *names {
            text.family(name, MetricType::Counter, help);
            for (topic, traffic) in &topics {
                text.sample(name, &[("topic", topic)], value(traffic));
            }
        }
    }
}

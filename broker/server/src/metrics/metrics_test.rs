//! Tests for the contents and format of the metrics page.

use super::*;
use crate::support::test_image::image;
use crate::support::topic_stats::TopicStats;
use model::{LogEnd, Offset, PartitionIndex};
use runtime::{CounterSample, LatencyHistogram, Process};

fn log(image: &ClusterImage, topic: &str, index: i32, high_watermark: i64) -> (PartitionKey, LogStats) {
    let partition = image.topic_named(topic).unwrap().key(PartitionIndex(index));
    let (start, end, high_watermark) = (Offset(2), LogEnd(Offset(8)), Offset(high_watermark));
    let traffic = Arc::new(TopicStats::default());
    traffic.served(high_watermark.0 as usize, false);
    (
        partition,
        LogStats {
            partition,
            bytes: 700,
            start,
            end,
            high_watermark,
            last_stable: Offset(4),
            open_transactions: 2,
            traffic,
        },
    )
}

fn page() -> String {
    let mut within = [0; 17];
    (within[0], within[2], within[16]) = (5, 1, 1);
    let metrics_snapshot = RuntimeMetrics {
        counted: vec![CounterSample { name: "appends", help: "Appends to logs.", total: 4 }],
        answered: vec![LatencyHistogram { api: Some(0), within, nanos: 1_500_000_000 }],
        process: Some(Process {
            resident_bytes: 1 << 20,
            cpu_seconds: 0.25,
            descriptors: 9,
            descriptors_max: 1024,
            started_ms: 1500,
        }),
    };
    let image = Arc::new(image());
    let logs = [log(&image, "a", 0, 7), log(&image, "b", 1, 9)].into_iter().collect();
    let offsets = [("a", 0, 3), ("a", 1, 3), ("c", 0, 3), ("gone", 0, 1)];
    let offsets = offsets.map(|(topic, index, at)| (topic.to_owned(), PartitionIndex(index), Offset(at)));
    let groups = vec![GroupSummary { group: "g".to_owned(), members: 2, offsets: offsets.to_vec() }];
    let key = |topic| image.topic_named(topic).unwrap();
    let remote = [key("a").key(PartitionIndex(1)), key("c").key(PartitionIndex(0))];
    assert_eq!(groups::remote_partitions(&image, &logs, &groups), std::collections::BTreeSet::from(remote));
    // The leader of the other remote partition has not responded.
    let ends = [(remote[0], Offset(5))].into_iter().collect();
    let (me, controller) = (BrokerId(1), Some(BrokerId(2)));
    let given = Overrides::from([("min.insync.replicas".into(), "2".into())]);
    write(&MetricsInputs {
        me,
        controller,
        image,
        given: &given,
        logs,
        groups,
        remote_high_watermarks: ends,
        metrics_snapshot: &metrics_snapshot,
    })
}

#[test]
fn page_has_node_partition_and_group_metrics() {
    let page = page();
    for line in [
        "kafka_brokers 2",
        "tidemark_active_controller 2",
        "tidemark_brokers_away 1",
        "tidemark_partitions_offline 1",
        "tidemark_appends_total 4",
        "tidemark_request_seconds_bucket{api=\"Produce\",le=\"0.0001\"} 5",
        "tidemark_request_seconds_bucket{api=\"Produce\",le=\"0.0005\"} 6",
        "tidemark_request_seconds_bucket{api=\"Produce\",le=\"+Inf\"} 7",
        "tidemark_request_seconds_sum{api=\"Produce\"} 1.5",
        "tidemark_request_seconds_count{api=\"Produce\"} 7",
        "process_start_time_seconds 1.5",
        "tidemark_topic_bytes_in_total{topic=\"a\"} 0",
        "tidemark_topic_bytes_out_total{topic=\"a\"} 7",
        "tidemark_topic_bytes_out_total{topic=\"b\"} 9",
        "kafka_topic_partitions{topic=\"a\"} 2",
        "kafka_topic_partition_current_offset{topic=\"a\",partition=\"0\"} 7",
        "kafka_topic_partition_oldest_offset{topic=\"a\",partition=\"0\"} 2",
        "kafka_topic_partition_under_replicated_partition{topic=\"a\",partition=\"0\"} 1",
        "tidemark_partitions_under_min_isr 1",
        "tidemark_partition_last_stable_offset_lag{topic=\"a\",partition=\"0\"} 3",
        "tidemark_partition_open_transactions{topic=\"a\",partition=\"0\"} 2",
        "tidemark_log_lag{topic=\"b\",partition=\"1\"} 1",
        "kafka_consumergroup_members{consumergroup=\"g\"} 2",
        "kafka_consumergroup_current_offset{consumergroup=\"g\",topic=\"a\",partition=\"1\"} 3",
        "kafka_consumergroup_lag{consumergroup=\"g\",topic=\"a\",partition=\"0\"} 4",
        "kafka_consumergroup_lag{consumergroup=\"g\",topic=\"a\",partition=\"1\"} 2",
        "tidemark_consumergroup_offsets_untold 0",
    ] {
        assert!(page.lines().any(|reported| reported == line), "{line} is not in\n{page}");
    }
    // Other brokers report the partitions that they lead. Lag is omitted if the high watermark is unknown.
    assert!(!page.contains("current_offset{topic=\"b\""));
    assert!(!page.contains("kafka_consumergroup_lag{consumergroup=\"g\",topic=\"c\""));
}

#[test]
fn each_family_is_declared_once_before_its_samples() {
    let (mut families, page) = (std::collections::BTreeSet::new(), page());
    let mut family = "";
    for line in page.lines() {
        if let Some(rest) = line.strip_prefix("# TYPE ") {
            family = rest.split(' ').next().unwrap();
            assert!(families.insert(family), "{family} is declared twice");
        } else if !line.starts_with('#') {
            assert!(line.starts_with(family), "{line} among {family}");
        }
    }
}

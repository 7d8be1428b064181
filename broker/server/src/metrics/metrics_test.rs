//! Tests for the contents and format of the metrics page.

use super::lag::{Group, Position};
use super::*;
use crate::support::test_image::{image, with_move};
use coordinator::GroupSummary;
use coordinator::share_state::StoredState;
use model::{LogEnd, Offset, PartitionIndex};
use protocol::ErrorCode;
use runtime::{CounterSample, LatencyHistogram, Process};
use shard::topic_stats::TopicStats;

fn log(image: &ClusterImage, topic: &str, index: i32, high_watermark: i64) -> (PartitionKey, LogStats) {
    let partition = image.topic_named(topic).unwrap().key(PartitionIndex(index));
    let (start, end, high_watermark) = (Offset(2), LogEnd(Offset(8)), Offset(high_watermark));
    let traffic = Arc::new(TopicStats::default());
    traffic.served(high_watermark.0 as usize, false);
    (
        partition,
        LogStats {
            repair: None,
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
    page_with("2", true)
}

fn page_with(min_isr: &str, is_broker: bool) -> String {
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
    let logs: BTreeMap<_, _> = [log(&image, "a", 0, 7), log(&image, "b", 1, 9)].into_iter().collect();
    let committed = |id: &str, offsets: &[(&str, i32, i64)]| {
        let offset =
            |&(topic, index, at): &(&str, _, _)| (topic.to_owned(), PartitionIndex(index), Offset(at));
        Group::from(GroupSummary {
            group: id.to_owned(),
            members: 2,
            offsets: offsets.iter().map(offset).collect(),
        })
    };
    let share = |id: &str, states: [Result<(i64, i32), ErrorCode>; 2]| {
        let stored = |(start_offset, complete_count)| StoredState {
            start_offset,
            complete_count,
            ..StoredState::NONE
        };
        let positions = (0..).zip(states);
        let positions =
            positions.filter_map(|(at, it)| Position::of_share("a", PartitionIndex(at), it.map(stored)));
        Group { id: id.to_owned(), members: 0, is_share: true, positions: positions.collect() }
    };
    let groups = vec![
        committed("g", &[("a", 0, 3), ("a", 1, 3), ("b", 1, 3), ("c", 0, 3), ("gone", 0, 1)]),
        committed("ahead", &[("a", 0, i64::MAX), ("a", 1, -1)]),
        share("queue", [Ok((1, 2)), Ok((0, 0))]),
        share("starting", [Ok((1, 0)), Ok((-1, -1))]),
        share("unavailable", [Ok((1, 0)), Err(ErrorCode::CoordinatorNotAvailable)]),
    ];
    let (me, controller) = (BrokerId(1), Some(BrokerId(2)));
    let mut ends = lag::local_ends(&image, me, logs.values());
    // The local log of b-1 is not in the ISR.
    let key = |(topic, index)| image.topic_named(topic).unwrap().key(PartitionIndex(index));
    let remote = [("a", 1), ("b", 1), ("c", 0)].map(key);
    assert_eq!(lag::remote_partitions(&image, &groups, &ends), std::collections::BTreeSet::from(remote));
    // The leaders of the other remote partitions have not responded.
    ends.insert(remote[0], Offset(5));
    let given = Overrides::from([("min.insync.replicas".into(), min_isr.into())]);
    let (given, metrics_snapshot) = (&given, &metrics_snapshot);
    write(
        &MetricsInputs { me, is_broker, controller, image, given, logs, groups, ends, metrics_snapshot },
        None,
    )
}

fn assert_has(page: &str, lines: &[&str]) {
    for line in lines {
        assert!(page.lines().any(|reported| reported == *line), "{line} is not in\n{page}");
    }
}

#[test]
fn sums_cover_the_partitions_that_have_an_offset() {
    assert_has(
        &page(),
        &[
            r#"kafka_consumergroup_current_offset_sum{consumergroup="g",topic="a"} 6"#,
            r#"kafka_consumergroup_lag_sum{consumergroup="g",topic="a"} 6"#,
            r#"kafka_consumergroup_lag_sum{consumergroup="ahead",topic="a"} 0"#,
            r#"tidemark_share_group_lag{group="starting",topic="a"} 6"#,
        ],
    );
}

#[test]
fn lag_of_a_share_group_excludes_completed_records() {
    let page = page();
    assert_has(
        &page,
        &[
            r#"kafka_consumergroup_current_offset{consumergroup="queue",topic="a",partition="0"} 1"#,
            r#"kafka_consumergroup_lag{consumergroup="queue",topic="a",partition="0"} 4"#,
            r#"kafka_consumergroup_lag_sum{consumergroup="queue",topic="a"} 9"#,
            r#"tidemark_share_group_lag{group="queue",topic="a"} 9"#,
        ],
    );
    assert!(!page.contains(r#"tidemark_share_group_lag{group="g""#));
}

#[test]
fn unknown_lag_has_no_sample_and_no_sum() {
    let page = page();
    assert_has(&page, &[r#"kafka_consumergroup_lag{consumergroup="unavailable",topic="a",partition="0"} 6"#]);
    for absent in [
        r#"lag{consumergroup="unavailable",topic="a",partition="1"}"#,
        r#"_sum{consumergroup="unavailable""#,
        r#"lag{group="unavailable""#,
        r#"lag{consumergroup="g",topic="b""#,
        r#"lag_sum{consumergroup="g",topic="b""#,
        r#"lag_sum{consumergroup="g",topic="c""#,
        r#"lag{consumergroup="ahead",topic="a",partition="1"}"#,
    ] {
        assert!(!page.contains(absent), "{absent} is in\n{page}");
    }
}

/// The partition has two replicas, of which one is in sync.
#[test]
fn isr_is_compared_with_min_insync_replicas() {
    for (min_isr, at, under) in [("1", 1, 0), ("2", 0, 1), ("3", 0, 1)] {
        assert_has(
            &page_with(min_isr, true),
            &[
                &format!(r#"kafka_cluster_partition_atminisr{{topic="a",partition="0"}} {at}"#),
                &format!(r#"kafka_cluster_partition_underminisr{{topic="a",partition="0"}} {under}"#),
                &format!("kafka_server_replicamanager_atminisrpartitioncount {at}"),
                &format!("kafka_server_replicamanager_underminisrpartitioncount {under}"),
                "kafka_server_replicamanager_underreplicatedpartitions 1",
            ],
        );
    }
    assert!(!page_with("1", false).contains("kafka_server_replicamanager_"));
}

/// The page of broker `me`, which has a log of a partition with one replica, on broker 1, and two new ones.
fn page_during_move(me: i32) -> String {
    let image = Arc::new(with_move(image(), &[1], &[1], &[2, 3]));
    let given = Overrides::from([("min.insync.replicas".into(), "2".into())]);
    write(
        &MetricsInputs {
            me: BrokerId(me),
            is_broker: true,
            controller: None,
            logs: BTreeMap::from([log(&image, "m", 0, 7)]),
            image,
            given: &given,
            groups: Vec::new(),
            ends: lag::Ends::default(),
            metrics_snapshot: &RuntimeMetrics { counted: Vec::new(), answered: Vec::new(), process: None },
        },
        None,
    )
}

#[test]
fn replicas_that_are_being_added_count_only_as_a_reassignment() {
    assert_has(
        &page_during_move(1),
        &[
            r#"kafka_topic_partition_under_replicated_partition{topic="m",partition="0"} 0"#,
            r#"kafka_cluster_partition_replicascount{topic="m",partition="0"} 1"#,
            "kafka_server_replicamanager_underreplicatedpartitions 0",
            "tidemark_partitions_under_min_isr 0",
            "kafka_server_replicamanager_reassigningpartitions 1",
            "tidemark_reassignment_total_bytes 1400",
            "tidemark_reassignment_copied_bytes 0",
        ],
    );
    assert_has(
        &page_during_move(2),
        &["tidemark_reassignment_total_bytes 0", "tidemark_reassignment_copied_bytes 700"],
    );
}

#[test]
fn errors_have_the_names_of_kafka() {
    let (errors, mut text) = (crate::diagnostics::counts::RequestErrors::default(), MetricsWriter::default());
    errors.count(0, &[(6, 2), (56, 1)]);
    errors.count(0, &[(6, 1), (30_000, 1)]);
    errors.count(-5, &[(6, 1)]);
    network::write_errors(&mut text, &errors);
    let sample = |(error, total)| {
        format!(r#"kafka_network_requestmetrics_errors_total{{request="Produce",error="{error}"}} {total}"#)
    };
    let expected = [("UNKNOWN_SERVER_ERROR", 1), ("NOT_LEADER_OR_FOLLOWER", 3), ("KAFKA_STORAGE_ERROR", 1)];
    assert_eq!(text.finish().lines().skip(2).collect::<Vec<_>>(), expected.map(sample));
}

#[test]
fn page_has_node_partition_and_group_metrics() {
    let page = page();
    assert_has(
        &page,
        &[
            "kafka_brokers 2",
            "kafka_broker_info{id=\"1\",address=\"host1:9092\"} 1",
            "kafka_server_replicamanager_partitioncount 2",
            "kafka_server_replicamanager_leadercount 1",
            "kafka_server_brokertopicmetrics_bytesout_total{topic=\"a\"} 7",
            "kafka_log_log_size{topic=\"b\",partition=\"1\"} 700",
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
        ],
    );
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

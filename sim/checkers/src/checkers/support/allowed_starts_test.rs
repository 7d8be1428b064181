//! Tests the allowed log start offset under size retention, time retention and DeleteRecords.

use super::*;

fn stored() -> Vec<Stored> {
    (0..10).map(|n| Stored { base: Offset(n * 10), len: 100, latest_ms: n }).collect()
}

fn tp() -> TopicPartition {
    ("t".to_string(), 0)
}

fn starts(retention_bytes: Option<u64>, retention_ms: Option<u64>) -> AllowedStarts {
    let (topic, partitions, durable, replicas, min_insync) = ("t".to_string(), 1, true, 1, 1);
    let mut starts = AllowedStarts::default();
    starts.invoked(&Call::CreateTopic {
        topic,
        partitions,
        durable,
        replicas,
        min_insync,
        retention_bytes,
        retention_ms,
        delete_retention_ms: None,
    });
    starts
}

fn may_begin(mut starts: AllowedStarts, start: i64, now_ms: i64) -> i64 {
    starts.on_start_advanced(tp(), Offset(start), &stored(), now_ms);
    starts.may_begin(&tp()).0
}

#[test]
fn size_retention_allows_deleting_only_excess_bytes() {
    assert_eq!(may_begin(starts(Some(300), None), 70, 0), 70);
    assert_eq!(may_begin(starts(Some(301), None), 70, 0), 0);
}

#[test]
fn time_retention_allows_deleting_only_expired_batches() {
    assert_eq!(may_begin(starts(None, Some(100)), 70, 107), 70);
    assert_eq!(may_begin(starts(None, Some(100)), 70, 106), 0);
}

#[test]
fn batches_within_size_limit_may_still_expire() {
    assert_eq!(may_begin(starts(Some(500), Some(100)), 70, 107), 70);
    assert_eq!(may_begin(starts(Some(500), Some(100)), 70, 106), 0);
}

#[test]
fn without_retention_only_delete_records_raises_bound() {
    let mut starts = starts(None, None);
    starts.on_start_advanced(tp(), Offset(10), &stored(), i64::MAX / 2);
    starts.on_recovered(tp(), Offset(10));
    assert_eq!(starts.may_begin(&tp()), Offset::ZERO);
    starts.invoked(&Call::DeleteRecords { topic: "t".into(), partition: 0, to: 25 });
    assert_eq!(starts.may_begin(&tp()), Offset(25));
}

//! Tests the totals of a group's lag.

use super::*;
use client::admin::TopicPartition;

fn lag(positions: &[(Option<i64>, Option<i64>)]) -> GroupLag {
    let partition = |&(committed, end): &(_, _)| PartitionLag {
        partition: TopicPartition::new("t", 0),
        committed,
        end,
        lag_ms: None,
    };
    GroupLag { partitions: positions.iter().map(partition).collect() }
}

#[test]
fn lag_without_an_offline_partition_is_a_lower_bound() {
    let (known, offline, uncommitted) = ((Some(3), Some(10)), (Some(3), None), (None, Some(10)));
    assert_eq!(records(&lag(&[known, known, uncommitted])), "14");
    assert_eq!(records(&lag(&[known, offline])), "≥ 7");
    assert_eq!(records(&lag(&[offline, uncommitted])), UNKNOWN);
    assert_eq!(time(&lag(&[known])), UNKNOWN);
}

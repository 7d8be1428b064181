//! Tests the totals of a group's lag.

use super::*;
use client::admin::TopicPartition;

fn lag(positions: &[(Option<i64>, Option<i64>)]) -> GroupLag {
    let partition = |&(committed, end): &(_, _)| PartitionLag {
        start: None,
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

#[test]
fn lag_of_a_share_group_is_a_lower_bound_while_a_partition_is_unknown() {
    use client::admin::{ShareOffset, ShareOffsets, TotalLag};
    let shown = |offsets: &[(Option<i64>, Option<u64>)]| {
        let offset = |(index, &(start, lag))| (TopicPartition::new("t", index), ShareOffset { start, lag });
        let lag = GroupLag::of_share_group(ShareOffsets((0..).zip(offsets).map(offset).collect()));
        (records(&lag), lag.total())
    };
    let (known, no_leader, no_coordinator) = ((Some(3), Some(5)), (Some(3), None), (None, None));
    assert_eq!(shown(&[known, known]), ("10".to_owned(), TotalLag::Exact(10)));
    assert_eq!(shown(&[known, no_coordinator]), ("≥ 5".to_owned(), TotalLag::AtLeast(5)));
    assert_eq!(shown(&[no_leader, no_coordinator]), (UNKNOWN.to_owned(), TotalLag::Unknown));
    assert_eq!(shown(&[]), (UNKNOWN.to_owned(), TotalLag::NoOffsets));
}

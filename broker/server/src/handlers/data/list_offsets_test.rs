//! Tests for duplicate partitions, replica IDs and special timestamps.

use super::*;
use protocol::messages::list_offsets::ListOffsetsPartition;

fn topic(name: &str, partitions: &[i32]) -> ListOffsetsTopic {
    let partition = |index: &i32| ListOffsetsPartition { partition_index: *index, ..Default::default() };
    ListOffsetsTopic { name: name.to_owned(), partitions: partitions.iter().map(partition).collect() }
}

#[test]
fn duplicate_partitions_are_found_across_topic_entries() {
    let topics = [topic("a", &[0, 1, 1, 1]), topic("b", &[0, 1]), topic("a", &[2, 0])];
    let found: Vec<_> = duplicates(&topics).into_iter().collect();
    let (first, again) = (Duplicate::First, Duplicate::Again);
    assert_eq!(found, [((0, 0), first), ((0, 1), first), ((0, 2), again), ((0, 3), again), ((2, 1), again)]);
    assert!(duplicates(&topics[..0]).is_empty());
}

#[test]
fn replica_id_determines_requester_kind() {
    let requesters = [-3, -2, -1, 0, 1].map(|id| requester(id, 0));
    let (consumer, replica) = (OffsetRequester::Consumer, OffsetRequester::Replica);
    assert_eq!(requesters, [consumer, OffsetRequester::Debugger, consumer, replica, replica]);
    let read_committed = [-2, -1, 0].map(|id| requester(id, 1));
    assert_eq!(read_committed, [OffsetRequester::Debugger, OffsetRequester::CommittedConsumer, replica]);
}

#[test]
fn special_timestamps_require_their_minimum_version() {
    for (timestamp, since) in [(-1, 1), (-2, 1), (-3, 7), (-4, 8), (-5, 9), (-6, 11)] {
        for version in 1..=11 {
            assert_eq!(target(timestamp, version).is_ok(), version >= since, "{timestamp} in {version}");
        }
    }
    assert_eq!(target(-7, 11), Err(ErrorCode::UnsupportedVersion));
    assert_eq!(target(0, 1), Ok(Target::At(Timestamp(0))));
}

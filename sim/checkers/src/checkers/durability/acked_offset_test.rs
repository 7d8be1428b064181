//! Tests that `acked_offset` reports duplicates and records at the wrong offset.

use crate::checkers::Checkers;
use crate::checkers::support::history_builder::{HistoryBuilder, TOPIC};
use model::{BrokerId, LeaderEpoch, PartitionEpoch, PartitionIndex, PartitionKey};
use runtime::Event;

#[test]
fn record_at_other_than_acked_offset_is_reported() {
    HistoryBuilder::topic(true)
        .acked(1, &[1, 2], 0)
        .read("c1", 3, &[(3, 2)], 4)
        .assert_violations(&["acked_offset"]);
}

#[test]
fn duplicate_is_reported() {
    HistoryBuilder::topic(true)
        .acked(1, &[1], -1)
        .read("c1", 0, &[(0, 1), (1, 1)], 2)
        .assert_violations(&["acked_offset"]);
}

#[test]
fn reading_same_offset_twice_passes() {
    HistoryBuilder::topic(true)
        .acked(1, &[1], 0)
        .read("c1", 0, &[(0, 1)], 1)
        .read("c2", 0, &[(0, 1)], 1)
        .assert_violations(&[]);
}

#[test]
fn duplicate_is_reported_if_unclean_elections_are_enabled_but_none_has_happened() {
    HistoryBuilder::topic(true)
        .unclean()
        .acked(1, &[1], -1)
        .read("c1", 0, &[(0, 1), (1, 1)], 2)
        .assert_violations(&["acked_offset"]);
}

#[test]
fn unclean_election_exempts_only_its_own_partition() {
    for (index, expected) in [(0, &[][..]), (1, &["acked_offset"])] {
        let isr = |n| Event::IsrWritten {
            partition: PartitionKey { topic: TOPIC, index: PartitionIndex(index) },
            epoch: LeaderEpoch(n),
            partition_epoch: PartitionEpoch(n),
            members: vec![BrokerId(n)],
        };
        HistoryBuilder::with(Checkers::only(super::AckedOffset::default()))
            .unclean()
            .created(true, 2)
            .event(isr(1))
            .acked(1, &[1], 0)
            .event(isr(2))
            .read("c1", 3, &[(3, 1)], 4)
            .assert_violations(expected);
    }
}

#[test]
fn retry_of_a_deleted_record_is_appended_only_if_a_leader_skipped_it() {
    use crate::history::{Call, Reply, Step};
    let partition = PartitionKey { topic: TOPIC, index: PartitionIndex(0) };
    for (truncated_to, expected) in [(5, &[][..]), (2, &["acked_offset"]), (6, &["acked_offset"])] {
        let delete = Call::DeleteRecords { topic: "t".into(), partition: 0, to: 5 };
        HistoryBuilder::with(Checkers::only(super::AckedOffset::default()))
            .created(true, 2)
            .acked(1, &[1], 2)
            .done("d1", delete, Step::Ok { reply: Reply::Offset { offset: 5 } })
            .event(Event::Truncated { partition, end: model::LogEnd(model::Offset(truncated_to)) })
            .event(Event::BecameLeader { partition, epoch: LeaderEpoch(1) })
            .acked(1, &[1], 9)
            .assert_violations(expected);
    }
}

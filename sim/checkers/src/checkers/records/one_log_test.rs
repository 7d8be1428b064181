//! Tests that the model reports the replicas and the responses that differ from the written log.

use super::super::builder::Write::{Idempotent, Marker, Pair, Plain, Transactional};
use super::super::builder::{Fixture, Write, batch};
use super::super::written::Contents;
use crate::checkers::support::history_builder::{T0, high_watermark};
use model::{LogEnd, Offset};
use protocol::messages::fetch::{AbortedTransaction, PartitionData};
use protocol::messages::list_offsets::ListOffsetsPartitionResponse;
use protocol::messages::offset_for_leader_epoch::EpochEndOffset;
use runtime::Event;

const ALL: &[i32] = &[1, 2, 3];

/// Broker 1 has a further batch of epoch 0 at offset 1. Broker 2 has written two others from there in epoch
/// 1.
fn diverged() -> Fixture {
    Fixture::new().commit(&[Plain], ALL).write(&[Plain], &[1]).elect(2, 1).commit(&[Plain; 2], &[2, 3])
}

#[test]
fn follower_truncates_what_has_diverged() {
    diverged().append_last(1).assert_violations(&["replicas"]);
    diverged()
        .event(1, Event::Truncated { partition: T0, end: LogEnd(Offset(1)) })
        .append_last(1)
        .assert_violations(&[]);
}

#[test]
fn response_has_committed_batches_of_one_log() {
    let fetched = |writes: &[usize]| diverged().fetch(false, |it| it.response(writes));
    fetched(&[0, 2, 3]).assert_violations(&[]);
    fetched(&[0, 1]).assert_violations(&["high_watermark"]);
    fetched(&[0, 1, 3]).assert_violations(&["batches"]);
    fetched(&[0, 0]).assert_violations(&["batches"]);
    let changed =
        |it: &Fixture| PartitionData { records: batch(Write::Value("a"), 0, 0).into(), ..it.response(&[]) };
    diverged().fetch(false, changed).assert_violations(&["batches"]);
    diverged().event(2, high_watermark(2)).assert_violations(&["high_watermark"]);
}

#[test]
fn sequence_is_written_once() {
    Fixture::new().write(&[Idempotent(7, 0), Idempotent(8, 0), Idempotent(7, 1)], ALL).assert_violations(&[]);
    Fixture::new().write(&[Idempotent(7, 0), Idempotent(7, 0)], ALL).assert_violations(&["sequences"]);
    Fixture::new()
        .write(&[Idempotent(7, 0)], &[1])
        .elect(2, 1)
        .write(&[Idempotent(7, 0)], &[2])
        .assert_violations(&[]);
}

#[test]
fn batch_with_a_definite_error_is_not_committed() {
    for (attempts, expected) in [(1, &[][..]), (0, &["copies"])] {
        let mut fixture = Fixture::new();
        fixture.verdicts.attempts.insert(Contents::decode(&batch(Plain, 0, -1)).unwrap().digest(), attempts);
        fixture.commit(&[Plain], ALL).assert_violations(expected);
    }
}

#[test]
fn read_committed_follows_the_markers() {
    let writes =
        [Transactional(7), Transactional(8), Marker(7, false), Marker(8, true), Plain, Transactional(7)];
    let fetched = |stable, aborted: &[i64], returned: &[usize]| {
        let aborted = aborted.iter().map(|&producer_id| AbortedTransaction { producer_id, first_offset: 0 });
        let (aborted_transactions, last_stable_offset) = (Some(aborted.collect()), stable);
        let response = |it: &Fixture| PartitionData {
            aborted_transactions,
            last_stable_offset,
            ..it.response(returned)
        };
        Fixture::new().commit(&writes, ALL).fetch(true, response)
    };
    fetched(5, &[7], &[0, 1, 2, 3, 4]).assert_violations(&[]);
    fetched(5, &[], &[0, 1]).assert_violations(&["transactions"]);
    fetched(5, &[7, 8], &[0, 1]).assert_violations(&["transactions"]);
    fetched(5, &[7], &[0, 1, 2, 3, 4, 5]).assert_violations(&["stable_offset"]);
    fetched(6, &[], &[]).assert_violations(&["stable_offset"]);
    fetched(4, &[], &[]).assert_violations(&["stable_offset"]);
}

#[test]
fn list_offsets_agrees_with_the_log() {
    let listed = |target, offset: i64| {
        let listed = ListOffsetsPartitionResponse { offset, timestamp: 10 * offset, ..Default::default() };
        diverged().check(|it, _, verdicts| {
            it.check_listed((it.committed, verdicts.now), (target, false), &listed, verdicts)
        })
    };
    for (target, right) in [(-1, 3), (-3, 2), (10, 1), (11, 2), (21, -1)] {
        listed(target, right).assert_violations(&[]);
        for wrong in (0..4).filter(|it| *it != right) {
            listed(target, wrong).assert_violations(&["lookups"]);
        }
    }
    listed(20, -1).assert_violations(&["lookups"]);
}

#[test]
fn epoch_may_end_at_a_log_start_inside_a_batch() {
    let mut fixture = Fixture::new().commit(&[Plain], ALL).elect(2, 1).commit(&[Pair], ALL);
    fixture.partition.deleted_below = Offset(2);
    let found = EpochEndOffset { leader_epoch: 0, end_offset: 2, ..Default::default() };
    fixture
        .check(|it, _, verdicts| it.check_epoch_end((it.committed, verdicts.now), 0, &found, verdicts))
        .assert_violations(&[]);
}

#[test]
fn epoch_ends_where_the_next_begins() {
    for (end_offset, expected) in [(0, &["lookups"][..]), (1, &[]), (2, &["lookups"])] {
        let found = EpochEndOffset { leader_epoch: 0, end_offset, ..Default::default() };
        diverged()
            .check(|it, _, verdicts| it.check_epoch_end((it.committed, verdicts.now), 0, &found, verdicts))
            .assert_violations(expected);
    }
}

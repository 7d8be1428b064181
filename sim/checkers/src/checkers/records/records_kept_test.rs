//! Tests which losses and deletions the model permits, and which faults it lets the injector cause.

use super::super::Harm;
use super::super::builder::Write::{Marker, Plain, Tombstone, Transactional, Value};
use super::super::builder::{Fixture, batch};
use super::super::writes::Attempt;
use super::super::written::Contents;
use crate::checkers::support::history_builder::{T0, high_watermark, in_sync, recovered};
use model::time::Duration;
use model::{BrokerId, LeaderEpoch, Offset};
use runtime::Event;

const ALL: &[i32] = &[1, 2, 3];

/// All brokers have fsynced offset 0. Offset 1 is committed on the brokers 1 and 2, without an fsync.
fn committed(is_durable: bool) -> Fixture {
    let fixture = Fixture::new().with(|it| it.is_durable = is_durable).commit(&[Plain], ALL);
    fixture.write(&[Plain], &[1, 2]).event(1, high_watermark(2))
}

#[test]
fn leader_has_all_committed_records() {
    committed(true).elect(2, 1).assert_violations(&[]);
    committed(true).elect(3, 1).assert_violations(&["elections"]);
    committed(true).elect(2, 2).elect(3, 1).assert_violations(&[]);
}

#[test]
fn a_commit_needs_the_minimum_of_copies() {
    let with_factor = |factor| {
        let mut fixture = Fixture::new();
        fixture.partition.fewest_replicas = Some(factor);
        fixture
    };
    with_factor(3).commit(&[Plain], &[1, 2]).assert_violations(&[]);
    with_factor(3).commit(&[Plain], &[1]).assert_violations(&["copies"]);
    with_factor(1).commit(&[Plain], &[1]).assert_violations(&[]);
    let lost = with_factor(3).write(&[Plain], &[1, 2]).event(2, recovered(0, 0));
    lost.event(1, high_watermark(1)).assert_violations(&[]);
}

#[test]
fn page_caches_excuse_only_unsynced_records_of_enough_replicas() {
    let lost = |is_durable, brokers: &[i32]| {
        brokers.iter().fold(committed(is_durable), |it, id| it.harm(*id, Harm::PageCache))
    };
    lost(false, &[1, 2]).elect(3, 1).assert_violations(&[]);
    lost(false, &[1, 3]).elect(3, 1).assert_violations(&["elections"]);
    lost(true, &[1, 2]).elect(3, 1).assert_violations(&["elections"]);
    lost(false, &[1, 2, 3]).event(2, recovered(0, 0)).elect(2, 1).assert_violations(&["elections"]);
    let back = lost(false, &[2]).event(2, recovered(0, 2)).event(1, in_sync(0, &[1, 2]));
    back.harm(1, Harm::PageCache).elect(3, 1).assert_violations(&["elections"]);
}

#[test]
fn fsynced_record_is_lost_only_with_its_last_copy() {
    let wiped = || committed(true).with(|it| it.min_isr = 1).harm(1, Harm::Removed);
    wiped().elect(3, 1).assert_violations(&["elections"]);
    wiped().harm(2, Harm::Damaged(1..2)).elect(3, 1).assert_violations(&[]);
    wiped().harm(2, Harm::Damaged(0..1)).elect(3, 1).assert_violations(&["elections"]);
}

#[test]
fn unclean_election_excuses_only_its_own_losses() {
    let unclean = || {
        let mut fixture = committed(true);
        fixture.partition.unclean_epochs.insert(LeaderEpoch(1));
        fixture.elect(3, 1)
    };
    // The replaced leader may still commit.
    unclean().event(1, high_watermark(2)).assert_violations(&[]);
    unclean().commit(&[Plain], &[3]).elect(1, 2).assert_violations(&["elections"]);
}

#[test]
fn injector_spares_the_last_copy() {
    let survives = |it: Fixture, broker, harm| it.partition.survives(BrokerId(broker), &harm, true);
    let synced = || Fixture::new().commit(&[Plain], ALL).commit(&[Plain], &[1, 2]);
    assert!(survives(synced(), 1, Harm::Removed));
    assert!(!survives(committed(true), 1, Harm::Removed));
    assert!(!survives(synced().harm(2, Harm::Damaged(0..1)), 1, Harm::Removed));
    assert!(survives(synced().harm(2, Harm::Damaged(0..1)), 1, Harm::Damaged(1..2)));
    assert!(!survives(synced().harm(2, Harm::Damaged(1..2)), 1, Harm::Damaged(1..2)));
    assert!(!survives(synced().with(|it| it.min_isr = 1), 1, Harm::Damaged(1..i64::MAX)));
}

#[test]
fn acknowledged_batch_is_written_there_and_committed() {
    let acknowledged = |fixture: Fixture, acks, base| {
        let contents = Contents::decode(&batch(Plain, 0, -1)).unwrap();
        let attempt = Attempt { header: contents.header, digest: contents.digest() };
        fixture.check(|it, leader, verdicts| {
            it.check_acknowledged(leader, (attempt, acks), Offset(base), verdicts)
        })
    };
    acknowledged(committed(true), -1, 0).assert_violations(&[]);
    acknowledged(committed(true), -1, 1).assert_violations(&["acknowledged"]);
    acknowledged(Fixture::new().write(&[Plain], ALL), 1, 0).assert_violations(&[]);
    acknowledged(Fixture::new().write(&[Plain], ALL), -1, 0).assert_violations(&["acknowledged"]);
}

#[test]
fn log_start_passes_only_what_retention_permits_and_stays() {
    let trimmed = |bytes: u64, ms, start| {
        let mut fixture = Fixture::new().commit(&[Plain; 4], ALL);
        let len = fixture.batches[0].len() as u64;
        fixture.verdicts.wall_ms = 100;
        let fixture =
            fixture.with(|it| (it.retention_bytes, it.retention_ms) = (bytes.saturating_mul(len), ms));
        fixture.event(1, Event::Trimmed { partition: T0, start: Offset(start) })
    };
    trimmed(2, u64::MAX, 2).assert_violations(&[]);
    trimmed(2, u64::MAX, 3).assert_violations(&["log_start"]);
    trimmed(u64::MAX, 80, 2).assert_violations(&[]);
    trimmed(u64::MAX, 80, 3).assert_violations(&["log_start"]);
    trimmed(0, 0, 5).assert_violations(&["log_start"]);
    trimmed(0, 0, 2).event(1, recovered(1, 4)).assert_violations(&["log_start"]);
}

#[test]
fn only_compaction_leaves_gaps() {
    let writes =
        [Value("a"), Value("a"), Value("b"), Tombstone("b"), Transactional(7), Marker(7, true), Plain];
    let fetched = |is_compacted, retention_ms, returned: &[usize]| {
        let fixture = Fixture::new().commit(&writes, ALL);
        let fixture = fixture.with(|it| {
            (it.is_compacted, it.tombstone_retention) = (is_compacted, Duration::from_millis(retention_ms))
        });
        fixture.fetch(false, |it| it.response(returned))
    };
    fetched(false, 0, &[0, 1, 2]).assert_violations(&[]);
    fetched(false, 0, &[1, 2]).assert_violations(&["gaps"]);
    fetched(true, 0, &[1, 4, 5, 6]).assert_violations(&[]);
    // The last value of a key, a recent tombstone, a tombstone before its value, and a marker before its
    // records.
    fetched(true, 0, &[0, 2]).assert_violations(&["gaps"]);
    fetched(true, 1_000, &[1, 4]).assert_violations(&["gaps"]);
    fetched(true, 0, &[1, 2, 4]).assert_violations(&["gaps"]);
    fetched(true, 0, &[1, 4, 6]).assert_violations(&["gaps"]);
}

#[test]
fn uncommitted_record_replaces_no_other() {
    let fixture = Fixture::new().with(|it| it.is_compacted = true).commit(&[Value("a"), Value("b")], ALL);
    fixture.write(&[Value("a")], ALL).fetch(false, |it| it.response(&[1])).assert_violations(&["gaps"]);
}

//! Tests that `in_sync` reports an ISR member that lacks committed records.

use super::InSync;
use crate::checkers::Checkers;
use crate::checkers::records::builder::{Fixture, Write};
use crate::checkers::support::history_builder::{B1, HistoryBuilder, T0, in_sync};
use crate::history::Note;
use model::{BrokerId, DurableEnd, LeaderEpoch, LogEnd, Offset, PartitionEpoch};
use runtime::Event;

/// Brokers 1 and 2 are in sync, with logs that end at 5 and at `log`, synced up to 5 and up to `synced`.
fn fixture(durable: bool, (log, synced): (i64, i64)) -> HistoryBuilder {
    let mut builder = HistoryBuilder::with(Checkers::only(InSync::default())).created(durable, 2).with_log(
        "t",
        T0,
        Fixture::new(),
    );
    for (broker, log, synced) in [(1, 5, 5), (2, log, synced)] {
        let (start, end) = (Offset::ZERO, LogEnd(Offset(log)));
        let recovered = Event::Recovered {
            partition: T0,
            directory: Some(0),
            start,
            end,
            truncated_bytes: 0,
            clean: true,
        };
        let synced = Event::Synced { partition: T0, end: DurableEnd(Offset(synced)) };
        for event in [recovered, synced] {
            builder = builder.event_of(broker, event);
        }
    }
    builder
}

fn reports_isr(builder: HistoryBuilder, members: &[i32]) -> HistoryBuilder {
    builder.event(in_sync(0, members))
}

fn commits(builder: HistoryBuilder, to: i64) -> HistoryBuilder {
    let builder = builder.event(Event::HighWatermark { partition: T0, to: Offset(to) });
    builder.with_log("t", T0, Fixture::new().commit(&vec![Write::Plain; to as usize], &[1]))
}

#[test]
fn member_missing_committed_records_is_reported() {
    for (durable, ends, fires) in
        [(true, (5, 5), false), (true, (5, 4), true), (false, (5, 4), false), (false, (4, 4), true)]
    {
        let expected: &[&str] = if fires { &["in_sync"] } else { &[] };
        commits(reports_isr(fixture(durable, ends), &[1, 2]), 5).assert_violations(expected);
    }
}

#[test]
fn replica_outside_isr_may_lack_records() {
    commits(reports_isr(fixture(true, (0, 0)), &[1]), 5).assert_violations(&[]);
}

#[test]
fn truncation_lowers_tracked_offsets() {
    let truncation = Event::Truncated { partition: T0, end: LogEnd(Offset(3)) };
    let builder = reports_isr(fixture(true, (5, 5)), &[1, 2]).event_of(2, truncation);
    commits(builder, 5).assert_violations(&["in_sync"]);
}

#[test]
fn member_that_lost_power_is_exempt() {
    let builder = reports_isr(fixture(false, (4, 4)), &[1, 2]).note(Note::PowerLost { broker: 2 });
    commits(builder, 5).assert_violations(&[]);
}

/// The leader knows that the follower has fsynced, but not yet that it is down.
#[test]
fn fsynced_records_must_survive_power_loss_unless_disk_ignored_fsync() {
    let back = |lied: bool| {
        let builder = reports_isr(fixture(true, (5, 5)), &[1, 2]).note(Note::PowerLost { broker: 2 });
        let builder = if lied { builder.note(Note::DiskLied { broker: 2 }) } else { builder };
        let synced = Event::Synced { partition: T0, end: DurableEnd(Offset::ZERO) };
        commits(builder.event_of(2, synced), 5)
    };
    back(false).assert_violations(&["in_sync"]);
    back(true).assert_violations(&[]);
}

#[test]
fn member_added_by_controller_must_have_committed_records() {
    // Broker 1 leads in epoch 0 and knows partition epoch 0. The controller, broker 3, writes a different
    // ISR.
    let written = |log, epoch, partition_epoch| {
        let (epoch, partition_epoch) = (LeaderEpoch(epoch), PartitionEpoch(partition_epoch));
        let members = vec![B1, BrokerId(2)];
        let event = Event::IsrWritten { partition: T0, epoch, partition_epoch, members };
        reports_isr(fixture(true, (log, log)), &[1]).event_of(3, event)
    };
    commits(written(5, 0, 1), 5).assert_violations(&[]);
    commits(written(4, 0, 1), 5).assert_violations(&["in_sync"]);
    commits(written(4, 0, 1), 4).assert_violations(&[]);
    // Broker 2 has since lost power and will leave the ISR.
    commits(written(4, 0, 1).note(Note::PowerLost { broker: 2 }), 5).assert_violations(&[]);
    // The leader's ISR is at least as recent, or the leader has been replaced.
    commits(written(4, 0, 0), 5).assert_violations(&[]);
    commits(written(4, 1, 1), 5).assert_violations(&[]);
}

#[test]
fn isr_from_stale_leader_is_ignored() {
    let report_isr = |builder: HistoryBuilder, broker, epoch, members: &[i32]| {
        builder.event_of(broker, in_sync(epoch, members))
    };
    let commit = |builder: HistoryBuilder, broker| {
        let event = Event::HighWatermark { partition: T0, to: Offset(5) };
        builder.event_of(broker, event)
    };
    // Broker 2 lacks a record, but it learns the high watermark only as a follower.
    let late = report_isr(report_isr(fixture(true, (5, 4)), 1, 2, &[1]), 2, 1, &[2]);
    commit(late, 2).assert_violations(&[]);
    // The leader of the latest epoch is checked against its own ISR.
    let late = report_isr(report_isr(fixture(true, (5, 4)), 1, 2, &[1, 2]), 2, 1, &[2]);
    commit(late, 1).assert_violations(&["in_sync"]);
}

/// Broker 1 leads in epoch 0 and has committed up to 5, with broker 2 in the ISR. Then `broker` emits
/// `event`.
fn after_commit(event: Event, broker: i32, before: Option<Note>) -> HistoryBuilder {
    let mut builder = commits(reports_isr(fixture(true, (5, 5)), &[1, 2]), 5);
    if let Some(note) = before {
        builder = builder.note(note);
    }
    builder.event_of(broker, event)
}

#[test]
fn member_truncating_committed_records_is_reported() {
    let truncation = |to| Event::Truncated { partition: T0, end: LogEnd(Offset(to)) };
    after_commit(truncation(5), 2, None).assert_violations(&[]);
    after_commit(truncation(4), 2, None).assert_violations(&["in_sync"]);
    after_commit(truncation(4), 2, Some(Note::PowerLost { broker: 2 })).assert_violations(&[]);
    after_commit(truncation(4), 3, None).assert_violations(&[]);
}

#[test]
fn member_missing_records_of_earlier_leader_is_reported() {
    let joined = |log, members: &[i32]| {
        let builder = commits(reports_isr(fixture(true, (log, log)), &[1]), 5);
        builder.event(in_sync(1, members))
    };
    joined(5, &[1, 2]).assert_violations(&[]);
    joined(4, &[1]).assert_violations(&[]);
    joined(4, &[1, 2]).assert_violations(&["in_sync"]);
}

/// Broker 1 leads in epoch 0 and has committed up to 5, with broker 2 in the ISR. The controller starts a new
/// epoch with `members`, and then broker 2 recreates its log.
fn recreated(members: &[i32]) -> HistoryBuilder {
    let members = members.iter().copied().map(BrokerId).collect();
    let (epoch, partition_epoch) = (LeaderEpoch(1), PartitionEpoch(1));
    let written = Event::IsrWritten { partition: T0, epoch, partition_epoch, members };
    let (start, end) = (Offset::ZERO, LogEnd(Offset::ZERO));
    let events = [
        Event::Left { partition: T0 },
        Event::Recovered { partition: T0, directory: Some(0), start, end, truncated_bytes: 0, clean: false },
        Event::BecameFollower { partition: T0, epoch, leader: B1 },
    ];
    let builder = commits(reports_isr(fixture(true, (5, 5)), &[1, 2]), 5);
    let builder = builder.event_of(3, written);
    events.iter().fold(builder, |builder, event| builder.event_of(2, event.clone()))
}

#[test]
fn member_recreating_its_log_is_reported() {
    recreated(&[1, 2]).assert_violations(&["in_sync"]);
    recreated(&[1]).assert_violations(&[]);
}

#[test]
fn isr_from_before_recreation_refers_to_old_log() {
    // The leader has not yet learned of the new epoch, whose ISR excludes broker 2.
    commits(recreated(&[1]), 5).assert_violations(&[]);
    // Broker 2 must not be in the new epoch's ISR.
    recreated(&[1]).event(in_sync(1, &[1, 2])).assert_violations(&["in_sync"]);
}

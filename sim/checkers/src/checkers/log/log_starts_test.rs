//! Tests that `log_starts` reports a log start offset that advances too far or moves back.

use super::LogStarts;
use crate::checkers::support::history_builder::{B1, HistoryBuilder, T0, high_watermark, in_sync, recovered};
use crate::checkers::{Checkers, Seen};
use crate::history::{Call, Note, Reply, Step};
use model::{LogEnd, Offset};
use runtime::Event;

fn deleted(to: i64) -> HistoryBuilder {
    let builder = HistoryBuilder::with(Checkers::only(LogStarts::default())).created(true, 1);
    let call = Call::DeleteRecords { topic: "t".into(), partition: 0, to };
    builder.event(high_watermark(9)).done("d1", call, Step::Ok { reply: Reply::Offset { offset: to } })
}

fn advance_log_start(builder: HistoryBuilder, start: i64) -> HistoryBuilder {
    builder.seen(&Seen::Trimmed { broker: B1, partition: T0, start: Offset(start), stored: &[], now_ms: 0 })
}

#[test]
fn deleting_ineligible_records_is_reported() {
    advance_log_start(deleted(5), 5).assert_violations(&[]);
    advance_log_start(deleted(5), 6).assert_violations(&["log_starts"]);
    advance_log_start(deleted(12), 12).assert_violations(&["log_starts"]);
}

#[test]
fn log_start_offset_may_follow_the_remote_segments_of_a_deleted_topic() {
    let tiered = || deleted(5).under(|it| it.tiered_topics = ["t".to_owned()].into());
    let without_topic = |builder: HistoryBuilder| {
        builder.done("admin", Call::DeleteTopic { topic: "t".into() }, Step::Ok { reply: Reply::Done })
    };
    advance_log_start(without_topic(tiered()), 6).assert_violations(&[]);
    advance_log_start(tiered(), 6).assert_violations(&["log_starts"]);
    advance_log_start(without_topic(deleted(5)), 6).assert_violations(&["log_starts"]);
}

#[test]
fn log_start_offset_moving_back_is_reported() {
    advance_log_start(deleted(5), 5).event(recovered(5, 9)).assert_violations(&[]);
    advance_log_start(deleted(5), 5).event(recovered(4, 9)).assert_violations(&["log_starts"]);
    let truncation = Event::Truncated { partition: T0, end: LogEnd(Offset(3)) };
    advance_log_start(deleted(5), 5).event(truncation).event(recovered(3, 3)).assert_violations(&[]);
    advance_log_start(deleted(5), 5)
        .note(Note::Wiped { broker: 1 })
        .event(recovered(0, 0))
        .assert_violations(&[]);
}

#[test]
fn only_a_replica_that_is_being_removed_may_lose_its_log_start_offset() {
    let requested = |brokers| {
        let call = Call::MovePartition { topic: "t".into(), partition: 0, brokers };
        advance_log_start(deleted(5), 5).event(in_sync(1, &[1, 2])).done(
            "m1",
            call,
            Step::Ok { reply: Reply::Done },
        )
    };
    let removed = || in_sync(2, &[2]);
    for (history, expected) in [
        (requested(Some(vec![2])).event(removed()).power_lost(), &[][..]),
        (requested(None).event(removed()).power_lost(), &[]),
        (requested(None).power_lost(), &["log_starts"]),
        (requested(Some(vec![1, 2])).event(removed()).power_lost(), &["log_starts"]),
        (requested(Some(vec![2])).power_lost().event(removed()), &["log_starts"]),
        (requested(None).event(removed()).event(in_sync(3, &[1, 2])).power_lost(), &["log_starts"]),
    ] {
        history.event(recovered(4, 9)).assert_violations(expected);
    }
}

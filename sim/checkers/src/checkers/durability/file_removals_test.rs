//! Tests which missing records `file_removals` reports, and which a later event explains.

use super::*;
use crate::checkers::Checkers;
use crate::checkers::audits::Observation;
use crate::checkers::support::history_builder::{B1, HistoryBuilder, T0, synced};
use model::LogEnd;

const FIRES: &[&str] = &["file_removals"];

fn log(start: i64, end: i64) -> SurvivingLog {
    let (start, end) = (Offset(start), Some(Offset(end)));
    SurvivingLog { partition: T0, start, end, snapshot_end: Offset::ZERO, lost_keys: None }
}

/// Broker 1 fsyncs the log up to offset 10, and then removes a file.
fn removal(log: SurvivingLog) -> HistoryBuilder {
    let operation = "removed a file".to_owned();
    HistoryBuilder::with(Checkers::only(FileRemovals::default()))
        .event(Event::Synced { partition: log.partition, end: model::DurableEnd(Offset(10)) })
        .seen(&Seen::FileRemoved { broker: B1, operation: &operation, kind: FileKind::Segment, log: &log })
}

#[test]
fn early_end_needs_a_truncation_to_it() {
    let truncated = |end| Event::Truncated { partition: T0, end: LogEnd(Offset(end)) };
    removal(log(0, 10)).event(synced(11)).assert_violations(&[]);
    removal(log(0, 7)).event(synced(11)).assert_violations(FIRES);
    removal(log(0, 7)).event(truncated(7)).event(synced(7)).assert_violations(&[]);
    removal(log(0, 7)).event(truncated(8)).event(synced(8)).assert_violations(FIRES);
}

#[test]
fn replica_in_an_offline_directory_may_begin_again_in_another() {
    for (disk, fires) in [(1, &[][..]), (0, FIRES)] {
        HistoryBuilder::with(Checkers::only(FileRemovals::default()))
            .audited(0, Observation::LogDirs(Observed::Placed { broker: B1, partition: T0, disk: Some(1) }))
            .event(synced(10))
            .audited(0, Observation::LogDirs(Observed::Offline { broker: B1, disk }))
            .seen(&Seen::FileRemoved { broker: B1, operation: "", kind: FileKind::Segment, log: &log(0, 0) })
            .event(synced(0))
            .assert_violations(fires);
    }
}

#[test]
fn late_start_must_be_reported_before_the_idle_phase_ends() {
    for (start, fires) in [(4, &[][..]), (3, FIRES)] {
        let history = removal(log(4, 10)).event(Event::Trimmed { partition: T0, start: Offset(start) });
        history.note(Note::RestBegins).note(Note::RestEnds).assert_violations(fires);
    }
}

#[test]
fn metadata_log_needs_a_snapshot_up_to_its_start() {
    for (end, fires) in [(4, &[][..]), (3, FIRES)] {
        removal(SurvivingLog { partition: METADATA, snapshot_end: Offset(end), ..log(4, 10) })
            .assert_violations(fires);
    }
}

#[test]
fn lost_key_is_reported_at_once() {
    removal(SurvivingLog { lost_keys: Some(vec![Offset(2)]), ..log(0, 10) }).assert_violations(FIRES);
}

//! Tests that `recovered` reports a recovery that keeps more or less than the disk holds.

use crate::checkers::audits::Observation;
use crate::checkers::log_dirs::Observed;
use crate::checkers::support::faults::FaultKind;
use crate::checkers::support::history_builder::{B1, HistoryBuilder, T0, recovered, recovered_in};
use crate::checkers::{InconsistentFile, Metadata, Replayed, Seen};
use model::{LogEnd, Offset};
use runtime::Event;
use std::collections::BTreeMap;

fn disk(start: i64, end: i64) -> HistoryBuilder {
    let logs = BTreeMap::from([(
        T0,
        Replayed {
            start: Offset(start),
            end: LogEnd(Offset(end)),
            end_after_repair: None,
            batches: Vec::new(),
            contents: Vec::new(),
        },
    )]);
    HistoryBuilder::topic(true).seen(&Seen::Replayed {
        broker: B1,
        logs: &logs,
        metadata: &Metadata::default(),
    })
}

#[test]
fn recovery_matching_disk_passes() {
    disk(0, 7).event(recovered(0, 7)).assert_violations(&[]);
}

#[test]
fn recovery_differing_from_disk_is_reported() {
    disk(0, 7).event(recovered(0, 6)).assert_violations(&["recovered"]);
    disk(0, 7).event(recovered(0, 8)).assert_violations(&["recovered"]);
    disk(0, 7).event(recovered(1, 7)).assert_violations(&["recovered"]);
}

#[test]
fn verify_may_find_corruption_only_after_a_disk_fault() {
    let corrupt = Seen::Verified { broker: B1, error: Some("checksum mismatch") };
    disk(0, 7).seen(&Seen::Verified { broker: B1, error: None }).assert_violations(&[]);
    disk(0, 7).fault(FaultKind::Process).seen(&corrupt).assert_violations(&["recovered"]);
    disk(0, 7).fault(FaultKind::DataLoss).seen(&corrupt).assert_violations(&[]);
}

#[test]
fn moved_log_may_start_where_a_truncation_can_have_reset_it() {
    for (start, expected) in [(0, &[][..]), (7, &[]), (5, &["recovered"])] {
        let history =
            disk(0, 7).under(|run| run.settings.log_dirs = 3.try_into().unwrap()).event(recovered(0, 7));
        let history = history.event(Event::Truncated { partition: T0, end: LogEnd(Offset(7)) });
        history.event(recovered(start, 7)).assert_violations(expected);
    }
}

#[test]
fn log_of_an_offline_directory_is_opened_whole_or_as_a_new_one() {
    for (end, expected) in [(7, &[][..]), (0, &[]), (5, &["recovered"])] {
        let history =
            disk(0, 7).under(|run| run.settings.log_dirs = 3.try_into().unwrap()).event(recovered(0, 7));
        let history = history.audited(0, Observation::LogDirs(Observed::Offline { broker: B1, disk: 1 }));
        history.event(recovered(0, end)).assert_violations(expected);
    }
}

#[test]
fn of_several_logs_of_a_replica_the_opened_one_counts() {
    let violated = &["recovered"][..];
    for (directory, end, expected) in [(0, 0, &[][..]), (1, 7, &[]), (0, 7, violated), (1, 0, violated)] {
        let mut history = disk(0, 0).under(|run| run.settings.log_dirs = 3.try_into().unwrap());
        for (disk, end) in [(0, 0), (1, 7)] {
            let (start, end) = (Offset::ZERO, LogEnd(Offset(end)));
            let log = Observed::Duplicate { broker: B1, partition: T0, disk, start, end };
            history = history.audited(0, Observation::LogDirs(log));
        }
        history.event(recovered_in(directory, 0, end)).assert_violations(expected);
    }
}

#[test]
fn second_log_is_new_and_survives_the_removal_of_the_first() {
    let second = |end| {
        let history =
            disk(0, 7).under(|run| run.settings.log_dirs = 3.try_into().unwrap()).event(recovered(0, 7));
        let second = Observation::LogDirs(Observed::SecondLog { broker: B1, partition: T0 });
        history.audited(0, second).event(recovered_in(1, 0, end))
    };
    second(5).assert_violations(&["recovered"]);
    second(0).event(Event::Left { partition: T0 }).event(recovered_in(2, 0, 9)).assert_violations(&[]);
}

#[test]
fn new_log_must_be_empty() {
    HistoryBuilder::topic(true).event(recovered(0, 3)).assert_violations(&["recovered"]);
    HistoryBuilder::topic(true).event(recovered(0, 0)).assert_violations(&[]);
}

#[test]
fn inconsistent_file_is_reported() {
    let inconsistent =
        [InconsistentFile { path: "t-0/00000000000000000000.index".into(), why: "points nowhere".into() }];
    HistoryBuilder::topic(true)
        .seen(&Seen::Scrubbed { broker: B1, inconsistent: &inconsistent })
        .assert_violations(&["recovered"]);
}

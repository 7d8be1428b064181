//! Tests that `corrupt_journal` reports a log that opens without fsynced records.

use super::*;
use crate::checkers::Checkers;
use crate::checkers::support::history_builder::{B1, HistoryBuilder, T0, recovered, synced};

#[test]
fn log_must_be_complete_or_given_up() {
    let corrupted = || {
        HistoryBuilder::with(Checkers::only(CorruptJournal::default()))
            .event(synced(10))
            .audited(0, Observation::JournalCorrupted { broker: B1, partition: T0, end: Offset(12) })
    };
    corrupted().event(recovered(0, 9)).assert_violations(&["corrupt_journal"]);
    corrupted().event(recovered(0, 10)).assert_violations(&[]);
    corrupted().event(Event::Left { partition: T0 }).event(recovered(0, 0)).assert_violations(&[]);
}

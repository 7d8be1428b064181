//! Tests of which segments are cleaned, and when.

use super::*;
use crate::{AppendBatch, LogConfig, Recovery};
use memory_disk::{MemoryDisk, finish};
use model::LeaderEpoch;
use records::batch::BatchBuilder;
use std::path::PathBuf;

/// A log of synced segments, one for each of these timestamps, with a batch of 10 offsets; the last one is
/// active.
fn log(timestamps: &[i64]) -> Log<MemoryDisk> {
    let open =
        Log::open(MemoryDisk::default(), PathBuf::from("t-0"), LogConfig::default(), Recovery::default());
    let (mut log, _) = finish(open).unwrap();
    for timestamp in timestamps {
        finish(log.roll()).unwrap();
        let mut builder = BatchBuilder::new(log.end().0, LeaderEpoch(0));
        (0..10).for_each(|_| builder.push(Timestamp(*timestamp), Some(b"k"), Some(b"v")));
        let bytes = builder.build();
        let header = BatchHeader::parse(&bytes).unwrap();
        finish(log.append(&[AppendBatch::whole(header, bytes)])).unwrap();
    }
    let ticket = log.begin_sync().unwrap();
    let done = finish(ticket.run(&log.disk.clone())).unwrap();
    log.finish_sync(done);
    log
}

fn up_to(dirty: Option<Dirty<MemoryDisk>>) -> Option<i64> {
    dirty.map(|dirty| dirty.up_to().0)
}

#[test]
fn only_committed_sealed_segments_are_cleanable() {
    let log = log(&[1, 1, 1, 1]);
    let all = Offset(40);
    assert_eq!(up_to(log.dirty(all)), Some(30));
    assert_eq!(up_to(log.dirty(Offset(29))), Some(20), "the high watermark is within the third segment");
    assert_eq!(up_to(log.dirty(Offset(9))), None);
}

#[test]
fn dirty_ratio_counts_only_cleanable_segments() {
    let mut log = log(&[1, 1, 1, 1, 1]);
    assert_eq!(log.dirty(Offset(50)).unwrap().ratio(), 1.0);
    assert!(log.begin_cleaning(Offset(10)).is_some());
    assert!(log.begin_cleaning(Offset(10)).is_none() && log.dirty(Offset(50)).is_none(), "one at a time");
    log.end_cleaning(Some(Offset(10)));
    assert_eq!(log.dirty(Offset(50)).unwrap().ratio(), 0.75);
    assert!(log.begin_cleaning(Offset(10)).is_none(), "it is clean");
    assert!(log.begin_cleaning(Offset(15)).is_none(), "no segment ends there");
    assert!(log.begin_cleaning(Offset(40)).is_some());
    log.end_cleaning(Some(Offset(35)));
    assert_eq!(up_to(log.dirty(Offset(50))), Some(40), "the offset map was full");
    finish(log.truncate(Offset(30))).unwrap();
    assert_eq!(log.clean_to(), Offset(30));
}

#[test]
fn truncation_cancels_cleaning() {
    let mut log = log(&[1, 1, 1]);
    assert!(log.begin_cleaning(Offset(20)).is_some());
    finish(log.truncate(Offset(25))).unwrap();
    log.end_cleaning(Some(Offset(20)));
    assert_eq!(log.clean_to(), Offset(0));
}

fn check_due(log: &Log<MemoryDisk>, thresholds: CleanerThresholds, now: i64) -> Due {
    finish(log.dirty(Offset(40)).unwrap().check_due(thresholds, Timestamp(now))).unwrap()
}

#[test]
fn segments_within_min_compaction_lag_are_not_cleaned() {
    let log = log(&[100, 300, 200, 400]);
    let older = |lag_ms_min, now| {
        check_due(&log, CleanerThresholds { ratio_min: 0.0, lag_ms_min, lag_ms_max: i64::MAX }, now)
    };
    assert_eq!(older(0, 0), Due::Now(Offset(30)));
    assert_eq!(older(50, 350), Due::Now(Offset(30)));
    assert_eq!(older(50, 349), Due::Now(Offset(10)), "segments after a young one are not cleaned either");
    assert_eq!(older(50, 149), Due::Later(Timestamp(149)));
}

#[test]
fn log_below_dirty_ratio_is_cleaned_after_max_compaction_lag() {
    let mut log = log(&[300, -1, 200, 100]);
    assert!(log.begin_cleaning(Offset(10)).is_some());
    log.end_cleaning(Some(Offset(10)));
    let thresholds = CleanerThresholds { ratio_min: 0.9, lag_ms_min: 0, lag_ms_max: i64::MAX };
    assert!(!log.dirty(Offset(40)).unwrap().may_be_due(&thresholds));
    assert_eq!(check_due(&log, thresholds, 1 << 40), Due::Later(Timestamp(i64::MAX)));
    let thresholds = CleanerThresholds { lag_ms_max: 50, ..thresholds };
    assert!(log.dirty(Offset(40)).unwrap().may_be_due(&thresholds));
    assert_eq!(check_due(&log, thresholds, 250), Due::Later(Timestamp(250)));
    assert_eq!(check_due(&log, thresholds, 251), Due::Now(Offset(30)));
}

#[test]
fn log_with_young_segments_is_checked_again() {
    let mut log = log(&[100, 100, 300, 400]);
    assert!(log.begin_cleaning(Offset(10)).is_some());
    log.end_cleaning(Some(Offset(10)));
    // The old dirty segment is only half of the log. The young one becomes cleanable without any append.
    let thresholds = CleanerThresholds { ratio_min: 0.5, lag_ms_min: 50, lag_ms_max: i64::MAX };
    assert_eq!(check_due(&log, thresholds, 200), Due::Later(Timestamp(200)));
    assert_eq!(check_due(&log, thresholds, 400), Due::Now(Offset(30)));
}

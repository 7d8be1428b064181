//! Tests which files are needed, in each order of a journal's write and a log's fsync.

use super::{NeededFiles, NeedingLogs};
use model::Offset;

#[test]
fn file_is_needed_until_the_recovery_point_reaches_its_last_entry() {
    let (mut log, other, mut all) = (NeededFiles::default(), NeededFiles::default(), NeedingLogs::default());
    for (file, end) in [(3, 10), (3, 20), (5, 30)] {
        all.add(&log.share(), file, Offset(end));
    }
    all.add(&other.share(), 6, Offset(1));
    assert_eq!([19, 20, 30].map(|offset| log.lowest_above(Offset(offset))), [Some(3), Some(5), None]);
    for (recovery_point, lowest) in [(10, 3), (20, 5), (30, 6)] {
        log.release(Offset(recovery_point));
        assert_eq!([lowest - 1, lowest].map(|file| all.need(file)), [false, true]);
        assert_eq!(all.lowest(), Some(lowest));
    }
    all.add(&log.share(), 7, Offset(40));
    drop(other);
    assert_eq!(all.lowest(), Some(7));
}

#[test]
fn entry_that_is_written_after_the_fsync_or_the_end_of_its_log_needs_no_file() {
    let (mut log, mut all) = (NeededFiles::default(), NeedingLogs::default());
    let shared = log.share();
    log.release(Offset(10));
    all.add(&shared, 1, Offset(10));
    drop(log);
    all.add(&shared, 1, Offset(20));
    assert_eq!(all.lowest(), None);
}

#[test]
fn kept_entry_needs_its_file_after_the_end_of_its_log() {
    let (mut log, mut all) = (NeededFiles::default(), NeedingLogs::default());
    all.add(&log.share(), 1, Offset(10));
    log.is_kept = true;
    drop(log);
    assert_eq!(all.lowest(), Some(1));
}

//! Tests that `log_dir_failures` reports a log directory failure on a healthy disk, unless the cause is not
//! the disk.

use crate::checkers::support::history_builder::HistoryBuilder;
use runtime::{Event, OfflineReason};

#[test]
fn log_dir_failure_on_healthy_disk_is_reported() {
    for (sound, fence, fires) in [
        (true, OfflineReason::SyncFailed, &["log_dir_failures"][..]),
        (true, OfflineReason::WriteFailed, &["log_dir_failures"]),
        (true, OfflineReason::Unreadable, &["log_dir_failures"]),
        (true, OfflineReason::Damaged, &["log_dir_failures"]),
        (true, OfflineReason::MetadataFailed, &[]),
        (true, OfflineReason::Displaced, &[]),
        (false, OfflineReason::SyncFailed, &[]),
        (false, OfflineReason::WriteFailed, &[]),
    ] {
        let event = Event::Fenced(fence);
        HistoryBuilder::on_disks(sound).event(event).assert_violations(fires);
    }
}

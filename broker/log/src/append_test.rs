//! Appends after large offset gaps, such as compaction leaves.

use crate::{AppendBatch, Log, LogConfig, Recovery};
use memory_disk::{MemoryDisk, finish};
use model::{LeaderEpoch, LogEnd, Offset, Timestamp};
use records::batch::{BatchBuilder, BatchHeader};
use std::path::PathBuf;

const WEEK_MS: i64 = 7 * 24 * 3600 * 1000;

fn open(disk: &MemoryDisk) -> Log<MemoryDisk> {
    let opened = Log::open(disk.clone(), PathBuf::from("t-0"), LogConfig::default(), Recovery::default());
    finish(opened).expect("opens").0
}

fn batch(base: i64, timestamp: i64) -> AppendBatch {
    let mut builder = BatchBuilder::new(Offset(base), LeaderEpoch(0));
    builder.push(Timestamp(timestamp), None, Some(b"x"));
    let bytes = builder.build();
    AppendBatch::whole(BatchHeader::parse(&bytes).expect("just built"), bytes)
}

fn sync(disk: &MemoryDisk, log: &mut Log<MemoryDisk>) {
    let done = finish(log.begin_sync().expect("dirty").run(disk)).expect("syncs");
    log.finish_sync(done);
}

/// Compaction leaves such gaps when a few keys are overwritten many times, and a follower replicates them.
#[test]
fn segment_can_start_after_a_large_offset_gap() {
    for far in [(1 << 30) + 1, 1 << 40] {
        let disk = MemoryDisk::default();
        let mut log = open(&disk);
        finish(log.append(&[batch(0, 0)])).expect("appends");
        finish(log.append(&[batch(far, 2 * WEEK_MS)])).expect("appends");
        assert_eq!((log.end(), log.segments()), (LogEnd(Offset(far + 1)), 2));
        sync(&disk, &mut log);
        drop(log);
        disk.power_loss(0);
        let log = open(&disk);
        assert_eq!(log.end(), LogEnd(Offset(far + 1)));
        let bytes = finish(log.slice(Offset(1), log.end().0, 1, true).read()).expect("reads");
        assert_eq!(BatchHeader::parse(&bytes).expect("a batch").base_offset, Offset(far));
    }
}

/// The segment that was rolled for the failed batch must not block lower offsets, at whichever byte the disk
/// filled up.
#[test]
fn failed_append_after_a_gap_does_not_block_lower_offsets() {
    for room in 0..300 {
        let disk = MemoryDisk::default();
        let mut log = open(&disk);
        finish(log.append(&[batch(0, 0)])).expect("appends");
        disk.set_space(Some(room));
        let appended = finish(log.append(&[batch(1 << 40, 0)]));
        disk.set_space(None);
        if appended.is_ok() {
            continue;
        }
        assert_eq!(log.end(), LogEnd(Offset(1)));
        sync(&disk, &mut log);
        finish(log.append(&[batch(1, 0)])).expect("appends");
        sync(&disk, &mut log);
        drop(log);
        disk.power_loss(0);
        assert_eq!(open(&disk).end(), LogEnd(Offset(2)), "with {room} bytes free");
    }
}

//! Tests the names of the directories, the copy of a log's suffix, and the search in a removed log.

use super::*;
use crate::PartitionName;
use crate::recovery_tests::{TestLog, append, batch, open, point};
use memory_disk::{MemoryDisk, finish};
use model::{EpochEnd, LeaderEpoch, Offset, PartitionIndex, TopicId, Uuid};
use std::collections::BTreeSet;
use std::path::Path;

const TOPIC: TopicId = TopicId(Uuid([7; 16]));

/// Each batch has one record. A segment has three batches, and an epoch four.
fn written(disk: &MemoryDisk, count: usize) -> TestLog {
    let mut log = open(disk, point(0));
    append(&mut log, count);
    log
}

fn segments(disk: &MemoryDisk, dir: &str) -> Vec<String> {
    disk.paths().into_iter().filter(|path| path.starts_with(dir) && path.ends_with(".log")).collect()
}

#[test]
fn names_are_strays_that_parse_again_and_fit_the_file_name_limit() {
    let removed = AsideKind::Removed { high_watermark: Offset(i64::MAX) };
    for kind in [AsideKind::Committed, AsideKind::Unconfirmed, removed, AsideKind::Partial] {
        for topic in ["a.b-1".to_owned(), "x".repeat(249)] {
            let name =
                AsideName { partition: PartitionName::new(&topic, PartitionIndex(12)), kind, time_ms: 99 };
            let parsed = AsideName::parse(&name.dir()).unwrap();
            assert_eq!((parsed.kind, parsed.time_ms, parsed.partition.index), (kind, 99, PartitionIndex(12)));
            assert!(topic.starts_with(&parsed.partition.topic) && parsed.deleted_dir() == name.deleted_dir());
            assert!(name.deleted_dir().len() <= 255 && PartitionName::from_dir(&name.dir()).is_none());
        }
    }
    for other in
        ["t-0", "t-0.00000000000000000000000000000001-stray", "t-0.committed-07-stray", "t.partial-1-stray"]
    {
        assert_eq!(AsideName::parse(other), None, "{other}");
    }
}

#[test]
fn reserved_name_differs_from_those_that_exist_or_await_deletion() {
    let name = AsideName::parse("t-0.committed-5-stray").unwrap();
    let mut taken = BTreeSet::from([name.dir(), "t-0.committed-6-delete".to_owned()]);
    assert_eq!([0; 2].map(|_| name.clone().reserve(&mut taken).time_ms), [7, 8]);
}

#[test]
fn copy_has_exactly_the_truncated_batches_and_survives_a_power_loss() {
    for to in 0..8 {
        let disk = MemoryDisk::default();
        let log = written(&disk, 8);
        let suffix = finish(log.suffix(Offset(to)));
        finish(suffix.copy(&disk, Path::new("copy"), TOPIC)).unwrap();
        finish(runtime::Disk::sync_dir(&disk, Path::new(""))).unwrap();
        disk.power_loss(to as u64);
        let paths = segments(&disk, "copy/");
        let copied = Vec::from_iter(paths.iter().flat_map(|path| disk.content(path).unwrap()));
        assert_eq!(copied, Vec::from_iter((to..8).flat_map(|base| batch(base).head)));
        assert_eq!((suffix.bytes(), &*paths[0]), (copied.len() as u64, &*format!("copy/{to:020}.log")));
    }
}

#[test]
fn copy_fails_if_a_segment_has_changed() {
    let disk = MemoryDisk::default();
    let mut log = written(&disk, 8);
    let suffix = finish(log.suffix(Offset(1)));
    finish(log.truncate(Offset(7))).unwrap();
    assert_eq!(finish(suffix.copy(&disk, Path::new("shorter"), TOPIC)), Err(CopyError::Changed));
    finish(log.reset_to(Offset(20))).unwrap();
    assert_eq!(finish(suffix.copy(&disk, Path::new("missing"), TOPIC)), Err(CopyError::Changed));
}

#[test]
fn search_finds_the_last_batch_within_a_limit_despite_a_torn_end_and_a_wrong_index() {
    let at = |epoch, end| EpochEnd { epoch: LeaderEpoch(epoch), end: Offset(end) };
    for index in [None, Some([0; 8]), Some([0, 0, 0, 1, 0, 0, 0, 9]), Some([0xff; 8])] {
        let disk = MemoryDisk::default();
        finish(written(&disk, 11).close()).unwrap();
        let last = segments(&disk, "t-0/").pop().unwrap();
        disk.put(&last, &[disk.content(&last).unwrap(), batch(11).head[..100].to_vec()].concat());
        index.iter().for_each(|entry| disk.put(last.replace(".log", ".index"), entry));
        let log = finish(RemovedLog::list(&disk, Path::new("t-0"))).unwrap();
        assert_eq!(finish(log.end(&disk)), Ok(Some(at(2, 11))));
        for (limit, found) in [(at(2, 10), Some(at(2, 10))), (at(1, 99), Some(at(1, 8))), (at(5, 0), None)] {
            assert_eq!(finish(log.end_within(&disk, limit)), Ok(found), "{limit:?}, {index:?}");
        }
    }
}

#[test]
fn removed_log_keeps_the_segments_from_an_offset_on() {
    let disk = MemoryDisk::default();
    finish(written(&disk, 8).close()).unwrap();
    let log = finish(RemovedLog::list(&disk, Path::new("t-0"))).unwrap();
    finish(log.keep_from(&disk, Offset(4))).unwrap();
    assert_eq!(segments(&disk, "t-0/"), [3, 6].map(|base| format!("t-0/{base:020}.log")));
    assert_eq!(log.bytes_from(Offset(4)), 5 * batch(0).head.len() as u64);
}

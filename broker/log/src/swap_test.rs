//! Tests of recovery from a segment swap that Tidemark or Kafka did not finish.

use crate::cleaner::fixture::clean;
use crate::segment_list::tests::LIST;
use crate::{AppendBatch, Log, LogConfig, Recovery};
use memory_disk::{MemoryDisk, finish};
use model::{LeaderEpoch, Offset, Timestamp};
use records::batch::{BatchBuilder, BatchHeader, records, split};
use std::path::PathBuf;

/// The time of each cleaning, and also the tombstone retention. It is far from the records' timestamps.
const NOW: i64 = 1 << 41;
const CONFIG: LogConfig = LogConfig {
    segment_bytes: 1000,
    segment_ms: i64::MAX,
    segment_jitter_ms: 0,
    index_interval_bytes: 0,
    segment_index_bytes: 1 << 20,
    producers: true,
};

fn open(disk: &MemoryDisk) -> Log<MemoryDisk> {
    finish(Log::open(disk.clone(), PathBuf::from("t-0"), CONFIG, Recovery::default())).unwrap().0
}

/// Appends one record per key, then rolls.
fn segment(log: &mut Log<MemoryDisk>, keys: &str, value: Option<&[u8]>) {
    for key in keys.bytes() {
        let mut builder = BatchBuilder::new(log.end().0, LeaderEpoch(0));
        builder.push(Timestamp(1 << 40), Some(&[key]), value);
        let bytes = builder.build();
        let header = BatchHeader::parse(&bytes).unwrap();
        finish(log.append(&[AppendBatch::whole(header, bytes)])).unwrap();
    }
    finish(log.roll()).unwrap();
}

fn offsets(log: &Log<MemoryDisk>) -> Vec<i64> {
    let (mut from, mut offsets) = (log.start(), Vec::new());
    while from < log.end().0 {
        let batches = finish(log.slice(from, log.end().0, 1 << 20, true).read()).unwrap();
        for batch in split(batches) {
            let batch = batch.unwrap();
            from = BatchHeader::parse(&batch).unwrap().next_offset();
            offsets.extend(records(&batch).map(|record| record.unwrap().offset.0));
        }
    }
    offsets
}

/// A disk with three old segments and the committed `.swap` files of the one segment that replaces them.
fn interrupted_swap() -> MemoryDisk {
    let disk = MemoryDisk::default();
    let mut log = open(&disk);
    segment(&mut log, "aab", Some(b"1"));
    segment(&mut log, "abc", Some(b"2"));
    segment(&mut log, "d", Some(b"3"));
    let old: Vec<(String, Vec<u8>)> =
        disk.paths().into_iter().filter_map(|path| Some((path.clone(), disk.content(&path)?))).collect();
    clean(&mut log, NOW, NOW).unwrap();
    assert_eq!(offsets(&log), [3, 4, 5, 6]);
    assert_eq!(log.segments(), 2);
    drop(log);
    disk.delete(LIST);
    for suffix in ["log", "index", "timeindex"] {
        let path = format!("t-0/{:020}.{suffix}", 0);
        disk.put(format!("{path}.swap"), &disk.content(&path).unwrap());
    }
    old.into_iter().for_each(|(path, content)| disk.put(path, &content));
    disk
}

#[test]
fn swap_continues_after_a_rename_that_found_no_space() {
    let disk = MemoryDisk::default();
    let mut log = open(&disk);
    segment(&mut log, "aab", Some(b"1"));
    segment(&mut log, "abc", Some(b"2"));
    let ticket = log.begin_sync().unwrap();
    log.finish_sync(finish(ticket.run(&disk)).unwrap());
    disk.fail_renames(2);
    clean(&mut log, NOW, NOW).unwrap();
    assert_eq!(offsets(&log), [3, 4, 5]);
    assert!(disk.paths().iter().all(|path| !path.ends_with(".swap") && !path.ends_with(".cleaned")));
}

#[test]
fn committed_swap_is_completed() {
    let disk = interrupted_swap();
    assert_eq!(offsets(&open(&disk)), [3, 4, 5, 6]);
    assert!(disk.content(format!("t-0/{:020}.log", 3)).is_none(), "the old segments are removed");
    assert!(disk.paths().iter().all(|path| !path.ends_with(".swap")));
}

#[test]
fn a_swap_without_indexes_is_completed() {
    let disk = interrupted_swap();
    disk.delete(format!("t-0/{:020}.index.swap", 0));
    let log = open(&disk);
    assert_eq!(offsets(&log), [3, 4, 5, 6]);
    assert!(log.sealed[0].offset_entries > 0, "the indexes are rebuilt");
}

#[test]
fn swap_is_rolled_back_if_first_segment_was_not_renamed() {
    let disk = interrupted_swap();
    let log = format!("t-0/{:020}.log", 0);
    disk.put(format!("{log}.cleaned"), &disk.content(format!("{log}.swap")).unwrap());
    disk.delete(format!("{log}.swap"));
    disk.put(format!("t-0/{:020}.log.swap", 5), &disk.content(format!("{log}.cleaned")).unwrap());
    assert_eq!(offsets(&open(&disk)), [0, 1, 2, 3, 4, 5, 6]);
    assert!(disk.paths().iter().all(|path| !path.ends_with(".swap") && !path.ends_with(".cleaned")));
}

#[test]
fn segment_after_swapped_range_is_kept() {
    let disk = interrupted_swap();
    let mut log = open(&disk);
    assert_eq!(log.active_base(), Offset(7));
    segment(&mut log, "e", Some(b"4"));
    assert_eq!(offsets(&log), [3, 4, 5, 6, 7]);
    drop(log);
    let log = format!("t-0/{:020}.log", 0);
    disk.put(format!("{log}.swap"), &disk.content(&log).unwrap());
    assert_eq!(offsets(&open(&disk)), [3, 4, 5, 6, 7]);
}

#[test]
fn segment_that_grows_by_delete_horizons_is_split() {
    let disk = MemoryDisk::default();
    let mut log = open(&disk);
    segment(&mut log, "abcdefghijklmn", None);
    let size = log.sealed[0].size;
    assert!(size > 900 && size <= 1000, "{size}");
    segment(&mut log, "o", None);
    let cleaned = clean(&mut log, NOW, NOW).unwrap();
    assert!(cleaned.written > cleaned.read);
    assert_eq!(log.segments(), 4, "including the active segment");
    assert_eq!(offsets(&log), (0..15).collect::<Vec<i64>>());
    drop(log);
    disk.power_loss(0);
    let log = open(&disk);
    assert_eq!(offsets(&log), (0..15).collect::<Vec<i64>>());
}

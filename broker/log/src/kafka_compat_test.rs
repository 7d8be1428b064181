//! Tests of on-disk states that Apache Kafka produces and Tidemark does not.

use crate::recovery_tests::{append, config, open, point};
use crate::segment_list::tests::LIST;
use crate::{Log, LogConfig, Recovery};
use memory_disk::{MemoryDisk, finish};
use model::{LogEnd, Offset};
use std::path::PathBuf;

const SEGMENT: &str = "t-0/00000000000000000000.log";
const INDEX: &str = "t-0/00000000000000000000.index";

/// A disk with a cleanly closed log that has one record per batch.
fn disk_with_log(config: &LogConfig, records: usize) -> MemoryDisk {
    let disk = MemoryDisk::default();
    let opened = Log::open(disk.clone(), PathBuf::from("t-0"), config.clone(), Recovery::default());
    let mut log = finish(opened).expect("opens").0;
    append(&mut log, records);
    finish(log.close()).expect("closes");
    // Kafka removes it.
    disk.delete(LIST);
    disk
}

#[test]
fn gap_left_by_kafka_cleaner_does_not_truncate_log() {
    let disk = disk_with_log(&config(), 6);
    let segment = disk.content(SEGMENT).expect("three batches");
    disk.put(SEGMENT, &segment[..segment.len() / 3 * 2]);
    let cleaned = Recovery { clean_to: Offset(3), ..point(0) };
    assert_eq!(open(&disk, cleaned).end(), LogEnd(Offset(6)));
    assert_eq!(open(&disk, point(0)).end(), LogEnd(Offset(2)), "a gap above the cleaner offset is lost data");
}

/// Before Apache Kafka 4.0, a follower wrote one index entry per append, with its last offset and the
/// position of its first batch.
#[test]
fn index_entry_may_cover_several_batches() {
    let config = LogConfig { index_interval_bytes: 0, ..LogConfig::default() };
    let disk = disk_with_log(&config, 9);
    let batch = disk.content(SEGMENT).expect("nine batches").len() / 9;
    let entry = |last: u32, first: usize| [last.to_be_bytes(), (first as u32 * batch as u32).to_be_bytes()];
    disk.put(INDEX, [entry(3, 2), entry(7, 5)].as_flattened().as_flattened());
    let recovery = Recovery { clean: true, ..point(9) };
    let stale = disk_with_log(&config, 9);
    stale.put(INDEX, [entry(3, 2), entry(9, 5)].as_flattened().as_flattened());
    let opened = finish(Log::open(stale, PathBuf::from("t-0"), config.clone(), recovery)).expect("opens");
    assert!(!opened.1.clean, "an index entry beyond the log end forces recovery");
    let (log, found) =
        finish(Log::open(disk.clone(), PathBuf::from("t-0"), config, recovery)).expect("opens");
    assert!(found.clean, "the indexes are trusted");
    for from in 0..9 {
        let bytes = finish(log.slice(Offset(from), log.end().0, 1, true).read()).expect("reads");
        assert_eq!(bytes[..8], from.to_be_bytes());
    }
}

//! Compares compaction with the output of Kafka 4.3's log cleaner (`testdata/Golden.java`). The bytes are
//! identical, except for some empty batches that Kafka omits.

use super::fixture::clean;
use crate::{AppendBatch, Log, LogConfig, Recovery};
use bytes::Bytes;
use memory_disk::{MemoryDisk, finish};
use model::{LeaderEpoch, Offset};
use records::batch::{BatchHeader, split};
use std::path::PathBuf;

/// The time of the first cleaning. The second is a day later.
const NOW: i64 = 1_800_000_000_000;
const DAY: i64 = 86_400_000;

fn batches(file: &'static [u8]) -> Vec<(BatchHeader, Bytes)> {
    let batch = |batch: Result<Bytes, _>| {
        let batch = batch.unwrap();
        (BatchHeader::parse(&batch).unwrap(), batch)
    };
    split(Bytes::from_static(file)).map(batch).collect()
}

/// Appends the batches that are not in the log yet, with one segment per epoch.
fn append(log: &mut Log<MemoryDisk>, file: &'static [u8]) {
    let end = log.end().0;
    for (header, batch) in batches(file).into_iter().filter(|(header, _)| header.base_offset >= end) {
        if log.latest_epoch() != Some(header.leader_epoch) {
            finish(log.roll()).unwrap();
        }
        finish(log.append(&[AppendBatch::whole(header, batch)])).unwrap();
    }
    finish(log.roll()).unwrap();
}

/// Compares the log with `file`, ignoring empty batches that only start an epoch or end a segment.
fn assert_log_matches(log: &Log<MemoryDisk>, file: &'static [u8]) {
    let kafkas = batches(file);
    let left = finish(log.slice(log.start(), log.end().0, 1 << 20, true).read()).unwrap();
    let (mut epoch, mut ours) = (LeaderEpoch::UNKNOWN, Vec::new());
    for batch in split(left) {
        let batch = batch.unwrap();
        let header = BatchHeader::parse(&batch).unwrap();
        let known = kafkas.iter().any(|(theirs, _)| theirs.base_offset == header.base_offset);
        let needed = header.leader_epoch > epoch || header.next_offset() == log.active_base();
        assert!(known || (needed && header.record_count == 0), "Kafka lacks {header:?}");
        epoch = header.leader_epoch;
        ours.extend(known.then_some((header, batch)));
    }
    assert_eq!(ours, kafkas);
}

#[test]
fn compaction_output_matches_kafka() {
    let open =
        Log::open(MemoryDisk::default(), PathBuf::from("t-0"), LogConfig::default(), Recovery::default());
    let (mut log, _) = finish(open).unwrap();
    append(&mut log, include_bytes!("../../testdata/dirty.log"));
    clean(&mut log, NOW, DAY).unwrap();
    assert_eq!((log.segments(), log.clean_to()), (2, log.end().0));
    assert_log_matches(&log, include_bytes!("../../testdata/cleaned.log"));
    append(&mut log, include_bytes!("../../testdata/later.log"));
    assert!(log.clean_to() > Offset(0) && log.clean_to() < log.end().0);
    clean(&mut log, NOW + DAY, DAY).unwrap();
    assert_log_matches(&log, include_bytes!("../../testdata/cleaned-later.log"));
}

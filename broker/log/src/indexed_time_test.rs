//! Tests of searches by time in a log whose indexes have changed.

use crate::segment_list::tests::{path, restart, try_open};
use crate::{AppendBatch, Log, Recovery};
use memory_disk::{MemoryDisk, finish};
use model::{LeaderEpoch, Offset, Timestamp};
use records::batch::{BatchBuilder, BatchHeader};

/// The timestamps of a sealed segment, and of the active one.
const TIMES: [[i64; 6]; 2] = [[10, 20, 20, 15, 30, 40], [50, 60, 60, 55, 70, 80]];

fn written() -> Log<MemoryDisk> {
    let (mut log, _) = try_open(&MemoryDisk::default(), Recovery::default()).unwrap();
    for times in TIMES {
        finish(log.roll()).unwrap();
        for time in times {
            let mut batch = BatchBuilder::produced();
            batch.push(Timestamp(time), None, Some(b"value"));
            let bytes = batch.build();
            let header = BatchHeader::parse(&bytes).unwrap();
            let header = BatchHeader { base_offset: log.end().0, leader_epoch: LeaderEpoch(0), ..header };
            finish(log.append(&[AppendBatch::placed(header, &bytes)])).unwrap();
        }
    }
    restart(log, |_| {})
}

/// Checks the result of each search. Returns whether any of them has reported the segment at `base`.
fn search_all(log: &Log<MemoryDisk>, base: i64, case: &str) -> bool {
    let (sender, reported) = std::sync::mpsc::channel();
    for target in (5..90).step_by(5).map(Some).chain([None]) {
        let search = target.map_or_else(|| log.max_timestamp(), |it| log.offset_for_timestamp(Timestamp(it)));
        let sender = sender.clone();
        let found = finish(search.reporting(move |base| sender.send(base).unwrap()).read()).unwrap();
        let first = TIMES.as_flattened().iter().position(|time| *time >= target.unwrap_or(80));
        assert_eq!(found.map(|it| it.offset.0 as usize), first, "{case}: {target:?}");
    }
    reported.try_iter().any(|it| it == Offset(base))
}

#[test]
fn no_changed_bit_of_an_index_changes_the_result_of_a_search() {
    assert!(!search_all(&written(), 0, "intact"));
    for (base, extension) in [(0, "timeindex"), (0, "index"), (6, "timeindex"), (6, "index")] {
        let (file, mut is_reported) = (path(base, extension), false);
        for bit in 0..written().disk.content(&file).unwrap().len() * 8 {
            let log = restart(written(), |disk| disk.flip(&file, bit / 8, 1 << (bit % 8)));
            is_reported |= search_all(&log, base, &format!("{file}, bit {bit}"));
        }
        assert!(is_reported, "{file}");
    }
}

#[test]
fn a_time_index_without_its_last_entries_hides_no_batch() {
    let content = written().disk.content(path(0, "timeindex")).unwrap();
    for len in (0..content.len()).step_by(12) {
        let log = restart(written(), |disk| disk.put(path(0, "timeindex"), &content[..len]));
        assert!(search_all(&log, 0, &format!("{len} bytes")));
    }
}

#[test]
fn a_search_fails_at_a_batch_whose_max_timestamp_has_changed() {
    let log = written();
    // The last byte of that field.
    log.disk.flip(path(0, "log"), 42, 8);
    assert!(finish(log.offset_for_timestamp(Timestamp(10)).read()).is_err());
}

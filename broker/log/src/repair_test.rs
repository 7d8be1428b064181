//! Tests the repair of a log with one defect.

use super::*;
use crate::recovery_tests::{append, batch, check_records, open, point};
use crate::segment_list::tests::LIST;
use memory_disk::{MemoryDisk, finish};

/// Number of batches in a full segment. Each has one record.
const FULL: i64 = 3;
const DIR: &str = "t-0";

fn segment(offset: i64) -> String {
    format!("{DIR}/{:020}.log", offset / FULL * FULL)
}

/// A closed log without a segment list.
fn written(count: i64) -> MemoryDisk {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    append(&mut log, count as usize);
    finish(log.close()).unwrap();
    disk.delete(LIST);
    disk
}

fn find(disk: &MemoryDisk, damage: Damage, count: i64) -> ValidPrefix {
    finish(ValidPrefix::find(disk, Path::new(DIR), damage, &point(count))).unwrap()
}

/// Repairs the log, checks its records, and returns its end offset.
fn repaired_end(disk: &MemoryDisk, prefix: &ValidPrefix, count: i64) -> i64 {
    finish(prefix.set_rest_aside(disk, Path::new(DIR))).unwrap();
    let log = open(disk, prefix.recovery(point(count)));
    check_records(&log);
    let latest = LeaderEpoch(i32::MAX);
    assert_eq!((log.end().0, log.records_up_to(latest)), (prefix.end(), prefix.records_up_to(latest)));
    log.end().0.0
}

fn contents(disk: &MemoryDisk, suffixes: &[&str]) -> Vec<Vec<u8>> {
    let paths = disk.paths().into_iter().filter(|path| suffixes.iter().any(|it| path.ends_with(it)));
    paths.map(|path| disk.content(path).unwrap()).collect()
}

#[test]
fn prefix_has_the_epochs_of_earlier_segments_despite_a_corrupt_checkpoint() {
    let disk = written(11);
    disk.flip(format!("{DIR}/{}", epochs::FILE), 4, 4);
    for damage in [Damage::Segment(Offset(9)), Damage::End] {
        let first = find(&disk, damage, 11).records_up_to(LeaderEpoch(0));
        assert_eq!(first, EpochEnd { epoch: LeaderEpoch(0), end: Offset(4) }, "{damage:?}");
    }
}

#[test]
fn batch_with_a_raised_offset_or_epoch_is_not_part_of_the_prefix() {
    for byte in [7, 14] {
        let (disk, len) = (written(8), batch(0).head.len());
        let mut content = disk.content(segment(4)).unwrap();
        content[len + byte] ^= 1;
        disk.put(segment(4), &content);
        assert_eq!(repaired_end(&disk, &find(&disk, Damage::Segment(Offset(3)), 8), 8), 4, "byte {byte}");
    }
}

#[test]
fn raised_offset_of_the_last_batch_is_found_after_a_clean_shutdown() {
    let (disk, len) = (written(8), batch(0).head.len());
    let mut content = disk.content(segment(7)).unwrap();
    content[len + 6] ^= 1;
    disk.put(segment(7), &content);
    // Each later start must find it too, however the process before it ended.
    let prefixes = [(true, false), (false, true), (false, false)].map(|(clean, killed)| {
        let recovery = Recovery { clean, killed, ..point(8) };
        let opened = finish(Log::open(disk.clone(), DIR.into(), crate::LogConfig::default(), recovery));
        let damage = Damage::of(&opened.map(drop).unwrap_err());
        finish(ValidPrefix::find(&disk, Path::new(DIR), damage, &recovery)).unwrap()
    });
    assert!(prefixes.iter().all(|prefix| *prefix == prefixes[0] && prefix.copied_bytes() == len as u64));
    assert_eq!(repaired_end(&disk, &prefixes[2], 8), 7);
}

#[test]
fn prefix_ends_before_a_missing_or_unreadable_segment() {
    for is_missing in [false, true] {
        let disk = written(11);
        if is_missing {
            disk.delete(segment(3))
        } else {
            disk.make_unreadable(segment(3))
        }
        assert_eq!(repaired_end(&disk, &find(&disk, Damage::Segment(Offset(3)), 11), 11), 3);
    }
}

#[test]
fn corrupt_index_costs_no_record() {
    let disk = written(11);
    let index = segment(3).replace(".log", ".index");
    disk.put(&index, &[0xff; 8]);
    let prefix = find(&disk, Damage::in_file(Path::new(&index)), 11);
    assert_eq!((repaired_end(&disk, &prefix, 11), contents(&disk, &[".corrupt"]).len()), (11, 0));
    assert_ne!(disk.content(&index), Some(vec![0xff; 8]));
}

#[test]
fn second_repair_keeps_the_files_of_the_first() {
    let disk = written(2);
    for repairs in 1..3 {
        assert_eq!(repaired_end(&disk, &find(&disk, Damage::Whole, 2), 2), 0);
        assert_eq!(contents(&disk, &[".corrupt"]).len(), repairs);
        append(&mut open(&disk, point(0)), 2);
    }
}

//! Tests of the log that a salvage leaves.

use super::super::fixture::*;
use super::super::{DataDir, METADATA_TOPIC, Outcome, Severity};
use crate::segment_list::tests as listed;
use crate::transactions_fixture::Step::{self, Abort, Commit, Write};
use crate::transactions_fixture::consume;
use crate::{JournalWriter, PartitionName, journal};
use memory_disk::{MemoryDisk, finish, run};
use model::{Offset, PartitionIndex, Uuid};
use std::ops::Range;

/// Salvages the log, and checks that a start finds all records but the `lost` ones at their offsets.
fn assert_salvaged(disk: &MemoryDisk, lost: Range<i64>) {
    finish(salvage(disk, &name())).unwrap();
    assert!(!check(disk, &name()).is_corrupt(), "{:?}", check(disk, &name()).findings);
    let log = start(disk, &name());
    let found: Vec<i64> = consume(&log, 500).iter().map(|(offset, _)| offset.0).collect();
    assert_eq!(found, (0..RECORDS).filter(|offset| !lost.contains(offset)).collect::<Vec<_>>());
    assert_eq!(log.end().0, Offset(RECORDS), "no offset is used twice");
}

#[test]
fn intact_records_keep_their_offsets_and_the_original_is_kept() {
    type Change = fn(&mut Vec<u8>);
    let cases: [(i64, Change, Range<i64>); 8] = [
        (10, |content| content[BATCH_LEN + 100] ^= 1, 11..12),
        (10, |content| content[BATCH_LEN + 9] ^= 1, 0..0),
        (10, |content| content[9 * BATCH_LEN + 5] ^= 1, 0..0),
        (20, |content| content[9 * BATCH_LEN + 14] ^= 1, 0..0),
        (10, |content| content[512..1024].fill(0), 13..16),
        (0, |content| content.truncate(800), 4..10),
        (20, |content| content[9 * BATCH_LEN + 100] ^= 1, 29..30),
        (10, Vec::clear, 10..20),
    ];
    for (base, corrupt, lost) in cases {
        for stop in [Stop::Clean, Stop::Kill] {
            let disk = numbered(stop);
            change(&disk, &segment(base), corrupt);
            let original = disk.content(segment(base));
            if stop == Stop::Clean || check(&disk, &name()).is_corrupt() {
                assert_salvaged(&disk, lost.clone());
                assert_eq!(disk.content(format!("{}.corrupt", segment(base))), original);
            }
        }
    }
}

#[test]
fn a_missing_or_unreadable_segment_loses_only_its_records() {
    for base in [0, 10, 20] {
        let (missing, unreadable) = (numbered(Stop::Clean), numbered(Stop::Clean));
        missing.delete(segment(base));
        unreadable.make_unreadable(segment(base));
        for disk in [missing, unreadable] {
            assert_eq!(check(&disk, &name()).lost(), [Offset(base)..Offset(base + PER_SEGMENT)]);
            assert_salvaged(&disk, base..base + PER_SEGMENT);
        }
    }
}

#[test]
fn an_unreadable_block_loses_only_its_batches() {
    let disk = MemoryDisk::default();
    disk.put(segment(0), &(0..100).map(|offset| batch(offset, 1, &[7; 100])).collect::<Vec<_>>().concat());
    disk.make_range_unreadable(segment(0), 5000..5001);
    let check = finish(salvage(&disk, &name())).unwrap();
    let block = Offset(4096 / BATCH_LEN as i64)..Offset(8192 / BATCH_LEN as i64 + 1);
    assert_eq!((check.lost(), consume(&start(&disk, &name()), 500).len()), (&[block][..], 75));
}

#[test]
fn records_after_a_corrupt_entry_of_the_journal_are_recovered() {
    let disk = written(&name(), Stop::PowerLoss, |log| {
        let mut writer = JournalWriter::new(log.disk.clone(), 0, 1 << 20, 4);
        log.use_journal(true);
        for offset in 0..5 {
            finish(log.append(&[journal::tests::batch(Offset(offset), 1, &[offset as u8 + 10; 100])]))
                .unwrap();
            log.prepare_journal(|| 7);
            let Some(tickets) = log.begin_journal().map(|ticket| [ticket]) else {
                finish(log.sync_now()).unwrap();
                continue;
            };
            let (is_written, [ticket]) = (journal::tests::write(&mut writer, &tickets, 9), tickets);
            assert!(log.finish_journal(ticket.done(is_written)).is_some());
        }
    });
    change(&disk, &segment(0), |content| content.truncate(2 * BATCH_LEN));
    assert!(!check(&disk, &name()).is_corrupt(), "the journal has the other records");
    let file = disk.paths().into_iter().find(|path| path.ends_with(".journal")).unwrap();
    change(&disk, &file, |content| {
        let value = content.windows(100).position(|bytes| bytes == [13; 100]).unwrap();
        content[value] ^= 1;
    });
    assert_eq!(finish(salvage(&disk, &name())).unwrap().lost(), [Offset(3)..Offset(4)]);
    assert!(!check(&disk, &name()).is_corrupt());
    assert_eq!(consume(&start(&disk, &name()), 500), [0, 1, 2, 4].map(|offset| (Offset(offset), false)));
}

#[test]
fn the_corruption_marker_is_removed() {
    let disk = numbered(Stop::PowerLoss);
    disk.put("t-0/damaged", b"");
    zero_batches(&disk, 2..3);
    assert_salvaged(&disk, 2..3);
    assert_eq!(disk.content("t-0/damaged"), None);
}

#[test]
fn a_salvage_can_be_repeated_after_a_power_loss_at_any_operation() {
    for operations in 0.. {
        let disk = numbered(Stop::Clean);
        zero_batches(&disk, 8..10);
        let original = disk.content(segment(0));
        disk.delete(segment(10));
        disk.stop_after(Some(operations));
        let is_done = run(salvage(&disk, &name())).is_some();
        disk.stop_after(None);
        disk.power_loss(operations);
        assert_salvaged(&disk, 8..20);
        assert_eq!(disk.content(format!("{}.corrupt", segment(0))), original);
        if is_done {
            break;
        }
    }
}

#[test]
fn a_full_disk_leaves_the_log_unchanged() {
    for space in [0, 1000, 2500] {
        let disk = numbered(Stop::Clean);
        zero_batches(&disk, 2..3);
        let before = (disk.paths(), disk.content(segment(0)));
        disk.set_space(Some(space));
        assert!(finish(salvage(&disk, &name())).is_err());
        assert_eq!((disk.paths(), disk.content(segment(0))), before);
        disk.set_space(None);
        assert_salvaged(&disk, 2..3);
    }
}

/// Loses the batch at offset 1. Returns the outcomes, and the offsets that a `read_committed` consumer gets.
fn without_marker(stop: Stop, steps: &[Step]) -> (Vec<Outcome>, Vec<i64>) {
    let disk = with_transactions(stop, steps);
    zero_batches(&disk, 1..2);
    let outcomes = finish(salvage(&disk, &name())).unwrap().markers.iter().map(|it| it.outcome).collect();
    assert!(worst(&check(&disk, &name())) <= Some(Severity::Repairable));
    let log = start(&disk, &name());
    let stable = log.producers().first_open_offset().unwrap_or(log.end().0);
    let visible =
        consume(&log, 500).into_iter().filter(|(offset, is_aborted)| !is_aborted && *offset < stable);
    (outcomes, visible.map(|(offset, _)| offset.0).collect())
}

#[test]
fn a_lost_marker_is_restored_from_the_transaction_index() {
    let clean = |steps: &[Step]| without_marker(Stop::Clean, steps);
    assert_eq!(clean(&[Write(1), Abort(1), Write(1), Commit(1)]), (vec![Outcome::Aborted], vec![2]));
    assert_eq!(clean(&[Write(1), Commit(1), Write(1), Abort(1)]), (vec![Outcome::Committed], vec![0]));
    assert_eq!(clean(&[Write(1), Commit(1), Write(2), Commit(2)]), (vec![Outcome::Committed], vec![0, 2]));
    assert_eq!(clean(&[Write(1), Write(1), Write(1), Commit(1)]), (vec![], vec![0, 2]));
}

#[test]
fn a_transaction_with_an_unknown_outcome_never_becomes_visible() {
    let killed = |steps: &[Step]| without_marker(Stop::Kill, steps);
    assert_eq!(killed(&[Write(1), Abort(1), Write(1), Commit(1)]), (vec![Outcome::AssumedAborted], vec![2]));
    assert_eq!(killed(&[Write(1), Abort(1), Write(2), Commit(2)]), (vec![Outcome::LeftOpen], vec![]));
}

#[test]
fn a_wrong_transaction_index_is_no_evidence() {
    let disk = with_transactions(Stop::Clean, &[Write(1), Abort(1), Write(2), Abort(2), Write(3), Commit(3)]);
    change(&disk, "t-0/00000000000000000000.txnindex", |content| content[34 + 9] ^= 1);
    zero_batches(&disk, 1..2);
    assert_eq!(finish(salvage(&disk, &name())).unwrap().markers[0].outcome, Outcome::AssumedAborted);
    let read = consume(&start(&disk, &name()), 500);
    assert_eq!(read, [(Offset(0), true), (Offset(2), true), (Offset(4), false)]);
}

#[test]
fn a_transaction_index_that_differs_from_the_list_is_no_evidence() {
    let log = listed::written(&[&[Write(1), Abort(1)], &[Write(2), Abort(2)]]);
    let (from, disk) =
        (log.disk.clone(), with_transactions(Stop::Clean, &[Write(1), Abort(1), Write(2), Abort(2)]));
    finish(log.close()).unwrap();
    for path in from.paths() {
        from.content(&path).into_iter().for_each(|content| disk.put(&path, &content));
    }
    disk.delete(listed::path(0, "txnindex"));
    zero_batches(&disk, 1..2);
    assert_eq!(finish(salvage(&disk, &name())).unwrap().markers[0].outcome, Outcome::AssumedAborted);
}

#[test]
fn the_metadata_log_is_truncated_at_its_first_gap() {
    let name = PartitionName::new(METADATA_TOPIC, PartitionIndex(0));
    let disk = written(&name, Stop::Clean, append_numbered);
    let path = |base| segment(base).replace("t-0", "__cluster_metadata-0");
    change(&disk, &path(10), |content| content[3 * BATCH_LEN + 100] ^= 1);
    assert_eq!(finish(salvage(&disk, &name)).unwrap().truncated_at, Some(Offset(13)));
    assert_eq!(start(&disk, &name).end().0, Offset(13));
    assert!([10, 20].iter().all(|base| disk.content(format!("{}.corrupt", path(*base))).is_some()));
    change(&disk, &path(0), |content| content[100] ^= 1);
    assert!(check(&disk, &name).refusal.is_some());
}

#[test]
fn a_discarded_partition_is_kept_and_is_incomplete_at_the_next_start() {
    let disk = numbered(Stop::Clean);
    let mut data = finish(DataDir::open(disk.clone(), BOOT)).unwrap();
    let replicas = finish(data.replicas()).unwrap();
    let kept = finish(data.discard(&name(), &replicas, Uuid([3; 16]))).unwrap().unwrap();
    assert!(disk.paths().contains(&kept.display().to_string()));
    assert_eq!(disk.content(".kafka_cleanshutdown"), None);
    let incomplete = finish(finish(crate::Directory::open(disk.clone())).unwrap().incomplete_replicas());
    assert_eq!(incomplete.unwrap(), Some(crate::IncompleteReplicas::Listed([name()].into())));
    assert!(finish(finish(DataDir::open(disk.clone(), BOOT)).unwrap().partitions()).unwrap().is_empty());
}

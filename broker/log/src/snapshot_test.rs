//! Tests of snapshot files under crashes, kills, failed fsyncs and full disks. Every listed snapshot must be
//! complete and must stay durable.

use super::*;
use memory_disk::{MemoryDisk, finish, run};
use model::{LeaderEpoch, Offset, Timestamp, Uuid};
use records::metadata::{MetadataRecord, TopicRecord};
use records::snapshot::metadata;

fn id(end: i64) -> SnapshotId {
    SnapshotId { end: Offset(end), epoch: LeaderEpoch(3) }
}

fn path(end: i64) -> String {
    format!("m-0/{end:020}-0000000003.checkpoint")
}

/// Returns `end` topic records, with names long enough to span several sectors.
fn topics(end: i64) -> Vec<MetadataRecord> {
    let name = |index| format!("topic-{index}-of-{end}-{}", "x".repeat(200));
    (0..end).map(|index| TopicRecord { name: name(index), topic_id: Uuid([1; 16]) }.into()).collect()
}

fn batches(end: i64) -> Vec<Result<Bytes, WriteError>> {
    records::snapshot::write(topics(end), LeaderEpoch(3), Timestamp(9), Timestamp(10)).collect()
}

fn bytes(end: i64) -> Bytes {
    batches(end).into_iter().map(|batch| batch.expect("written")).collect::<Vec<_>>().concat().into()
}

fn disk() -> MemoryDisk {
    let disk = MemoryDisk::default();
    disk.put("m-0/partition.metadata", b"");
    disk
}

fn open(disk: &MemoryDisk) -> (Snapshots<MemoryDisk>, Vec<SnapshotId>) {
    finish(Snapshots::open(disk.clone(), "m-0".into())).expect("opens")
}

fn read_records(snapshots: &Snapshots<MemoryDisk>, id: SnapshotId) -> Vec<MetadataRecord> {
    let snapshot = finish(snapshots.read(id)).expect("opens").expect("is there");
    let (mut parts, mut records) = (snapshot.parts(), Vec::new());
    while let Some(part) = finish(parts.next()).expect("reads") {
        if let Part::Data(batch) = part {
            records.extend(metadata(&batch).expect("records"));
        }
    }
    records
}

/// Checks that every listed snapshot is complete.
fn check(snapshots: &Snapshots<MemoryDisk>, found: &[SnapshotId]) {
    for found in found {
        assert_eq!(read_records(snapshots, *found), topics(found.end.0), "snapshot {found}");
    }
}

#[test]
fn a_snapshot_has_kafkas_name_and_is_read_back() {
    let disk = disk();
    let (snapshots, found) = open(&disk);
    assert_eq!(found, []);
    for end in [40, 7] {
        finish(snapshots.write(id(end), batches(end))).expect("writes");
    }
    assert_eq!(disk.content(path(40)), Some(bytes(40).to_vec()));
    disk.power_loss(0);
    let (snapshots, found) = open(&disk);
    assert_eq!(found, [id(7), id(40)]);
    check(&snapshots, &found);
    assert!(finish(snapshots.read(id(8))).expect("looks").is_none());
}

#[test]
fn snapshots_sort_by_end_offset_before_epoch() {
    let disk = disk();
    for name in
        ["00000000000000000009-0000000007", "00000000000000000010-0000000001", "10-1", "x", "1-0000000001"]
    {
        disk.put(format!("m-0/{name}.checkpoint"), b"");
    }
    let found: Vec<String> = open(&disk).1.iter().map(ToString::to_string).collect();
    assert_eq!(found, ["9-7", "10-1"]);
}

#[test]
fn pieces_are_read_within_bounds() {
    let disk = disk();
    let (snapshots, _) = open(&disk);
    finish(snapshots.write(id(40), batches(40))).expect("writes");
    let (snapshot, whole) = (finish(snapshots.read(id(40))).expect("opens").expect("is there"), bytes(40));
    assert_eq!(snapshot.len(), whole.len() as u64);
    let (mut position, mut read) = (0, Vec::new());
    while position < snapshot.len() {
        let piece = finish(snapshot.piece(position, 1000)).expect("reads");
        assert!(!piece.is_empty() && piece.len() <= 1000);
        position += piece.len() as u64;
        read.extend_from_slice(&piece);
    }
    assert_eq!(read, whole);
    for (position, max_bytes) in [(snapshot.len(), 10), (u64::MAX, 10), (0, 0)] {
        assert_eq!(finish(snapshot.piece(position, max_bytes)), Ok(Bytes::new()));
    }
}

#[test]
fn a_snapshot_is_written_piece_by_piece_in_order() {
    let disk = disk();
    let (snapshots, _) = open(&disk);
    let whole = bytes(40);
    let mut writer = finish(snapshots.begin(id(40))).expect("begins");
    for start in (0..whole.len()).step_by(700) {
        let piece = whole.slice(start..whole.len().min(start + 700));
        for wrong in [start as u64 + 1, 1 << 40] {
            let result = finish(writer.write(wrong, piece.clone()));
            assert_eq!(result, Err(SnapshotError::Position { found: wrong, expected: start as u64 }));
        }
        finish(writer.write(start as u64, piece)).expect("writes");
    }
    assert_eq!((writer.id(), writer.position()), (id(40), whole.len() as u64));
    assert_eq!(finish(snapshots.list()), Ok(vec![]));
    finish(writer.finish()).expect("finishes");
    check(&snapshots, &[id(40)]);
}

#[test]
fn incomplete_or_corrupt_snapshot_is_not_published() {
    let disk = disk();
    let (snapshots, _) = open(&disk);
    let whole = bytes(40);
    let footer = whole.len() - batches(40).pop().expect("a footer").expect("written").len();
    for (len, position) in [(0, 0), (footer, footer), (footer + 20, footer)] {
        let mut writer = finish(snapshots.begin(id(40))).expect("begins");
        finish(writer.write(0, whole.slice(..len))).expect("writes");
        match finish(writer.finish()) {
            Err(SnapshotError::Corrupt { position: at, .. }) => assert_eq!(at, position as u64),
            other => panic!("{other:?} of the first {len} bytes"),
        }
    }
    let mut corrupted = whole.to_vec();
    corrupted[footer / 2] ^= 1;
    let mut writer = finish(snapshots.begin(id(40))).expect("begins");
    finish(writer.write(0, corrupted.into())).expect("writes");
    assert!(matches!(finish(writer.finish()), Err(SnapshotError::Corrupt { .. })));
    assert_eq!(open(&disk).1, []);
    assert_eq!(disk.paths(), ["m-0", "m-0/partition.metadata"], "partial files are removed");
}

#[test]
fn crash_at_any_operation_leaves_only_complete_snapshots() {
    for operations in 0.. {
        let mut finished = false;
        for seed in 0..20 {
            let disk = disk();
            let (snapshots, _) = open(&disk);
            finish(snapshots.write(id(7), batches(7))).expect("writes");
            disk.stop_after(Some(operations));
            finished = run(replace(&snapshots)).is_some();
            disk.power_loss(seed);
            let (snapshots, found) = open(&disk);
            check(&snapshots, &found);
            assert!([&[id(7)][..], &[id(7), id(40)], &[id(40)]].contains(&&found[..]), "found {found:?}");
            assert!(!finished || found == [id(40)], "found {found:?}");
            finish(replace(&snapshots)).expect("once more");
            disk.power_loss(seed + 1);
            let (snapshots, found) = open(&disk);
            assert_eq!(found, [id(40)]);
            check(&snapshots, &found);
        }
        if finished {
            break;
        }
    }
}

/// Takes a later snapshot and removes the earlier one.
async fn replace(snapshots: &Snapshots<MemoryDisk>) -> Result<(), SnapshotError> {
    snapshots.write(id(40), batches(40)).await?;
    Ok(snapshots.remove_before(id(40)).await?)
}

#[test]
fn snapshot_listed_after_kill_survives_power_loss() {
    for operations in 0.. {
        let mut finished = false;
        for seed in 0..20 {
            let disk = disk();
            let (snapshots, _) = open(&disk);
            disk.stop_after(Some(operations));
            finished = run(snapshots.write(id(40), batches(40))).is_some();
            disk.stop_after(None);
            let (_, found) = open(&disk);
            disk.power_loss(seed);
            let (snapshots, still) = open(&disk);
            assert_eq!(still, found, "after a kill at operation {operations}");
            check(&snapshots, &still);
        }
        if finished {
            break;
        }
    }
}

#[test]
fn retry_after_failed_fsync_uses_new_file() {
    for seed in 0..20 {
        let disk = disk();
        let (snapshots, _) = open(&disk);
        disk.fail_syncs(1);
        assert!(matches!(finish(snapshots.write(id(40), batches(40))), Err(SnapshotError::Disk(_))));
        assert_eq!(finish(snapshots.list()), Ok(vec![]));
        finish(snapshots.write(id(40), batches(40))).expect("writes");
        disk.power_loss(seed);
        let (snapshots, found) = open(&disk);
        assert_eq!(found, [id(40)]);
        check(&snapshots, &found);
    }
}

#[test]
fn full_disk_returns_error_and_leaves_no_file() {
    let disk = disk();
    let (snapshots, _) = open(&disk);
    disk.set_space(Some(3000));
    match finish(snapshots.write(id(40), batches(40))) {
        Err(SnapshotError::Disk(error)) => assert_eq!(error.kind, DiskErrorKind::Full),
        other => panic!("{other:?}"),
    }
    disk.set_space(None);
    assert_eq!(open(&disk).1, []);
    assert_eq!(disk.paths(), ["m-0", "m-0/partition.metadata"]);
}

#[test]
fn remove_before_deletes_older_snapshots_and_keeps_open_readers_working() {
    let disk = disk();
    let (snapshots, _) = open(&disk);
    for end in [7, 20, 40, 41] {
        finish(snapshots.write(id(end), batches(end))).expect("writes");
    }
    let reader = finish(snapshots.read(id(7))).expect("opens").expect("is there");
    finish(snapshots.remove_before(id(40))).expect("removes");
    assert_eq!(finish(snapshots.list()), Ok(vec![id(40), id(41)]));
    assert_eq!(finish(reader.piece(0, usize::MAX)), Ok(bytes(7)));
    disk.power_loss(0);
    assert_eq!(open(&disk).1, [id(40), id(41)]);
}

#[test]
fn corruption_error_reports_batch_position() {
    let disk = disk();
    let mut corrupted = bytes(40).to_vec();
    let header = batches(40)[0].as_ref().expect("written").len();
    corrupted[header + 100] ^= 4;
    disk.put(path(40), &corrupted);
    let (snapshots, _) = open(&disk);
    let mut parts = finish(snapshots.read(id(40))).expect("opens").expect("is there").parts();
    assert!(matches!(finish(parts.next()), Ok(Some(Part::Control(_)))));
    let error = finish(parts.next()).expect_err("damaged");
    assert!(matches!(error, SnapshotError::Corrupt { position, .. } if position == header as u64), "{error}");
}

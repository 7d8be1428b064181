//! Tests of the checkpoint format and of atomic replacement.

use super::*;
use memory_disk::{MemoryDisk, finish, run};

fn offsets(entries: &[(&str, i32, i64)]) -> OffsetCheckpoint {
    let entry = |(topic, index, offset): &(&str, i32, i64)| {
        (PartitionName::new(*topic, PartitionIndex(*index)), Offset(*offset))
    };
    entries.iter().map(entry).collect()
}

#[test]
fn checkpoint_matches_kafka_format() {
    let disk = MemoryDisk::default();
    let written = offsets(&[("a.b-c", 0, 17), ("a.b-c", 11, 0), ("z", 3, 1 << 40)]);
    finish(write_offsets(&disk, "x", &written)).unwrap();
    assert_eq!(disk.content("x").unwrap(), b"0\n3\na.b-c 0 17\na.b-c 11 0\nz 3 1099511627776\n");
    assert_eq!(finish(read_offsets(&disk, Path::new("x"))), Ok(written));
}

#[test]
fn malformed_checkpoint_is_rejected() {
    let disk = MemoryDisk::default();
    assert_eq!(finish(read_offsets(&disk, Path::new("x"))), Ok(offsets(&[])));
    disk.put("x", b"");
    assert_eq!(finish(read_offsets(&disk, Path::new("x"))), Ok(offsets(&[])));
    for bad in [
        &b"1\n0\n"[..],
        b"0\n1\n",
        b"0\n1\nt 0\n",
        b"0\n1\nt 0 1 2\n",
        b"0\nx\n",
        b"\xff\n",
        b"0\n1\nt x 1\n",
    ] {
        disk.put("x", bad);
        let read = finish(read_offsets(&disk, Path::new("x")));
        assert!(matches!(read, Err(CheckpointError::Malformed { .. })), "{bad:?}: {read:?}");
    }
}

#[test]
fn crash_during_replace_leaves_old_or_new_content() {
    for operations in 0..8 {
        for seed in 0..50 {
            let disk = MemoryDisk::default();
            finish(replace(&disk, Path::new(""), "x", Bytes::from_static(b"old"))).unwrap();
            disk.stop_after(Some(operations));
            let done = run(replace(&disk, Path::new(""), "x", Bytes::from_static(b"new content"))).is_some();
            disk.power_loss(seed);
            let left = disk.content("x").expect("the file exists");
            assert!(
                left == b"new content" || (left == b"old" && !done),
                "{left:?} after {operations} operations, seed {seed}"
            );
        }
    }
}

/// The broker rewrites the recovery points every minute, even if the previous attempt failed.
#[test]
fn replace_after_failed_fsync_is_durable() {
    let disk = MemoryDisk::default();
    disk.fail_syncs(1);
    finish(replace(&disk, Path::new(""), "x", Bytes::from_static(b"lost"))).expect_err("the sync fails");
    finish(replace(&disk, Path::new(""), "x", Bytes::from_static(b"kept")))
        .expect("the second replace succeeds");
    disk.power_loss(0);
    assert_eq!(disk.content("x").unwrap(), b"kept");
}

#[test]
fn rename_without_space_changes_nothing_and_can_be_retried() {
    let disk = MemoryDisk::default();
    let write = |content: &'static str| finish(replace(&disk, Path::new(""), "x", Bytes::from(content)));
    write("old").unwrap();
    disk.fail_renames(1);
    assert_eq!(write("new").unwrap_err().kind, DiskErrorKind::Full);
    assert_eq!((disk.paths(), disk.content("x").unwrap()), (vec!["x".to_owned()], b"old".to_vec()));
    write("new").unwrap();
    assert_eq!(disk.content("x").unwrap(), b"new");
}

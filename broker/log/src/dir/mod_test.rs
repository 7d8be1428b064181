//! Tests of the data directory's lock, checkpoints and shutdown state.

use super::*;
use memory_disk::{MemoryDisk, finish};
use model::{BrokerId, ClusterId, PartitionIndex};
use runtime::OpenMode;

/// Opens the directory as process `incarnation` during kernel boot `boot`.
fn begin(disk: &MemoryDisk, boot: &str, incarnation: u8) -> Directory<MemoryDisk> {
    let mut directory = finish(Directory::open(disk.clone())).expect("opens");
    finish(directory.begin(Some(boot), Uuid([incarnation; 16]))).expect("begins");
    directory
}

fn open(disk: &MemoryDisk) -> Directory<MemoryDisk> {
    begin(disk, "a", 1)
}

fn name(index: i32) -> PartitionName {
    PartitionName::new("t", PartitionIndex(index))
}

#[test]
fn second_open_fails_while_directory_is_locked() {
    let disk = MemoryDisk::default();
    let first = open(&disk);
    assert!(matches!(finish(Directory::open(disk.clone())), Err(DirectoryError::InUse)));
    drop(first);
    open(&disk);
}

#[test]
fn clean_shutdown_applies_to_next_start_only() {
    let disk = MemoryDisk::default();
    let mut directory = open(&disk);
    assert_eq!(directory.meta(), None);
    let meta = MetaProperties { cluster: ClusterId("c".into()), node: BrokerId(1), directory: None };
    finish(directory.format(meta.clone())).unwrap();
    let offsets: OffsetCheckpoint = [(name(0), Offset(7)), (name(1), Offset(9))].into();
    finish(directory.write_recovery_points(&offsets)).unwrap();
    finish(directory.write_log_starts(&[(name(1), Offset(2))].into())).unwrap();
    finish(directory.close(BrokerEpoch(5))).unwrap();
    disk.power_loss(0);

    let mut directory = open(&disk);
    assert_eq!(directory.meta(), Some(&meta));
    assert_eq!(directory.clean_shutdown().unwrap().broker_epoch, Some(BrokerEpoch(5)));
    let recovery = directory.recovery(&name(1));
    let known =
        Recovery { clean: true, recovery_point: Offset(9), log_start: Offset(2), ..Recovery::default() };
    assert_eq!(recovery, known);
    assert_eq!(directory.recovery(&name(2)), Recovery { clean: true, ..Recovery::default() });
    directory.discard_checkpoints(&name(1));
    assert_eq!(directory.recovery(&name(1)), Recovery { clean: true, ..Recovery::default() });
    assert_eq!(
        directory.recovery(&name(0)).recovery_point,
        Offset(7),
        "other partitions keep their checkpoints"
    );
    drop(directory);
    disk.power_loss(0);
    assert_eq!(open(&disk).clean_shutdown(), None, "the last process was killed");
}

#[test]
fn open_without_begin_keeps_clean_shutdown_file() {
    let disk = MemoryDisk::default();
    finish(open(&disk).close(BrokerEpoch(5))).unwrap();
    for _ in 0..2 {
        let directory = finish(Directory::open(disk.clone())).unwrap();
        assert_eq!(directory.predecessor(None), Some(Predecessor::Stopped(BrokerEpoch(5))));
    }
}

#[test]
fn kill_before_registration_preserves_previous_epoch() {
    let disk = MemoryDisk::default();
    let killed = |incarnation, found: Option<i64>| {
        Some(Predecessor::Killed { incarnation: Uuid([incarnation; 16]), found: found.map(BrokerEpoch) })
    };
    assert_eq!(begin(&disk, "a", 1).predecessor(Some("a")), None, "a new directory");
    finish(begin(&disk, "a", 2).close(BrokerEpoch(5))).unwrap();
    drop(begin(&disk, "b", 3));
    let found = begin(&disk, "b", 4).predecessor(Some("b"));
    assert_eq!(found, killed(3, Some(5)), "killed before it had registered");
    let mut directory = begin(&disk, "b", 5);
    assert_eq!(directory.predecessor(Some("b")), found, "process 4 had not registered either");
    finish(directory.write_boot("b", Uuid([5; 16]), None)).unwrap();
    drop(directory);
    let directory = begin(&disk, "b", 6);
    assert_eq!(directory.predecessor(Some("b")), killed(5, None));
    assert_eq!(directory.predecessor(Some("c")), None, "the boot ID differs after a power loss");
    assert_eq!(directory.predecessor(None), None, "the boot ID is unknown");
}

#[test]
fn shutdown_before_registration_preserves_previous_epoch() {
    let disk = MemoryDisk::default();
    finish(open(&disk).close(BrokerEpoch(5))).unwrap();
    finish(open(&disk).close(BrokerEpoch(-1))).unwrap();
    assert_eq!(open(&disk).predecessor(None), Some(Predecessor::Stopped(BrokerEpoch(5))));
}

#[test]
fn begin_after_kill_fsyncs_everything_before_logs_open() {
    let disk = MemoryDisk::default();
    finish(open(&disk).write_boot("a", Uuid([1; 16]), None)).unwrap();
    finish(disk.create_dir(Path::new("t-0"))).unwrap();
    finish(disk.open(Path::new("t-0/x"), OpenMode::CreateNew)).unwrap();
    let mut directory = open(&disk);
    assert!(directory.recovery(&name(0)).settled);
    assert!(!directory.recovery(&name(0)).settled, "the first caller may have changed the log");
    assert!(!directory.recovery(&name(1)).settled, "a log that did not exist is not remembered");
    assert_eq!(directory.logs_to_recover(), 1);
    finish(directory.recovered(&name(0))).unwrap();
    assert_eq!(directory.logs_to_recover(), 0);
    drop(directory);
    disk.power_loss(0);
    assert!(disk.content("t-0/x").is_some());

    disk.fail_syncs(1);
    assert!(!open(&disk).recovery(&name(0)).settled, "after a failed fsync each log must sync itself");
}

#[test]
fn kill_recovery_applies_only_after_all_logs_recovered_from_power_loss() {
    let disk = MemoryDisk::default();
    disk.put("t-0/x", b"");
    disk.put("t-1/x", b"");
    let was_killed = |boot, incarnation| begin(&disk, boot, incarnation).recovery(&name(0)).killed;
    let mut directory = begin(&disk, "b", 1);
    finish(directory.write_boot("b", Uuid([1; 16]), None)).unwrap();
    finish(directory.recovered(&name(0))).unwrap();
    drop(directory);
    assert!(!was_killed("b", 2), "the other log may still have torn writes");
    let mut directory = begin(&disk, "b", 3);
    finish(directory.recovered(&name(1))).unwrap();
    finish(directory.write_boot("b", Uuid([3; 16]), None)).unwrap();
    disk.set_space(Some(0));
    finish(directory.recovered(&name(0))).expect_err("no space for the boot file");
    disk.set_space(None);
    finish(directory.recovered(&name(7))).unwrap();
    drop(directory);
    assert!(was_killed("b", 4));
    assert!(!was_killed("c", 5), "a power loss");

    finish(begin(&disk, "c", 6).close(BrokerEpoch(5))).unwrap();
    assert!(!was_killed("d", 7), "a clean shutdown is not a kill");
    assert!(was_killed("d", 8), "no log needs recovery after a clean shutdown");
}

#[test]
fn format_removes_stale_clean_shutdown_and_boot_files() {
    let disk = MemoryDisk::default();
    finish(open(&disk).close(BrokerEpoch(5))).unwrap();
    let mut directory = finish(Directory::open(disk.clone())).unwrap();
    let meta = MetaProperties { cluster: ClusterId("c".into()), node: BrokerId(1), directory: None };
    finish(directory.format(meta)).unwrap();
    assert_eq!(directory.predecessor(Some("a")), None);
    drop(directory);
    disk.power_loss(0);
    assert_eq!(finish(Directory::open(disk.clone())).unwrap().predecessor(Some("a")), None);
}

#[test]
fn corrupt_checkpoints_are_treated_as_empty() {
    let disk = MemoryDisk::default();
    disk.put(RECOVERY_POINTS, b"0\n5\n");
    disk.put(LOG_STARTS, b"what?");
    let mut directory = open(&disk);
    assert_eq!(directory.recovery(&name(0)), Recovery::default());
    assert_eq!(directory.corrupt_checkpoints().len(), 2);
}

#[test]
fn no_changed_bit_gives_another_log_start_offset() {
    let offsets: OffsetCheckpoint = [(name(0), Offset(0)), (name(1), Offset(17))].into();
    let disk = MemoryDisk::default();
    finish(open(&disk).write_log_starts(&offsets)).unwrap();
    let written = disk.content(LOG_STARTS).unwrap();
    for bit in 0..written.len() * 8 {
        let mut changed = written.clone();
        changed[bit / 8] ^= 1 << (bit % 8);
        disk.put(LOG_STARTS, &changed);
        let directory = open(&disk);
        let is_reported = directory.log_starts().is_empty() && directory.corrupt_checkpoints().len() == 1;
        assert!(is_reported || *directory.log_starts() == offsets, "bit {bit}");
    }
    // Without its blanks, the file is the one that Kafka writes.
    let plain = format!("{}\n", str::from_utf8(&written).unwrap().trim_end());
    assert_eq!(plain, format!("0\n2\n{0} 0 0\n{0} 1 17\n", name(0).topic));
    for content in [&written, plain.as_bytes()] {
        disk.put(LOG_STARTS, content);
        assert_eq!(*open(&disk).log_starts(), offsets);
    }
}

#[test]
fn partitions_are_listed_from_directory_names() {
    let disk = MemoryDisk::default();
    for path in ["t-0/x", "t-10/x", "a-b-3/x", "t-1.0123-delete/x", "other/x"] {
        disk.put(path, b"");
    }
    disk.put("t-9", b"a file");
    let found = finish(open(&disk).partitions()).unwrap();
    assert_eq!(found, [PartitionName::new("a-b", PartitionIndex(3)), name(0), name(10)]);
}

//! Tests of an active segment whose files another program removes.

use super::ActiveFile;
use crate::segment_list::tests::{path, restart, try_open};
use crate::transactions_fixture::Step::{Commit, Write};
use crate::transactions_fixture::{append, batch};
use crate::{AppendError, Log, Recovery};
use memory_disk::{MemoryDisk, finish};
use model::Offset;

/// A log with three batches, whose index entries are in their files.
fn written() -> Log<MemoryDisk> {
    let (mut log, _) = try_open(&MemoryDisk::default(), Recovery::default()).unwrap();
    append(&mut log, &[Write(1), Write(1), Commit(1)]);
    restart(log, |_| {})
}

fn content(log: &Log<MemoryDisk>) -> bytes::Bytes {
    finish(log.slice(Offset(0), log.end().0, 1 << 20, true).read()).unwrap()
}

#[test]
fn a_removed_or_replaced_segment_is_written_back_by_a_check_a_roll_and_a_close() {
    let changes: [fn(&MemoryDisk); 3] = [
        |disk| disk.delete(path(0, "log")),
        |disk| ["log", "index", "timeindex"].into_iter().for_each(|it| disk.delete(path(0, it))),
        |disk| disk.put(path(0, "log"), b"other"),
    ];
    for (change, step) in changes.into_iter().flat_map(|it| ["check", "roll", "close"].map(|step| (it, step)))
    {
        let mut log = written();
        let disk = log.disk.clone();
        change(&disk);
        let other = disk.content(path(0, "log"));
        append(&mut log, &[Write(2)]);
        let before = content(&log);
        match step {
            "check" => assert_eq!(finish(log.check_active_file()), Ok(ActiveFile::WrittenBack)),
            "roll" => finish(log.roll()).unwrap(),
            _ => assert_eq!(finish(log.close()), Ok(Offset(4))),
        }
        disk.power_loss(0);
        let (log, _) = try_open(&disk, Recovery::default()).unwrap();
        assert_eq!((content(&log), disk.content(path(0, "log.corrupt"))), (before, other), "{step}");
    }
}

#[test]
fn appends_fail_while_the_disk_has_no_space_for_the_copy() {
    let mut log = written();
    let (before, batch) = (content(&log), batch(Offset(3), Write(2)));
    log.disk.delete(path(0, "log"));
    log.disk.set_space(Some(before.len() as u64 - 1));
    assert!(matches!(finish(log.check_active_file()), Err(AppendError::NoSpace(_))));
    log.disk.set_space(Some(before.len() as u64 - 1));
    assert!(matches!(finish(log.append(std::slice::from_ref(&batch))), Err(AppendError::NoSpace(_))));
    assert!(!log.close_file());
    log.disk.set_space(None);
    finish(log.append(&[batch])).unwrap();
    assert!(log.disk.content(path(0, "log")).unwrap().starts_with(&before));
}

#[test]
fn a_log_without_its_directory_saves_the_segment_and_fails() {
    let mut log = written();
    let before = content(&log);
    log.disk.paths().into_iter().for_each(|it| log.disk.delete(it));
    assert!(matches!(finish(log.check_active_file()), Err(AppendError::Io(_))));
    assert_eq!(log.disk.content(path(0, "log")), Some(before.to_vec()));
}

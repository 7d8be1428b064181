//! Tests for the journal's fsync count, its files, and corrupt or stale entries.

use super::format::BLOCK;
use crate::transactions_fixture::Step;
use crate::{
    AppendBatch, Directory, JournalReplay, JournalTicket, JournalWriter, Log, LogConfig, OnLoss,
    PartitionName, Recovery,
};
use memory_disk::{MemoryDisk, finish};
use model::limits::limits;
use model::{BrokerEpoch, LeaderEpoch, Offset, PartitionIndex, Timestamp, Uuid};
use records::batch::{BatchBuilder, BatchHeader};
use runtime::Disk;
use std::path::PathBuf;

type TestLog = Log<MemoryDisk>;

pub(crate) fn batch(base: Offset, epoch: i32, value: &[u8]) -> AppendBatch {
    let mut builder = BatchBuilder::new(base, LeaderEpoch(epoch));
    builder.push(Timestamp(1), None, Some(value));
    let bytes = builder.build();
    AppendBatch::whole(BatchHeader::parse(&bytes).unwrap(), bytes)
}

pub(super) fn append(log: &mut TestLog, value: &[u8]) {
    finish(log.append(&[batch(log.end().0, 0, value)])).unwrap();
}

fn open(disk: &MemoryDisk, index: usize) -> TestLog {
    let dir = PathBuf::from(format!("t-{index}"));
    let (mut log, _) =
        finish(Log::open(disk.clone(), dir, LogConfig::default(), Recovery::default())).unwrap();
    finish(log.replay_journal(disk, &finish(JournalReplay::read(disk)).unwrap(), OnLoss::Accept)).unwrap();
    log.use_journal(true);
    log
}

/// Gives the log a token, with one or two more records.
fn join(log: &mut TestLog, token: u64) {
    while log.durability.journal.tokens.is_empty() {
        append(log, b"first");
        log.prepare_journal(|| token);
        finish(log.sync_now()).unwrap();
    }
}

pub(super) fn joined(disk: &MemoryDisk, index: usize) -> TestLog {
    let mut log = open(disk, index);
    join(&mut log, index as u64);
    log
}

/// Writes one frame, and returns whether it is durable.
pub(crate) fn write(writer: &mut JournalWriter<MemoryDisk>, tickets: &[JournalTicket], salt: u64) -> bool {
    let Some(write) = finish(writer.place(tickets, || salt)).unwrap() else { return false };
    let written = finish(write.run());
    finish(writer.complete(tickets, written)).unwrap()
}

/// Appends a record to each log, and returns whether the journal made them durable.
pub(super) fn commit(writer: &mut JournalWriter<MemoryDisk>, logs: &mut [TestLog]) -> bool {
    logs.iter_mut().for_each(|log| append(log, b"journaled"));
    let tickets: Vec<_> = logs.iter_mut().map(|log| log.begin_journal().unwrap()).collect();
    let salt = writer.next_number() + 77;
    let is_written = write(writer, &tickets, salt);
    logs.iter_mut().zip(tickets).all(|(log, ticket)| log.finish_journal(ticket.done(is_written)).is_some())
}

pub(super) fn journal_files(disk: &MemoryDisk) -> Vec<String> {
    disk.paths().into_iter().filter(|path| path.ends_with(".journal")).collect()
}

/// Cuts the first log's segment to `len` bytes, as a power loss may.
pub(super) fn lose_segment(disk: &MemoryDisk, len: u64) {
    let path = "t-0/00000000000000000000.log";
    disk.put(path, &disk.content(path).unwrap()[..len as usize]);
}

#[test]
fn one_fsync_makes_a_hundred_logs_durable() {
    let disk = MemoryDisk::default();
    let mut logs: Vec<_> = (0..100).map(|index| joined(&disk, index)).collect();
    let mut writer = JournalWriter::new(disk.clone(), 0, 1 << 20, 4);
    assert!(commit(&mut writer, &mut logs));
    let before = disk.sync_calls();
    assert!(commit(&mut writer, &mut logs));
    assert_eq!(disk.sync_calls() - before, 1);
    assert!(logs.iter().all(|log| log.durable_end().0 == Offset(3) && log.recovery_point() == Offset(1)));
    disk.power_loss(1);
    assert!((0..100).all(|index| open(&disk, index).durable_end().0 == Offset(3)));
}

#[test]
fn first_frame_of_a_prepared_journal_takes_one_fsync() {
    let disk = MemoryDisk::default();
    let mut logs = [joined(&disk, 0)];
    let mut writer = JournalWriter::new(disk.clone(), 0, 1 << 20, 4);
    let done = finish(writer.begin_first_file(|| 1).unwrap().run()).unwrap();
    assert!(writer.finish_upkeep(done) && !writer.has_frames() && writer.begin_first_file(|| 2).is_none());
    let before = disk.sync_calls();
    assert!(commit(&mut writer, &mut logs));
    assert_eq!(disk.sync_calls() - before, 1);
    disk.power_loss(1);
    assert_eq!(open(&disk, 0).end().0, Offset(2));
}

#[test]
fn writer_moves_to_written_blocks_as_soon_as_it_has_some() {
    let disk = MemoryDisk::default();
    let mut logs = [joined(&disk, 0)];
    let mut writer = JournalWriter::new(disk.clone(), 0, 2 << 20, 8);
    writer.set_zeroing(true);
    let mut frames = [0; 4];
    for salt in 0..770 {
        assert!(commit(&mut writer, &mut logs));
        frames[writer.next_number() as usize - 1] += 1;
        if let Some(upkeep) = writer.begin_upkeep(false, true, || salt) {
            assert!(writer.finish_upkeep(finish(upkeep.run()).unwrap()));
        }
    }
    assert_eq!(frames, [1, 256, 512, 1], "an empty file, a small one and a whole one");
    disk.power_loss(1);
    assert_eq!(open(&disk, 0).end().0, Offset(771));
}

#[test]
fn large_append_and_the_small_one_after_it_need_an_fsync_of_the_segment() {
    let disk = MemoryDisk::default();
    let mut log = joined(&disk, 0);
    append(&mut log, &vec![0; limits().ticket_bytes]);
    assert!(log.begin_journal().is_none());
    let sync = log.begin_sync().unwrap();
    append(&mut log, b"small");
    assert!(log.begin_journal().is_none());
    log.finish_sync(finish(sync.run(&disk)).unwrap());
    assert!(log.begin_journal().is_some());
}

#[test]
fn full_journal_declines_until_the_segments_are_fsynced_and_then_reuses_its_files() {
    let disk = MemoryDisk::default();
    let mut logs = [joined(&disk, 0)];
    let mut writer = JournalWriter::new(disk.clone(), 0, BLOCK, 2);
    assert!(commit(&mut writer, &mut logs) && commit(&mut writer, &mut logs));
    assert!(!commit(&mut writer, &mut logs));
    assert!(!finish(writer.remove_spare()).unwrap());
    finish(logs[0].sync_now()).unwrap();
    assert!(commit(&mut writer, &mut logs));
    assert_eq!((journal_files(&disk).len(), writer.next_number()), (2, 3));
}

#[test]
fn failed_fsync_of_a_segment_keeps_the_journal() {
    let disk = MemoryDisk::default();
    let mut logs = [joined(&disk, 0)];
    let mut writer = JournalWriter::new(disk.clone(), 0, BLOCK, 2);
    assert!(commit(&mut writer, &mut logs));
    disk.fail_syncs(1);
    assert!(finish(logs[0].sync_now()).is_err());
    assert!(!finish(writer.remove_spare()).unwrap());
}

#[test]
fn corrupt_frame_does_not_hide_later_frames_of_other_logs() {
    let disk = MemoryDisk::default();
    let mut logs = [joined(&disk, 0), joined(&disk, 1)];
    let synced = logs[0].size_bytes();
    let mut writer = JournalWriter::new(disk.clone(), 0, 1 << 20, 2);
    assert!(commit(&mut writer, &mut logs[1..]) && commit(&mut writer, &mut logs[..1]));
    let path = &journal_files(&disk)[0];
    let mut content = disk.content(path).unwrap();
    content[20] ^= 1;
    disk.put(path, &content);
    lose_segment(&disk, synced);
    assert_eq!(open(&disk, 0).end().0, Offset(2));
}

#[test]
fn entries_after_a_corrupt_one_are_never_replayed_onto_other_records() {
    let disk = MemoryDisk::default();
    let mut logs = [joined(&disk, 0)];
    let synced = logs[0].size_bytes();
    let mut writer = JournalWriter::new(disk.clone(), 0, 1 << 20, 2);
    assert!(commit(&mut writer, &mut logs) && commit(&mut writer, &mut logs));
    let path = &journal_files(&disk)[0];
    let mut content = disk.content(path).unwrap();
    content[50] ^= 1;
    disk.put(path, &content);
    lose_segment(&disk, synced);
    let mut log = open(&disk, 0);
    assert_eq!(log.end().0, Offset(1));
    append(&mut log, b"other");
    finish(log.sync_now()).unwrap();
    assert_eq!(open(&disk, 0).end().0, Offset(2));
}

#[test]
fn closed_log_has_no_token() {
    let disk = MemoryDisk::default();
    finish(joined(&disk, 0).close()).unwrap();
    assert!(!disk.paths().iter().any(|path| path.contains("journal")));
}

#[test]
fn directory_keeps_the_journal_until_every_log_is_replayed() {
    let disk = MemoryDisk::default();
    let mut logs = [joined(&disk, 0), joined(&disk, 1)];
    assert!(commit(&mut JournalWriter::new(disk.clone(), 0, BLOCK, 2), &mut logs));
    let mut directory = finish(Directory::open(disk.clone())).unwrap();
    finish(directory.begin(None, Uuid::ZERO)).unwrap();
    for index in 0..2 {
        assert_eq!(journal_files(&disk).len(), 1);
        finish(directory.recovered(&PartitionName::new("t", PartitionIndex(index)))).unwrap();
    }
    assert!(journal_files(&disk).is_empty() && directory.journal().is_empty());
}

#[test]
fn backup_that_is_copied_over_a_later_journal_keeps_its_epoch() {
    let disk = MemoryDisk::default();
    let mut logs = [joined(&disk, 0)];
    assert!(commit(&mut JournalWriter::new(disk.clone(), 0, BLOCK, 2), &mut logs));
    finish(finish(Directory::open(disk.clone())).unwrap().close(BrokerEpoch(5))).unwrap();
    // The first start removes the clean-shutdown file.
    for incarnation in [Uuid([1; 16]), Uuid([2; 16])] {
        let mut directory = finish(Directory::open(disk.clone())).unwrap();
        let found = finish(directory.record_start(incarnation)).unwrap();
        finish(directory.begin(None, incarnation)).unwrap();
        assert_eq!(found.clean_epoch(), None);
        assert_eq!([5, 9].map(|epoch| found.precedes(BrokerEpoch(epoch), Uuid([9; 16]))), [false, true]);
    }
}

#[test]
fn journal_beside_a_clean_shutdown_file_is_replayed_and_kept() {
    let (disk, name) = (MemoryDisk::default(), PartitionName::new("t", PartitionIndex(0)));
    let mut logs = [joined(&disk, 0)];
    let fsynced = disk.content("t-0/00000000000000000000.log").unwrap().len() as u64;
    assert!(commit(&mut JournalWriter::new(disk.clone(), 0, BLOCK, 2), &mut logs));
    lose_segment(&disk, fsynced);
    finish(finish(Directory::open(disk.clone())).unwrap().close(BrokerEpoch(1))).unwrap();

    let mut directory = finish(Directory::open(disk.clone())).unwrap();
    assert!(directory.has_stale_shutdown());
    assert_eq!((directory.clean_shutdown(), directory.predecessor(None)), (None, None));
    finish(directory.begin(None, Uuid::ZERO)).unwrap();
    let recovery = directory.recovery(&name);
    let (mut log, _) = finish(Log::open(disk.clone(), name.dir(), LogConfig::default(), recovery)).unwrap();
    assert!(
        finish(log.replay_journal(&disk, &directory.journal(), OnLoss::Fail { was_killed: false }))
            .unwrap()
            .bytes
            > 0
    );
    assert_eq!(log.end(), logs[0].end());
    finish(directory.recovered(&name)).unwrap();
    assert!(journal_files(&disk).is_empty());
    assert!(disk.paths().iter().any(|path| path.ends_with(".journal-corrupt")));
}

#[test]
fn directory_that_kafka_rejects_exists_from_the_first_frame_until_a_clean_shutdown() {
    let disk = MemoryDisk::default();
    let is_guarded = || disk.paths().iter().any(|path| path == super::kafka_guard::DIR);
    assert!(!super::kafka_guard::DIR.contains('-'), "Kafka would take it for a partition");
    assert!(commit(&mut JournalWriter::new(disk.clone(), 0, BLOCK, 2), &mut [joined(&disk, 0)]));
    disk.power_loss(0);
    let mut directory = finish(Directory::open(disk.clone())).unwrap();
    finish(directory.begin(None, Uuid::ZERO)).unwrap();
    assert!(is_guarded());
    assert_eq!(directory.logs_to_recover(), 1);
    finish(directory.recovered(&PartitionName::new("t", PartitionIndex(0)))).unwrap();
    finish(directory.close(BrokerEpoch(1))).unwrap();
    disk.power_loss(0);
    assert!(!is_guarded());
}

#[test]
fn entries_do_not_continue_a_log_that_another_program_rewrote() {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, 0);
    join(&mut log, 7);
    let base = log.end().0;
    append(&mut log, b"old");
    append(&mut log, b"old");
    let ticket = log.begin_journal().unwrap();
    let mut writer = JournalWriter::new(disk.clone(), 0, 1 << 20, 4);
    assert!(write(&mut writer, &[ticket], 1));
    // Without its tokens in memory, the log truncates as a release without a journal does.
    log.durability.journal.tokens.clear();
    finish(log.truncate(base)).unwrap();
    finish(log.append(&[batch(base, 1, b"new")])).unwrap();
    finish(log.sync_now()).unwrap();
    drop(log);
    assert_eq!(open(&disk, 0).end().0, Offset(base.0 + 1));
}

#[test]
fn log_that_was_moved_after_a_kill_keeps_its_list_and_gets_the_records_of_its_old_journal() {
    let mut logs = [crate::segment_list::tests::written(&[&[Step::Write(1)], &[Step::Write(1)]])];
    let (old, new) = (logs[0].disk.clone(), MemoryDisk::default());
    logs[0].use_journal(true);
    join(&mut logs[0], 1);
    // The move loses the first segment, and the last record is only in the journal.
    let lost = crate::segment_list::tests::path(0, "log");
    finish(new.create_dir("t-0".as_ref())).unwrap();
    for path in old.paths().iter().filter(|path| path.starts_with("t-0/") && **path != lost) {
        new.put(path, &finish(crate::read_whole(&old, path.as_ref())).unwrap().unwrap());
    }
    assert!(commit(&mut JournalWriter::new(old.clone(), 0, 1 << 20, 2), &mut logs));

    let journal = finish(JournalReplay::read(&old)).unwrap();
    // The first opening is that of the move, and the second that of the shard.
    for has_records in [true, false] {
        let recovery = Recovery { killed: true, ..Recovery::default() };
        let (mut log, _) =
            finish(Log::open(new.clone(), "t-0".into(), LogConfig::default(), recovery)).unwrap();
        let replayed = finish(log.replay_journal(&old, &journal, OnLoss::Fail { was_killed: true })).unwrap();
        assert_eq!((replayed.bytes > 0, log.end()), (has_records, logs[0].end()));
        assert_eq!(Vec::from_iter(log.damaged_segments().map(|it| it.offsets.start)), [Offset(0)]);
    }
}

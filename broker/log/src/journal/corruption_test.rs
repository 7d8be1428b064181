//! Tests a start after a power loss that has left records only in a corrupt journal.

use super::format::BLOCK;
use super::manifest::{self, Manifest};
use super::removal::ACCEPT_LOSS_FILE;
use super::tests::{append, batch, commit, joined, journal_files, lose_segment, write};
use crate::{JournalReplay, JournalWriter, Log, LogConfig, OnLoss, Recovery, RestoreError, inspect_journal};
use memory_disk::{MemoryDisk, finish};
use proptest::prelude::*;

const FRAME: usize = BLOCK as usize;
/// The end offset of the log of [`crashed`].
const END: i64 = 10;

/// A log with one record in its segment and nine in the journal, which has three files of three frames.
fn crashed(was_idle: bool) -> MemoryDisk {
    let disk = MemoryDisk::default();
    let mut logs = [joined(&disk, 0)];
    let synced = logs[0].size_bytes();
    let mut writer = JournalWriter::new(disk.clone(), 0, 3 * BLOCK, 4);
    assert!((1..END).all(|_| commit(&mut writer, &mut logs)));
    if was_idle {
        finish(writer.update_manifest()).unwrap();
    }
    lose_segment(&disk, synced);
    disk
}

pub(super) fn change(disk: &MemoryDisk, file: usize, change: impl FnOnce(&mut Vec<u8>)) {
    let path = &journal_files(disk)[file];
    let mut content = disk.content(path).unwrap();
    change(&mut content);
    disk.put(path, &content);
}

fn remove_copy_from_manifest(disk: &MemoryDisk) {
    let manifest = Manifest::decode(&disk.content(manifest::name(0)).unwrap()).unwrap();
    disk.put(manifest::name(0), &Manifest { last_frames: Vec::new(), ..manifest }.encode());
}

fn open(disk: &MemoryDisk, dir: &str) -> (Log<MemoryDisk>, JournalReplay) {
    let opened = finish(Log::open(disk.clone(), dir.into(), LogConfig::default(), Recovery::default()));
    (opened.unwrap().0, finish(JournalReplay::read(disk)).unwrap())
}

/// The end offset of a restored log, or `None` if a loss is reported.
pub(super) fn restored_end(disk: &MemoryDisk, dir: &str) -> Option<i64> {
    let (mut log, journal) = open(disk, dir);
    match finish(log.replay_journal(disk, &journal, OnLoss::Fail { was_killed: false })) {
        Ok(_) => Some(log.end().0.0),
        Err(RestoreError::Loss(_)) => None,
        Err(error) => panic!("{error}"),
    }
}

proptest! {
    #[test]
    fn every_start_restores_all_records_or_reports_the_loss(
        faults in prop::collection::vec((0..4, 0..3usize, 0..3usize, 0..300usize, 0..8u8), 1..4),
    ) {
        let disk = crashed(true);
        for (kind, file, frame, byte, bit) in faults {
            let (file, at) = (file % journal_files(&disk).len(), frame * FRAME + byte);
            match kind {
                0 => change(&disk, file, |bytes| {
                    if let Some(byte) = bytes.get_mut(at) {
                        *byte ^= 1u8 << bit;
                    }
                }),
                1 => change(&disk, file, |bytes| bytes.iter_mut().skip(at).for_each(|it| *it = 0)),
                2 => change(&disk, file, |bytes| bytes.truncate(at)),
                _ => disk.delete(&journal_files(&disk)[file]),
            }
        }
        let end = restored_end(&disk, "t-0");
        prop_assert!(end.is_none_or(|end| end == END), "{end:?}");
        disk.power_loss(1);
        prop_assert_eq!(restored_end(&disk, "t-0"), end);
    }
}

#[test]
fn only_the_last_frame_can_be_torn_with_or_without_a_manifest() {
    // The magic, the checksum, the number of entries, an entry's length, and a batch.
    for byte in [0, 4, 11, 39, 100] {
        for (frame, has_manifest) in (0..9).flat_map(|frame| [(frame, true), (frame, false)]) {
            let disk = crashed(false);
            if !has_manifest {
                disk.delete(manifest::name(0));
            }
            change(&disk, frame / 3, |bytes| bytes[frame % 3 * FRAME + byte] ^= 1);
            let expected = if frame == 8 { Some(END - 1) } else { (byte != 100).then_some(END) };
            assert_eq!(restored_end(&disk, "t-0"), expected, "{frame} {byte}");
        }
    }
}

#[test]
fn corrupt_entries_of_all_frames_are_restored_from_their_copies() {
    let disk = crashed(true);
    (0..9).for_each(|frame| change(&disk, frame / 3, |bytes| bytes[frame % 3 * FRAME + 20] ^= 1));
    let report = finish(inspect_journal(&disk)).unwrap();
    let frames: Vec<_> = report.files.iter().flat_map(|file| &file.frames).collect();
    assert_eq!((frames.len(), report.lost_frames.as_ref()), (9, None));
    for (frame, from) in frames.iter().zip(1..) {
        let [entry] = &frame.entries[..] else { panic!("{frame:?}") };
        assert!(frame.is_restored && entry.is_valid && entry.was_fsynced && entry.partition.is_some());
        assert_eq!((entry.offsets.start.0, entry.offsets.end.0), (from, from + 1));
    }
    assert_eq!(restored_end(&disk, "t-0"), Some(END));
}

#[test]
fn zeroed_block_affects_only_the_logs_that_it_held() {
    for block in 0..6 {
        let disk = MemoryDisk::default();
        let mut logs: Vec<_> = (0..7).map(|index| joined(&disk, index)).collect();
        let segment = |index| format!("t-{index}/00000000000000000000.log");
        let synced: Vec<_> = (0..7).map(|index| disk.content(segment(index)).unwrap()).collect();
        let mut writer = JournalWriter::new(disk.clone(), 0, 3 * BLOCK, 4);
        assert!((0..6).all(|index| commit(&mut writer, &mut logs[index..=index])));
        finish(writer.update_manifest()).unwrap();
        synced.iter().enumerate().for_each(|(index, content)| disk.put(segment(index), content));
        change(&disk, block / 3, |bytes| bytes[block % 3 * FRAME..][..FRAME].fill(0));
        for index in 0..7 {
            let expected = (index != block).then_some(if index == 6 { 1 } else { 2 });
            assert_eq!(restored_end(&disk, &format!("t-{index}")), expected, "block {block}, log {index}");
        }
    }
}

#[test]
fn unreadable_block_fails_the_start_only_if_its_frame_is_unknown() {
    for frame in 0..9 {
        let disk = crashed(false);
        let block = frame % 3 * BLOCK;
        disk.make_range_unreadable(&journal_files(&disk)[frame as usize / 3], block..block + BLOCK);
        if frame == 8 {
            finish(JournalReplay::read(&disk)).expect_err("it may have acknowledged records of any log");
            continue;
        }
        let (mut log, journal) = open(&disk, "t-0");
        let restored = finish(log.replay_journal(&disk, &journal, OnLoss::Fail { was_killed: false }));
        assert!(matches!(restored, Err(RestoreError::Disk(_))), "{restored:?}");
        finish(log.replay_journal(&disk, &journal, OnLoss::Repair)).unwrap();
        assert_eq!(log.end().0.0, 1 + frame as i64);
    }
}

#[test]
fn lost_frame_after_a_kill_is_a_loss_only_if_appends_were_buffered() {
    for is_buffered in [false, true] {
        let disk = MemoryDisk::default();
        let mut log = joined(&disk, 0);
        let mut writer = JournalWriter::new(disk.clone(), 0, 1 << 20, 4);
        let batches = [batch(log.end().0, 0, b"last")];
        if is_buffered {
            log.append_to_buffer(&batches, None);
        } else {
            finish(log.append(&batches)).unwrap();
        }
        assert!(write(&mut writer, &[log.begin_journal().unwrap()], 1));
        change(&disk, 0, |bytes| bytes[0] ^= 1);
        remove_copy_from_manifest(&disk);
        let (mut log, journal) = open(&disk, "t-0");
        let restored = finish(log.replay_journal(&disk, &journal, OnLoss::Fail { was_killed: true }));
        assert_eq!(matches!(restored, Err(RestoreError::Loss(_))), is_buffered, "{restored:?}");
    }
}

#[test]
fn any_set_of_missing_files_is_a_loss() {
    for set in 0..8 {
        let disk = crashed(false);
        let files = journal_files(&disk);
        (0..3).filter(|file| set & (1 << file) != 0).for_each(|file| disk.delete(&files[file]));
        assert_eq!(restored_end(&disk, "t-0"), (set == 0).then_some(END), "{set:03b}");
    }
}

#[test]
fn segment_that_ends_before_the_first_entry_is_a_loss() {
    let disk = crashed(false);
    lose_segment(&disk, 0);
    assert_eq!(restored_end(&disk, "t-0"), None);
}

#[test]
fn entry_that_follows_a_declined_ticket_is_no_loss() {
    let disk = MemoryDisk::default();
    let mut log = joined(&disk, 0);
    let synced = log.size_bytes();
    let [_declined, written] = [(); 2].map(|()| {
        append(&mut log, b"not acknowledged");
        log.begin_journal().unwrap()
    });
    assert!(write(&mut JournalWriter::new(disk.clone(), 0, BLOCK, 2), &[written], 1));
    lose_segment(&disk, synced);
    assert_eq!(restored_end(&disk, "t-0"), Some(1));
}

#[test]
fn lost_frame_does_not_affect_a_log_that_is_known_to_be_complete() {
    let disk = MemoryDisk::default();
    let mut logs = [joined(&disk, 0), joined(&disk, 1)];
    let mut writer = JournalWriter::new(disk.clone(), 0, 1 << 20, 2);
    assert!(commit(&mut writer, &mut logs) && commit(&mut writer, &mut logs[..1]));
    assert!(commit(&mut writer, &mut logs[..1]));
    change(&disk, 0, |bytes| bytes[..2 * FRAME].fill(0));
    remove_copy_from_manifest(&disk);
    let ends = ["t-0", "t-1", "new-0"].map(|dir| restored_end(&disk, dir));
    assert_eq!(ends, [Some(4), None, Some(0)]);

    let ((mut log, mut journal), mut journals) = (open(&disk, "t-1"), sync::Generations::default());
    journal.generation = journals.current();
    finish(log.replay_journal(&disk, &journal, OnLoss::Fail { was_killed: true }))
        .expect("a kill loses no write to a segment");
    log.use_journal(true);
    let mut gets_token = || {
        append(&mut log, b"may start a segment");
        append(&mut log, b"later");
        log.prepare_journal(|| 5);
        finish(log.sync_now()).unwrap();
        !log.durability.journal.tokens.is_empty()
    };
    assert!(!gets_token());
    journals.advance();
    assert!(gets_token());
}

#[test]
fn accepted_loss_quarantines_the_files_and_applies_once() {
    let disk = crashed(false);
    change(&disk, 1, |bytes| bytes[100] ^= 1);
    let kept: Vec<_> = journal_files(&disk).iter().map(|path| format!("{path}-corrupt")).collect();
    assert_eq!(restored_end(&disk, "t-0"), None);
    disk.put(ACCEPT_LOSS_FILE, b"");
    let (mut log, journal) = open(&disk, "t-0");
    assert!(journal.is_loss_accepted());
    finish(log.replay_journal(&disk, &journal, OnLoss::Accept)).unwrap();
    finish(journal.remove_files(&disk)).unwrap();
    disk.power_loss(1);
    assert_eq!(Vec::from_iter(disk.paths().into_iter().filter(|path| path.contains("journal"))), kept);
    assert_eq!(restored_end(&disk, "t-0"), Some(4));
}

//! Tests of the steps of a scrub.

use super::ScrubPosition;
use crate::segment_list::tests::{path, restart, try_open};
use crate::transactions_fixture::{Step, append};
use crate::{Log, LogConfig, Recovery, ScrubError};
use memory_disk::{MemoryDisk, finish};
use model::Offset;

const SECOND: &str = "t-0/00000000000000000003.log";

/// Three sealed segments and an active one, with three batches each.
fn written() -> (MemoryDisk, Log<MemoryDisk>) {
    let (disk, config) = (MemoryDisk::default(), LogConfig { segment_bytes: 600, ..LogConfig::default() });
    let (mut log, _) = finish(Log::open(disk.clone(), "t-0".into(), config, Recovery::default())).unwrap();
    append(&mut log, &[Step::Write(1); 12]);
    finish(log.sync_now()).unwrap();
    (disk, log)
}

/// The bytes that a pass from `at` on verifies.
fn scrub(log: &Log<MemoryDisk>, mut at: ScrubPosition, step_bytes: usize) -> Result<u64, ScrubError> {
    let mut total = 0;
    while let Some(step) = log.scrub(at, log.active_base()) {
        let (next, bytes) = finish(step.run(step_bytes))?;
        (at, total) = (next, total + bytes);
    }
    Ok(total)
}

#[test]
fn a_pass_verifies_all_sealed_segments_at_any_step_size() {
    let (_, log) = written();
    for step_bytes in [1, 100, 200, 400, 1 << 20] {
        assert_eq!(scrub(&log, ScrubPosition::default(), step_bytes), Ok(log.size_bytes() / 4 * 3));
    }
}

#[test]
fn a_pass_continues_at_a_position_unless_the_segment_has_changed() {
    let (_, log) = written();
    let size = log.size_bytes() / 4;
    assert_eq!(scrub(&log, ScrubPosition::new(Offset(3), size, size / 3), 100), Ok(2 * size - size / 3));
    assert_eq!(scrub(&log, ScrubPosition::new(Offset(3), size + 1, 5), 100), Ok(size));
}

#[test]
fn a_changed_byte_is_found() {
    let (disk, log) = written();
    let intact = disk.content(SECOND).unwrap();
    for at in 0..intact.len() {
        let mut changed = intact.clone();
        changed[at] ^= 4;
        disk.put(SECOND, &changed);
        let error = scrub(&log, ScrubPosition::default(), 100 + at).unwrap_err();
        assert!(matches!(&error, ScrubError::Found(it) if it.cause.contains(SECOND)), "{at}: {error}");
    }
}

#[test]
fn a_changed_byte_in_any_file_of_a_growing_active_segment_is_found() {
    let pass = |change: Option<(&str, usize)>| -> Result<(), ScrubError> {
        let (mut log, _) = try_open(&MemoryDisk::default(), Recovery::default()).unwrap();
        append(&mut log, &[Step::Write(1); 4]);
        let (mut log, mut at) = (restart(log, |_| {}), ScrubPosition::default());
        change.into_iter().for_each(|(extension, byte)| log.disk.flip(path(0, extension), byte, 4));
        while let Some(step) = log.scrub_active(at) {
            at = finish(step.run(1))?.0;
            append(&mut log, &[Step::Write(1)]);
            finish(log.prepare_snapshot(Offset(0))).unwrap();
        }
        Ok(())
    };
    assert_eq!(pass(None), Ok(()));
    for (extension, len) in [("log", 400), ("index", 24), ("timeindex", 12)] {
        for byte in 0..len {
            assert!(
                matches!(pass(Some((extension, byte))), Err(ScrubError::Found(_))),
                "{extension}: {byte}"
            );
        }
    }
}

//! Tests frames whose writes overlap: their order, a power loss between them, and their copies.

use super::corruption_tests::{change, restored_end};
use super::format::BLOCK;
use super::tests::{append, joined};
use crate::{FrameWrite, JournalTicket, JournalWriter, Log};
use memory_disk::{MemoryDisk, finish};
use runtime::{DiskError, DiskErrorKind};
use std::collections::VecDeque;

const FILE_BYTES: u64 = 16 * BLOCK;

/// Logs with one record in their segments, and a journal with one file of zeros.
struct Fixture {
    disk: MemoryDisk,
    logs: Vec<Log<MemoryDisk>>,
    writer: JournalWriter<MemoryDisk>,
    placed: VecDeque<(usize, JournalTicket)>,
    segment_bytes: usize,
}

impl Fixture {
    fn new(logs: usize) -> Fixture {
        let disk = MemoryDisk::default();
        let logs = Vec::from_iter((0..logs).map(|index| joined(&disk, index)));
        let mut writer = JournalWriter::new(disk.clone(), 0, FILE_BYTES, 4);
        writer.set_zeroing(true);
        let done = finish(writer.begin_first_file(|| 1).unwrap().run()).unwrap();
        assert!(writer.finish_upkeep(done));
        Fixture { segment_bytes: logs[0].size_bytes() as usize, disk, logs, writer, placed: VecDeque::new() }
    }

    /// Places a frame with one new record.
    fn place(&mut self, log: usize) -> FrameWrite<MemoryDisk> {
        append(&mut self.logs[log], b"journaled");
        let ticket = self.logs[log].begin_journal().unwrap();
        assert!(self.placed.is_empty() || self.writer.may_overlap(1, ticket.bytes()));
        let write = finish(self.writer.place(std::slice::from_ref(&ticket), || 2)).unwrap().unwrap();
        self.placed.push_back((log, ticket));
        write
    }

    /// Returns whether the oldest frame has made its record durable.
    fn complete(&mut self, written: Result<(), DiskError>) -> bool {
        let (log, ticket) = self.placed.pop_front().unwrap();
        let is_written = finish(self.writer.complete(std::slice::from_ref(&ticket), written)).unwrap();
        self.logs[log].finish_journal(ticket.done(is_written)).is_some()
    }

    /// The end of each log after a power loss that leaves the segments as they were fsynced.
    fn restored_ends(&self) -> Vec<Option<i64>> {
        let restore = |log| {
            let path = format!("t-{log}/00000000000000000000.log");
            self.disk.put(&path, &self.disk.content(&path).unwrap()[..self.segment_bytes]);
            restored_end(&self.disk, &format!("t-{log}"))
        };
        (0..self.logs.len()).map(restore).collect()
    }
}

#[test]
fn power_loss_that_keeps_any_of_four_frames_leaves_no_gap_and_no_corruption() {
    for kept in 0..16 {
        let mut fixture = Fixture::new(2);
        let writes = [0, 1, 0, 1].map(|log| fixture.place(log));
        assert!(!fixture.writer.may_overlap(1, 1), "a fifth frame");
        for (_, write) in writes.into_iter().enumerate().filter(|(frame, _)| kept >> frame & 1 == 1) {
            finish(write.run()).unwrap();
        }
        let end = |log: i64| Some(1 + (kept >> log & 1) * (1 + (kept >> (log + 2) & 1)));
        assert_eq!(fixture.restored_ends(), [end(0), end(1)], "{kept:04b}");
    }
}

#[test]
fn each_acknowledged_frame_has_a_copy_and_its_corruption_affects_only_its_log() {
    const FRAMES: usize = 9;
    // The table, and a batch.
    for (corrupt, byte) in (0..FRAMES).flat_map(|frame| [(frame, 20), (frame, 200)]) {
        for in_flight in 1..=4 {
            let mut fixture = Fixture::new(FRAMES);
            for log in 0..FRAMES {
                finish(fixture.place(log).run()).unwrap();
                assert!(fixture.placed.len() < in_flight || fixture.complete(Ok(())));
            }
            assert!((1..in_flight).all(|_| fixture.complete(Ok(()))));
            finish(fixture.writer.update_manifest()).unwrap();
            let start = corrupt * BLOCK as usize;
            change(&fixture.disk, 0, |bytes| {
                bytes[start..][..=byte].iter_mut().skip(20).for_each(|it| *it ^= 1)
            });
            let expected = Vec::from_iter((0..FRAMES).map(|log| (log != corrupt || byte == 20).then_some(2)));
            assert_eq!(fixture.restored_ends(), expected, "frame {corrupt}, {byte}, {in_flight} in flight");
        }
    }
}

#[test]
fn no_frame_is_acknowledged_after_a_failed_one() {
    let mut fixture = Fixture::new(3);
    let [first, _, third] = [0, 1, 2].map(|log| fixture.place(log));
    [third, first].into_iter().for_each(|write| finish(write.run()).unwrap());
    let full = DiskError { kind: DiskErrorKind::Full, op: "write", path: "j".into(), detail: String::new() };
    assert!(fixture.complete(Ok(())) && !fixture.complete(Err(full)));
    assert!(!fixture.writer.may_overlap(1, 1));
    assert!(!fixture.complete(Ok(())) && !fixture.writer.has_file());
    finish(fixture.writer.update_manifest()).unwrap();
    assert_eq!(fixture.restored_ends(), [Some(2), Some(1), Some(2)]);
}

#[test]
fn frames_overlap_only_within_the_written_blocks_of_one_file() {
    let mut fixture = Fixture::new(1);
    finish(fixture.place(0).run()).unwrap();
    let room = (FILE_BYTES - BLOCK) as usize;
    assert!(fixture.writer.may_overlap(1, room - 200) && !fixture.writer.may_overlap(1, room));
    let disk = MemoryDisk::default();
    let (mut log, mut writer) = (joined(&disk, 0), JournalWriter::new(disk, 0, FILE_BYTES, 4));
    append(&mut log, b"in a file without zeros");
    let write = finish(writer.place(&[log.begin_journal().unwrap()], || 1)).unwrap();
    assert!(write.is_some() && !writer.may_overlap(1, 1));
}

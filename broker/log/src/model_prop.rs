//! Compares a log with a list of batches, under kills, power losses, failed fsyncs, full disks and
//! interrupted recoveries.
//!
//! The properties: no record between the log start and the durable end is lost. Reads return what was
//! appended, in order and without gaps. A search agrees with a scan. Opening twice gives the same log. The
//! producer state matches the batches, and is correct for deleted batches too. The last stable offset matches
//! the transactions, and a `read_committed` consumer skips exactly the aborted batches.

#[path = "model_checks_prop.rs"]
mod checks;

#[path = "model_steps_prop.rs"]
mod generated;
#[path = "model_retention_prop.rs"]
mod retention;

use crate::memory_disk::{MemoryDisk, finish, run};
use crate::producers::{Marker, Producers};
use crate::transactions_fixture::{aborted_batches, consume, last_stable, marker, transactions};
use crate::{AppendBatch, AppendError, Log, LogConfig, Recovery, Retention};
use bytes::Bytes;
use generated::{Step, configs, steps};
use model::{LeaderEpoch, Offset, ProducerId, Timestamp};
use proptest::prelude::*;
use records::batch::{BatchBuilder, BatchHeader, records, split};
use runtime::{Disk, DiskErrorKind};
use std::path::PathBuf;

#[derive(Clone, Debug)]
struct Stored {
    header: BatchHeader,
    bytes: Bytes,
}

/// The log, its disk, and the expected content.
struct Model {
    disk: MemoryDisk,
    config: LogConfig,
    /// `None` during a restart.
    log: Option<Log<MemoryDisk>>,
    /// The appended batches, from the one that contains the log start offset.
    stored: Vec<Stored>,
    /// The batches below the log start offset.
    deleted: Vec<Stored>,
    /// All batches written since the log was opened. Above the durable end, a crash may leave any of them,
    /// including a batch whose append failed, in place of a later one.
    written: Vec<Bytes>,
    /// The highest durable end that the log reported, lowered by truncations.
    durable: Offset,
    /// The checkpointed recovery point.
    recovery_point: Offset,
    /// The log start offset.
    start: Offset,
    /// The checkpointed log start offset, which is written before the start advances.
    log_start: Offset,
    /// The offset of an interrupted `reset_to`. The reopened log either starts there or is unchanged.
    pending_reset: Option<Offset>,
    epoch: LeaderEpoch,
    /// The lowest high watermark for which the log must know the last stable offset.
    high_watermark: Offset,
    /// Whether everything is made durable before the log is opened.
    settles: bool,
    /// Whether there was a power loss since the log was last opened.
    lost_power: bool,
}

/// The modification time of all files.
const MODIFIED: i64 = 250;

fn dir() -> PathBuf {
    PathBuf::from("t-0")
}

impl Model {
    fn new(config: LogConfig) -> Model {
        let mut model = Model {
            disk: MemoryDisk::default(),
            config,
            log: None,
            stored: Vec::new(),
            deleted: Vec::new(),
            written: Vec::new(),
            durable: Offset::ZERO,
            recovery_point: Offset::ZERO,
            start: Offset::ZERO,
            log_start: Offset::ZERO,
            pending_reset: None,
            epoch: LeaderEpoch(0),
            high_watermark: Offset::ZERO,
            settles: false,
            lost_power: false,
        };
        model.disk.set_now_ms(MODIFIED);
        model.open(false);
        model
    }

    fn log(&mut self) -> &mut Log<MemoryDisk> {
        self.log.as_mut().expect("open")
    }

    fn end(&self) -> Offset {
        self.stored.last().map_or(self.start, |stored| stored.header.next_offset())
    }

    fn recovery(&self, clean: bool) -> Recovery {
        let (recovery_point, log_start, killed) =
            (self.recovery_point, self.log_start, !clean && !self.lost_power);
        Recovery { clean, killed, recovery_point, log_start, ..Recovery::default() }
    }

    /// Opens the log and checks that its content is one of the allowed outcomes.
    fn open(&mut self, clean: bool) {
        let settled = self.settles && finish(self.disk.sync_all());
        let recovery = Recovery { settled, ..self.recovery(clean) };
        let open = Log::open(self.disk.clone(), dir(), self.config.clone(), recovery);
        let (log, found) = finish(open).expect("the log opens");
        self.lost_power = false;
        assert_eq!(found.durable_end.0, found.end.0, "recovery syncs what it keeps");
        if let Some(at) = self.pending_reset.take()
            && (found.start, found.end.0) == (at, at)
            // A reset is undetectable if the log was already empty at that offset, or lost all of its
            // unsynced records.
            && (self.start, self.durable) != (at, at)
        {
            self.apply_reset(at);
        }
        assert!(found.end.0 >= self.durable, "durable up to {}, found {found:?}", self.durable);
        if self.log_start < self.start {
            // A reset below the log start did not happen, so the old segments that were not yet deleted are
            // visible again.
            self.restore_deleted(found.start);
        }
        assert_eq!(found.start, self.start);
        self.log = Some(log);
        let left = self.read_all();
        let kept = self.stored.iter().zip(&left).take_while(|(stored, left)| stored.bytes == left).count();
        self.stored.truncate(kept);
        assert!(
            self.end() >= self.durable,
            "durable up to {}, but matches only up to {}",
            self.durable,
            self.end()
        );
        for bytes in left[kept..].iter() {
            assert!(self.written.contains(bytes), "never written");
            let header = BatchHeader::parse(bytes).expect("a batch");
            self.stored.push(Stored { header, bytes: bytes.clone() });
        }
        self.written.clear();
        assert_eq!(self.end(), found.end.0);
        self.durable = found.durable_end.0;
        self.restore_high_watermark();
        self.check_epochs();
        self.check_producers();
    }

    /// Restarts from a checkpointed high watermark, which lags.
    fn restore_high_watermark(&mut self) {
        let checkpointed = self.high_watermark.plus(-3);
        finish(self.log().restore_unstable(checkpointed)).expect("readable");
        self.high_watermark = checkpointed.clamp(self.start, self.end());
    }

    fn apply_reset(&mut self, at: Offset) {
        self.stored.clear();
        self.deleted.clear();
        self.written.clear();
        (self.start, self.log_start, self.durable, self.high_watermark) = (at, at, at, at);
    }

    /// A valid new log start offset, selected by `share`.
    fn durable_offset(&self, share: u8) -> Offset {
        let span = self.durable.0 - self.start.0;
        self.start.plus(i64::from(share) % (span + 1))
    }

    /// Checkpoints a new log start offset.
    fn checkpoint_log_start(&mut self, to: Offset) -> Offset {
        (self.start, self.log_start) = (to, to);
        let deleted = self.stored.partition_point(|stored| stored.header.next_offset() <= to);
        self.deleted.extend(self.stored.drain(..deleted));
        to
    }

    fn restore_deleted(&mut self, start: Offset) {
        let back = self.deleted.partition_point(|stored| stored.header.next_offset() <= start);
        self.stored.splice(..0, self.deleted.drain(back..));
        (self.start, self.log_start) = (start, start);
    }

    /// Lowers the checkpoints before a reset.
    fn checkpoint_before_reset(&mut self, at: i16) -> Offset {
        let at = Offset((self.end().0 + i64::from(at)).max(0));
        self.recovery_point = self.recovery_point.min(at);
        self.log_start = self.log_start.min(at);
        at
    }

    fn read_all(&mut self) -> Vec<Bytes> {
        let mut all = Vec::new();
        let mut from = self.start;
        let end = self.log().end().0;
        while from < end {
            let bytes = finish(self.log().slice(from, end, 700, true).read()).expect("readable");
            assert!(!bytes.is_empty(), "nothing at {from}, which is below {end}");
            for batch in split(bytes) {
                let batch = batch.expect("whole batches");
                records::batch::check_crc(&batch).expect("an intact batch");
                let header = BatchHeader::parse(&batch).expect("a batch");
                let first = all.is_empty() && header.base_offset < from;
                assert!(first || header.base_offset == from, "a gap between batches");
                from = header.next_offset();
                all.push(batch);
            }
        }
        all
    }

    /// Producer -1 is none, and 0 to 3 are idempotent. The others select one of the transactional producers 4
    /// and 5, and what it writes: 4 to 7 are records, 8 and 9 commit markers, 10 and 11 abort markers.
    fn build(&self, batches: &[(u8, u16, i16, i8)]) -> Vec<Stored> {
        let mut end = self.end();
        let mut built = Vec::new();
        for (records, len, timestamp, producer) in batches {
            let mut builder = BatchBuilder::new(end, self.epoch);
            let (id, epoch) = (i64::from(*producer).min(4 + i64::from(*producer) % 2), (end.0 / 40) as i16);
            if *producer >= 0 {
                builder = builder.producer(ProducerId(id), epoch, end.0 as i32);
            }
            if *producer >= 4 {
                builder = builder.transactional();
            }
            for index in 0..*records {
                let value = vec![b'a' + index; usize::from(*len)];
                builder.push(Timestamp(i64::from(*timestamp)), None, Some(&value));
            }
            let bytes = if *producer >= 8 {
                marker(end, self.epoch, (id, epoch), *producer < 10)
            } else {
                builder.build()
            };
            let header = BatchHeader::parse(&bytes).expect("just built");
            end = header.next_offset();
            built.push(Stored { header, bytes });
        }
        built
    }

    fn append(&mut self, batches: Vec<Stored>) -> Result<(), AppendError> {
        let calls: Vec<AppendBatch> = batches
            .iter()
            .map(|stored| AppendBatch {
                header: stored.header,
                head: stored.bytes.slice(..61),
                rest: stored.bytes.slice(61..),
            })
            .collect();
        self.written.extend(batches.iter().map(|stored| stored.bytes.clone()));
        let before = self.log().end();
        let outcome = finish(self.log().append(&calls));
        match &outcome {
            Ok(()) => self.stored.extend(batches),
            Err(_) => assert_eq!(self.log().end(), before, "a failed append moved the end"),
        }
        assert_eq!(self.log().end().0, self.end());
        self.check_producers();
        outcome
    }

    fn step(&mut self, step: Step) {
        match step {
            Step::Append { batches, epoch_up } => {
                if epoch_up {
                    self.epoch = self.epoch.next();
                }
                let batches = self.build(&batches);
                self.append(batches).expect("enough space");
            }
            Step::Sync { free_bytes: room } => {
                let disk = self.disk.clone();
                if let Some(ticket) = self.log().begin_sync() {
                    self.disk.set_space(room.map(u64::from));
                    let done = finish(ticket.run(&disk)).expect("syncing written data needs no space");
                    self.disk.set_space(None);
                    self.durable = self.log().finish_sync(done).0;
                }
                assert_eq!(self.durable, self.end());
            }
            Step::SyncDuringAppend => {
                let ticket = self.log().begin_sync();
                let covered = self.end();
                let batches = self.build(&[(2, 300, 7, 1), (1, 2000, 9, 2)]);
                self.append(batches).expect("enough space");
                assert!(self.log().begin_sync().is_none_or(|_| ticket.is_none()), "two outstanding tickets");
                if let Some(ticket) = ticket {
                    let disk = self.disk.clone();
                    let done = finish(ticket.run(&disk)).expect("syncs");
                    self.durable = self.log().finish_sync(done).0;
                    assert_eq!(self.durable, covered);
                } else {
                    // The ticket from the assertion above is dropped with the log.
                    self.restart(Some(1));
                }
            }
            Step::FailedSync => {
                let Some(ticket) = self.log().begin_sync() else { return };
                self.disk.fail_syncs(1);
                let error = finish(ticket.run(&self.disk.clone())).expect_err("fails");
                self.log().fail_sync(&error);
                let batches = self.build(&[(1, 1, 1, 0)]);
                assert!(matches!(self.append(batches), Err(AppendError::Fenced(_))));
                assert!(self.log().begin_sync().is_none());
                self.restart(None);
                // Everything that recovery reported as durable must survive, despite the earlier failed
                // fsync.
                self.restart(Some(0));
            }
            Step::Full { free_bytes: room, names } => {
                self.disk.set_space(Some(room.into()));
                self.disk.set_files_left(names.map(u64::from));
                let batches = self.build(&[(1, 300, 3, 0), (3, 300, 2, -1), (1, 100, 5, 3)]);
                match self.append(batches) {
                    Ok(()) => {}
                    Err(AppendError::NoSpace(error)) => assert_eq!(error.kind, DiskErrorKind::NoSpace),
                    Err(other) => panic!("a full disk must not fail the log: {other}"),
                }
                self.disk.set_space(None);
                self.disk.set_files_left(None);
            }
            Step::CrashInAppend { free_bytes: room, after, power_loss: cut } => {
                let batches = self.build(&[(2, 300, 7, 1), (1, 2000, 9, 2)]);
                self.written.extend(batches.iter().map(|stored| stored.bytes.clone()));
                let whole = |stored: Stored| AppendBatch::whole(stored.header, stored.bytes);
                let calls: Vec<AppendBatch> = batches.into_iter().map(whole).collect();
                self.disk.set_space(Some(room.into()));
                self.disk.stop_after(Some(after.into()));
                drop(run(self.log().append(&calls)));
                self.disk.stop_after(None);
                self.disk.set_space(None);
                self.restart(cut);
            }
            Step::Roll => finish(self.log().roll()).expect("rolls"),
            Step::Checkpoint => {
                self.recovery_point = self.log().recovery_point();
                let high_watermark = self.high_watermark.max(self.durable);
                self.log().forget_unstable(high_watermark);
                self.high_watermark = high_watermark;
            }
            Step::Truncate { back, free_bytes: room } => {
                let to = Offset((self.end().0 - i64::from(back)).max(self.start.0));
                let first = self.stored.first().map_or(self.start, |first| first.header.base_offset);
                let predicted = finish(self.log().end_after_truncation(to));
                self.recovery_point = self.recovery_point.min(predicted);
                self.disk.set_space(room.map(u64::from));
                let end = finish(self.log().truncate(to)).expect("truncates").0;
                self.disk.set_space(None);
                assert_eq!(end, predicted);
                if to < self.end() {
                    self.written
                        .retain(|bytes| BatchHeader::parse(bytes).expect("a batch").next_offset() <= to);
                }
                self.stored.retain(|stored| stored.header.next_offset() <= to);
                if self.stored.is_empty() {
                    self.start = self.start.min(first);
                    self.log_start = self.log_start.min(first);
                }
                assert_eq!(end, self.end());
                assert_eq!(self.log().start(), self.start);
                self.durable = self.durable.min(end);
                self.high_watermark = self.high_watermark.min(end);
                self.epoch = self.stored.last().map_or(self.epoch, |last| last.header.leader_epoch);
                self.check_epochs();
                self.check_producers();
            }
            Step::AdvanceStart { share } => {
                let to = self.checkpoint_log_start(self.durable_offset(share));
                finish(self.log().advance_start(to)).expect("trims");
                assert_eq!(self.log().start(), to);
                assert!(!self.log().has_deletable_segments(), "a segment below the start");
                self.check_epochs();
                self.check_producers();
            }
            Step::MoveStart { share } => {
                let to = self.checkpoint_log_start(self.durable_offset(share));
                self.log().move_start(to);
                self.check_epochs();
            }
            Step::Remove { busy } => self.remove(busy),
            Step::CrashInRemoval { after, power_loss: cut } => {
                let start = self.start;
                if let Some(removal) = self.log().begin_removal(start) {
                    self.disk.stop_after(Some(after.into()));
                    drop(run(removal.run()));
                    self.disk.stop_after(None);
                }
                self.restart(cut);
            }
            Step::Retain { bytes, ms, now, share } => {
                let retention = Retention { bytes: bytes.map(u64::from), ms: ms.map(i64::from) };
                self.retain(retention, Timestamp(now.into()), self.durable_offset(share));
            }
            Step::CrashInAdvanceStart { share, after, power_loss: cut } => {
                let to = self.checkpoint_log_start(self.durable_offset(share));
                self.disk.stop_after(Some(after.into()));
                drop(run(self.log().advance_start(to)));
                self.disk.stop_after(None);
                self.restart(cut);
            }
            Step::Reset { at, free_bytes: room } => {
                let at = self.checkpoint_before_reset(at);
                self.disk.set_space(room.map(u64::from));
                let begun = finish(self.log().reset_to(at));
                self.disk.set_space(None);
                if room == Some(0) {
                    assert_eq!(begun.map_err(|error| error.kind), Err(DiskErrorKind::NoSpace));
                    finish(self.log().reset_to(at)).expect("the retry succeeds");
                } else {
                    begun.expect("resets");
                }
                self.apply_reset(at);
                assert_eq!((self.log().start(), self.log().end().0, self.log().segments()), (at, at, 1));
                assert_eq!(self.log().durable_end().0, at);
                self.check_epochs();
            }
            Step::CrashInReset { at, after, again, power_loss: cut } => {
                let at = self.checkpoint_before_reset(at);
                self.pending_reset = Some(at);
                self.disk.stop_after(Some(after.into()));
                drop(run(self.log().reset_to(at)));
                self.disk.stop_after(None);
                if let Some(again) = again {
                    self.log = None;
                    self.disk.stop_after(Some(again.into()));
                    let recovery = self.recovery(false);
                    drop(run(Log::open(self.disk.clone(), dir(), self.config.clone(), recovery)));
                    self.disk.stop_after(None);
                }
                self.restart(cut);
            }
            Step::Kill => self.restart(None),
            Step::PowerLoss { seed } => self.restart(Some(seed)),
            Step::CleanRestart => {
                let log = self.log.take().expect("open");
                self.recovery_point = finish(log.close()).expect("closes");
                self.durable = self.end();
                self.written.clear();
                self.disk.power_loss(0);
                let read = self.disk.bytes_read();
                let (log, found) =
                    finish(Log::open(self.disk.clone(), dir(), self.config.clone(), self.recovery(true)))
                        .unwrap();
                assert!(found.clean, "a cleanly closed log was recovered");
                // A clean start reads only the epochs, two index entries and the end of one segment.
                assert!(self.disk.bytes_read() - read < 12_000);
                self.log = Some(log);
                self.restore_high_watermark();
                assert_eq!(self.read_all().len(), self.stored.len());
                self.check_epochs();
                self.check_producers();
            }
            Step::CrashInRecovery { after, power_loss: cut } => {
                self.log = None;
                self.disk.stop_after(Some(u64::from(after) % 60));
                let open = Log::open(self.disk.clone(), dir(), self.config.clone(), self.recovery(false));
                drop(run(open));
                self.disk.stop_after(None);
                self.restart(cut);
            }
            Step::Read { from, max_bytes, at_least_one } => {
                let end = self.end();
                let from = self.start.plus(i64::from(from) % (end.0 - self.start.0 + 1));
                self.check_read(from, end, usize::from(max_bytes), at_least_one);
            }
            Step::Search { timestamp } => self.check_search(Timestamp(timestamp.into())),
        }
    }

    fn remove(&mut self, busy: bool) {
        let start = self.start;
        let garbage = self.log().has_deletable_segments();
        let Some(removal) = self.log().begin_removal(start) else {
            return assert!(!garbage, "deletable segments were not removed");
        };
        assert!(garbage, "a removal without deletable segments");
        if busy {
            let batches = self.build(&[(2, 300, 7, 1), (1, 2000, 9, 2)]);
            self.append(batches).expect("enough space");
            finish(self.log().roll()).expect("rolls");
            self.step(Step::Sync { free_bytes: None });
        }
        let removed = finish(removal.run()).expect("removes");
        self.log().finish_removal(removed);
        assert_eq!(self.log().start(), start);
        assert_eq!(self.read_all().len(), self.stored.len());
        self.check_epochs();
        self.check_producers();
    }

    fn restart(&mut self, power_loss: Option<u64>) {
        self.log = None;
        if let Some(seed) = power_loss {
            self.disk.power_loss(seed);
            self.lost_power = true;
        }
        self.open(false);
        if power_loss.is_none() {
            // After a kill, continue with the log as recovered.
            return;
        }
        // Open again: nothing needs repair, and no removed data reappears.
        self.log = None;
        self.disk.power_loss(0);
        self.lost_power = true;
        let end = self.end();
        self.open(false);
        assert_eq!(end, self.end(), "a second open changed the log end");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn log_matches_model(config in configs(), settles in any::<bool>(), steps in steps()) {
        let mut model = Model::new(config);
        model.settles = settles;
        for step in steps {
            model.step(step);
        }
        model.restart(Some(0));
        let end = model.end();
        for from in model.start.0..=end.0 {
            model.check_read(Offset(from), end, 1, true);
        }
    }
}

/// The log loses its only batch and so is empty at the reset offset. The model must not mistake that for a
/// completed reset.
#[test]
fn log_emptied_by_power_loss_is_not_mistaken_for_reset() {
    let config = LogConfig { segment_bytes: 400, producers: true, ..LogConfig::default() };
    let mut model = Model::new(config);
    let append = |batches| Step::Append { batches, epoch_up: false };
    model.step(append(vec![(3, 377, 0, 0), (3, 0, 0, 0), (3, 220, 0, 0)]));
    model.step(Step::Sync { free_bytes: None });
    model.step(Step::CrashInAdvanceStart { share: 9, after: 0, power_loss: None });
    assert_eq!((model.start, model.end()), (Offset(9), Offset(9)));
    model.step(append(vec![(1, 0, 0, 0)]));
    model.step(Step::CrashInReset { at: -1, after: 0, again: None, power_loss: Some(2) });
}

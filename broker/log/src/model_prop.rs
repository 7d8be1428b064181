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
#[path = "model_operations_prop.rs"]
mod operations;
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
        self.check_search(Timestamp(found.end.0.0 * 37 % 500));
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

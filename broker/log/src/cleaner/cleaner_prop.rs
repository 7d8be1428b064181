//! Compares a compacted log with a list of all appended batches, under truncations, kills, power losses at
//! every operation and full disks.
//!
//! The properties: remaining records keep their content and offsets. Replaying the log gives the same final
//! values. A tombstone stays until its delete horizon. Below the first dirty offset each key has one record.
//! Producer state and epochs can be rebuilt from the batches alone. Only committed records supersede others,
//! a `read_committed` consumer skips exactly the aborted batches, and the same transactions stay open.

#[path = "cleaner_steps_prop.rs"]
mod generated;

use super::{Cleaned, CleanerError, CleanerParams, DedupeBuffer, Host};
use crate::memory_disk::{MemoryDisk, finish, run};
use crate::transactions_fixture::{aborted_batches, consume, last_stable, marker, transactions};
use crate::{AppendBatch, Log, LogConfig, Recovery, Replacement};
use bytes::Bytes;
use generated::{Clean, RecordSpec, Step, configs, steps};
use model::{LeaderEpoch, Offset, ProducerId, Timestamp};
use proptest::prelude::*;
use records::batch::{BatchBuilder, BatchHeader, Compression, Record, records, split};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

#[derive(Clone, Debug)]
struct Stored {
    header: BatchHeader,
    bytes: Bytes,
}

struct Model {
    disk: MemoryDisk,
    config: LogConfig,
    /// `None` during a restart.
    log: Option<Log<MemoryDisk>>,
    /// All batches that were appended and not truncated, in their original form.
    stored: Vec<Stored>,
    durable: Offset,
    start: Offset,
    recovery: Recovery,
    epoch: LeaderEpoch,
    now: i64,
    /// For each cleaning that was started: its upper offset bound, and the delete horizon that it assigns.
    cleanings: Vec<(Offset, i64)>,
    /// The offset after the last marker on which a cleaning has relied.
    markers_used: Offset,
    /// Whether committed records were truncated, as after an unclean election. The older values that they
    /// replaced are then lost too.
    lossy: bool,
}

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
            durable: Offset::ZERO,
            start: Offset::ZERO,
            recovery: Recovery::default(),
            epoch: LeaderEpoch(0),
            now: 1000,
            cleanings: Vec::new(),
            markers_used: Offset::ZERO,
            lossy: false,
        };
        model.open();
        model
    }

    fn log(&mut self) -> &mut Log<MemoryDisk> {
        self.log.as_mut().expect("open")
    }

    fn open(&mut self) {
        let open = Log::open(self.disk.clone(), dir(), self.config.clone(), self.recovery);
        let (mut log, found) = finish(open).expect("the log opens");
        finish(log.restore_unstable(self.start)).expect("readable");
        assert!(found.end.0 >= self.durable, "durable up to {}, found {found:?}", self.durable);
        assert_eq!(found.start, self.start);
        self.stored.retain(|stored| stored.header.next_offset() <= found.end.0);
        assert_eq!(self.stored.last().map_or(self.start, |last| last.header.next_offset()), found.end.0);
        self.durable = found.end.0;
        self.log = Some(log);
        let left =
            self.disk.paths().into_iter().find(|path| path.contains("cleaned") || path.contains("swap"));
        assert_eq!(left, None, "a temporary file remains");
        self.check();
    }

    fn restart(&mut self, cut: Option<u64>) {
        self.log = None;
        if let Some(seed) = cut {
            self.disk.power_loss(seed);
        }
        self.recovery.killed = cut.is_none();
        self.open();
    }

    /// All batches from the log's start on.
    fn read_all(&mut self) -> Vec<Stored> {
        let mut all: Vec<Stored> = Vec::new();
        let (mut from, end) = (self.start, self.log().end().0);
        while from < end {
            let bytes = finish(self.log().slice(from, end, 500, true).read()).expect("readable");
            if bytes.is_empty() {
                break;
            }
            for bytes in split(bytes) {
                let bytes = bytes.expect("whole batches");
                records::batch::check_crc(&bytes).expect("an intact batch");
                let header = BatchHeader::parse(&bytes).expect("a batch");
                assert!(header.last_offset() >= from, "back to {}", header.base_offset);
                from = header.next_offset();
                all.push(Stored { header, bytes });
            }
        }
        assert_eq!(from, end, "the last batches are missing");
        all
    }

    fn check(&mut self) {
        let left = self.read_all();
        let cleaned = self.cleanings.iter().map(|(to, _)| *to).max().unwrap_or_default();
        let mut originals = self.stored.iter().skip_while(|stored| stored.header.last_offset() < self.start);
        let (mut kept, aborted) = (Vec::new(), self.check_transactions());
        for Stored { header, bytes } in &left {
            let original =
                originals.by_ref().find(|original| original.header.base_offset == header.base_offset);
            let original = original.expect("a batch that was written");
            let known = |header: &BatchHeader| {
                (header.last_offset(), header.leader_epoch, header.producer_id, header.last_sequence())
            };
            assert_eq!(known(header), known(&original.header));
            if header.base_offset >= cleaned {
                assert_eq!(bytes, &original.bytes, "a batch outside the cleaned range changed");
            }
            let written = records_of(&original.bytes);
            for record in records_of(bytes) {
                assert!(written.contains(&record), "never written: {record:?}");
                // Ignore records below the log start offset that share a batch with later ones.
                let is_live = !header.is_control() && !aborted.contains(&header.base_offset);
                kept.extend((record.offset >= self.start && is_live).then_some(record));
            }
        }
        let untouched = |stored: &&Stored| stored.header.base_offset >= cleaned.max(self.start);
        let there = left.iter().filter(untouched).count();
        assert_eq!(
            there,
            self.stored.iter().filter(untouched).count(),
            "a batch outside the cleaned range is missing"
        );
        self.check_keys(&kept, &aborted);
        self.check_epochs_and_producers(left.first().map(|first| &first.header));
    }

    /// Checks what a `read_committed` consumer gets. Returns the base offsets of the aborted batches.
    fn check_transactions(&self) -> BTreeSet<Offset> {
        let log = self.log.as_ref().expect("open");
        let all = transactions(self.stored.iter().map(|stored| &stored.bytes));
        let aborted = aborted_batches(&all);
        for (offset, is_skipped) in consume(log, 1000) {
            assert_eq!(is_skipped, aborted.contains(&offset), "the batch at {offset}");
            assert!(
                !is_skipped || offset >= log.clean_to() || offset < self.start || self.lossy,
                "{offset} is aborted and clean"
            );
        }
        let (end, found) = (log.end().0, log.last_stable_offset(log.end().0));
        let expected = last_stable(&all, end);
        // The log may forget the deleted batches of a transaction.
        let may_forget = expected < self.start || self.lossy;
        assert!(
            found == expected || (may_forget && found > expected),
            "stable below {found}, not {expected}"
        );
        aborted
    }

    /// Checks the remaining committed records of each key.
    fn check_keys(&mut self, kept: &[Record], aborted: &BTreeSet<Offset>) {
        let clean_to = self.log().clean_to();
        let mut last = BTreeMap::new();
        let is_live =
            |stored: &&Stored| !stored.header.is_control() && !aborted.contains(&stored.header.base_offset);
        for record in self.stored.iter().filter(is_live).flat_map(|stored| records_of(&stored.bytes)) {
            if let Some(key) = record.key.clone().filter(|_| record.offset >= self.start) {
                last.insert(key, record);
            }
        }
        for (key, last) in last {
            let of_key: Vec<&Record> =
                kept.iter().filter(|record| record.key.as_ref() == Some(&key)).collect();
            if of_key.last() != Some(&&last) && !self.lossy {
                assert_eq!(last.value, None, "the last record of {key:?} is missing");
                let may_expire = |(to, horizon): &(Offset, i64)| last.offset < *to && *horizon <= self.now;
                assert!(
                    self.cleanings.iter().any(may_expire),
                    "a tombstone was removed before its delete horizon: {last:?}"
                );
                assert_eq!(of_key, [] as [&Record; 0], "deleted key {key:?} reappeared");
            }
            let below = of_key.iter().filter(|record| record.offset < clean_to).count();
            assert!(below <= 1, "{below} records of {key:?} below {clean_to}, which is clean");
        }
        let lost = kept.iter().find(|record| record.key.is_none() && record.offset < clean_to);
        assert_eq!(lost, None, "a record without a key is in the clean range");
    }

    /// Checks the epochs and producer state. `left` is the first remaining batch.
    fn check_epochs_and_producers(&mut self, left: Option<&BatchHeader>) {
        let first = self.stored.iter().find(|stored| stored.header.last_offset() >= self.start);
        let first = first.map_or(self.start, |first| first.header.base_offset);
        let mut epochs = Vec::new();
        let mut producers = BTreeMap::new();
        for Stored { header, .. } in self.stored.iter().filter(|stored| stored.header.base_offset >= first) {
            if epochs.last().is_none_or(|(epoch, _)| *epoch < header.leader_epoch) {
                epochs.push((header.leader_epoch, header.base_offset.max(self.start)));
            }
            if header.has_producer_id() && !header.is_control() {
                producers.insert(header.producer_id, (header.last_sequence(), header.last_offset()));
            }
        }
        let log = self.log.as_ref().expect("open");
        let found = log.epochs().iter().filter(|entry| entry.start < log.end().0);
        let mut found: Vec<_> = found.map(|entry| (entry.epoch, entry.start)).collect();
        // After the log start has advanced, the first remaining batch determines the first epoch.
        let lost = epochs
            .iter()
            .take_while(|(epoch, _)| found.first().is_some_and(|first| first.0 > *epoch))
            .count();
        epochs.drain(..lost);
        if let (Some((epoch, start)), Some((_, expected))) = (found.first_mut(), epochs.first()) {
            assert!(
                left.is_none_or(
                    |left| *epoch <= left.leader_epoch && *start <= left.base_offset.max(self.start)
                )
            );
            *start = *expected;
        }
        assert_eq!(found, epochs, "epochs");
        for (id, last) in producers.into_iter().filter(|_| !self.lossy) {
            let found = log.producers().get(id).map(|found| (found.last_sequence(), found.last_offset()));
            assert_eq!(found, Some(last), "producer {id:?}");
        }
    }

    /// Producer -1 is none, and 0 and 1 are idempotent. The others select one of the transactional producers
    /// 2 and 3, and what it writes: 2 to 5 are records, 6 to 8 commit markers, 9 to 11 abort markers.
    fn append(&mut self, batches: &[(Vec<RecordSpec>, i8)], compression: Compression) {
        for (drawn, producer) in batches {
            let base = self.log().end().0;
            let mut builder = BatchBuilder::new(base, self.epoch).compression(compression);
            let id = i64::from(*producer).min(2 + i64::from(*producer) % 2);
            if *producer >= 0 {
                builder = builder.producer(ProducerId(id), 0, base.0 as i32);
            }
            if *producer >= 2 {
                builder = builder.transactional();
            }
            for (index, (key, value)) in drawn.iter().enumerate() {
                let key = key.map(|key| vec![key; 3]);
                let value = value.map(|len| vec![b'a' + index as u8; len.into()]);
                builder.push(Timestamp(base.0 * 3 % 100), key.as_deref(), value.as_deref());
            }
            let bytes = if *producer >= 6 {
                marker(base, self.epoch, (id, 0), *producer < 9)
            } else {
                builder.build()
            };
            let header = BatchHeader::parse(&bytes).expect("just built");
            finish(self.log().append(&[AppendBatch::whole(header, bytes.clone())])).expect("enough space");
            self.stored.push(Stored { header, bytes });
        }
    }

    fn sync(&mut self) {
        if let Some(ticket) = self.log().begin_sync() {
            let done = finish(ticket.run(&self.disk.clone())).expect("syncs");
            self.durable = self.log().finish_sync(done).0;
        }
    }

    /// Cleans as far as the offset map allows. Returns `None` if nothing was dirty or the disk blocked.
    fn clean(
        &mut self,
        clean: Clean,
        disturb: impl FnMut(&mut Model) + Send,
    ) -> Option<Result<Cleaned, CleanerError>> {
        let span = self.durable.0 - self.start.0;
        let committed = self.start.plus(span * i64::from(clean.committed) / 255);
        let up_to = self.log().dirty(committed)?.up_to();
        assert!(up_to <= committed && up_to <= self.log().active_base());
        let all = transactions(self.stored.iter().map(|stored| &stored.bytes));
        let used = all.iter().filter(|of| of.batches[0] < up_to).filter_map(|of| Some(of.end?.0.plus(1)));
        self.markers_used = used.fold(self.markers_used, Offset::max);
        let retention = i64::from(clean.delete_retention_ms);
        self.cleanings.push((up_to, self.now + retention));
        let cleaning = self.log().begin_cleaning(up_to).expect("it is dirty");
        let params = CleanerParams {
            now: Timestamp(self.now),
            delete_retention_ms: retention,
            memory: DedupeBuffer { bytes: u64::from(clean.keys) * 27, load: 0.9 },
            secret: 5,
        };
        let from = self.log().clean_to();
        let mut host = TestHost { model: self, busy: clean.busy, disturb };
        let cleaned = run(cleaning.run(params, &mut host))?;
        let to = cleaned.as_ref().ok().map(|cleaned| cleaned.to);
        assert!(to.is_none_or(|to| to > from && to <= up_to), "the cleaning made no progress");
        self.log().end_cleaning(to);
        Some(cleaned)
    }

    fn truncate(&mut self, back: u8) {
        let to = Offset((self.log().end().0.0 - i64::from(back)).max(self.start.0));
        self.recovery.recovery_point = self.recovery.recovery_point.min(to);
        self.recovery.clean_to = Offset::ZERO;
        self.lossy |= to < self.markers_used || self.cleanings.iter().any(|(cleaned, _)| to < *cleaned);
        let end = finish(self.log().truncate(to)).expect("truncates").0;
        // Truncation also removes a gap that compaction left there, so the log ends with its last batch.
        assert!(end <= to);
        self.stored.retain(|stored| stored.header.next_offset() <= end);
        self.recovery.recovery_point = self.recovery.recovery_point.min(end);
        self.durable = self.durable.min(end);
        self.start = self.start.min(end);
        self.recovery.log_start = self.recovery.log_start.min(end);
        self.epoch = self.epoch.next();
    }

    fn advance_start(&mut self, share: u8) {
        let span = self.durable.0 - self.start.0;
        let start = self.start.plus(i64::from(share) % (span + 1));
        (self.start, self.recovery.log_start) = (start, start);
        finish(self.log().advance_start(start)).expect("trims");
    }

    fn step(&mut self, step: Step) {
        match step {
            Step::Append { batches, compression, epoch_up } => {
                if epoch_up {
                    self.epoch = self.epoch.next();
                }
                self.append(&batches, compression);
            }
            Step::Sync => self.sync(),
            Step::Roll => finish(self.log().roll()).expect("rolls"),
            Step::Checkpoint => {
                self.recovery.recovery_point = self.log().recovery_point();
                self.recovery.clean_to = self.log().clean_to();
            }
            Step::Wait { ms } => self.now += i64::from(ms),
            Step::Clean(clean) => {
                if let Some(cleaned) = self.clean(clean, |_| {}) {
                    cleaned.expect("cleans");
                }
            }
            Step::CrashInClean { clean, after, power_loss: cut } => {
                self.disk.stop_after(Some(after.into()));
                let clean = Clean { busy: false, ..clean };
                self.clean(clean, |_| {});
                self.disk.stop_after(None);
                self.restart(cut);
            }
            Step::CleanOnFullDisk { clean, free_bytes: span } => {
                self.disk.set_space(Some(span.into()));
                let cleaned = self.clean(Clean { busy: false, ..clean }, |_| {});
                self.disk.set_space(None);
                assert!(matches!(cleaned, None | Some(Ok(_) | Err(CleanerError::Full(_)))), "{cleaned:?}");
                let left = self.disk.paths().into_iter().find(|path| path.contains("cleaned"));
                assert_eq!(left, None, "a temporary file remains on a full disk");
            }
            Step::Truncate { back } => self.truncate(back),
            Step::TruncateInClean { clean, by, at } => {
                let mut moves = 0_u32;
                let disturb = |model: &mut Model| {
                    moves += 1;
                    match by {
                        Ok(back) if moves == u32::from(at) => model.truncate(back),
                        Err(share) if moves == u32::from(at) => model.advance_start(share),
                        _ => {}
                    }
                };
                let cleaned = self.clean(Clean { busy: false, ..clean }, disturb);
                assert!(matches!(cleaned, None | Some(Ok(_) | Err(CleanerError::Over))), "{cleaned:?}");
            }
            Step::AdvanceStart { share } => self.advance_start(share),
            Step::Restart { power_loss: cut, delete_derived_files: told } => {
                self.log = None;
                let files = self.disk.paths();
                let derived = |path: &&String| {
                    [".snapshot", ".txnindex", "epoch-checkpoint"].iter().any(|end| path.ends_with(end))
                };
                for path in files.iter().filter(derived).filter(|_| told) {
                    self.disk.delete(path);
                }
                self.restart(cut);
            }
            Step::RestartWithoutSnapshots { latest } => {
                self.log = None;
                let snapshots = self.disk.paths().into_iter().filter(|path| path.ends_with(".snapshot"));
                snapshots.rev().take(latest.into()).for_each(|path| self.disk.delete(path));
                self.restart(None);
            }
            Step::CleanRepeatedly => {
                for _ in 0..3 {
                    self.append(&[(vec![(Some(0), Some(1))], -1)], Compression::None);
                    let clean = Clean { committed: 255, delete_retention_ms: 0, keys: 100, busy: false };
                    for step in [Step::Roll, Step::Sync, Step::Wait { ms: 40 }, Step::Clean(clean)] {
                        self.step(step);
                    }
                }
            }
            Step::CrashInRecovery { after, power_loss: cut } => {
                self.log = None;
                self.disk.stop_after(Some(after.into()));
                drop(run(Log::open(self.disk.clone(), dir(), self.config.clone(), self.recovery)));
                self.disk.stop_after(None);
                self.restart(cut);
            }
        }
        self.check();
    }
}

fn records_of(batch: &Bytes) -> Vec<Record> {
    records(batch).map(|record| record.expect("a record")).collect()
}

/// A `Host` that swaps segments and uses the log concurrently.
struct TestHost<'a, F> {
    model: &'a mut Model,
    busy: bool,
    disturb: F,
}

impl<F: FnMut(&mut Model) + Send> Host<MemoryDisk> for TestHost<'_, F> {
    async fn moved(&mut self, _: u64) -> bool {
        (self.disturb)(self.model);
        true
    }

    async fn replace(&mut self, replacement: Replacement<MemoryDisk>) -> Result<(), CleanerError> {
        let (start, end) = (self.model.start, self.model.log().end().0);
        // A swap can invalidate this slice only if it starts in a sealed segment.
        let planned = self.model.log().slice(start, end, 5000, true);
        let sealed = start < self.model.log().active_base();
        let Some(swap) = self.model.log().begin_swap(replacement) else { return Err(CleanerError::Over) };
        if !self.busy {
            let swapped = swap.run().await.map_err(CleanerError::Failed)?;
            self.model.log().finish_swap(swapped);
            return Ok(());
        }
        let mut running = pin!(swap.run());
        let swapped = loop {
            self.model.disk.stop_after(Some(1));
            let polled = running.as_mut().poll(&mut Context::from_waker(Waker::noop()));
            self.model.disk.stop_after(None);
            match polled {
                Poll::Ready(swapped) => break swapped.expect("swaps"),
                Poll::Pending => self.model.check(),
            }
            self.model.append(&[(vec![(Some(1), Some(9))], 1)], Compression::None);
            finish(self.model.log().roll()).expect("rolls");
            self.model.sync();
        };
        let read = finish(planned.read());
        assert!(read == Err(crate::ReadError::Replaced) || (read.is_ok() && !sealed), "{read:?}");
        let later = self.model.log().slice(start, end, 5000, true);
        self.model.log().finish_swap(swapped);
        finish(later.read()).expect("a slice planned during the swap is readable");
        Ok(())
    }
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn compacted_log_matches_model(config in configs(), steps in steps()) {
        let mut model = Model::new(config);
        for step in steps {
            model.step(step);
        }
        model.restart(Some(0));
        model.restart(Some(0));
    }
}

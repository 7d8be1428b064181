//! Applies each generated step to the log and to the model.

use super::*;

impl Model {
    pub(super) fn step(&mut self, step: Step) {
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
            Step::PrepareSnapshot { free_bytes } => {
                self.disk.set_space(free_bytes.map(u64::from));
                let high_watermark = self.high_watermark;
                let prepared = finish(self.log().prepare_snapshot(high_watermark));
                assert!(matches!(prepared, Ok(()) | Err(AppendError::NoSpace(_))), "{prepared:?}");
                self.disk.set_space(None);
            }
            Step::Snapshot => {
                self.step(Step::PrepareSnapshot { free_bytes: None });
                self.step(Step::Sync { free_bytes: None });
                self.step(Step::Checkpoint);
            }
            Step::CrashInSnapshot { after, power_loss: cut } => {
                self.disk.stop_after(Some(after.into()));
                let log = self.log();
                drop(run(async {
                    log.prepare_snapshot(Offset::ZERO).await.expect("enough space");
                    log.sync_now().await
                }));
                self.disk.stop_after(None);
                self.restart(cut);
            }
            Step::CrashInTruncation { back, after, power_loss: cut } => {
                let to = Offset((self.end().0 - i64::from(back)).max(self.start.0));
                let end = finish(self.log().end_after_truncation(to));
                if end < self.start {
                    return;
                }
                (self.recovery_point, self.durable) = (self.recovery_point.min(end), self.durable.min(end));
                self.high_watermark = self.high_watermark.min(end);
                self.disk.stop_after(Some(after.into()));
                drop(run(self.log().truncate(to)));
                self.disk.stop_after(None);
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
}

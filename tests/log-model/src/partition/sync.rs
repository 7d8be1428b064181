//! Fsyncs, writes of the buffer, producer snapshots and checkpoints.

use super::*;
use log::SyncTicket;

impl Partition {
    pub(crate) fn is_syncing(&self) -> bool {
        self.tasks.sync.is_some()
    }

    pub(crate) fn begin_sync(&mut self) -> Option<SyncTicket<MemoryDisk>> {
        if !self.is_syncing() {
            self.log.prepare_journal(|| self.env.unique());
        }
        self.log.begin_sync().inspect(|_| self.tasks.sync_end = self.expected.end)
    }

    pub(crate) fn sync(&mut self, steps: Steps) -> Outcome<bool> {
        if let Some(ticket) = self.begin_sync() {
            ensure!(!self.is_syncing(), "two sync tickets are outstanding");
            let disk = self.env.disk.clone();
            self.tasks.sync = Some(Box::pin(async move { ticket.run(&disk).await }));
        }
        ensure!(self.is_syncing() || self.expected.recovery_point == self.expected.end, "no sync begins");
        self.resume_sync(steps)
    }

    /// Fsyncs all appends, also those after an outstanding ticket.
    pub(super) fn sync_all(&mut self) -> Outcome<bool> {
        self.resume_sync(Steps::All)?;
        let has_synced = self.sync(Steps::All)?;
        ensure!(self.env.is_full() || self.begin_sync().is_none(), "the log needs another fsync");
        Ok(has_synced)
    }

    pub(super) fn resume_sync(&mut self, steps: Steps) -> Outcome<bool> {
        let Some(result) = self.env.resume(&mut self.tasks.sync, steps)? else { return Ok(false) };
        let result = result.inspect_err(|error| self.log.fail_sync(error));
        let done = self.changed(result)?;
        self.finish_sync(done).map(|()| true)
    }

    pub(crate) fn finish_sync(&mut self, done: SyncDone) -> Outcome {
        let Expected { durable, recovery_point, .. } = &mut self.expected;
        match done.no_space() {
            None => {
                (*durable, *recovery_point) =
                    (self.tasks.sync_end.max(*durable), self.tasks.sync_end.max(*recovery_point))
            }
            Some(error) => {
                ensure!(self.env.uses_journal(), "an fsync without buffered batches fails: {error}")
            }
        }
        ensure_eq!(self.log.finish_sync(done).0, *durable, "the durable end after an fsync");
        ensure!(
            self.log.needed_journal_file().is_none() || recovery_point < durable,
            "an fsynced log pins the journal"
        );
        Ok(())
    }

    pub(crate) fn close_file(&mut self) -> Outcome<bool> {
        self.tasks.read = None;
        let is_closed = self.log.close_file();
        ensure!(
            !is_closed || self.expected.recovery_point == self.expected.end,
            "a file is closed before its fsync"
        );
        let is_idle = self.env.setup.partitions == 1
            && !self.env.uses_journal()
            && !self.is_syncing()
            && self.tasks.removal.is_none()
            && self.tasks.cleaning.is_none();
        if is_closed && is_idle && !self.log.has_open_sealed_segment() {
            ensure_eq!(self.env.disk.open_files(), 0, "the open files of an idle log");
        }
        Ok(is_closed)
    }

    pub(crate) fn write_buffer(&mut self, writes_back: bool, steps: Steps) -> Outcome<bool> {
        if let Some((write, ticket)) = self.log.begin_write(writes_back) {
            let disk = self.env.disk.clone();
            let task = Box::pin(async move { (ticket, disk.write_many(vec![write]).await.remove(0)) });
            ensure!(self.tasks.write.replace(task).is_none(), "two write tickets are outstanding");
        }
        self.resume_write(steps)
    }

    pub(super) fn resume_write(&mut self, steps: Steps) -> Outcome<bool> {
        let Some((ticket, result)) = self.env.resume(&mut self.tasks.write, steps)? else { return Ok(false) };
        let result = self.log.finish_write(ticket, result);
        self.had_space(result)
    }

    /// Prepares a snapshot. With `steps`, also stores it and checkpoints the recovery point.
    pub(crate) fn snapshot(&mut self, steps: Option<Steps>) -> Outcome<bool> {
        let high_watermark = self.env.checkpointed(Checkpoint::HighWatermark, self.expected.index);
        let is_needed = self.log.bytes_after_snapshot() > 0;
        let result = self.env.run(self.log.prepare_snapshot(high_watermark))?;
        self.tasks.has_snapshot |= self.had_space(result)?;
        let Some(steps) = steps else { return Ok(false) };
        self.sync(steps)?;
        self.env.set_checkpoint(Checkpoint::RecoveryPoint, self.expected.index, self.log.recovery_point())?;
        Ok(is_needed && self.env.disk.content(self.path(self.expected.end, "snapshot")).is_some())
    }

    pub(crate) fn commit(&mut self, at: Position) -> Outcome<bool> {
        let before = self.expected.high_watermark;
        self.expected.high_watermark = self.expected.offset(at).min(self.expected.durable).max(before);
        self.log.forget_unstable(self.expected.high_watermark);
        Ok(self.expected.high_watermark > before)
    }

    pub(crate) fn checkpoint(&mut self) -> Outcome<bool> {
        let (index, operations) = (self.expected.index, self.env.disk.operations());
        self.env.write_checkpoint(Checkpoint::RecoveryPoint, index, self.log.recovery_point())?;
        self.env.write_checkpoint(Checkpoint::CleanTo, index, self.log.clean_to())?;
        self.env.write_checkpoint(Checkpoint::HighWatermark, index, self.expected.high_watermark)?;
        Ok(self.env.disk.operations() > operations)
    }
}

//! The shutdown of a shard.

use super::Shard;
use protocol::ErrorCode;
use runtime::Runtime;

impl<R: Runtime> Shard<R> {
    /// Fsyncs and closes every log. Returns whether the clean-shutdown file may be written, which it may not
    /// if any log was never opened and recovered.
    pub(super) async fn stop(&mut self) -> bool {
        self.moving.stop_waiting();
        // Fsync all appends first, so that their requests get responses.
        self.finish_io().await;
        // Number of logs that the next start must recover.
        let mut unclean = self.open_queue.fail_queued(ErrorCode::NotLeaderOrFollower);
        // A log that cannot be closed gives up its journal files, so it must not need the journal by then.
        for (key, _) in self.partitions.iter().filter(|(_, it)| it.log.needed_journal_file().is_some()) {
            self.scheduler.sync_now(*key);
        }
        self.finish_io().await;
        // A log still needs its journal files if the disk had no space for its buffer.
        for partition in self.partitions.values_mut().filter(|it| it.log.needed_journal_file().is_some()) {
            partition.log.attached().keep_journal_files();
        }
        self.stop_cleaning().await;
        self.complete_removals();
        self.high_watermarks.report(&mut self.partitions, &self.dir.checkpoints, self.rt.now());
        unclean += self.corrupt.keys().filter(|key| !self.partitions.contains_key(*key)).count();
        unclean += self.close_logs().await;
        unclean == 0 && !self.dir.failure.has_failed()
    }

    /// Completes the operations, the requested fsyncs and the running I/O, apart from compactions.
    async fn finish_io(&mut self) {
        // Each log gets one more attempt, or a full disk could keep this loop running.
        let now = self.rt.now();
        loop {
            self.advance_operations(false, now);
            let has_tasks = self.open_queue.in_progress() || self.log_starts.is_running();
            if self.operations.is_empty() && self.scheduler.is_idle() && !has_tasks {
                return;
            }
            self.apply_next_outcome().await;
        }
    }
}

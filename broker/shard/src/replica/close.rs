//! Closes a shard's logs at shutdown, several at a time because each waits for the disk.

use crate::Shard;
use crate::partition::Partition;
use log::PartitionName;
use model::{DurableEnd, Offset, PartitionKey};
use runtime::{DiskError, Event, OfflineReason, Runtime};
use std::collections::VecDeque;
use storage::checkpoints::LogOffsets;
use storage::fd_permits::LOGS_PER_SHARD_MAX;
use tracing::{error, warn};

/// A log that a task is closing.
struct Closing<R: Runtime> {
    key: PartitionKey,
    name: PartitionName,
    log_start: Offset,
    /// Returns the log's recovery point.
    task: R::Task<Result<Offset, DiskError>>,
}

impl<R: Runtime> Shard<R> {
    /// Fsyncs and closes every log. Returns how many the next start must recover. After a log directory
    /// failure it recovers all of them.
    pub(crate) async fn close_logs(&mut self) -> usize {
        let mut open = std::mem::take(&mut self.partitions).into_iter();
        let mut in_progress: VecDeque<Closing<R>> = VecDeque::with_capacity(LOGS_PER_SHARD_MAX);
        let mut unclean = 0;
        loop {
            while in_progress.len() < LOGS_PER_SHARD_MAX
                && !self.dir.failure.has_failed()
                && let Some((key, partition)) = open.next()
            {
                // Count a log with a missing prefix as unclean. After a clean shutdown the next start would
                // treat the suspicion as certain.
                let before_loss = partition.start_before_loss();
                unclean += usize::from(before_loss.is_some());
                let Partition { name, log, .. } = *partition;
                let log_start = before_loss.unwrap_or(log.log_start());
                let permits = self.dir.fd_permits.clone();
                let task = self.rt.spawn("closing", async move {
                    let _permit = permits.open_or_close().await;
                    log.into_log().close().await
                });
                in_progress.push_back(Closing { key, name, log_start, task });
            }
            let Some(Closing { key, name, log_start, task }) = in_progress.pop_front() else {
                return unclean;
            };
            match task.await.expect("closing tasks are never aborted") {
                Ok(recovery_point) => {
                    self.rt.report(Event::Synced { partition: key, end: DurableEnd(recovery_point) });
                    self.dir.checkpoints.record_closed(LogOffsets { name, recovery_point, log_start }).await;
                }
                Err(error) if error.is_shortage() => {
                    warn!(partition = %key, %error, "cannot close a log: {}; the next start will recover it", error.shortage());
                    unclean += 1;
                }
                Err(error) => {
                    error!(partition = %key, %error, "a log can't be closed");
                    self.fail_dir(OfflineReason::SyncFailed);
                }
            }
        }
    }
}

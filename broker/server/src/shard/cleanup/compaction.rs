//! The shard's part of log compaction. The log cleaner runs the job in its own task, and sends the shard a
//! request for every change to the log itself.
//!
//! ```text
//! Dirty ─▶ the logs that may need compaction
//! Clean ─▶ a job for the cleaner task ──▶ Swap      readers switch to the new segments
//!                                     ──▶ Swapped   their files are in place
//!                                     ──▶ Finished
//! ```
//!
//! No file of the log is removed until the job has finished. While files are being swapped, the log is
//! neither truncated nor closed. All other operations continue.

use super::log_cleaner::{Pace, Rate};
use super::messages::{CleaningWork, DirtyLog};
use crate::shard::Shard;
use crate::storage::dir_failure::Fences;
use log::cleaner::{Cleaned, Host, How, Memory, Skipped, Unclean, When};
use log::{Replacement, Swap, Swapped};
use model::config::{CleanerSettings, TopicConfig};
use model::{Offset, PartitionKey, Timestamp};
use runtime::{Disk, Event, Fence, Runtime};
use std::sync::Arc;
use tokio::sync::{SetOnce, mpsc, oneshot};
use tracing::{error, warn};

/// A request from a compaction job to the shard.
pub(crate) enum Asked<D: Disk> {
    /// Replace segments. The reply is `None` if the log has changed.
    Swap(Replacement<D>, oneshot::Sender<Option<Swap<D>>>),
    /// The new segment files are in place.
    Swapped(Swapped),
    /// The job has ended.
    Over(Result<Cleaned, Unclean>),
}

/// The shard's running compaction, if any.
pub(crate) struct Cleaning<D: Disk> {
    of: Option<Of>,
    asking: mpsc::Sender<Asked<D>>,
    asked: mpsc::Receiver<Asked<D>>,
}

struct Of {
    partition: PartitionKey,
    /// Whether files are being swapped.
    swapping: bool,
    /// Set to cancel the job.
    left: Arc<SetOnce<()>>,
}

impl<D: Disk> Cleaning<D> {
    pub(crate) fn new() -> Cleaning<D> {
        // Space for one request and the final `Finished`.
        let (asking, asked) = mpsc::channel(2);
        Cleaning { of: None, asking, asked }
    }

    /// Whether a compaction is running.
    pub(crate) fn under_way(&self) -> bool {
        self.of.is_some()
    }

    /// Whether files of `partition` are being read or written.
    pub(crate) fn covers(&self, partition: PartitionKey) -> bool {
        self.of.as_ref().is_some_and(|of| of.partition == partition)
    }

    /// Whether files of `partition` are being swapped.
    pub(crate) fn swaps(&self, partition: PartitionKey) -> bool {
        self.of.as_ref().is_some_and(|of| of.partition == partition && of.swapping)
    }

    /// Waits for the job's next request. Cancel-safe.
    pub(crate) async fn asks(&mut self) -> Asked<D> {
        self.asked.recv().await.expect("self has a sender")
    }

    /// Cancels the compaction of `partition`, which is being removed.
    pub(crate) fn leave(&self, partition: PartitionKey) {
        if let Some(of) = self.of.as_ref().filter(|of| of.partition == partition) {
            let _ = of.left.set(());
        }
    }
}

impl<R: Runtime> Shard<R> {
    /// The logs that may need compaction, according to in-memory state.
    pub(crate) fn dirty(&self) -> Vec<DirtyLog> {
        let now = Timestamp(self.rt.wall_ms());
        let mut found = Vec::new();
        for (key, partition) in
            self.partitions.iter().filter(|(_, partition)| partition.config.cleanup.compact)
        {
            let when = when(&partition.config);
            let dirty = partition.log.dirty(partition.high_watermark());
            if let Some(dirty) = dirty.filter(|dirty| dirty.may_be_due(&when)) {
                let (ratio, up_to) = (dirty.ratio(), dirty.up_to());
                let judge = Box::pin(dirty.judge(when, now));
                found.push(DirtyLog { partition: *key, ratio, up_to, when, judge });
            }
        }
        found
    }

    /// Returns a compaction job for the caller to run. `None` if the log was removed or has changed.
    pub(crate) fn clean(
        &mut self,
        key: PartitionKey,
        up_to: Offset,
        settings: CleanerSettings,
        rate: Rate,
    ) -> Option<CleaningWork> {
        if self.fences.is_fenced() || self.cleaning.under_way() {
            return None;
        }
        let now = self.today();
        let partition = self.partitions.get_mut(&key)?;
        let cleaning = partition.log.begin_cleaning(up_to)?;
        let how = How {
            now,
            delete_retention_ms: signed(partition.config.delete_retention_ms),
            memory: Memory { bytes: settings.memory_bytes, load: settings.memory_load },
            secret: self.rt.draw(),
        };
        let left = Arc::new(SetOnce::new());
        let pace = Pace::new(self.rt.clone(), rate, left.clone());
        let (fences, shard) = (self.fences.clone(), self.cleaning.asking.clone());
        let mut hands = Hands { partition: key, pace, fences, shard };
        self.cleaning.of = Some(Of { partition: key, swapping: false, left });
        Some(Box::pin(async move {
            let cleaned = cleaning.run(how, &mut hands).await;
            hands.ask(Asked::Over(cleaned.clone())).await;
            cleaned
        }))
    }

    /// Handles a request from the compaction job.
    pub(crate) fn asked(&mut self, asked: Asked<R::Disk>) {
        let of = self.cleaning.of.as_mut().expect("what asks is under way");
        let key = of.partition;
        // The partition may have been removed meanwhile.
        let partition = self.partitions.get_mut(&key).filter(|_| !self.fences.is_fenced());
        match asked {
            Asked::Swap(replacement, reply) => {
                let swap = partition.and_then(|partition| partition.log.begin_swap(replacement));
                of.swapping = swap.is_some();
                // The cleaner ends only with the process.
                let _ = reply.send(swap);
            }
            Asked::Swapped(swapped) => {
                of.swapping = false;
                if let Some(partition) = partition {
                    partition.log.finish_swap(swapped);
                }
            }
            Asked::Over(cleaned) => {
                self.cleaning.of = None;
                if let Err(Unclean::Failed(error)) = &cleaned {
                    error!(partition = %key, %error, "a log can't be cleaned");
                    return self.fence(Fence::WriteFailed);
                }
                if partition.is_some() {
                    self.over(key, cleaned.ok().map(|cleaned| cleaned.to));
                }
            }
        }
    }

    /// Finishes a compaction. `to` is the offset up to which the log is clean; `None` if the job failed.
    fn over(&mut self, key: PartitionKey, to: Option<Offset>) {
        let partition = self.partitions.get_mut(&key).expect("looked at by the caller");
        partition.log.end_cleaning(to);
        if to.is_some() {
            // This is lower than `to` if the log was truncated meanwhile.
            let to = partition.log.clean_to();
            self.checkpoints.note_cleaned(partition.name.clone(), to);
            // Later reads must see the compacted log.
            self.tail.forget_below(key, to);
            self.rt.observe(Event::Cleaned { partition: key, to });
        }
        if partition.log.has_garbage() {
            // Delete the files that the compaction had to keep.
            self.trims.sweep(key, partition.log.first_needed(), self.rt.now());
        }
    }

    /// Cancels the compaction, and waits until any file swap in progress has finished.
    pub(crate) async fn stop_cleaning(&mut self) {
        let Some(key) = self.cleaning.of.as_ref().map(|of| of.partition) else { return };
        if let Some(partition) = self.partitions.get_mut(&key) {
            partition.log.end_cleaning(None);
        }
        while self.cleaning.swaps(key) {
            let asked = self.cleaning.asks().await;
            self.asked(asked);
        }
    }
}

/// The compaction thresholds from a topic's config.
fn when(config: &TopicConfig) -> When {
    When {
        ratio_min: config.min_cleanable_dirty_ratio,
        lag_ms_min: signed(config.min_compaction_lag_ms),
        lag_ms_max: signed(config.max_compaction_lag_ms),
    }
}

fn signed(ms: u64) -> i64 {
    i64::try_from(ms).unwrap_or(i64::MAX)
}

/// The services that a compaction job gets from the broker.
struct Hands<R: Runtime> {
    partition: PartitionKey,
    pace: Pace<R>,
    fences: Fences,
    shard: mpsc::Sender<Asked<R::Disk>>,
}

impl<R: Runtime> Hands<R> {
    async fn ask(&self, asked: Asked<R::Disk>) {
        // A stopped shard has closed its logs and needs no more requests.
        let _ = self.shard.send(asked).await;
    }
}

impl<R: Runtime> Host<R::Disk> for Hands<R> {
    async fn moved(&mut self, bytes: u64) -> bool {
        self.pace.moved(bytes).await;
        !self.pace.left.initialized() && !self.fences.is_fenced()
    }

    fn skipped(&mut self, Skipped { offset, error }: Skipped) {
        let reason =
            error.map_or("an earlier release could not read its framing".into(), |error| error.to_string());
        warn!(partition = %self.partition, %offset, reason, "cannot compact a batch; keeping all later tombstones");
    }

    async fn replace(&mut self, replacement: Replacement<R::Disk>) -> Result<(), Unclean> {
        let (reply, answer) = oneshot::channel();
        self.ask(Asked::Swap(replacement, reply)).await;
        let swap = answer.await.ok().flatten().ok_or(Unclean::Over)?;
        let swapped = swap.run().await.map_err(Unclean::Failed)?;
        self.ask(Asked::Swapped(swapped)).await;
        Ok(())
    }
}

//! The log of this shard that is being compacted, if it is one of this shard's turn: the broker's `cleaner` does it in its own
//! task, and asks here for whatever touches the log itself.
//!
//! ```text
//! Dirty ─▶ what there is to clean
//! Clean ─▶ the work, to be awaited elsewhere ──▶ Swap     new segments: readers go to them from now on
//!                                            ──▶ Swapped  their files are in place
//!                                            ──▶ Over
//! ```
//!
//! Until it is over no file of the log is removed; while files are being swapped it is neither cut nor closed. Everything else goes on.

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

/// What a cleaning asks for.
pub(crate) enum Asked<D: Disk> {
    /// To put segments in the place of others. `None`: the log is not what it was.
    Swap(Replacement<D>, oneshot::Sender<Option<Swap<D>>>),
    /// To take note that their files are there.
    Swapped(Swapped),
    /// To go on without it.
    Over(Result<Cleaned, Unclean>),
}

/// The cleaning that is under way, at most one.
pub(crate) struct Cleaning<D: Disk> {
    of: Option<Of>,
    asking: mpsc::Sender<Asked<D>>,
    asked: mpsc::Receiver<Asked<D>>,
}

struct Of {
    partition: PartitionKey,
    /// Whether files are being swapped.
    swapping: bool,
    /// Ends the cleaner's waits: nobody wants its work any more.
    left: Arc<SetOnce<()>>,
}

impl<D: Disk> Cleaning<D> {
    pub(crate) fn new() -> Cleaning<D> {
        // One question at a time, and the last word.
        let (asking, asked) = mpsc::channel(2);
        Cleaning { of: None, asking, asked }
    }

    /// Whether one is under way.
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

    /// Waits for what the cleaning asks next. Safe to drop and call again.
    pub(crate) async fn asks(&mut self) -> Asked<D> {
        self.asked.recv().await.expect("self has a sender")
    }

    /// `partition` is left: its cleaning is to end soon.
    pub(crate) fn leave(&self, partition: PartitionKey) {
        if let Some(of) = self.of.as_ref().filter(|of| of.partition == partition) {
            let _ = of.left.set(());
        }
    }
}

impl<R: Runtime> Shard<R> {
    /// The logs that may have to be cleaned, as far as memory tells.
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

    /// Has a log cleaned by whoever awaits the work. `None` if it is gone, or has changed.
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

    /// Does what the cleaning asks for.
    pub(crate) fn asked(&mut self, asked: Asked<R::Disk>) {
        let of = self.cleaning.of.as_mut().expect("what asks is under way");
        let key = of.partition;
        // It may have been left meanwhile.
        let partition = self.partitions.get_mut(&key).filter(|_| !self.fences.is_fenced());
        match asked {
            Asked::Swap(replacement, reply) => {
                let swap = partition.and_then(|partition| partition.log.begin_swap(replacement));
                of.swapping = swap.is_some();
                // The cleaner is gone only when the process is.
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

    /// The log is clean up to `to`, or was not cleaned.
    fn over(&mut self, key: PartitionKey, to: Option<Offset>) {
        let partition = self.partitions.get_mut(&key).expect("looked at by the caller");
        partition.log.end_cleaning(to);
        if to.is_some() {
            // Less than that, if it was cut in the end.
            let to = partition.log.clean_to();
            self.checkpoints.note_cleaned(partition.name.clone(), to);
            // Readers who come from now on see what is left.
            self.tail.forget_below(key, to);
            self.rt.observe(Event::Cleaned { partition: key, to });
        }
        if partition.log.has_garbage() {
            // It had to stay until now.
            self.trims.sweep(key, partition.log.first_needed(), self.rt.now());
        }
    }

    /// Waits until no file is being swapped any more. Nothing else is swapped.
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

/// When a topic says that its logs are to be cleaned.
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

/// What a cleaning has of its broker.
struct Hands<R: Runtime> {
    partition: PartitionKey,
    pace: Pace<R>,
    fences: Fences,
    shard: mpsc::Sender<Asked<R::Disk>>,
}

impl<R: Runtime> Hands<R> {
    async fn ask(&self, asked: Asked<R::Disk>) {
        // A shard that has stopped has closed its logs, and wants nothing.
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

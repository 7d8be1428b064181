//! Retention by `retention.ms` and `retention.bytes`, checked every `log.retention.check.interval.ms` in any
//! role. `log::Retention` has the rules.
//!
//! Most logs are checked in memory. If files must be read, another task does that, and its result is used
//! unless the log was truncated meanwhile. If all records have expired, the active segment is rolled first.
//! That is done one log at a time, because the shard waits for its fsyncs.
//!
//! A deletion here spreads to all replicas and cannot be undone after a wrong clock is corrected: see
//! [`Calendar`].

use crate::shard::Shard;
use crate::shard::partition::Partition;
use log::{AppendError, Looked, ReadError, Retention};
use model::time::Duration;
use model::{Calendar, Instant, Offset, PartitionKey, Timestamp};
use runtime::{Disk, Event, Fence, Runtime};
use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use tracing::{error, warn};

/// Maximum number of logs that one task checks.
const LOOKS_MAX: usize = 64;

/// Schedule and state of the retention checks.
pub(crate) struct Looks<R: Runtime> {
    next: Instant,
    every: Duration,
    /// Logs still to be checked. Bound: the shard's partitions.
    left: VecDeque<PartitionKey>,
    /// The running check task, if any.
    round: Option<R::Task<Vec<Found>>>,
    /// Logs whose records have expired up to an offset in the active segment. Bound: the shard's partitions.
    over: VecDeque<(PartitionKey, Offset, Weak<()>)>,
    calendar: Calendar,
}

/// The result of checking one log.
pub(crate) struct Found {
    key: PartitionKey,
    /// Alive while the log has not been closed or truncated.
    open: Weak<()>,
    looked: Result<Looked, ReadError>,
}

impl<R: Runtime> Looks<R> {
    pub(crate) fn new(now: Instant, every: Duration, calendar: Calendar) -> Looks<R> {
        let (left, over) = (VecDeque::new(), VecDeque::new());
        Looks { next: now + every, every, left, round: None, over, calendar }
    }

    /// When the shard must next run retention work.
    pub(crate) fn due(&self) -> Instant {
        if self.over.is_empty() { self.next } else { Instant::default() }
    }

    /// Whether a check task is running.
    pub(crate) fn under_way(&self) -> bool {
        self.round.is_some()
    }

    /// Waits for the task, which must be running. Cancel-safe.
    pub(crate) async fn done(&mut self) -> Vec<Found> {
        let round = self.round.as_mut().expect("asked for a look that is not there");
        let found = round.await.expect("nobody aborts a look");
        self.round = None;
        found
    }
}

impl<R: Runtime> Shard<R> {
    /// The current time of the retention clock.
    pub(crate) fn today(&mut self) -> Timestamp {
        let calendar = &mut self.looks.calendar;
        let doubted = calendar.is_in_doubt();
        let today = calendar.read(self.rt.now(), Timestamp(self.rt.wall_ms()));
        if calendar.is_in_doubt() && !doubted {
            warn!("the wall clock has jumped ahead: nothing goes for its age unless that lasts an hour");
        }
        today
    }

    /// Starts retention checks if they are due.
    pub(crate) fn start_looks(&mut self, now: Instant) {
        if now >= self.looks.next {
            self.looks.next = now + self.looks.every;
            if self.looks.left.is_empty() {
                self.looks.left = self.partitions.keys().copied().collect();
            }
        }
        if self.looks.left.is_empty() || self.looks.under_way() {
            return;
        }
        let wall = self.today();
        let mut looks = Vec::new();
        while looks.len() < LOOKS_MAX
            && let Some(key) = self.looks.left.pop_front()
        {
            let Some(partition) = self.partitions.get(&key) else { continue };
            let Some(retention) = partition.retention() else { continue };
            if let Some(look) = partition.log.look(retention, wall, partition.high_watermark()) {
                looks.push((key, Arc::downgrade(&partition.open), look));
            }
        }
        if looks.is_empty() {
            return;
        }
        self.looks.round = Some(self.rt.spawn("retention", async move {
            let mut found = Vec::with_capacity(looks.len());
            for (key, open, look) in looks {
                found.push(Found { key, open, looked: look.read().await });
            }
            found
        }));
    }

    /// Advances log start offsets past the expired records.
    pub(crate) fn looked(&mut self, found: Vec<Found>) {
        for Found { key, open, looked } in found {
            let Some(partition) = self.partitions.get_mut(&key) else { continue };
            if open.strong_count() == 0 {
                continue;
            }
            let to = match looked {
                Ok(looked) => partition.log.looked(looked),
                // The segment was compacted meanwhile. The next check reads the new one.
                Err(ReadError::Replaced) => continue,
                Err(error) => {
                    warn!(partition = %key, %error, "nobody can tell how old a segment is: it is kept");
                    continue;
                }
            };
            if to > partition.log.active_base() {
                self.looks.over.push_back((key, to, open));
            } else if to > partition.log.start() {
                self.trims.want(key, to);
            }
        }
    }

    /// Rolls the active segment of one fully expired log, unless it has new records. The older segments are
    /// deleted either way.
    pub(crate) async fn close_over(&mut self) {
        let Some((key, to, open)) = self.looks.over.pop_front() else { return };
        if self.fences.is_fenced() || open.strong_count() == 0 {
            return;
        }
        let Some(partition) = self.partitions.get_mut(&key) else { return };
        if partition.log.end().0 == to {
            match partition.log.roll().await {
                Ok(()) => {
                    self.syncs.mark(key);
                    self.rt.observe(Event::Rolled { partition: key, base: to });
                }
                // The next check retries.
                Err(AppendError::NoSpace(_)) => {}
                Err(error) => {
                    error!(partition = %key, %error, "a segment can't be closed");
                    return self.fence(Fence::WriteFailed);
                }
            }
        }
        let to = to.min(partition.log.active_base());
        if to > partition.log.start() {
            self.trims.want(key, to);
        }
    }
}

impl<D: Disk> Partition<D> {
    /// The topic's retention limits; `None` if only DeleteRecords removes records.
    fn retention(&self) -> Option<Retention> {
        let config = &self.config;
        let ms = config.retention_ms.map(|ms| i64::try_from(ms).unwrap_or(i64::MAX));
        let retention = Retention { bytes: config.retention_bytes, ms };
        (config.cleanup.delete && (retention.bytes.is_some() || ms.is_some())).then_some(retention)
    }
}

//! What is over of the partitions' records (`retention.ms`, `retention.bytes`), looked for every
//! `log.retention.check.interval.ms`, whatever the broker's role: `log::Retention` has the rules.
//!
//! Most logs are judged in memory. Where files have to be read for it, another task does, and what it finds counts if the log
//! has not been cut meanwhile. Where everything is over, the active segment is closed first: one log at a time, since that takes
//! syncs that the shard waits for.
//!
//! What goes here goes on all replicas, and a clock that was set wrong brings nothing back: see [`Calendar`].

use crate::shard::Shard;
use crate::shard::partition::Partition;
use log::{AppendError, Looked, ReadError, Retention};
use model::time::Duration;
use model::{Calendar, Instant, Offset, PartitionKey, Timestamp};
use runtime::{Disk, Event, Fence, Runtime};
use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use tracing::{error, warn};

/// Logs whose files are looked at by one task.
const LOOKS_MAX: usize = 64;

/// When to look, and what has been found.
pub(crate) struct Looks<R: Runtime> {
    next: Instant,
    every: Duration,
    /// Still to be looked at. Bound: the shard's partitions.
    left: VecDeque<PartitionKey>,
    /// At most one.
    round: Option<R::Task<Vec<Found>>>,
    /// Logs all of whose records up to an offset are over. Bound: the shard's partitions.
    over: VecDeque<(PartitionKey, Offset, Weak<()>)>,
    calendar: Calendar,
}

/// What was found out about one log.
pub(crate) struct Found {
    key: PartitionKey,
    /// Whether the log is still the one that was looked at.
    open: Weak<()>,
    looked: Result<Looked, ReadError>,
}

impl<R: Runtime> Looks<R> {
    pub(crate) fn new(now: Instant, every: Duration, calendar: Calendar) -> Looks<R> {
        let (left, over) = (VecDeque::new(), VecDeque::new());
        Looks { next: now + every, every, left, round: None, over, calendar }
    }

    /// When there is something to do though nothing happens.
    pub(crate) fn due(&self) -> Instant {
        if self.over.is_empty() { self.next } else { Instant::default() }
    }

    /// Whether a task is looking.
    pub(crate) fn under_way(&self) -> bool {
        self.round.is_some()
    }

    /// Waits for the task, which must be under way. Safe to drop and call again before it is done.
    pub(crate) async fn done(&mut self) -> Vec<Found> {
        let round = self.round.as_mut().expect("asked for a look that is not there");
        let found = round.await.expect("nobody aborts a look");
        self.round = None;
        found
    }
}

impl<R: Runtime> Shard<R> {
    /// By what time to judge what is too old.
    pub(crate) fn today(&mut self) -> Timestamp {
        let calendar = &mut self.looks.calendar;
        let doubted = calendar.is_in_doubt();
        let today = calendar.read(self.rt.now(), Timestamp(self.rt.wall_ms()));
        if calendar.is_in_doubt() && !doubted {
            warn!("the wall clock has jumped ahead: nothing goes for its age unless that lasts an hour");
        }
        today
    }

    /// Looks for what is over, if it is time.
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

    /// Has logs begin where what is over ends.
    pub(crate) fn looked(&mut self, found: Vec<Found>) {
        for Found { key, open, looked } in found {
            let Some(partition) = self.partitions.get_mut(&key) else { continue };
            if open.strong_count() == 0 {
                continue;
            }
            let to = match looked {
                Ok(looked) => partition.log.looked(looked),
                // It has been compacted: the next look sees more.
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

    /// Closes the active segment of a log all of whose records are over, unless others have come. The rest may go in any case.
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
                // It is looked at again.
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
    /// What its topic says about how much is kept; none where everything is, but for what is deleted on request.
    fn retention(&self) -> Option<Retention> {
        let config = &self.config;
        let ms = config.retention_ms.map(|ms| i64::try_from(ms).unwrap_or(i64::MAX));
        let retention = Retention { bytes: config.retention_bytes, ms };
        (config.cleanup.delete && (retention.bytes.is_some() || ms.is_some())).then_some(retention)
    }
}

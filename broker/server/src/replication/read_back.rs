//! Reads a removed replica's offsets from the in-sync replicas, before its log is deleted.
//!
//! Equal leader epochs show that the others once had those records. Only a read shows that they still do. A
//! broker that fails such a read also reports its log as corrupt, and begins a repair.

use super::peer_reads::PeerReads;
use log::Replicas;
use log::set_aside::RemovedLog;
use model::time::Duration;
use model::{EpochEnd, Instant, LeaderEpoch, Offset};
use records::batch::{BatchHeader, check_crc, split};
use runtime::{DiskError, Runtime};
use tracing::warn;

/// The first and the longest pause after no replica has served an offset.
const BACKOFF: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(30));
/// The time without progress after which the operator is told.
const WARN_AFTER: Duration = Duration::from_secs(5);

/// The progress for one log. A restart begins it again.
pub(super) struct ReadBack {
    /// The records below were served, or have been deleted or offloaded.
    next: Offset,
    /// Since when no replica has served `next`.
    stalled_at: Option<Instant>,
    has_warned: bool,
    /// The earliest time of the next attempt.
    pub(super) due: Instant,
}

/// A removed log, and the replicas that stay.
pub(super) struct Copies<'a, R: Runtime> {
    pub(super) disk: &'a R::Disk,
    pub(super) dir: &'a str,
    pub(super) log: &'a RemovedLog,
    pub(super) topic: &'a str,
    pub(super) is_compacted: bool,
    pub(super) peers: PeerReads<R>,
}

impl ReadBack {
    pub(super) fn new(log: &RemovedLog) -> ReadBack {
        ReadBack { next: log.start(), stalled_at: None, has_warned: false, due: Instant::default() }
    }

    /// Continues up to `end`, but not beyond the time `until`. Returns whether it has reached `end`.
    pub(super) async fn run<R: Runtime>(
        &mut self,
        rt: &R,
        mut copies: Copies<'_, R>,
        end: Offset,
        until: Instant,
    ) -> Result<bool, DiskError> {
        while self.next < end && rt.now() < until {
            let Some(next) = copies.read(self.next).await? else {
                self.stall(rt.now(), &copies);
                break;
            };
            assert!(next > self.next, "a read at {} continues at {next}", self.next);
            (self.next, self.stalled_at, self.has_warned) = (next, None, false);
        }
        Ok(self.next >= end)
    }

    fn stall<R: Runtime>(&mut self, now: Instant, copies: &Copies<'_, R>) {
        let waited = now.since(*self.stalled_at.get_or_insert(now));
        self.due = now + waited.clamp(BACKOFF.0, BACKOFF.1);
        if waited >= WARN_AFTER && !std::mem::replace(&mut self.has_warned, true) {
            let cause = match copies.peers.denied.initialized() {
                true => "this broker needs Read on the topic",
                false => {
                    "if `tidemark status` reports a corrupt log, restore its segment from this directory"
                }
            };
            warn!(dir = copies.dir, offset = %self.next, "keeping the log of a removed replica: no in-sync \
                replica serves this offset; {cause}");
        }
    }
}

impl<R: Runtime> Copies<'_, R> {
    /// The next offset to read after `from`, or `None` if no replica serves `from`.
    async fn read(&mut self, from: Offset) -> Result<Option<Offset>, DiskError> {
        for replica in 0..self.peers.count() {
            let mut intact = split(self.peers.fetch(replica, from).await).map_while(|batch| {
                let batch = batch.ok()?;
                BatchHeader::parse(&batch).ok().filter(|_| check_crc(&batch).is_ok())
            });
            if let Some(first) = intact.next() {
                let next = intact.last().unwrap_or(first).next_offset();
                if next > from && !self.skips_records(from, first.base_offset).await? {
                    return Ok(Some(next));
                }
            }
            if let Some(start) = self.peers.local_start(replica, self.topic).await.filter(|it| *it > from) {
                return Ok(Some(start));
            }
        }
        Ok(None)
    }

    /// Whether a response that begins at `first` lacks a batch of this log. A broker without a list of its
    /// segments skips a missing one.
    async fn skips_records(&mut self, from: Offset, first: Offset) -> Result<bool, DiskError> {
        if first <= from || self.is_compacted {
            return Ok(false);
        }
        let limit = EpochEnd { epoch: LeaderEpoch(i32::MAX), end: first };
        Ok(self.log.end_within(self.disk, limit).await?.is_some_and(|batch| batch.end > from))
    }
}

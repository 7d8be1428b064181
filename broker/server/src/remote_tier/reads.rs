//! Serves fetches and offset lookups from the store, each within a time limit.
//!
//! A segment's highest timestamp is only a bound, because DeleteRecords may have removed its record. So
//! ListOffsets searches the segments of each tier in the order of these bounds, until no further one can have
//! a later record.

use super::RemoteTier;
use model::time::Duration;
use model::{Instant, Offset, PartitionKey, Timestamp};
use protocol::ErrorCode;
use remote::{FoundRecord, RemoteError, RemoteRecords, RemoteStore};
use runtime::Runtime;
use shard::remote_reads::failures::Operation;
use shard::remote_reads::usage::RemoteUsage;
use shard::remote_reads::{MovedFetch, Pending, RemoteFetch, RemoteReads, RemoteStats, ReplicaView};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;
use std::sync::Arc;
use tiering::{Gap, Piece, RemoteSegment};
use tracing::error;

/// The timeout of an offset lookup.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);
/// The minimum interval between two messages about the failed reads of a partition.
const WARNING_INTERVAL: Duration = Duration::from_secs(10);
/// The interval at which a reader asks for the segments of its partition, until the catalog has them.
const LOAD_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug, thiserror::Error)]
pub(super) enum ReadError {
    #[error(transparent)]
    Store(#[from] RemoteError),
    #[error(transparent)]
    Gap(#[from] Gap),
}

/// A [`Piece`] that outlives the catalog's lock.
pub(super) struct OwnedPiece(RemoteSegment, pub(super) Range<Offset>);

impl OwnedPiece {
    pub(super) fn borrow(&self) -> Piece<'_> {
        Piece { segment: &self.0, from: self.1.start, below: self.1.end }
    }
}

/// What a fetch asks of one partition.
struct Wanted {
    log: ReplicaView,
    offsets: Range<Offset>,
    bytes_max: usize,
    read_committed: bool,
    deadline: Instant,
}

impl<R: Runtime> RemoteReads for RemoteTier<R> {
    fn throttled_until(&self) -> Option<Instant> {
        Some(self.fetch_pace.next()).filter(|next| *next > self.rt.now())
    }

    fn fetch(
        self: Arc<Self>,
        log: ReplicaView,
        offsets: Range<Offset>,
        bytes_max: usize,
        read_committed: bool,
    ) -> Pending<RemoteFetch> {
        let deadline = self.rt.now() + Duration::from_millis(self.settings.fetch_wait_ms);
        self.fetch_wanted(Wanted { log, offsets, bytes_max, read_committed, deadline }, false)
    }

    fn search(self: Arc<Self>, log: ReplicaView, timestamp: Timestamp) -> Pending<Option<FoundRecord>> {
        Box::pin(async move {
            let search = async {
                let mut from = log.start;
                while let Some(piece) = self.next_piece(&log, from, |it| it.max_timestamp >= timestamp)? {
                    let store = self.store.wait().await;
                    let found = store.search(&log.partition, piece.borrow(), timestamp..=timestamp).await?;
                    if found.is_some() {
                        return Ok(found);
                    }
                    from = piece.1.end;
                }
                Ok(None)
            };
            self.look_up(&log, search).await
        })
    }

    fn highest(
        self: Arc<Self>,
        log: ReplicaView,
        local: Option<FoundRecord>,
    ) -> Pending<Option<FoundRecord>> {
        Box::pin(async move {
            let search = self.search_highest(&log, local);
            self.look_up(&log, search).await
        })
    }

    fn copied_end(self: Arc<Self>, log: ReplicaView) -> Pending<Offset> {
        Box::pin(async move {
            let found = async { Ok(self.with_tiers(&log, |tiers| tiers.copied_end())) };
            self.look_up(&log, found).await
        })
    }

    fn offset_moved(&self, key: PartitionKey, fetch: MovedFetch) {
        self.moved.with(|moved| moved.insert(key, fetch));
    }

    fn stats(&self) -> &RemoteStats {
        &self.stats
    }

    fn usage(&self, log: &ReplicaView) -> Option<RemoteUsage> {
        let is_known = self.catalog.with(|catalog| catalog.knows(log.partition.key));
        is_known.then(|| self.with_tiers(log, RemoteUsage::of))
    }
}

impl<R: Runtime> RemoteTier<R> {
    fn fetch_wanted(self: Arc<Self>, wanted: Wanted, at_least_one: bool) -> Pending<RemoteFetch> {
        Box::pin(async move {
            // Boxed, because a shard plans many more reads than a response has room for.
            let (from, read) = (wanted.offsets.start, self.read(&wanted, at_least_one));
            let read = Box::pin(self.until(wanted.deadline, (&wanted.log, from), read));
            let found = read.await.unwrap_or(Ok(Some(RemoteFetch::NotYet)))?;
            Ok(found.unwrap_or_else(|| RemoteFetch::Oversized(self.fetch_wanted(wanted, true))))
        })
    }

    async fn look_up<T>(
        &self,
        log: &ReplicaView,
        read: impl Future<Output = Result<T, ReadError>>,
    ) -> Result<T, ErrorCode> {
        let found = self.until(self.rt.now() + LOOKUP_TIMEOUT, (log, log.start), read).await;
        found.ok_or(ErrorCode::RequestTimedOut)?
    }

    /// Runs a read from an offset once the catalog knows the partition. `None` after the deadline.
    async fn until<T>(
        &self,
        deadline: Instant,
        (log, from): (&ReplicaView, Offset),
        read: impl Future<Output = Result<T, ReadError>>,
    ) -> Option<Result<T, ErrorCode>> {
        let read = async {
            loop {
                let loaded = self.loaded.notified();
                if self.catalog.with(|catalog| catalog.knows(log.partition.key)) {
                    return read.await;
                }
                self.awaited.with(|all| all.insert(log.partition.key));
                self.is_awaited.notify_one();
                tokio::select! { biased;
                    () = loaded => {}
                    () = self.rt.sleep_until(self.rt.now() + LOAD_INTERVAL) => {}
                }
            }
        };
        let result = tokio::select! { biased;
            result = read => result,
            () = self.rt.sleep_until(deadline) => return None,
        };
        Some(result.map_err(|error| {
            self.stats.failed_reads.add(1);
            let error = match error {
                ReadError::Store(error) if error.is_loss() => {
                    format!("{error}; restore the object, or move the consumers past it with DeleteRecords")
                }
                error => error.to_string(),
            };
            let operation = Operation::Read(log.partition.key, from);
            self.stats.failures.record(operation, "read from tiered storage", &error, self.rt.now());
            if self.may_warn(log.partition.key) {
                error!(topic = %log.partition.name, partition = %log.partition.key.index, %error, "cannot read from tiered storage");
            }
            ErrorCode::KafkaStorageError
        }))
    }

    /// Whether a message about this partition is due, in which case the next one has to wait.
    fn may_warn(&self, key: PartitionKey) -> bool {
        let now = self.rt.now();
        self.next_warnings.with(|all| {
            let is_due = all.get(&key).is_none_or(|next| now >= *next);
            if is_due {
                all.retain(|_, next| now < *next);
                all.insert(key, now + WARNING_INTERVAL);
            }
            is_due
        })
    }

    /// A segment's highest timestamp is only a bound, because its record may not belong to the log any more.
    async fn search_highest(
        &self,
        log: &ReplicaView,
        mut best: Option<FoundRecord>,
    ) -> Result<Option<FoundRecord>, ReadError> {
        let rank = |found: &FoundRecord| (found.timestamp, Reverse(found.offset));
        let mut bounds: BinaryHeap<_> = self.with_tiers(log, |tiers| {
            let bound = |piece: Piece<'_>| (piece.segment.max_timestamp, Reverse(piece.from));
            tiers.pieces(log.start).map(|piece| piece.map(bound)).collect::<Result<_, Gap>>()
        })?;
        while let Some((bound, Reverse(from))) = bounds.pop()
            && bound > Timestamp::NONE
            && best.is_none_or(|best| rank(&best) < (bound, Reverse(from)))
            && let Some(piece) = self.next_piece(log, from, |_| true)?
        {
            let wanted = best.map_or(Timestamp(0), |best| best.timestamp)..=bound;
            let found = self.store.wait().await.search(&log.partition, piece.borrow(), wanted).await?;
            best = best.into_iter().chain(found).max_by_key(rank);
        }
        Ok(best)
    }

    /// The first piece of the remote prefix from `from` on whose segment is wanted. A gap before it is an
    /// error.
    pub(super) fn next_piece(
        &self,
        log: &ReplicaView,
        from: Offset,
        is_wanted: impl Fn(&RemoteSegment) -> bool,
    ) -> Result<Option<OwnedPiece>, Gap> {
        self.with_tiers(log, |tiers| {
            let found =
                tiers.pieces(from).find(|it| it.map_or(true, |it| is_wanted(it.segment))).transpose()?;
            Ok(found.map(|it| OwnedPiece(it.segment.clone(), it.from..it.below)))
        })
    }

    /// `None` if the first batch exceeds the limit, and must not.
    async fn read(
        self: &Arc<Self>,
        wanted: &Wanted,
        at_least_one: bool,
    ) -> Result<Option<RemoteFetch>, ReadError> {
        let Wanted { ref log, offsets: Range { start: from, end: limit }, bytes_max, read_committed, .. } =
            *wanted;
        let (store, began, mut position) = (self.store.wait().await, self.rt.now(), from);
        while let Some(piece) = self.next_piece(log, position, |_| true)? {
            let limited = Piece { below: piece.1.end.min(limit), ..piece.borrow() };
            let RemoteRecords { batches, is_oversized, positions, next: to, ahead } =
                store.read(&log.partition, limited, bytes_max, at_least_one).await?;
            if is_oversized {
                return Ok(None);
            }
            if batches.is_empty() && to == piece.1.end {
                position = to;
                continue;
            }
            self.prefetch(store, log, piece.1.end, ahead);
            let aborts = if read_committed { self.aborts(log, from..to).await? } else { Vec::new() };
            let is_read = |key, offset| key == log.partition.key && (from..to).contains(&offset);
            self.stats
                .failures
                .retain(|it| !matches!(it, Operation::Read(key, offset) if is_read(key, offset)));
            let (tier, segment) = (self.clone(), piece.0.id);
            let receipt = Box::new(move |bytes: usize| {
                tier.fetch_pace.charge(bytes as u32, began);
                tier.stats.fetched_bytes.add(bytes as u64);
                // After a part of the batches, the next read begins with the first of them again.
                if let Some(store) = tier.store.get().filter(|_| bytes == positions.len()) {
                    store.sent(segment, positions);
                }
            });
            return Ok(Some(RemoteFetch::Batches { batches, to, aborts, receipt }));
        }
        Ok(Some(RemoteFetch::Local))
    }

    /// Begins to load this many chunks of the segments from `from` on. The reader sees any error when it gets
    /// there.
    fn prefetch(&self, store: &RemoteStore<R>, log: &ReplicaView, mut from: Offset, mut chunks: u32) {
        while chunks > 0
            && let Ok(Some(OwnedPiece(segment, offsets))) = self.next_piece(log, from, |_| true)
        {
            let (store, partition, wanted) = (store.clone(), log.partition.clone(), chunks);
            (from, chunks) = (offsets.end, chunks.saturating_sub(segment.chunks().max(1)));
            self.rt.spawn_detached("remote-prefetch", async move {
                drop(store.prefetch(&partition, &segment, wanted).await)
            });
        }
    }
}

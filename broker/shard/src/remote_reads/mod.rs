//! The reads from the object store, as the shard and the handlers see them. The server's `remote_tier`
//! performs them.

pub mod failures;
pub mod usage;

use bytes::Bytes;
use failures::Failures;
use model::{BrokerId, EpochStart, Instant, LeaderEpoch, Offset, PartitionKey, Timestamp};
use protocol::ErrorCode;
use remote::FoundRecord;
use std::ops::Range;
use std::pin::Pin;
use std::sync::Arc;
use sync::Counter;
use tiering::{Abort, TopicPartition};

/// The result of a read that does not run in the shard.
pub type Pending<T> = Pin<Box<dyn Future<Output = Result<T, ErrorCode>> + Send>>;

/// Takes the number of bytes that a client gets of a remote read. Only those count for the quota.
pub type Receipt = Box<dyn FnOnce(usize) + Send + Sync>;

/// The offsets and the epochs of a replica at one moment.
#[derive(Clone, Debug)]
pub struct ReplicaView {
    pub partition: TopicPartition,
    /// The log start offset, in either tier.
    pub start: Offset,
    pub local_start: Offset,
    pub end: Offset,
    pub epochs: Vec<EpochStart>,
}

impl ReplicaView {
    /// The leader epoch of an offset.
    pub fn epoch_at(&self, offset: Offset) -> LeaderEpoch {
        self.epochs.iter().rfind(|it| it.start <= offset).map_or(LeaderEpoch::UNKNOWN, |it| it.epoch)
    }
}

/// The result of a fetch from the store.
pub enum RemoteFetch {
    /// Whole batches up to `to`, with the aborted transactions that overlap them and end in the store.
    Batches { batches: Vec<Bytes>, to: Offset, aborts: Vec<Abort>, receipt: Receipt },
    /// The first batch exceeds the limit. This fetch returns it, and has the same deadline.
    Oversized(Pending<RemoteFetch>),
    /// The time is up. The read continues, and the next fetch finds its result.
    NotYet,
    /// Compaction has removed the rest of the remote prefix.
    Local,
}

/// A follower's fetch that its leader has answered with OFFSET_MOVED_TO_TIERED_STORAGE.
#[derive(Clone, Copy, Debug)]
pub struct MovedFetch {
    pub leader: BrokerId,
    pub epoch: LeaderEpoch,
    pub from: Offset,
}

/// Totals since the start.
#[derive(Default)]
pub struct RemoteStats {
    pub copied_bytes: Counter,
    pub copied_segments: Counter,
    pub deleted_segments: Counter,
    pub fetched_bytes: Counter,
    pub failed_reads: Counter,
    pub failed_jobs: Counter,
    pub failures: Failures,
}

/// A broker's reads from its object store. An error is retriable, and the broker logs its cause.
pub trait RemoteReads: Send + Sync {
    /// The time from which the quota allows the next fetch, if it allows none now.
    fn throttled_until(&self) -> Option<Instant>;

    /// Reads from `offsets.start`, which is in the remote prefix. It returns no batch beyond `offsets.end`.
    /// Its time limit counts from this call.
    fn fetch(
        self: Arc<Self>,
        log: ReplicaView,
        offsets: Range<Offset>,
        bytes_max: usize,
        read_committed: bool,
    ) -> Pending<RemoteFetch>;

    /// The first record of the remote prefix whose timestamp is at least `timestamp`.
    fn search(self: Arc<Self>, log: ReplicaView, timestamp: Timestamp) -> Pending<Option<FoundRecord>>;

    /// The first record with the highest timestamp in both tiers. `local` is that of the local segments.
    fn highest(self: Arc<Self>, log: ReplicaView, local: Option<FoundRecord>)
    -> Pending<Option<FoundRecord>>;

    /// The offset up to which the store has the log.
    fn copied_end(self: Arc<Self>, log: ReplicaView) -> Pending<Offset>;

    /// Asks for the follower's log to continue at the end of the remote segments.
    fn offset_moved(&self, key: PartitionKey, fetch: MovedFetch);

    fn stats(&self) -> &RemoteStats;

    /// The remote segments of a log, once the catalog knows them.
    fn usage(&self, log: &ReplicaView) -> Option<usage::RemoteUsage>;
}

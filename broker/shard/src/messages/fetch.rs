//! The messages that read records from a shard, and their results.

use crate::file_records::FileRecords;
use crate::remote_reads::{Pending, Receipt};
use crate::topic_stats::TopicStats;
use crate::watchers::Watcher;
use bytes::Bytes;
use model::{BrokerEpoch, BrokerId, EpochEnd, Instant, LeaderEpoch, Offset, PartitionKey};
use protocol::ErrorCode;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot};

/// A read of several partitions.
pub struct Fetch {
    pub parts: Vec<FetchPart>,
    /// Maximum bytes over all parts. The first batch may exceed it.
    pub bytes_max: usize,
    /// Watchers to register with the read, each with the index of its part.
    pub watchers: Vec<(usize, Watcher)>,
    /// Channel for the results, one for each part.
    pub reply: oneshot::Sender<Vec<Fetched>>,
}

/// One partition of a fetch.
#[derive(Clone, Copy, Debug)]
pub struct FetchPart {
    /// The sender's index for this part.
    pub slot: usize,
    pub partition: PartitionKey,
    /// The leader epoch that the client knows, or `LeaderEpoch::UNKNOWN`.
    pub epoch: LeaderEpoch,
    pub from: Offset,
    /// The last fetched epoch; unknown for an empty log, or before version 12.
    pub last: LeaderEpoch,
    /// Maximum bytes for this partition. The request's first batch may exceed it.
    pub bytes_max: usize,
    /// The fetching follower; `None` for a consumer.
    pub replica: Option<ReplicaFetch>,
    pub served_by: ServingReplicas,
    /// Whether a consumer reads only below the last stable offset, and needs the aborted transactions.
    pub read_committed: bool,
}

impl FetchPart {
    /// The only part of a read for this broker itself, in any leader epoch.
    pub fn local(
        partition: PartitionKey,
        from: Offset,
        bytes_max: usize,
        served_by: ServingReplicas,
    ) -> FetchPart {
        let (epoch, last) = (LeaderEpoch::UNKNOWN, LeaderEpoch::UNKNOWN);
        FetchPart {
            slot: 0,
            partition,
            epoch,
            from,
            last,
            bytes_max,
            replica: None,
            served_by,
            read_committed: false,
        }
    }
}

/// Which replicas may serve a fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServingReplicas {
    /// Only the leader. For followers, and for consumers that cannot be redirected.
    Leader,
    /// Any replica. A follower serves up to its own high watermark (KIP-392).
    Any,
    /// Any replica, with what its files have: not from the tail cache, and also across a suspected gap. For a
    /// broker that compares its log with this one.
    AnyAsStored,
    /// Any replica, and the leader also lists the followers that could serve it.
    Nearest,
    /// Only the leader, up to its log end. For this broker's own coordinators.
    LocalCoordinator,
    /// Only the leader, and never as a range of a file. For this broker's share-partitions, and its
    /// catalog of remote segments.
    LocalSharePartition,
}

/// The follower's state in a fetch request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaFetch {
    pub id: BrokerId,
    /// Its broker epoch, from version 15 of Fetch on.
    pub broker: Option<BrokerEpoch>,
    pub start: Offset,
    /// Its durable end, if that may be below the fetch offset.
    pub durable: Option<Offset>,
    /// Whether it only reports that, because the records from its fetch offset are on their way to it.
    pub is_report: bool,
    /// Whether it has exceeded its replication quota. It then gets no records, unless commits wait for it.
    pub throttled: bool,
}

/// The result of a `FetchPart`.
pub struct Fetched {
    /// The sender's index for the part.
    pub slot: usize,
    pub result: Result<PartitionRead, ErrorCode>,
}

/// Records of one partition, and its offsets at the time of the read.
pub struct PartitionRead {
    /// One past the last committed record.
    pub high_watermark: Offset,
    pub last_stable: Offset,
    pub log_start: Offset,
    /// The offset that limits the read, and that a delayed fetch watches: the high watermark or the last
    /// stable offset for a consumer, the log end for a follower.
    pub read_limit: Offset,
    /// How the fetcher's log diverges from this one, if it does. There are then no records.
    pub divergence: Option<LogDivergence>,
    /// Whether the leader served the read.
    pub is_led: bool,
    /// Whether the consumer should look for another leader, because this one is out of contact with its ISR.
    pub is_isolated: bool,
    /// For a consumer that has diverged from the leader: since when all other ISR members have fetched.
    pub followed_since: Option<Instant>,
    /// Whether another read would give the same result and have no effect, until a watcher is notified.
    pub is_idle: bool,
    /// The followers that could serve the fetch, with their log end offsets, if requested.
    pub followers: Vec<(BrokerId, Offset)>,
    /// The topic's counters for the bytes sent; `None` if there are no records.
    pub traffic: Option<Arc<TopicStats>>,
    /// The log's aborted transactions, for a `read_committed` consumer.
    pub aborted: log::AbortedTransactions,
    /// Whole batches below `read_limit`.
    pub records: Records,
}

/// How a fetcher's log diverges from this one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogDivergence {
    /// The diverging epoch, and its end offset in this log.
    At(EpochEnd),
    /// The fetch position is beyond this log, and the divergence cannot be located.
    Beyond,
}

/// Location of the records of a read.
pub enum Records {
    None,
    /// In memory.
    Memory {
        pieces: Vec<Bytes>,
        /// Their total length.
        bytes: usize,
        /// One past the last record.
        to: Offset,
    },
    /// In a segment file, from which the response sends them.
    File {
        records: FileRecords,
        /// One past the last record.
        to: Offset,
    },
    /// On disk, to be read outside the shard.
    Disk {
        /// Maximum bytes that `read` returns. The first batch may exceed it.
        bytes_max: usize,
        /// The future that reads them.
        read: ColdRead,
    },
    /// In the object store, to be read outside the shard.
    Remote {
        /// The limit of `read`.
        bytes_max: usize,
        /// The future that reads them within a time limit, as a [`ColdRead`] does.
        read: Pending<RemoteRead>,
    },
    /// In the object store, whose quota allows no read before this time.
    Throttled(Instant),
    /// Compaction replaced the segment before a [`ColdRead`] opened it. The reader must query the shard
    /// again.
    Replaced,
}

/// The result of [`Records::Remote`].
pub struct RemoteRead {
    /// The batches, as a [`ColdRead`] returns them. If the first one exceeds the limit, this is the
    /// [`Records::Remote`] that reads it, which the caller runs if the response can take it.
    pub records: Records,
    /// The aborted transactions of both tiers.
    pub aborted: log::AbortedTransactions,
    /// For records from the store.
    pub receipt: Option<Receipt>,
}

impl Records {
    /// Batches in memory that end at `to`; there may be none.
    pub fn from_bytes(batches: Bytes, to: Offset) -> Records {
        Records::from_pieces(vec![batches], to)
    }

    /// As [`Records::from_bytes`]. A piece may end within a batch.
    pub(crate) fn from_pieces(pieces: Vec<Bytes>, to: Offset) -> Records {
        match pieces.iter().map(Bytes::len).sum() {
            0 => Records::None,
            bytes => Records::Memory { pieces, bytes, to },
        }
    }

    /// Their length and the offset after them, unless there are none or they have not been read yet.
    pub fn extent(&self) -> Option<(usize, Offset)> {
        match self {
            Records::Memory { bytes, to, .. } => Some((*bytes, *to)),
            Records::File { records, to } => Some((records.range.remaining(), *to)),
            Records::None
            | Records::Disk { .. }
            | Records::Remote { .. }
            | Records::Throttled(_)
            | Records::Replaced => None,
        }
    }
}

/// A read of record batches from segments. Its result is never [`Records::Disk`], and only a client's read
/// returns [`Records::File`]. An error means that the disk failed or the bytes are corrupt.
pub type ColdRead = Pin<Box<dyn Future<Output = Result<Records, ErrorCode>> + Send>>;

/// The offset of a partition that a request waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum WatchedOffset {
    /// The offset that meets acks=1: the leader's durable end or log end, depending on the partition's
    /// durability mode. After a pause and during a handover, it also waits for the followers.
    Local,
    /// The high watermark.
    Committed,
    /// The log end offset, for a follower's fetch.
    End,
    /// The lowest log start offset of the live replicas, for DeleteRecords.
    Deleted,
    /// The last stable offset, for a `read_committed` fetch.
    Stable,
}

/// A delayed fetch. The shard sends one `Wake` when a watched offset advances, or at the deadline.
pub struct DelayFetch {
    pub watched: WatchedOffset,
    /// The value that it must exceed, for each partition.
    pub beyond: Vec<(PartitionKey, Offset)>,
    /// When the fetch expires.
    pub deadline: Instant,
    /// Channel for the wake-up. The shard may drop the fetch once it is closed.
    pub wake: mpsc::Sender<Wake>,
}

/// The signal to a delayed fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wake {
    /// There may be more data: read again.
    Retry,
    /// The purgatory is full: respond with the data found so far.
    Respond,
}

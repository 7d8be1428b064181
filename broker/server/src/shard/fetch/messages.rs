//! The messages that read records from a shard, and their results.

use crate::shard::purgatory::Line;
use crate::support::topic_stats::Traffic;
use bytes::Bytes;
use model::BrokerEpoch;
use model::BrokerId;
use model::EpochEnd;
use model::Instant;
use model::LeaderEpoch;
use model::Offset;
use model::PartitionKey;
use protocol::ErrorCode;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::sync::oneshot;

/// Find records in several partitions.
pub struct Fetch {
    /// What to look for.
    pub parts: Vec<FetchPart>,
    /// Bytes that the answer may hold over all parts (its first batch may be longer).
    pub bytes_max: usize,
    /// The answer, one `Fetched` for each part.
    pub reply: oneshot::Sender<Vec<Fetched>>,
}

/// One partition of a fetch.
#[derive(Clone, Copy, Debug)]
pub struct FetchPart {
    /// The asker's number for it.
    pub slot: usize,
    /// Where.
    pub partition: PartitionKey,
    /// The leader epoch that the client knows, or `LeaderEpoch::UNKNOWN`.
    pub epoch: LeaderEpoch,
    /// From which offset on.
    pub from: Offset,
    /// The epoch of the asker's record before that; unknown for an empty log, or one that does not say (before version 12).
    pub last: LeaderEpoch,
    /// Bytes at most (the request's first batch may be longer).
    pub bytes_max: usize,
    /// The follower that asks; none for a consumer.
    pub replica: Option<ReplicaFetch>,
    /// Who may serve it.
    pub from_whom: FromWhom,
}

/// Which replicas may serve a fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FromWhom {
    /// The leader: followers ask nobody else, nor do consumers that can't be sent elsewhere.
    Leader,
    /// Any; a follower serves what it knows to be committed (KIP-392).
    Any,
    /// Any, and the leader tells who else could.
    Nearest,
    /// The leader, for a coordinator of its own: that one is told what is not committed, too.
    Itself,
}

/// What a follower's fetch says of its log, which ends where it fetches from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaFetch {
    /// The broker.
    pub id: BrokerId,
    /// Its incarnation, if it says (from version 15 of Fetch on).
    pub broker: Option<BrokerEpoch>,
    /// Its first offset.
    pub start: Offset,
    /// Whether it gets no records now, unless it is waited for: it is throttled, and has got too many.
    pub held_back: bool,
}

/// What a `FetchPart` found.
pub struct Fetched {
    /// The asker's number.
    pub slot: usize,
    /// Records, or why not.
    pub result: Result<Found, ErrorCode>,
}

/// Records of one partition, and its lines at the moment they were found.
pub struct Found {
    /// One past the last committed record.
    pub high_watermark: Offset,
    /// The first offset there is.
    pub log_start: Offset,
    /// What a fetch that found too little waits to see moved: the high watermark for a consumer, the log's end for a
    /// follower.
    pub line: Offset,
    /// How the asker's log parts from this one, if it does: then there are no records.
    pub parting: Option<Parting>,
    /// Whether the leader has found it, and not a follower.
    pub is_led: bool,
    /// Whether more is waited for in vain, most probably: the others in sync are silent, and may follow another leader; or a follower is
    /// left behind.
    pub is_alone: bool,
    /// The followers that could serve it, and how far each is known to be, where that was asked for.
    pub followers: Vec<(BrokerId, Offset)>,
    /// Where the records are counted that an answer carries; none if there are none.
    pub traffic: Option<Arc<Traffic>>,
    /// The log's aborted transactions.
    pub aborted: log::AbortedTransactions,
    /// The records: whole batches below that line.
    pub records: Records,
}

/// What the asker has, and this log has not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Parting {
    /// Records of an epoch that ends here in this log.
    At(EpochEnd),
    /// It is beyond the end, and nothing tells where the logs part.
    Beyond,
}

/// Where found records are.
pub enum Records {
    /// There are none.
    None,
    /// In memory.
    Memory {
        /// The batches.
        pieces: Vec<Bytes>,
        /// Their length together.
        bytes: usize,
        /// One past the last record.
        to: Offset,
    },
    /// On disk: still to be read, outside the shard.
    Disk {
        /// Bytes that `read` gives at most, unless its first batch alone is longer.
        bytes_max: usize,
        /// Reads them.
        read: ColdRead,
    },
}

/// A read of record batches from segments: the batches, and one past their last record. An error means that
/// the disk failed or the bytes are corrupt.
pub type ColdRead = Pin<Box<dyn Future<Output = Result<(Bytes, Offset), ErrorCode>> + Send>>;

/// Send one `Wake` when one of the lines has passed its offset, or at the deadline.
pub struct Park {
    /// Which line.
    pub line: Line,
    /// What it has to exceed, by partition.
    pub beyond: Vec<(PartitionKey, Offset)>,
    /// When to give up.
    pub deadline: Instant,
    /// Whom to wake. Closed when nobody waits there any more: then the shard may forget it.
    pub wake: mpsc::Sender<Wake>,
}

/// What a parked fetch is told.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wake {
    /// There may be more now.
    Look,
    /// Nothing more may be parked: answer with what there is.
    GiveUp,
}

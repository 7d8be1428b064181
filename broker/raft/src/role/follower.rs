//! The follower role: the replica fetches from the epoch's leader.

use crate::effect::RequestId;
use crate::log_view::SnapshotId;
use crate::message::Batches;
use crate::voters::ReplicaKey;
use model::{BrokerId, Instant, Offset};

#[derive(Clone, Debug)]
pub(crate) struct Follower {
    /// The leader of this epoch.
    pub(crate) leader: BrokerId,
    /// This replica's vote in this epoch.
    pub(crate) voted: Option<ReplicaKey>,
    /// When the fetch timeout expires, counted from the last contact with the leader.
    pub(crate) deadline: Instant,
    /// Whether the leader has been heard from in this epoch and is not suspected to be down. While this is
    /// set, pre-votes are rejected.
    pub(crate) leader_alive: bool,
    /// The high watermark that the leader reported. The local log may not have reached it yet.
    pub(crate) leader_high_watermark: Option<Offset>,
    /// When the fetch that returned that high watermark was sent. No more was committed at that time.
    pub(crate) high_watermark_as_of: Instant,
    /// The latest time at which this replica is known to have had all committed records.
    pub(crate) current_at: Option<Instant>,
    /// The state of the current fetch.
    pub(crate) fetching: FetchState,
    /// When the last Fetch was sent.
    pub(crate) fetch_sent_at: Instant,
}

/// The state of a follower's fetch. No Fetch is sent until the whole log is durable, because a Fetch
/// acknowledges it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum FetchState {
    /// The next Fetch is due at this time.
    NotBefore(Instant),
    /// A Fetch is in flight.
    InFlight(RequestId),
    /// The fetched batches are being appended.
    Appending(Batches),
    /// A snapshot is being fetched.
    Snapshot(SnapshotDownload),
    /// The complete snapshot is replacing the log.
    Installing(SnapshotId),
}

/// A snapshot that is being fetched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SnapshotDownload {
    pub(crate) id: SnapshotId,
    /// Bytes written so far.
    pub(crate) position: u64,
    /// The request in flight, if any.
    pub(crate) waiting: Option<RequestId>,
    /// When to send the next request if none is in flight.
    pub(crate) not_before: Instant,
}

//! The messages that look up offsets in a shard, and their results.

use crate::remote_reads::Pending;
use model::{EpochEnd, LeaderEpoch, Offset, PartitionKey, Timestamp};
use protocol::ErrorCode;
use records::compression::DecodeLimits;
use std::future::Future;
use std::pin::Pin;
use tokio::sync::oneshot;

/// A lookup of offsets in several partitions.
pub struct ListOffsets {
    pub parts: Vec<OffsetQuery>,
    /// Channel for the results, one for each part.
    pub reply: oneshot::Sender<Vec<Listed>>,
}

/// One partition of a ListOffsets.
#[derive(Clone, Copy, Debug)]
pub struct OffsetQuery {
    /// The sender's index for this part.
    pub slot: usize,
    pub partition: PartitionKey,
    /// The leader epoch that the client knows, or `LeaderEpoch::UNKNOWN`.
    pub epoch: LeaderEpoch,
    pub target: Target,
    pub requester: OffsetRequester,
}

/// The kind of client that looks up offsets, which decides how much of the log is visible.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetRequester {
    /// A consumer. The leader serves it up to the high watermark.
    Consumer,
    /// A `read_committed` consumer. The leader serves it up to the last stable offset.
    CommittedConsumer,
    /// A replica. The leader serves it up to the log end.
    Replica,
    /// A debugging client (replica ID -2). Any replica serves it up to its log end.
    Debugger,
}

/// Which offset a client wants (ListOffsetsRequest's special timestamps).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// The first offset (-2).
    Earliest,
    /// The first offset on the broker's disk (-4).
    EarliestLocal,
    /// The end of the visible log (-1): the high watermark or the last stable offset for a consumer.
    Latest,
    /// The record with the greatest timestamp (-3, KIP-734).
    MaxTimestamp,
    /// The first record at or after this time.
    At(Timestamp),
    /// The last offset in the object store (-5). Only for a tiered topic.
    LatestTiered,
    /// The first offset that the object store lacks (-6). Only for a tiered topic.
    EarliestPendingUpload,
    /// No offset.
    Nothing,
    /// One past the last offset of this epoch, or of the last one before it (OffsetForLeaderEpoch).
    EndOf(LeaderEpoch),
    /// Like `EndOf`, but only for epochs with records here, and served by any replica. If there is none, the
    /// log start offset without an epoch.
    RecordsUpTo(LeaderEpoch),
}

/// The result of an `OffsetQuery`.
pub struct Listed {
    /// The sender's index for the part.
    pub slot: usize,
    pub result: Result<Listing, ErrorCode>,
}

/// An offset that is known, or a search for it.
pub enum Listing {
    /// It is known; `None`: there is no such record.
    Known(Option<FoundOffset>),
    /// Segments have to be searched, outside the shard.
    Search(OffsetSearch),
    /// The object store has to be asked first. The result is `Known` or `Search`.
    Remote(Pending<Listing>),
    /// Only for [`Target::RecordsUpTo`]: the result for the valid prefix of a log that is closed as corrupt.
    Incomplete(EpochEnd),
}

impl Listing {
    /// Asks the object store, if that is necessary.
    pub async fn after_remote(self) -> Result<Listing, ErrorCode> {
        if let Listing::Remote(pending) = self { pending.await } else { Ok(self) }
    }
}

/// Starts a search through segments, within the given limits or without any.
pub type OffsetSearch =
    Box<dyn Fn(Option<DecodeLimits>) -> Pin<Box<dyn Future<Output = Searched> + Send>> + Send + Sync>;

/// The outer `None`: the search exceeded its limits. The inner one: there is no such record below the high
/// watermark.
pub type Searched = Option<Result<Option<FoundOffset>, ErrorCode>>;

/// An offset with its timestamp and leader epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FoundOffset {
    pub offset: Offset,
    /// Its record's timestamp; `Timestamp::NONE` for the ends of the log.
    pub timestamp: Timestamp,
    /// The epoch of the leader that wrote it; `LeaderEpoch::UNKNOWN` if not known.
    pub epoch: LeaderEpoch,
}

//! The messages that look up offsets in a shard, and their results.

use model::LeaderEpoch;
use model::Offset;
use model::PartitionKey;
use model::Timestamp;
use protocol::ErrorCode;
use records::compression::DecodeLimits;
use std::future::Future;
use std::pin::Pin;
use tokio::sync::oneshot;

/// Find offsets by timestamp or by name.
pub struct ListOffsets {
    /// What to look for.
    pub parts: Vec<OffsetQuery>,
    /// The answer, one `Listed` for each part.
    pub reply: oneshot::Sender<Vec<Listed>>,
}

/// One partition of a ListOffsets.
#[derive(Clone, Copy, Debug)]
pub struct OffsetQuery {
    /// The asker's number for it.
    pub slot: usize,
    /// Where.
    pub partition: PartitionKey,
    /// The leader epoch that the client knows, or `LeaderEpoch::UNKNOWN`.
    pub epoch: LeaderEpoch,
    /// Which offset.
    pub target: Target,
    /// Who wants to know.
    pub asker: Asker,
}

/// Who asks for offsets: what is told of a log depends on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Asker {
    /// A consumer. The leader tells it of what is committed.
    Consumer,
    /// A replica. The leader tells it of its whole log.
    Replica,
    /// Somebody who looks for a fault. Any replica tells of its own log.
    Debugger,
}

/// Which offset a client wants (ListOffsetsRequest's special timestamps).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// The first offset (-2), or the first in local storage (-4): the same without tiered storage.
    Earliest,
    /// The end of what the asker may know (-1): the high watermark for a consumer.
    Latest,
    /// The record with the greatest timestamp (-3, KIP-734).
    MaxTimestamp,
    /// The first record at or after this time.
    At(Timestamp),
    /// The last tiered offset (-5): there is none.
    LatestTiered,
    /// One past the last offset of this epoch, or of the last one before it (OffsetForLeaderEpoch).
    EndOf(LeaderEpoch),
    /// The same of epochs that have records here, which any replica tells: the start of the log, in no epoch, if none has.
    RecordsUpTo(LeaderEpoch),
}

/// What an `OffsetQuery` found.
pub struct Listed {
    /// The asker's number.
    pub slot: usize,
    /// The offset, or why not.
    pub result: Result<Listing, ErrorCode>,
}

/// An offset that is known, or where to look for it.
pub enum Listing {
    /// It is known; `None`: there is no such record.
    Known(Option<FoundOffset>),
    /// Segments have to be searched, outside the shard.
    Search(OffsetSearch),
}

/// Starts a search through segments, within the given limits or without any.
pub type OffsetSearch =
    Box<dyn Fn(Option<DecodeLimits>) -> Pin<Box<dyn Future<Output = Searched> + Send>> + Send + Sync>;

/// The outer `None`: the search exceeded its limits. The inner one: there is no such record below the high watermark.
pub type Searched = Option<Result<Option<FoundOffset>, ErrorCode>>;

/// An offset with what the answer says about it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FoundOffset {
    /// The offset.
    pub offset: Offset,
    /// Its record's timestamp; `Timestamp::NONE` for the ends of the log.
    pub timestamp: Timestamp,
    /// The epoch of the leader that wrote it; `LeaderEpoch::UNKNOWN` if not known.
    pub epoch: LeaderEpoch,
}

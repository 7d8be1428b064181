//! What a shard can be asked: the closed set of messages in its inbox, and their answers.
//!
//! Messages carry values of `model`, decoded batches and reply channels; no RPC type comes this far. A message
//! about several partitions answers for all of them at once, each under the `slot` that the asker chose.

mod produce;

pub use produce::{Placed, Produce, ProducePart, Produced, Refused};

use super::producers::DescribeProducers;
use crate::cleaner::Rate;
use crate::traffic::Traffic;
use crate::waiters::Line;
use bytes::Bytes;
use log::ReadError;
use log::cleaner::{Cleaned, Due, Unclean, When};
use model::config::{CleanerSettings, TopicConfig};
use model::{
    BrokerEpoch, BrokerId, EpochEnd, Instant, LeaderEpoch, LogEnd, Offset, PartitionEpoch, PartitionKey,
    Timestamp,
};
use protocol::ErrorCode;
use records::compression::DecodeLimits;
use replica::{Leadership, Verdict};
use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot};

/// One message to a shard. All are as long as the longest, and copied a few times on their way: what is long and rare is in boxes.
pub enum Message {
    /// Append batches.
    Produce(Produce),
    /// Find records.
    Fetch(Fetch),
    /// Say when a fetch that found too little should look again.
    Park(Park),
    /// Take what a fetcher has copied from leaders.
    Copied(Copied),
    /// Find offsets.
    ListOffsets(ListOffsets),
    /// Let logs begin later.
    DeleteRecords(DeleteRecords),
    /// Say who has produced.
    DescribeProducers(DescribeProducers),
    /// Say how large the logs are that are open.
    Measure(oneshot::Sender<Vec<Measured>>),
    /// Say which logs may have to be compacted.
    Dirty(oneshot::Sender<Vec<DirtyLog>>),
    /// Have a log compacted, if that can be now.
    Clean {
        /// Whose log.
        partition: PartitionKey,
        /// How far.
        up_to: Offset,
        /// How.
        settings: Box<CleanerSettings>,
        /// How fast, from moment to moment.
        rate: Rate,
        /// The work, to be awaited by whoever asked.
        reply: oneshot::Sender<Option<CleaningWork>>,
    },
    /// Hold a replica of a partition, in a role.
    Hold(Box<Hold>),
    /// Hold a partition's replica no more.
    Leave(Leave),
    /// Say whether something in a log is known to be damaged.
    Damaged {
        /// Whose log.
        partition: PartitionKey,
        /// Whether that has just been found, of a log that is open.
        is_new: bool,
        /// Whether it is.
        reply: oneshot::Sender<bool>,
    },
    /// Hear what the controller says of in-sync replicas.
    Altered(Altered),
    /// Brokers have come or gone.
    Brokers(Arc<BTreeMap<BrokerId, BrokerEpoch>>),
    /// Obey other configs.
    Configure(PartitionKey, Box<TopicConfig>),
    /// Forget producers that have been silent for so many milliseconds.
    ForgetAfter(u64),
    /// Sync and close everything. The answer: whether the clean-shutdown file may vouch for all of it.
    Stop(oneshot::Sender<bool>),
}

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

/// Take what was copied of partitions that are followed here.
pub struct Copied {
    /// What the leader answered, partition by partition.
    pub parts: Vec<CopiedPart>,
    /// Where each goes on.
    pub reply: oneshot::Sender<Vec<(PartitionKey, Next)>>,
}

/// A leader's answer about one partition.
pub struct CopiedPart {
    /// Which one.
    pub partition: PartitionKey,
    /// Who answered.
    pub leader: BrokerId,
    /// In which epoch it was asked.
    pub epoch: LeaderEpoch,
    /// From which offset on.
    pub from: Offset,
    /// What it knows to be committed.
    pub high_watermark: Offset,
    /// Its first offset.
    pub log_start: Offset,
    /// What it has found.
    pub found: Copy,
}

/// What a leader has found for a follower.
pub enum Copy {
    /// Batches as they are stored; empty when there is nothing new.
    Records(Bytes),
    /// The logs part: where the leader's epoch ends.
    Diverges(EpochEnd),
    /// There is nothing at that offset.
    OutOfRange,
}

/// How a followed partition goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Next {
    /// It is to be fetched from here.
    From(Position),
    /// As before.
    Same,
    /// When what was appended is synced: a [`Want`] will say so.
    Later,
    /// It could not be taken. As before, after a pause.
    Again,
    /// It is not followed any more, or not in that epoch.
    Gone,
}

/// Where a follower's log ends, and what its fetch says of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// The epoch in which it follows.
    pub epoch: LeaderEpoch,
    /// Where the next record goes.
    pub from: Offset,
    /// The epoch of the last record; unknown when there is none.
    pub last: LeaderEpoch,
    /// The first offset.
    pub start: Offset,
}

/// A partition is to be fetched from a leader, or from nobody any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Want {
    /// Which one.
    pub partition: PartitionKey,
    /// From whom, and from where on.
    pub from: Option<(BrokerId, Position)>,
}

/// What became of a proposal.
#[derive(Clone, Debug)]
pub struct Altered {
    /// Of which partition.
    pub partition: PartitionKey,
    /// Which proposal: that of this partition epoch.
    pub of: PartitionEpoch,
    /// What became of it.
    pub verdict: Verdict,
}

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

/// A log that may have to be compacted.
pub struct DirtyLog {
    /// Whose.
    pub partition: PartitionKey,
    /// How much of it is dirty, from 0 to 1.
    pub ratio: f64,
    /// How far it could be cleaned.
    pub up_to: Offset,
    /// When it is to be, by its topic's configs.
    pub when: When,
    /// Finds out whether that is now.
    pub judge: Pin<Box<dyn Future<Output = Result<Due, ReadError>> + Send>>,
}

/// The compaction of a log, done where it is awaited.
pub type CleaningWork = Pin<Box<dyn Future<Output = Result<Cleaned, Unclean>> + Send>>;

/// Let logs begin later, for good: on all replicas.
pub struct DeleteRecords {
    /// Which ones.
    pub parts: Vec<DeletePart>,
    /// When to stop waiting for the replicas.
    pub deadline: Instant,
    /// Sent when all replicas that live have let go of the records, or the deadline has come.
    pub done: oneshot::Sender<Vec<Deleted>>,
}

/// One partition of a DeleteRecords.
#[derive(Clone, Copy, Debug)]
pub struct DeletePart {
    /// The asker's number for it.
    pub slot: usize,
    /// Which one.
    pub partition: PartitionKey,
    /// The first offset that is kept; none for all that is committed to go.
    pub to: Option<Offset>,
}

/// What became of a `DeletePart`.
pub struct Deleted {
    /// The asker's number.
    pub slot: usize,
    /// The lowest first offset of the replicas that live, or why it is not as asked.
    pub result: Result<Offset, ErrorCode>,
}

/// How large a log is.
#[derive(Clone, Debug)]
pub struct Measured {
    /// Whose.
    pub partition: PartitionKey,
    /// Bytes of its batches.
    pub bytes: u64,
    /// Its first offset.
    pub start: Offset,
    /// One past its last record.
    pub end: LogEnd,
    /// One past the last record that is known here to be committed.
    pub high_watermark: Offset,
    /// What is counted of its topic.
    pub traffic: Arc<Traffic>,
}

impl Measured {
    /// How many records it lacks of those that are known here to be committed.
    pub fn lag(&self) -> u64 {
        (self.high_watermark.0 - self.end.0.0).max(0).unsigned_abs()
    }
}

/// Hold a replica of a partition: open or create its log, unless it is open, and play a role.
pub struct Hold {
    /// Which one.
    pub partition: PartitionKey,
    /// Its topic's name, for the directory.
    pub topic: Arc<str>,
    /// What to be, as the latest image has it.
    pub role: Role,
    /// Whether other brokers have replicas too.
    pub has_others: bool,
    /// The topic's configuration.
    pub config: TopicConfig,
    /// What is counted of the topic.
    pub traffic: Arc<Traffic>,
    /// Sent when the log is open and the role played, when there is no space to open it (then it is tried again until
    /// there is), or when it has failed.
    pub done: oneshot::Sender<Result<(), ErrorCode>>,
}

/// What a broker is to a partition of which it has a replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Role {
    /// Its leader, itself in sync.
    Leader(Leadership),
    /// Not its leader.
    Follower {
        /// The epoch of the leader, or in which there came to be none.
        epoch: LeaderEpoch,
        /// Who leads, if anybody does.
        leader: Option<BrokerId>,
    },
}

impl Role {
    /// The epoch in which it is played.
    pub fn epoch(&self) -> LeaderEpoch {
        match self {
            Role::Leader(leadership) => leadership.epoch,
            Role::Follower { epoch, .. } => *epoch,
        }
    }
}

/// Hold a partition's replica no more, if it is held or about to be: nothing of its log needs to be on disk.
pub struct Leave {
    /// Which one.
    pub partition: PartitionKey,
    /// Sent when nothing is done to its files any more, or when that has failed.
    pub done: oneshot::Sender<Result<(), ErrorCode>>,
}

#[cfg(test)]
#[path = "inbox_test.rs"]
mod tests;

//! What the coordinator is asked and what it answers: values, one pair for each question.
//!
//! Questions are those of Kafka's group APIs without their wire format: the server turns error codes and versions into
//! these and back.

use bytes::Bytes;
use model::{LeaderEpoch, Offset, PartitionIndex, TopicId};
use records::group::GroupRecord;
use std::collections::BTreeSet;

/// Tells an answer's asker from others. The caller's to choose; each is answered once, or never if the coordinator is
/// thrown away.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Token(pub u64);

/// What follows from a question or from time that has passed.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Effects {
    /// To be appended as one batch. They are replayed already.
    pub records: Vec<GroupRecord>,
    /// To be handed out.
    pub answers: Vec<Answered>,
}

/// An answer and whose it is.
#[derive(Clone, Debug, PartialEq)]
pub struct Answered {
    /// Who asked.
    pub token: Token,
    /// When it may leave.
    pub when: When,
    /// What it says.
    pub answer: Answer,
}

/// When an answer may leave.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum When {
    /// At once: it tells of nothing that could still be lost.
    Now,
    /// When everything decided so far is committed, these records included.
    Committed,
}

/// A question.
#[derive(Clone, Debug, PartialEq)]
pub enum Question {
    /// JoinGroup.
    Join(Join),
    /// SyncGroup.
    Sync(Sync),
    /// Heartbeat.
    Heartbeat(Member),
    /// LeaveGroup.
    Leave(Leave),
    /// OffsetCommit.
    Commit(Commit),
    /// OffsetFetch.
    Fetch(FetchOffsets),
    /// OffsetDelete.
    DeleteOffsets(DeleteOffsets),
    /// DescribeGroups, of one group.
    Describe(String),
    /// ListGroups.
    List(List),
    /// How far all groups are, for whoever watches them.
    Survey,
    /// DeleteGroups, of one group.
    Delete(String),
    /// Topics have been deleted: what was committed for them goes.
    TopicsDeleted(Topics),
}

/// Topics by name and id. Zero stands for whatever was committed under the name without an id.
pub type Topics = BTreeSet<(String, TopicId)>;

/// An answer: the variant of the question.
#[derive(Clone, Debug, PartialEq)]
pub enum Answer {
    /// To a Join: the group, or why not.
    Joined(Result<Joined, JoinRefused>),
    /// To a Sync.
    Synced(Result<Synced, Refusal>),
    /// To a Heartbeat.
    Alive(Result<(), Refusal>),
    /// To a Leave: one for each member named, in order; or the whole is refused.
    Left(Result<Vec<Result<(), Refusal>>, Refusal>),
    /// To a Commit: one for each offset, in order.
    Committed(Vec<Result<(), Refusal>>),
    /// To a Fetch.
    Offsets(Result<Offsets, Refusal>),
    /// To a DeleteOffsets: one for each partition, in order; or the whole is refused.
    OffsetsDeleted(Result<Vec<Result<(), Refusal>>, Refusal>),
    /// To a Describe.
    Described(Result<Description, Refusal>),
    /// To a List.
    Listed(Vec<Listed>),
    /// To a Survey.
    Surveyed(Vec<Surveyed>),
    /// To a Delete, and to TopicsDeleted.
    Deleted(Result<(), Refusal>),
}

/// Why something is refused. The server has an error code for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Refusal {
    /// INVALID_GROUP_ID.
    InvalidGroupId,
    /// UNKNOWN_MEMBER_ID.
    UnknownMemberId,
    /// MEMBER_ID_REQUIRED: join again with the id that is told (KIP-394).
    MemberIdRequired,
    /// FENCED_INSTANCE_ID: another member has the instance's place (KIP-345).
    FencedInstanceId,
    /// ILLEGAL_GENERATION.
    IllegalGeneration,
    /// REBALANCE_IN_PROGRESS.
    RebalanceInProgress,
    /// INCONSISTENT_GROUP_PROTOCOL.
    InconsistentGroupProtocol,
    /// INVALID_SESSION_TIMEOUT.
    InvalidSessionTimeout,
    /// GROUP_MAX_SIZE_REACHED.
    GroupMaxSizeReached,
    /// GROUP_ID_NOT_FOUND.
    GroupIdNotFound,
    /// NON_EMPTY_GROUP.
    NonEmptyGroup,
    /// GROUP_SUBSCRIBED_TO_TOPIC.
    GroupSubscribedToTopic,
    /// OFFSET_METADATA_TOO_LARGE.
    OffsetMetadataTooLarge,
    /// INVALID_COMMIT_OFFSET_SIZE: the records of a commit are too long together.
    InvalidCommitOffsetSize,
    /// MESSAGE_TOO_LARGE: a member's metadata, or a generation with its assignments, does not fit into a record.
    RecordTooLarge,
    /// UNSTABLE_OFFSET_COMMIT: a transaction's offsets are pending (KIP-447).
    UnstableOffsetCommit,
    /// UNKNOWN_TOPIC_OR_PARTITION: of a partition for which nothing is committed.
    UnknownTopicOrPartition,
    /// GROUP_MAX_SIZE_REACHED: the broker's limit on group metadata does not admit the request.
    MetadataLimitReached,
}

/// JoinGroup.
#[derive(Clone, Debug, PartialEq)]
pub struct Join {
    /// The group.
    pub group: String,
    /// The member's id; empty for one that has none yet.
    pub member: String,
    /// Its instance id, of a static member (KIP-345).
    pub instance: Option<String>,
    /// The client's id and host, for people.
    pub client: Client,
    /// Milliseconds without a heartbeat after which it is dead.
    pub session_timeout_ms: i32,
    /// Milliseconds in which it joins again when the group rebalances.
    pub rebalance_timeout_ms: i32,
    /// What kind of group: `consumer`, `connect`, …
    pub protocol_type: String,
    /// The assignors that it knows, the best first, with what they are to know of it.
    pub protocols: Vec<(String, Bytes)>,
    /// Whether it has to join again with the id that it is given (version 4 on).
    pub id_first: bool,
    /// Whether a static leader that comes back can be told to assign nothing (version 9 on, KIP-814).
    pub can_skip_assignment: bool,
}

/// A client, for people.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Client {
    /// Its `client.id`.
    pub id: String,
    /// Its address, as Kafka writes it: `/127.0.0.1`.
    pub host: String,
}

/// A group that was joined.
#[derive(Clone, Debug, PartialEq)]
pub struct Joined {
    /// The generation.
    pub generation: i32,
    /// What kind of group.
    pub protocol_type: String,
    /// The assignor that all know.
    pub protocol: String,
    /// Who assigns.
    pub leader: String,
    /// The leader is not to assign anything (KIP-814).
    pub skip_assignment: bool,
    /// Who the asker is.
    pub member: String,
    /// For the leader: everybody, with instance id and what the assignor is to know. Empty for the others.
    pub members: Vec<(String, Option<String>, Bytes)>,
}

/// A JoinGroup that was refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JoinRefused {
    /// Why.
    pub refusal: Refusal,
    /// The member's id: the one that it came with, or the one to come with.
    pub member: String,
}

/// A member of a generation.
#[derive(Clone, Debug, PartialEq)]
pub struct Member {
    /// The group.
    pub group: String,
    /// Its id.
    pub member: String,
    /// Its instance id, if it has one.
    pub instance: Option<String>,
    /// The generation.
    pub generation: i32,
}

/// SyncGroup.
#[derive(Clone, Debug, PartialEq)]
pub struct Sync {
    /// Who.
    pub who: Member,
    /// What kind of group it takes this for, and by which assignor, if it says so (version 5 on).
    pub protocol_type: Option<String>,
    /// See above.
    pub protocol: Option<String>,
    /// From the leader: what each member gets.
    pub assignments: Vec<(String, Bytes)>,
}

/// What a member gets.
#[derive(Clone, Debug, PartialEq)]
pub struct Synced {
    /// What kind of group.
    pub protocol_type: String,
    /// The assignor.
    pub protocol: String,
    /// The assignment.
    pub assignment: Bytes,
}

/// LeaveGroup.
#[derive(Clone, Debug, PartialEq)]
pub struct Leave {
    /// The group.
    pub group: String,
    /// Who leaves: id and instance id. An administrator names static members by their instance id alone.
    pub members: Vec<(String, Option<String>)>,
}

/// OffsetCommit.
#[derive(Clone, Debug, PartialEq)]
pub struct Commit {
    /// The group.
    pub group: String,
    /// The member, its instance and its generation; a generation below zero and no id from whom assigns partitions itself.
    pub member: String,
    /// See above.
    pub instance: Option<String>,
    /// See above.
    pub generation: i32,
    /// Milliseconds for which they are kept, if the client says so (versions 2 to 4).
    pub retention_ms: Option<i64>,
    /// What to commit.
    pub offsets: Vec<CommitOffset>,
}

/// One partition's offset to commit.
#[derive(Clone, Debug, PartialEq)]
pub struct CommitOffset {
    /// The topic's name.
    pub topic: String,
    /// Its id; zero where it is not known.
    pub topic_id: TopicId,
    /// The partition.
    pub partition: PartitionIndex,
    /// The next record to read.
    pub offset: Offset,
    /// The epoch of the last one that was read, or unknown.
    pub epoch: LeaderEpoch,
    /// What the client wants to keep beside.
    pub metadata: String,
}

/// OffsetFetch, of one group.
#[derive(Clone, Debug, PartialEq)]
pub struct FetchOffsets {
    /// The group.
    pub group: String,
    /// The member and its epoch, if it says so (version 9 on). No group of the classic protocol looks at them.
    pub member: Option<(String, i32)>,
    /// Which partitions of which topics; `None` for all that there is. What was committed for another topic of the same name is
    /// not told, unless the id is zero.
    pub topics: Option<Vec<(String, TopicId, Vec<PartitionIndex>)>>,
    /// What was committed last is told, as soon as the log has it for good; else at once what it has for good by now, if that is
    /// known (KIP-447).
    pub stable: bool,
}

/// What is committed: by topic, partition by partition, in the order asked for; `None` where there is nothing.
pub type Offsets = Vec<(String, Vec<(PartitionIndex, Option<CommittedOffset>)>)>;

/// What a group has committed for a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommittedOffset {
    /// The topic for which it was committed; zero if that is not known.
    pub topic_id: TopicId,
    /// The next record to read.
    pub offset: Offset,
    /// The epoch of the last one that was read, or unknown.
    pub epoch: LeaderEpoch,
    /// What the client keeps beside.
    pub metadata: String,
}

/// OffsetDelete.
#[derive(Clone, Debug, PartialEq)]
pub struct DeleteOffsets {
    /// The group.
    pub group: String,
    /// Which partitions.
    pub partitions: Vec<(String, PartitionIndex)>,
}

/// ListGroups. Empty lists select everything.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct List {
    /// States by their names, case ignored.
    pub states: Vec<String>,
    /// Types by their names: `classic`, `consumer`; case ignored.
    pub types: Vec<String>,
}

/// A group in a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    /// Its id.
    pub group: String,
    /// What kind of group; empty for one that only commits offsets.
    pub protocol_type: String,
    /// `Empty`, `PreparingRebalance`, `CompletingRebalance`, `Stable`, `Dead`.
    pub state: &'static str,
    /// `classic`.
    pub group_type: &'static str,
}

/// A group for people.
#[derive(Clone, Debug, PartialEq)]
pub struct Description {
    /// As in [`Listed`].
    pub state: &'static str,
    /// What kind of group.
    pub protocol_type: String,
    /// The assignor, of a stable group; else empty.
    pub protocol: String,
    /// Its members.
    pub members: Vec<DescribedMember>,
}

/// How far a group is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Surveyed {
    /// Its id.
    pub group: String,
    /// How many members it has.
    pub members: usize,
    /// What was committed last, by topic and partition.
    pub offsets: Vec<(String, PartitionIndex, Offset)>,
}

/// A member for people.
#[derive(Clone, Debug, PartialEq)]
pub struct DescribedMember {
    /// Its id.
    pub member: String,
    /// Its instance id.
    pub instance: Option<String>,
    /// Who it is.
    pub client: Client,
    /// What the assignor is to know of it; empty unless the group is stable.
    pub metadata: Bytes,
    /// What it gets, or has got in the last generation that was stable.
    pub assignment: Bytes,
}

//! The coordinator's request and response types.
//!
//! They mirror Kafka's group APIs without the wire format. The server converts between them and the versioned
//! protocol messages and error codes.

use crate::consumer_group::{ConsumerRequest, ConsumerResponse};
use crate::streams_group::{StreamsRequest, StreamsResponse};
use bytes::Bytes;
use model::{LeaderEpoch, Offset, PartitionIndex, TopicId};
use records::group::GroupRecord;
use std::collections::BTreeSet;

/// Matches a response to its request. The caller chooses it. Each token gets one response, or none if the
/// coordinator is dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Token(pub u64);

/// The output of a request or a timer tick.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Effects {
    /// Records to append as one batch. The coordinator has already applied them.
    pub records: Vec<GroupRecord>,
    /// Responses to send.
    pub answers: Vec<OutgoingResponse>,
}

/// A response, with its request's token and the condition for sending it.
#[derive(Clone, Debug, PartialEq)]
pub struct OutgoingResponse {
    /// The token of the request.
    pub token: Token,
    /// When the response may be sent.
    pub when: When,
    /// The response.
    pub answer: GroupResponse,
}

/// The condition for sending a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum When {
    /// Immediately, because the response reveals nothing that could still be lost.
    Now,
    /// Once all records generated so far are committed, including those in the same effects.
    Committed,
}

/// A request to the coordinator.
#[derive(Clone, Debug, PartialEq)]
pub enum GroupRequest {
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
    /// OffsetCommit before version 9, which only the members of the classic protocol may use.
    ClassicCommit(Commit),
    /// OffsetFetch.
    Fetch(FetchOffsets),
    /// OffsetDelete.
    DeleteOffsets(DeleteOffsets),
    /// DescribeGroups, for one group.
    Describe(String),
    /// ListGroups.
    List(List),
    /// Lists the member count and committed offsets of all groups, for monitoring.
    Survey,
    /// A request for the share group with this ID.
    Share(String, crate::share_group::ShareRequest),
    /// DeleteGroups, for one group.
    Delete(String),
    /// Deletes the committed offsets of these deleted topics.
    TopicsDeleted(Topics),
    /// A request of the consumer protocol (KIP-848).
    Consumer(ConsumerRequest),
    /// A request of the streams protocol (KIP-1071).
    Streams(StreamsRequest),
}

/// A set of topics, by name and ID. The zero ID matches offsets that were committed under that name without
/// an ID.
pub type Topics = BTreeSet<(String, TopicId)>;

/// The response to a [`GroupRequest`].
#[derive(Clone, Debug, PartialEq)]
pub enum GroupResponse {
    /// Response to `Join`.
    Joined(Result<Joined, JoinGroupError>),
    /// Response to `Sync`.
    Synced(Result<Synced, GroupError>),
    /// Response to `Heartbeat`.
    Alive(Result<(), GroupError>),
    /// Response to `Leave`: one result per member in request order, or an error for the whole request.
    Left(Result<Vec<Result<(), GroupError>>, GroupError>),
    /// Response to `Commit`: one result per offset, in request order.
    Committed(Vec<Result<(), GroupError>>),
    /// Response to `Fetch`.
    Offsets(Result<Offsets, GroupError>),
    /// Response to `DeleteOffsets`: one result per partition in request order, or an error for the whole
    /// request.
    OffsetsDeleted(Result<Vec<Result<(), GroupError>>, GroupError>),
    /// Response to `Describe`.
    Described(Result<Description, GroupError>),
    /// Response to `List`.
    Listed(Vec<Listed>),
    /// Response to `Survey`.
    Surveyed(Vec<GroupSummary>),
    /// Response to `Share`.
    Share(crate::share_group::ShareResponse),
    /// Response to `Delete` and to `TopicsDeleted`.
    Deleted(Result<(), GroupError>),
    /// Response to `Consumer`.
    Consumer(ConsumerResponse),
    /// Response to `Streams`.
    Streams(StreamsResponse),
}

/// The reason why a request is rejected. The server maps each variant to a Kafka error code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum GroupError {
    /// INVALID_GROUP_ID.
    InvalidGroupId,
    /// UNKNOWN_MEMBER_ID.
    UnknownMemberId,
    /// MEMBER_ID_REQUIRED: the client must join again with the ID in the response (KIP-394).
    MemberIdRequired,
    /// FENCED_INSTANCE_ID: another member has taken over the instance ID (KIP-345).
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
    /// INVALID_COMMIT_OFFSET_SIZE: the records of the commit are too large in total.
    InvalidCommitOffsetSize,
    /// MESSAGE_TOO_LARGE: a member's metadata, or a generation with its assignments, does not fit into a
    /// record.
    RecordTooLarge,
    /// UNSTABLE_OFFSET_COMMIT: a transaction's offsets are pending (KIP-447).
    UnstableOffsetCommit,
    /// UNKNOWN_TOPIC_OR_PARTITION: the partition has no committed offset.
    UnknownTopicOrPartition,
    /// GROUP_MAX_SIZE_REACHED: the broker's limit on group metadata does not admit the request.
    MetadataLimitReached,
    /// FENCED_MEMBER_EPOCH: the member must give up its partitions and rejoin.
    FencedMemberEpoch,
    /// STALE_MEMBER_EPOCH: the member must retry with the epoch from its next heartbeat.
    StaleMemberEpoch,
    /// UNRELEASED_INSTANCE_ID: the static member that has the instance ID has not left.
    UnreleasedInstanceId,
    /// COORDINATOR_LOAD_IN_PROGRESS: the state of a share group is being deleted, so the client must retry.
    DeletionInProgress,
    /// UNSUPPORTED_ASSIGNOR.
    UnsupportedAssignor,
    /// INVALID_REGULAR_EXPRESSION.
    InvalidRegularExpression,
    /// INVALID_REQUEST.
    InvalidRequest,
    /// UNSUPPORTED_VERSION.
    UnsupportedVersion,
    /// STREAMS_INVALID_TOPOLOGY.
    InvalidTopology,
}

/// An error with a message for the client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rejection {
    /// The error.
    pub error: GroupError,
    /// The explanation.
    pub message: String,
}

impl GroupError {
    /// Adds a message for the client.
    pub fn because(self, message: impl Into<String>) -> Rejection {
        Rejection { error: self, message: message.into() }
    }
}

/// A JoinGroup request.
#[derive(Clone, Debug, PartialEq)]
pub struct Join {
    /// The group ID.
    pub group: String,
    /// The member ID, or empty if the member has none yet.
    pub member: String,
    /// The instance ID of a static member (KIP-345).
    pub instance: Option<String>,
    /// The client's ID and host.
    pub client: Client,
    /// Time without a heartbeat after which the member is removed, in milliseconds.
    pub session_timeout_ms: i32,
    /// Time that the member has to rejoin during a rebalance, in milliseconds.
    pub rebalance_timeout_ms: i32,
    /// The protocol type, for example `consumer` or `connect`.
    pub protocol_type: String,
    /// The supported assignors in order of preference, each with the member's metadata for it.
    pub protocols: Vec<(String, Bytes)>,
    /// Whether a new dynamic member must join again with the ID that it is issued (version 4 and later).
    pub id_first: bool,
    /// Whether a returning static leader supports skipping the assignment (version 9 and later, KIP-814).
    pub can_skip_assignment: bool,
}

/// The identity of a client, as DescribeGroups shows it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Client {
    /// The `client.id`.
    pub id: String,
    /// The address in Kafka's format, for example `/127.0.0.1`.
    pub host: String,
}

/// A successful JoinGroup response.
#[derive(Clone, Debug, PartialEq)]
pub struct Joined {
    /// The generation ID.
    pub generation: i32,
    /// The group's protocol type.
    pub protocol_type: String,
    /// The selected assignor, which all members support.
    pub protocol: String,
    /// The member ID of the leader, which computes the assignments.
    pub leader: String,
    /// Whether the leader must skip computing the assignments (KIP-814).
    pub skip_assignment: bool,
    /// The requester's member ID.
    pub member: String,
    /// For the leader, each member's ID, instance ID and metadata. Empty for other members.
    pub members: Vec<(String, Option<String>, Bytes)>,
}

/// A failed JoinGroup response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JoinGroupError {
    /// The error.
    pub refusal: GroupError,
    /// The member ID from the request, or the ID to use in the next request.
    pub member: String,
}

/// Identifies a member of one generation.
#[derive(Clone, Debug, PartialEq)]
pub struct Member {
    /// The group ID.
    pub group: String,
    /// The member ID.
    pub member: String,
    /// The instance ID of a static member.
    pub instance: Option<String>,
    /// The generation ID.
    pub generation: i32,
}

/// A SyncGroup request.
#[derive(Clone, Debug, PartialEq)]
pub struct Sync {
    /// The member that sent the request.
    pub who: Member,
    /// The protocol type that the member expects (version 5 and later).
    pub protocol_type: Option<String>,
    /// The assignor that the member expects (version 5 and later).
    pub protocol: Option<String>,
    /// Each member's assignment. Only the leader sends these.
    pub assignments: Vec<(String, Bytes)>,
}

/// A successful SyncGroup response.
#[derive(Clone, Debug, PartialEq)]
pub struct Synced {
    /// The group's protocol type.
    pub protocol_type: String,
    /// The assignor.
    pub protocol: String,
    /// The member's assignment.
    pub assignment: Bytes,
}

/// A LeaveGroup request.
#[derive(Clone, Debug, PartialEq)]
pub struct Leave {
    /// The group ID.
    pub group: String,
    /// The member ID and instance ID of each leaving member. An administrator may name a static member by its
    /// instance ID alone.
    pub members: Vec<(String, Option<String>)>,
}

/// An OffsetCommit or TxnOffsetCommit request.
#[derive(Clone, Debug, PartialEq)]
pub struct Commit {
    /// The group ID.
    pub group: String,
    /// The member ID. Empty for a client that assigns partitions itself.
    pub member: String,
    /// The instance ID of a static member.
    pub instance: Option<String>,
    /// The generation ID. Negative for a client that assigns partitions itself.
    pub generation: i32,
    /// The retention time that the client requests, in milliseconds (versions 2 to 4).
    pub retention_ms: Option<i64>,
    /// The offsets to commit.
    pub offsets: Vec<CommitOffset>,
}

/// One partition's offset to commit.
#[derive(Clone, Debug, PartialEq)]
pub struct CommitOffset {
    /// The topic's name.
    pub topic: String,
    /// The topic ID, or zero if it is unknown.
    pub topic_id: TopicId,
    /// The partition.
    pub partition: PartitionIndex,
    /// The offset of the next record to read.
    pub offset: Offset,
    /// The leader epoch of the last record read, or unknown.
    pub epoch: LeaderEpoch,
    /// Opaque client metadata that is stored with the offset.
    pub metadata: String,
}

/// An OffsetFetch request for one group.
#[derive(Clone, Debug, PartialEq)]
pub struct FetchOffsets {
    /// The group ID.
    pub group: String,
    /// The member ID and member epoch (version 9 and later). Classic groups ignore them.
    pub member: Option<(String, i32)>,
    /// The partitions to fetch, or `None` for all. Offsets committed for another topic of the same name are
    /// omitted, unless either ID is zero.
    pub topics: Option<Vec<(String, TopicId, Vec<PartitionIndex>)>>,
    /// If set, return the latest offsets once their records are committed in the log. Otherwise return the
    /// already replicated offsets immediately, if they are known (KIP-447).
    pub stable: bool,
}

/// Committed offsets by topic and partition, in request order. `None` for a partition without an offset.
pub type Offsets = Vec<(String, Vec<(PartitionIndex, Option<CommittedOffset>)>)>;

/// A group's committed offset for one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommittedOffset {
    /// The ID of the topic for which it was committed, or zero if that is unknown.
    pub topic_id: TopicId,
    /// The offset of the next record to read.
    pub offset: Offset,
    /// The leader epoch of the last record read, or unknown.
    pub epoch: LeaderEpoch,
    /// Opaque client metadata that is stored with the offset.
    pub metadata: String,
}

/// An OffsetDelete request.
#[derive(Clone, Debug, PartialEq)]
pub struct DeleteOffsets {
    /// The group ID.
    pub group: String,
    /// The partitions whose offsets to delete.
    pub partitions: Vec<(String, PartitionIndex)>,
}

/// A ListGroups request. An empty filter matches all groups.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct List {
    /// State names to match, ignoring case.
    pub states: Vec<String>,
    /// Group types to match, `classic` or `consumer`, ignoring case.
    pub types: Vec<String>,
}

/// One entry of a ListGroups response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    /// The group ID.
    pub group: String,
    /// The protocol type. Empty for a group that only commits offsets.
    pub protocol_type: String,
    /// The state: `Empty`, `PreparingRebalance`, `CompletingRebalance`, `Stable` or `Dead`.
    pub state: &'static str,
    /// The group type, for example `classic`.
    pub group_type: &'static str,
}

/// One group of a DescribeGroups response.
#[derive(Clone, Debug, PartialEq)]
pub struct Description {
    /// The state, as in [`Listed`].
    pub state: &'static str,
    /// The protocol type.
    pub protocol_type: String,
    /// The assignor if the group is stable, and empty otherwise.
    pub protocol: String,
    /// The members.
    pub members: Vec<DescribedMember>,
}

/// A group's member count and offsets, for monitoring.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupSummary {
    /// The group ID.
    pub group: String,
    /// Number of members.
    pub members: usize,
    /// The latest committed offsets, by topic and partition.
    pub offsets: Vec<(String, PartitionIndex, Offset)>,
}

/// One member of a described group.
#[derive(Clone, Debug, PartialEq)]
pub struct DescribedMember {
    /// The member ID.
    pub member: String,
    /// The instance ID of a static member.
    pub instance: Option<String>,
    /// The client's ID and host.
    pub client: Client,
    /// The member's metadata for the assignor. Empty unless the group is stable.
    pub metadata: Bytes,
    /// The member's assignment in the current generation or, during a rebalance, in the last stable one.
    pub assignment: Bytes,
}

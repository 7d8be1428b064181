//! The requests and responses of streams groups, without the wire format.

use crate::{Client, Rejection};
use records::streams_group::{
    Endpoint, KeyValue, StreamsGroupMemberMetadataValue, StreamsGroupTopologyValue, Subtopology, TopicInfo,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The name of the only assignor.
pub const ASSIGNOR: &str = "sticky";

/// A task: one partition of each input topic of a subtopology.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TaskId {
    /// The subtopology ID.
    pub subtopology: Arc<str>,
    /// The partition.
    pub partition: i32,
}

/// What a member does with a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// It processes the task's records.
    Active,
    /// It keeps a copy of the task's state.
    Standby,
    /// It restores the task's state, in order to take over the active task.
    Warmup,
}

/// Tasks with their roles.
pub type Tasks = BTreeSet<(Role, TaskId)>;

/// For each task, a sum over the offsets of its changelogs.
pub type TaskOffsets = BTreeMap<TaskId, i64>;

/// A request for a streams group.
#[derive(Clone, Debug, PartialEq)]
pub enum StreamsRequest {
    /// StreamsGroupHeartbeat.
    Heartbeat(Box<Heartbeat>),
    /// StreamsGroupDescribe, for one group.
    Describe(String),
}

/// The response to a [`StreamsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub enum StreamsResponse {
    /// Response to `Heartbeat`.
    Heartbeat(Result<HeartbeatReply, Rejection>),
    /// Response to `Describe`.
    Described(Result<GroupDescription, Rejection>),
}

/// A StreamsGroupHeartbeat request. An optional field is `None` if it has not changed.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Heartbeat {
    /// The group ID.
    pub group: String,
    /// The member ID, which the client generates.
    pub member: String,
    /// The member epoch, with the special values of a consumer group.
    pub epoch: i32,
    /// The [`HeartbeatReply::endpoints_epoch`] that the member last received.
    pub endpoints_epoch: i32,
    /// The instance ID of a static member.
    pub instance: Option<String>,
    /// The client's rack.
    pub rack: Option<String>,
    /// The client's ID and host.
    pub client: Client,
    /// Time that the member has to revoke tasks, in milliseconds.
    pub rebalance_timeout_ms: Option<i32>,
    /// The application's topology. A join has it, and no other request.
    pub topology: Option<StreamsGroupTopologyValue>,
    /// The tasks that the member owns.
    pub owned: Option<Tasks>,
    /// The ID of the member's process.
    pub process: Option<String>,
    /// The address at which the process serves interactive queries.
    pub endpoint: Option<Endpoint>,
    /// The process's client tags.
    pub tags: Option<Vec<KeyValue>>,
    /// The positions of the state that the member has on disk.
    pub task_offsets: Option<TaskOffsets>,
    /// The ends of those tasks' changelogs.
    pub task_end_offsets: Option<TaskOffsets>,
    /// Whether all members must shut down.
    pub shutdown: bool,
}

/// A successful StreamsGroupHeartbeat response.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct HeartbeatReply {
    /// The member epoch.
    pub epoch: i32,
    /// The time until the next heartbeat, in milliseconds.
    pub interval_ms: i32,
    /// The tasks that the member may run, or `None` if it knows them.
    pub assignment: Option<Tasks>,
    /// The conditions that apply, each with a message for the application's log.
    pub statuses: Vec<(Status, String)>,
    /// The internal topics that the caller must create, with the client's rights.
    pub missing_topics: Arc<[TopicInfo]>,
    /// Identifies the current contents of `endpoints`.
    pub endpoints_epoch: i32,
    /// The partitions of each member that has an endpoint, or `None` if the member knows them.
    pub endpoints: Option<Arc<[EndpointPartitions]>>,
    /// `None` for a member that leaves.
    pub settings: Option<Box<MemberSettings>>,
}

/// What the group's configs require of one member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberSettings {
    /// The time between its reports of task offsets, in milliseconds.
    pub task_offset_interval_ms: i32,
    /// The lag at which a warm-up task has caught up.
    pub acceptable_recovery_lag: i64,
    /// The rack-aware tags that the member lacks.
    pub missing_tags: Vec<String>,
}

/// A condition of a group or a member. The numbers are Kafka's status codes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// The member's topology is older than the group's.
    StaleTopology = 0,
    /// A source topic does not exist.
    MissingSourceTopics = 1,
    /// A topic has a partition count that the topology cannot use.
    IncorrectlyPartitionedTopics = 2,
    /// An internal topic does not exist yet.
    MissingInternalTopics = 3,
    /// A member has requested that all members shut down.
    ShutdownApplication = 4,
    /// The next target assignment is not due yet.
    AssignmentDelayed = 5,
}

/// The input partitions of one member's tasks.
#[derive(Clone, Debug, PartialEq)]
pub struct EndpointPartitions {
    /// The member's endpoint.
    pub endpoint: Endpoint,
    /// The topics and partitions of its active tasks.
    pub active: Vec<(String, Vec<i32>)>,
    /// The topics and partitions of its standby and warm-up tasks.
    pub standby: Vec<(String, Vec<i32>)>,
}

/// One group of a StreamsGroupDescribe response.
#[derive(Clone, Debug, PartialEq)]
pub struct GroupDescription {
    /// `Empty`, `NotReady`, `Assigning`, `Reconciling` or `Stable`.
    pub state: &'static str,
    /// The group epoch.
    pub epoch: i32,
    /// The group epoch of the target assignment.
    pub assignment_epoch: i32,
    /// The topology. Once all its topics exist, the internal ones have their partition counts.
    pub topology: StreamsGroupTopologyValue,
    /// The members.
    pub members: Vec<MemberDescription>,
}

/// One member of a described group.
#[derive(Clone, Debug, PartialEq)]
pub struct MemberDescription {
    /// The member ID.
    pub member: String,
    /// The member epoch.
    pub epoch: i32,
    /// Its client, process and endpoint.
    pub metadata: StreamsGroupMemberMetadataValue,
    /// The tasks that it may run.
    pub assigned: Tasks,
    /// The tasks that it will have when the group is stable.
    pub target: Tasks,
    /// The last [`Heartbeat::task_offsets`] that this coordinator received.
    pub task_offsets: TaskOffsets,
    /// The last [`Heartbeat::task_end_offsets`] that this coordinator received.
    pub task_end_offsets: TaskOffsets,
}

/// Tasks of one subtopology in one role.
pub fn tasks_of<'a>(
    role: Role,
    subtopology: &str,
    partitions: &'a [i32],
) -> impl Iterator<Item = (Role, TaskId)> + use<'a> {
    let subtopology: Arc<str> = subtopology.into();
    partitions.iter().map(move |&partition| (role, TaskId { subtopology: subtopology.clone(), partition }))
}

/// The partitions of each subtopology among the tasks with `role`. The tasks must be in ascending order.
pub fn by_subtopology<'a>(
    tasks: impl IntoIterator<Item = &'a (Role, TaskId)>,
    role: Role,
) -> Vec<(String, Vec<i32>)> {
    let tasks: Vec<&TaskId> = tasks.into_iter().filter(|it| it.0 == role).map(|it| &it.1).collect();
    let runs = tasks.chunk_by(|a, b| a.subtopology == b.subtopology);
    runs.map(|run| (run[0].subtopology.to_string(), run.iter().map(|it| it.partition).collect())).collect()
}

/// Every topic that a topology names, with repetitions.
pub fn topic_names(topology: &StreamsGroupTopologyValue) -> impl Iterator<Item = &String> {
    topology.subtopologies.iter().flat_map(|it| {
        let internal = internal_topics(it).map(|topic| &topic.name);
        it.source_topics.iter().chain(&it.repartition_sink_topics).chain(internal)
    })
}

/// The topics that the coordinator creates for a subtopology.
pub(super) fn internal_topics(subtopology: &Subtopology) -> impl Iterator<Item = &TopicInfo> {
    subtopology.repartition_source_topics.iter().chain(&subtopology.state_changelog_topics)
}

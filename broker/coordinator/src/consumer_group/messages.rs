//! The requests and responses of consumer groups, without the wire format.

use crate::{Client, Rejection};
use model::{PartitionKey, TopicId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The member epoch of a heartbeat that joins the group.
pub const JOIN_EPOCH: i32 = 0;
/// The member epoch of a heartbeat that leaves the group.
pub const LEAVE_EPOCH: i32 = -1;
/// The member epoch with which a static member leaves, and keeps its partitions until its session expires.
pub const STATIC_LEAVE_EPOCH: i32 = -2;

/// A set of partitions.
pub type Partitions = BTreeSet<PartitionKey>;

/// A request for a consumer group.
#[derive(Clone, Debug, PartialEq)]
pub enum ConsumerRequest {
    /// ConsumerGroupHeartbeat.
    Heartbeat(Box<Heartbeat>),
    /// The result of matching the regular expression in [`HeartbeatReply::stale_regex`].
    Matched {
        /// The group ID.
        group: String,
        /// The member whose client's ACLs filtered the topics.
        member: String,
        /// The topics that match.
        matches: RegexMatches,
    },
    /// ConsumerGroupDescribe, for one group.
    Describe(String),
}

/// The response to a [`ConsumerRequest`].
#[derive(Clone, Debug, PartialEq)]
pub enum ConsumerResponse {
    /// Response to `Heartbeat`.
    Heartbeat(Result<HeartbeatReply, Rejection>),
    /// Response to `Matched`.
    Matched(Result<(), Rejection>),
    /// Response to `Describe`.
    Described(Result<GroupDescription, Rejection>),
}

/// A ConsumerGroupHeartbeat request. An optional field is `None` if it has not changed.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Heartbeat {
    /// The group ID.
    pub group: String,
    /// The member ID. If it is empty in a join, the coordinator generates one.
    pub member: String,
    /// The member epoch, or one of [`JOIN_EPOCH`], [`LEAVE_EPOCH`] and [`STATIC_LEAVE_EPOCH`].
    pub epoch: i32,
    /// The instance ID of a static member.
    pub instance: Option<String>,
    /// The client's rack.
    pub rack: Option<String>,
    /// The client's ID and host.
    pub client: Client,
    /// Time that the member has to revoke partitions, in milliseconds.
    pub rebalance_timeout_ms: Option<i32>,
    /// The topics that the member subscribes to by name.
    pub topics: Option<BTreeSet<String>>,
    /// The regular expression that the member subscribes to, with its matches. An empty one means none.
    pub regex: Option<RegexMatches>,
    /// The assignor that the member prefers.
    pub assignor: Option<String>,
    /// The partitions that the member owns.
    pub owned: Option<Partitions>,
}

/// The topics that match a regular expression and that a client may describe. The caller matches, so that a
/// slow expression does not delay other groups.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RegexMatches {
    /// The regular expression.
    pub regex: String,
    /// The topics' names.
    pub topics: BTreeSet<String>,
    /// The [version](crate::ClusterView::version) of the metadata in which they were found.
    pub version: i64,
}

/// A successful ConsumerGroupHeartbeat response.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct HeartbeatReply {
    /// The member ID.
    pub member: String,
    /// The member epoch.
    pub epoch: i32,
    /// The time until the next heartbeat, in milliseconds.
    pub interval_ms: i32,
    /// The partitions that the member may use, or `None` if they have not changed.
    pub assignment: Option<Partitions>,
    /// The member's regular expression, if the caller must match it again and send
    /// [`ConsumerRequest::Matched`].
    pub stale_regex: Option<String>,
}

/// One group of a ConsumerGroupDescribe response.
#[derive(Clone, Debug, PartialEq)]
pub struct GroupDescription {
    /// `Empty`, `Assigning`, `Reconciling` or `Stable`.
    pub state: &'static str,
    /// The group epoch.
    pub epoch: i32,
    /// The group epoch of the target assignment.
    pub assignment_epoch: i32,
    /// The assignor's name.
    pub assignor: &'static str,
    /// The members.
    pub members: Vec<MemberDescription>,
    /// The names of the assigned topics that still exist.
    pub topic_names: BTreeMap<TopicId, Arc<str>>,
}

/// One member of a described group.
#[derive(Clone, Debug, PartialEq)]
pub struct MemberDescription {
    /// The member ID.
    pub member: String,
    /// The member epoch.
    pub epoch: i32,
    /// The instance ID of a static member.
    pub instance: Option<String>,
    /// The client's rack.
    pub rack: Option<String>,
    /// The client's ID and host.
    pub client: Client,
    /// The topics that the member subscribes to by name.
    pub topics: Vec<String>,
    /// The regular expression that the member subscribes to, or an empty string.
    pub regex: String,
    /// Whether the member uses the classic protocol.
    pub is_classic: bool,
    /// The partitions that the member may use or has yet to revoke.
    pub assigned: Partitions,
    /// The partitions that it will have when the group is stable.
    pub target: Partitions,
}

/// Groups values by the topic of their partition. The partitions must be in ascending order.
pub fn by_topic<T>(partitions: impl IntoIterator<Item = (PartitionKey, T)>) -> Vec<(TopicId, Vec<T>)> {
    let mut topics: Vec<(TopicId, Vec<T>)> = Vec::new();
    for (key, value) in partitions {
        match topics.last_mut() {
            Some((topic, values)) if *topic == key.topic => values.push(value),
            _ => topics.push((key.topic, vec![value])),
        }
    }
    topics
}

/// The partition indexes of each topic.
pub fn indexes_by_topic<'a>(
    partitions: impl IntoIterator<Item = &'a PartitionKey>,
) -> Vec<(TopicId, Vec<i32>)> {
    by_topic(partitions.into_iter().map(|key| (*key, key.index.0)))
}

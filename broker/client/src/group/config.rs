//! A group member's configuration, poll results and errors.

use super::assignor::Assignor;
use crate::backoff::Backoff;
use crate::consumer::{ConsumeError, Consumed, Progress};
pub use crate::metadata::TopicPartition;
use model::time::Duration;
use protocol::ErrorCode;
use std::collections::BTreeMap;

/// Positions by partition, as a group commits them.
pub type Offsets = BTreeMap<TopicPartition, Progress>;

/// The group settings of a member. Its consumer is configured separately.
#[derive(Clone, Debug)]
pub struct GroupConfig {
    /// The group ID (`group.id`).
    pub group: String,
    /// The subscribed topics.
    pub topics: Vec<String>,
    /// The ID of a static member (`group.instance.id`). It keeps its partitions if it restarts within the
    /// session timeout.
    pub instance: Option<String>,
    /// The assignors in order of preference (`partition.assignment.strategy`). The group selects one that all
    /// members support. If all of these are cooperative, the member keeps reading during a rebalance.
    pub assignors: Vec<Assignor>,
    /// The time without a heartbeat after which the coordinator evicts the member (`session.timeout.ms`).
    pub session_timeout: Duration,
    /// The interval between heartbeats (`heartbeat.interval.ms`). A join or sync that takes this long also
    /// triggers a coordinator lookup.
    pub heartbeat_interval: Duration,
    /// The maximum time between polls before the member leaves the group (`max.poll.interval.ms`). It is also
    /// the rebalance timeout.
    pub poll_interval_max: Duration,
    /// The interval at which a poll commits the records of earlier polls (`auto.commit.interval.ms`). A
    /// revocation also commits them. `None` disables auto-commit (`enable.auto.commit`).
    pub auto_commit: Option<Duration>,
    /// The backoff between retries (`retry.backoff.ms`, `retry.backoff.max.ms`).
    pub backoff: Backoff,
}

/// An invalid group configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GroupConfigError {
    /// The group ID is empty.
    #[error("the group ID must not be empty")]
    Group,
    /// No topic is subscribed.
    #[error("a member must subscribe to at least one topic")]
    Topics,
    /// No assignor is configured.
    #[error("a member needs at least one assignor")]
    Assignors,
    /// The heartbeat interval is not shorter than the session timeout.
    #[error("the heartbeat interval must be shorter than the session timeout")]
    Heartbeats,
}

impl GroupConfig {
    /// Returns Kafka's defaults.
    pub fn new(group: &str, topics: Vec<String>) -> GroupConfig {
        GroupConfig {
            group: group.to_string(),
            topics,
            instance: None,
            assignors: vec![Assignor::Range, Assignor::CooperativeSticky],
            session_timeout: Duration::from_secs(45),
            heartbeat_interval: Duration::from_secs(3),
            poll_interval_max: Duration::from_secs(300),
            auto_commit: Some(Duration::from_secs(5)),
            backoff: Backoff { first: Duration::from_millis(50), most: Duration::from_millis(1_000) },
        }
    }

    /// Validates the configuration.
    pub fn check(&self) -> Result<(), GroupConfigError> {
        if self.group.is_empty() {
            return Err(GroupConfigError::Group);
        }
        if self.topics.is_empty() {
            return Err(GroupConfigError::Topics);
        }
        if self.assignors.is_empty() {
            return Err(GroupConfigError::Assignors);
        }
        if self.heartbeat_interval >= self.session_timeout {
            return Err(GroupConfigError::Heartbeats);
        }
        Ok(())
    }

    /// Whether the member keeps its partitions during a rebalance. An eager assignor assumes that all members
    /// have revoked all partitions.
    pub(super) fn is_cooperative(&self) -> bool {
        self.assignors.iter().all(|assignor| assignor.is_cooperative())
    }
}

/// A member's identity in its group. A transaction sends it with its offsets, so that the group coordinator
/// can reject the offsets of a former member (KIP-447).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupMetadata {
    /// The group ID.
    pub group: String,
    /// The generation, or -1 for none.
    pub generation: i32,
    /// The member ID, or empty for none.
    pub member: String,
    /// The ID of a static member.
    pub instance: Option<String>,
}

impl GroupMetadata {
    /// The identity of a consumer that assigns its partitions manually and only stores offsets in the group.
    pub fn without_member(group: &str) -> GroupMetadata {
        GroupMetadata { group: group.to_string(), generation: -1, member: String::new(), instance: None }
    }
}

/// The result of a poll.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Polled {
    /// Records, in order within each partition. The list is empty if the poll timed out.
    Records(Vec<Consumed>),
    /// The member's assignment has changed.
    Change(Change),
}

/// A change to a member's assignment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// The group has started a new generation.
    Assigned(Assignment),
    /// The next poll releases these partitions. Until then, their offsets can still be committed.
    Revoked(Vec<TopicPartition>),
    /// These partitions may already belong to another member, because this one was evicted or not polled in
    /// time. Uncommitted records will be read again.
    Lost(Vec<TopicPartition>),
}

/// A member's assignment in one generation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Assignment {
    /// The generation.
    pub generation: i32,
    /// The partitions that the member already owned and keeps.
    pub kept: Vec<TopicPartition>,
    /// The new partitions, each with its committed offset if there is one.
    pub added: Vec<(TopicPartition, Option<Progress>)>,
}

/// The reason a poll failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MemberError {
    /// A partition cannot be read. The member keeps it, unless its topic was deleted: a rebalance then
    /// removes it shortly.
    #[error(transparent)]
    Partition(ConsumeError),
    /// The coordinator rejected the member with a fatal error. A failed login and a denied topic are reported
    /// in the same way, but a later poll may succeed.
    #[error(
        "the group coordinator rejected the member: {0:?}: {description}",
        description = .0.description()
    )]
    Refused(ErrorCode),
    /// The member's task has ended.
    #[error("the member has left")]
    Closed,
}

/// The reason a commit failed or has an unknown outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CommitError {
    /// The group is rebalancing, and nothing was sent. Partitions that the member keeps can be committed
    /// afterwards.
    #[error("the group is rebalancing")]
    Rebalancing,
    /// The member does not own all of the partitions, and nothing was sent.
    #[error("the member no longer owns the partitions")]
    NotOwned,
    /// No coordinator was found in time, and nothing was sent.
    #[error("no group coordinator is available")]
    Unsent,
    /// The coordinator rejected the commit.
    #[error("{0:?}: {description}", description = .0.description())]
    Refused(ErrorCode),
    /// No response arrived, so the outcome is unknown.
    #[error("the coordinator did not respond")]
    Unanswered,
}

impl CommitError {
    /// Whether a retry with the same offsets may succeed.
    pub fn is_retriable(&self) -> bool {
        match self {
            CommitError::Unsent | CommitError::Unanswered => true,
            CommitError::Refused(code) => code.is_retriable(),
            CommitError::Rebalancing | CommitError::NotOwned => false,
        }
    }
}

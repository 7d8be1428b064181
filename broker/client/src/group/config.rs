//! How a member behaves, what it is told, and what it can't help.

use super::assignor::Assignor;
use crate::backoff::Backoff;
use crate::consumer::{ConsumeError, Consumed, Progress};
use model::time::Duration;
use protocol::ErrorCode;
use std::collections::BTreeMap;
use std::fmt;

/// A partition: its topic's name, and its number.
pub type Place = (String, i32);

/// How far partitions have been read.
pub type Offsets = BTreeMap<Place, Progress>;

/// The configuration of a member, beside that of its consumer.
#[derive(Clone, Debug)]
pub struct GroupConfig {
    /// The group (`group.id`).
    pub group: String,
    /// The topics that the group reads.
    pub topics: Vec<String>,
    /// A name that it keeps across restarts, so that it gets back what it had if it returns within its session
    /// (`group.instance.id`).
    pub instance: Option<String>,
    /// How partitions may be assigned, the best first; the group takes what all of its members know
    /// (`partition.assignment.strategy`). If all of them are cooperative, a member reads on while the group rebalances.
    pub assignors: Vec<Assignor>,
    /// Without a heartbeat for so long, it counts as dead (`session.timeout.ms`).
    pub session_timeout: Duration,
    /// Between heartbeats (`heartbeat.interval.ms`). As long as this, too, an answer is waited for before somebody else is
    /// asked who coordinates the group.
    pub heartbeat_interval: Duration,
    /// An owner that does not poll for so long has hung: its member leaves. As long as this others wait for it when the
    /// group rebalances (`max.poll.interval.ms`).
    pub poll_interval_max: Duration,
    /// How often a poll commits what the polls before it have handed out (`auto.commit.interval.ms`); so does whatever takes a
    /// partition away. None: only its owner commits (`enable.auto.commit`).
    pub auto_commit: Option<Duration>,
    /// Between attempts (`retry.backoff.ms`, `retry.backoff.max.ms`).
    pub backoff: Backoff,
}

/// What makes no sense.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupConfigError {
    /// A group has a name.
    Group,
    /// There is nothing to read.
    Topics,
    /// Nobody could assign anything.
    Assignors,
    /// It would be dead before its next heartbeat.
    Heartbeats,
}

impl GroupConfig {
    /// With Kafka's defaults.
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

    /// Refuses what makes no sense.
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

    /// Whether a member keeps what it has while the group rebalances. An assignor that is not cooperative takes for granted that
    /// everybody has let go of everything.
    pub(super) fn is_cooperative(&self) -> bool {
        self.assignors.iter().all(|assignor| assignor.is_cooperative())
    }
}

/// What a poll brings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Polled {
    /// Records, in order within a partition; none if none came in time.
    Records(Vec<Consumed>),
    /// The member reads other partitions than before.
    Change(Change),
}

/// What changes in what a member reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// The group is in a new generation.
    Assigned(Assignment),
    /// With the next poll these go to others. Until then, what was read of them can be committed.
    Revoked(Vec<Place>),
    /// These may be somebody else's already: the member was taken for dead, or its owner has not polled for too long. What was
    /// not committed is read again.
    Lost(Vec<Place>),
}

/// A member's part in a generation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Assignment {
    /// The generation.
    pub generation: i32,
    /// What it had already, and keeps.
    pub kept: Vec<Place>,
    /// What is new, and how far the group has read it; none where nothing is committed.
    pub added: Vec<(Place, Option<Progress>)>,
}

/// Why a poll brings nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MemberError {
    /// A partition can't be read on. The member keeps it; the group takes those of a topic that is gone away a little later.
    Partition(ConsumeError),
    /// The coordinator refuses the member for good.
    Refused(ErrorCode),
    /// The member has ended.
    Closed,
}

/// Why offsets are not committed, as far as it is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommitError {
    /// The group rebalances, and nothing was sent. What is still read when it has can be committed then.
    Rebalancing,
    /// The member does not have all of these partitions, and nothing was sent.
    NotOwned,
    /// No coordinator was found in time, and nothing was sent.
    Unsent,
    /// The coordinator refuses.
    Refused(ErrorCode),
    /// No answer came: nobody knows.
    Unanswered,
}

impl CommitError {
    /// Whether the same offsets may be committed a little later.
    pub fn is_retriable(&self) -> bool {
        match self {
            CommitError::Unsent | CommitError::Unanswered => true,
            CommitError::Refused(code) => code.is_retriable(),
            CommitError::Rebalancing | CommitError::NotOwned => false,
        }
    }
}

impl fmt::Display for GroupConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            GroupConfigError::Group => "a group needs a name",
            GroupConfigError::Topics => "a member needs a topic to read",
            GroupConfigError::Assignors => "a member needs an assignor",
            GroupConfigError::Heartbeats => "heartbeats have to come more often than a session ends",
        })
    }
}

impl fmt::Display for MemberError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MemberError::Partition(error) => error.fmt(f),
            MemberError::Refused(code) => {
                write!(f, "the group's coordinator refuses: {code:?}: {}", code.description())
            }
            MemberError::Closed => f.write_str("the member has left"),
        }
    }
}

impl fmt::Display for CommitError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CommitError::Rebalancing => f.write_str("the group rebalances"),
            CommitError::NotOwned => f.write_str("the partitions are not this member's any more"),
            CommitError::Unsent => f.write_str("the group has no coordinator at the moment"),
            CommitError::Refused(code) => write!(f, "{code:?}: {}", code.description()),
            CommitError::Unanswered => f.write_str("the coordinator did not answer"),
        }
    }
}

impl std::error::Error for GroupConfigError {}
impl std::error::Error for MemberError {}
impl std::error::Error for CommitError {}

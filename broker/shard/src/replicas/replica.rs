//! The one state of a partition.

use super::open::Open;
use crate::messages::replica::Role;
use crate::store::CorruptLog;
use crate::topic_stats::TopicStats;
use log::ValidPrefix;
use model::config::TopicConfig;
use model::{Instant, PartitionKey};
use protocol::ErrorCode;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::oneshot;

/// The channel for the result of an assignment or a removal. The metadata publisher may have stopped.
pub(super) type Reply = oneshot::Sender<Result<(), ErrorCode>>;

/// Boxed, because a map allocates up to twice as many slots as it has entries.
#[derive(Debug)]
pub(super) enum Replica {
    Opening(Box<Opening>),
    Corrupt(Box<Corrupt>),
    Open(Box<Open>),
    Leaving(Box<Leaving>),
}

/// The latest assignment of a replica whose log is not open.
#[derive(Debug)]
pub(super) struct Assignment {
    pub(super) topic: Arc<str>,
    pub(super) role: Role,
    /// Whether other brokers have replicas too.
    pub(super) has_others: bool,
    /// Whether the controller has marked the replica as lost.
    pub(super) is_lost: bool,
    pub(super) config: TopicConfig,
    pub(super) is_tiered: bool,
    pub(super) traffic: Arc<TopicStats>,
}

/// A log that is being opened, or waits for an attempt.
#[derive(Debug)]
pub(super) struct Opening {
    pub(super) assignment: Assignment,
    /// Its position in the queue. `None` while a task opens it.
    pub(super) turn: Option<Turn>,
    /// What earlier attempts have found.
    pub(super) corruption: Option<CorruptLog>,
    /// The assignments that wait for the next attempt.
    pub(super) waiting: Vec<Reply>,
}

/// When an attempt is due, and a sequence number.
pub(super) type Turn = (Instant, u64);

/// A closed log that is not opened until the controller has acted.
#[derive(Debug)]
pub(super) struct Corrupt {
    pub(super) log: CorruptLog,
    /// `None` for a log that was found corrupt while open. Its next assignment finds its valid prefix.
    pub(super) found: Option<(Assignment, Arc<ValidPrefix>)>,
}

/// A removed replica whose files may still be in use by a group commit, an opening task or other I/O.
#[derive(Debug)]
pub(super) struct Leaving {
    pub(super) done: Reply,
    pub(super) topic: Option<Arc<str>>,
    /// Set if it was removed to be opened again as a corrupt log.
    pub(super) corruption: Option<CorruptLog>,
}

impl Replica {
    pub(super) fn as_open(&self) -> Option<&Open> {
        if let Replica::Open(open) = self { Some(open) } else { None }
    }

    /// The corruption of a log that is not open.
    pub(super) fn corruption(&self) -> Option<&CorruptLog> {
        match self {
            Replica::Opening(opening) => opening.corruption.as_ref(),
            Replica::Corrupt(corrupt) => Some(&corrupt.log),
            Replica::Open(_) => None,
            Replica::Leaving(leaving) => leaving.corruption.as_ref(),
        }
    }
}

/// The partitions of a shard.
#[derive(Debug, Default)]
pub(super) struct ReplicaMap(pub(super) BTreeMap<PartitionKey, Replica>);

impl ReplicaMap {
    pub(super) fn open(&self, key: PartitionKey) -> Option<&Open> {
        self.0.get(&key)?.as_open()
    }

    pub(super) fn open_mut(&mut self, key: PartitionKey) -> Option<&mut Open> {
        if let Replica::Open(open) = self.0.get_mut(&key)? { Some(open) } else { None }
    }

    pub(super) fn all_open(&self) -> impl Iterator<Item = (PartitionKey, &Open)> {
        self.0.iter().filter_map(|(key, replica)| Some((*key, replica.as_open()?)))
    }

    /// The assignment and the valid prefix of a corrupt log that waits for the controller.
    pub(super) fn closed(&self, key: PartitionKey) -> Option<&(Assignment, Arc<ValidPrefix>)> {
        if let Replica::Corrupt(corrupt) = self.0.get(&key)? { corrupt.found.as_ref() } else { None }
    }
}

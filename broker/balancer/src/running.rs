//! The record of a move that the balancer has started, and the rules for cancelling one.
//!
//! The record tells the balancer's moves from an operator's. A broker throttles a copy only while it has one,
//! so the throttle ends with the move.

use crate::cluster::{Cluster, Intent, Partition, Presence, Replica, Role, copy_headroom};
use crate::plan::{Reason, Scope};
use model::{PartitionIndex, PartitionKey, TopicId};
use std::fmt;
use std::str::FromStr;

/// It is stored as `TOPIC_ID:PARTITION:FROM:TO:REASON`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunningMove {
    pub partition: PartitionKey,
    pub from: i32,
    /// The same as `from` for a move between directories.
    pub to: i32,
    pub reason: Reason,
}

impl RunningMove {
    pub fn is_between_directories(&self) -> bool {
        self.from == self.to
    }

    /// False once the move has ended, or an operator has replaced it.
    pub(crate) fn is_in_progress(&self, partition: &Partition) -> bool {
        let (Some(from), Some(to)) = (partition.replica(self.from), partition.replica(self.to)) else {
            return false;
        };
        match self.is_between_directories() {
            true => to.future.is_some(),
            false => (from.role, to.role) == (Role::Removing, Role::Adding),
        }
    }
}

/// The running moves whose reason has ended, or that cannot complete. The balancer cancels them, so that its
/// next plan can choose again.
pub fn obsolete_moves(
    cluster: &Cluster,
    running: &[(usize, RunningMove)],
    scope: &Scope,
) -> Vec<(usize, RunningMove)> {
    let is_obsolete = |(at, running): &&(usize, RunningMove)| {
        let partition = &cluster.partitions[*at];
        !is_wanted(cluster, partition, running, scope) || is_stuck(cluster, partition, running)
    };
    running.iter().filter(is_obsolete).copied().collect()
}

fn is_wanted(cluster: &Cluster, partition: &Partition, running: &RunningMove, scope: &Scope) -> bool {
    let is_automatic = *scope != Scope::Drains && !partition.is_excluded;
    match running.reason {
        Reason::Drain => cluster.broker(running.from).is_some_and(|it| it.intent == Intent::Decommission),
        Reason::Lost => is_automatic && partition.replica(running.from).is_some_and(|it| !it.is_in_sync),
        _ => is_automatic,
    }
}

fn is_stuck(cluster: &Cluster, partition: &Partition, running: &RunningMove) -> bool {
    let (Some(broker), Some(replica)) = (cluster.broker(running.to), partition.replica(running.to)) else {
        return true;
    };
    let copy = if running.is_between_directories() { replica.future } else { replica.log };
    let lacks_disk = match copy {
        Some(log) => {
            let size = broker.directories[log.directory].size;
            log.bytes < partition.bytes() && size.is_some_and(|it| it.usable <= copy_headroom(it.total))
        }
        None => replica.is_lost,
    };
    let can_sync = |it: &&Replica| {
        let is_lost = cluster.broker(it.broker).is_none_or(|broker| broker.presence == Presence::Lost);
        it.role != Role::Removing && !it.is_lost && !is_lost
    };
    broker.presence != Presence::Online
        || broker.intent == Intent::Decommission
        || lacks_disk
        || (partition.is_reassigning()
            && partition.replicas.iter().filter(can_sync).count() < partition.needed())
}

impl fmt::Display for RunningMove {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let RunningMove { partition, from, to, reason } = self;
        write!(f, "{}:{}:{from}:{to}:{}", partition.topic.0, partition.index.0, reason.name())
    }
}

impl FromStr for RunningMove {
    type Err = ();

    fn from_str(text: &str) -> Result<RunningMove, ()> {
        let [topic, index, from, to, reason] = Vec::from_iter(text.split(':')).try_into().map_err(drop)?;
        let number = |text: &str| text.parse::<i32>().map_err(drop);
        let (topic, index) = (TopicId(topic.parse().map_err(drop)?), PartitionIndex(number(index)?));
        let (partition, reason) = (PartitionKey { topic, index }, Reason::named(reason).ok_or(())?);
        Ok(RunningMove { partition, from: number(from)?, to: number(to)?, reason })
    }
}

#[cfg(test)]
#[path = "running_test.rs"]
mod tests;

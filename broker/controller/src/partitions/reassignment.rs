//! A partition's replica assignment and the state of its reassignment (KIP-455).
//!
//! ```text
//!                 begin                                    all new replicas are in sync
//!   replicas 1 2 ───────► replicas 3 2 1, adding 3, removing 1 ───────► replicas 3 2
//!         ▲                              │
//!         └─────────── cancel ───────────┘
//! ```
//!
//! During a reassignment, `replicas` lists the target replicas in order, followed by those being removed.
//! `replicas` minus `adding` is therefore always the original set. `image::adding` defines the role of the
//! others.
//!
//! **Completion.** All new replicas must be in sync, and so must at least `min.insync.replicas` of the target
//! replicas, so that committed records keep their guaranteed number of copies. Kafka requires only the new
//! replicas, and can reduce three copies to one. If the replication factor decreases, all target replicas
//! must be in sync, as in Kafka.
//!
//! **A new target** cancels the ongoing reassignment and starts another, so the replicas that the first was
//! adding are removed immediately. Kafka keeps them until the end, and forever if the new target is the
//! original assignment. If removing them would leave too few copies of committed records, those that have
//! the records stay until the new reassignment completes, as original replicas.

use crate::image::topic::{Partition, directory_of};
use model::{BrokerId, DirectoryId};

/// The replicas of a partition and its pending reassignment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Assignment {
    /// The replicas, with the preferred leader first.
    pub replicas: Vec<BrokerId>,
    /// The directory of each replica, in the order of `replicas`.
    pub directories: Vec<DirectoryId>,
    /// The replicas to remove on completion. Invariant: a subset of `replicas`, disjoint from `adding`.
    pub removing: Vec<BrokerId>,
    /// The replicas that the reassignment added. Invariant: a subset of `replicas`.
    pub adding: Vec<BrokerId>,
}

impl Assignment {
    /// The current assignment of a partition.
    pub(crate) fn of(partition: &Partition) -> Assignment {
        Assignment {
            replicas: partition.replicas.clone(),
            directories: partition.directories.clone(),
            removing: partition.removing.clone(),
            adding: partition.adding.clone(),
        }
    }

    /// The directory of a broker's replica, or `None` if it has no replica.
    pub(crate) fn directory(&self, id: BrokerId) -> Option<DirectoryId> {
        directory_of(id, &self.replicas, &self.directories)
    }

    /// The replicas without those that the reassignment is adding.
    pub(crate) fn original_replicas(&self) -> impl Iterator<Item = BrokerId> + '_ {
        self.replicas.iter().copied().filter(|id| !self.adding.contains(id))
    }

    /// The assignment before the reassignment started.
    pub(crate) fn cancelled(&self) -> Assignment {
        self.without(&self.adding)
    }

    /// The assignment that starts a reassignment to `target`. Each target has the directory to use if it is a
    /// new replica.
    pub(crate) fn towards(
        partition: &Partition,
        target: &[(BrokerId, DirectoryId)],
        min_isr: usize,
    ) -> Assignment {
        let now = Assignment::of(partition);
        let begun = now.moved(&now.cancelled().replicas, target);
        if begun.keeps_enough(partition, min_isr) {
            return begun;
        }
        let is_needed = |id: &BrokerId| !partition.is_copying(*id) && !begun.adding.contains(id);
        now.moved(&Vec::from_iter(now.replicas.iter().copied().filter(is_needed)), target)
    }

    /// Whether the partition can safely be reduced to these replicas: either no possibly complete replica is
    /// removed, or enough complete ones remain.
    pub(crate) fn keeps_enough(&self, partition: &Partition, min_isr: usize) -> bool {
        let stays = |id: &&BrokerId| self.replicas.contains(id);
        let complete = || partition.isr.iter().chain(&partition.elr);
        let removes_complete = complete().chain(&partition.last_known_elr).any(|id| !stays(&id));
        !removes_complete || complete().filter(stays).count() >= self.needed(min_isr)
    }

    /// The final assignment, if `isr` completes the reassignment.
    pub(crate) fn completed(&self, isr: &[BrokerId], min_isr: usize) -> Option<Assignment> {
        if self.adding.is_empty() && self.removing.is_empty() {
            return None;
        }
        let remaining = self.without(&self.removing);
        let in_sync = remaining.replicas.iter().filter(|id| isr.contains(id)).count();
        let joined =
            self.adding.iter().filter(|id| remaining.replicas.contains(id)).all(|id| isr.contains(id));
        let shrinks = self.adding.len() < self.removing.len();
        let needed = if shrinks { remaining.replicas.len() } else { remaining.needed(min_isr) };
        (joined && in_sync >= needed).then_some(remaining)
    }

    /// The required number of copies of committed records: `min_isr`, capped at the replication factor.
    pub(crate) fn needed(&self, min_isr: usize) -> usize {
        min_isr.min(self.original_replicas().count()).max(1)
    }

    /// The assignment for a reassignment from `original` to `target`.
    fn moved(&self, original: &[BrokerId], target: &[(BrokerId, DirectoryId)]) -> Assignment {
        let in_target = |id: &BrokerId| target.iter().any(|(other, _)| other == id);
        let removing: Vec<BrokerId> = original.iter().copied().filter(|id| !in_target(id)).collect();
        let adding = target.iter().map(|(id, _)| *id).filter(|id| !original.contains(id)).collect();
        let known =
            |id: BrokerId| self.directories[self.at(id).expect("a removed broker is a current replica")];
        let in_target =
            target.iter().map(|(id, new)| (*id, self.at(*id).map_or(*new, |at| self.directories[at])));
        let all = in_target.chain(removing.iter().map(|id| (*id, known(*id))));
        let (replicas, directories) = all.unzip();
        Assignment { replicas, directories, removing, adding }
    }

    /// The assignment without `removed` and with no reassignment in progress.
    fn without(&self, removed: &[BrokerId]) -> Assignment {
        let all = self.replicas.iter().copied().zip(self.directories.iter().copied());
        let (replicas, directories) = all.filter(|(id, _)| !removed.contains(id)).unzip();
        Assignment { replicas, directories, removing: Vec::new(), adding: Vec::new() }
    }

    fn at(&self, id: BrokerId) -> Option<usize> {
        self.replicas.iter().position(|replica| *replica == id)
    }
}

#[cfg(test)]
#[path = "reassignment_test.rs"]
mod tests;

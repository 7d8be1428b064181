//! Where a partition's replicas are, and where they are going (KIP-455).
//!
//! ```text
//!                 begin                                    every new one is in sync
//!   replicas 1 2 ───────► replicas 3 2 1, adding 3, removing 1 ───────► replicas 3 2
//!         ▲                              │
//!         └─────────── cancel ───────────┘
//! ```
//!
//! The replicas of a partition that moves are those that it is to have, in their order, and behind them those that it is to
//! lose; all of them count until the move is over. So `replicas` without `adding` is always what it had before.
//!
//! **When a move is over.** All new replicas are in sync, and of those that stay as many as `min.insync.replicas` asks for:
//! whatever is committed has as many copies afterwards as it was promised. Kafka is content with the new ones alone, and can
//! leave one copy of what had three. Where there are to be fewer replicas than before, all of them have to be in sync, as in
//! Kafka.
//!
//! **A move that is given another target** is cancelled, and another begins: what the first one was adding goes at once.
//! Kafka keeps it until the end, and for ever where the new target is the old assignment. Only where that would leave too few
//! copies of what is committed, the partition goes on from where it is.

use crate::image::topic::{Partition, directory_of};
use model::{BrokerId, DirectoryId};

/// The replicas of a partition, and what is to become of them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Assignment {
    /// Who has one, the preferred leader first.
    pub replicas: Vec<BrokerId>,
    /// The directory of each, in the order of `replicas`.
    pub directories: Vec<DirectoryId>,
    /// Those that go when the move is over. Invariant: part of `replicas`, and not of `adding`.
    pub removing: Vec<BrokerId>,
    /// Those that it has for the move's sake. Invariant: part of `replicas`.
    pub adding: Vec<BrokerId>,
}

impl Assignment {
    /// As it is.
    pub(crate) fn of(partition: &Partition) -> Assignment {
        Assignment {
            replicas: partition.replicas.clone(),
            directories: partition.directories.clone(),
            removing: partition.removing.clone(),
            adding: partition.adding.clone(),
        }
    }

    /// Where a replica is; none for who has none.
    pub(crate) fn directory(&self, id: BrokerId) -> Option<DirectoryId> {
        directory_of(id, &self.replicas, &self.directories)
    }

    /// As it was before the move began.
    pub(crate) fn cancelled(&self) -> Assignment {
        self.without(&self.adding)
    }

    /// The partition on its way to these replicas, each with the directory that it gets if it has none yet.
    pub(crate) fn towards(
        partition: &Partition,
        target: &[(BrokerId, DirectoryId)],
        min_isr: usize,
    ) -> Assignment {
        let now = Assignment::of(partition);
        let begun = now.moved(&now.cancelled().replicas, target);
        if begun.keeps_enough(partition, min_isr) { begun } else { now.moved(&now.replicas, target) }
    }

    /// Whether the partition may have no other replicas than these from now on: nobody goes who may have what is committed,
    /// or enough stay who have it.
    pub(crate) fn keeps_enough(&self, partition: &Partition, min_isr: usize) -> bool {
        let stays = |id: &&BrokerId| self.replicas.contains(id);
        let have_all = || partition.isr.iter().chain(&partition.elr);
        let goes = have_all().chain(&partition.last_known_elr).any(|id| !stays(&id));
        !goes || have_all().filter(stays).count() >= self.needed(min_isr)
    }

    /// What is left when the move is over, if it is.
    pub(crate) fn completed(&self, isr: &[BrokerId], min_isr: usize) -> Option<Assignment> {
        if self.adding.is_empty() && self.removing.is_empty() {
            return None;
        }
        let left = self.without(&self.removing);
        let in_sync = left.replicas.iter().filter(|id| isr.contains(id)).count();
        let joined = self.adding.iter().filter(|id| left.replicas.contains(id)).all(|id| isr.contains(id));
        let shrinks = self.adding.len() < self.removing.len();
        let needed = if shrinks { left.replicas.len() } else { left.needed(min_isr) };
        (joined && in_sync >= needed).then_some(left)
    }

    /// How many copies there must be of what is committed.
    fn needed(&self, min_isr: usize) -> usize {
        min_isr.min(self.replicas.len()).max(1)
    }

    /// From `original` to `target`.
    fn moved(&self, original: &[BrokerId], target: &[(BrokerId, DirectoryId)]) -> Assignment {
        let wanted = |id: &BrokerId| target.iter().any(|(other, _)| other == id);
        let removing: Vec<BrokerId> = original.iter().copied().filter(|id| !wanted(id)).collect();
        let adding = target.iter().map(|(id, _)| *id).filter(|id| !original.contains(id)).collect();
        let known = |id: BrokerId| self.directories[self.at(id).expect("a replica")];
        let wanted =
            target.iter().map(|(id, new)| (*id, self.at(*id).map_or(*new, |at| self.directories[at])));
        let all = wanted.chain(removing.iter().map(|id| (*id, known(*id))));
        let (replicas, directories) = all.unzip();
        Assignment { replicas, directories, removing, adding }
    }

    /// At rest, without these.
    fn without(&self, gone: &[BrokerId]) -> Assignment {
        let all = self.replicas.iter().copied().zip(self.directories.iter().copied());
        let (replicas, directories) = all.filter(|(id, _)| !gone.contains(id)).unzip();
        Assignment { replicas, directories, removing: Vec::new(), adding: Vec::new() }
    }

    fn at(&self, id: BrokerId) -> Option<usize> {
        self.replicas.iter().position(|replica| *replica == id)
    }
}

#[cfg(test)]
#[path = "reassignment_test.rs"]
mod tests;

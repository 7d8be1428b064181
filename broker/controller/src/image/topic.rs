//! Topics and partitions as the metadata log describes them.

use imbl::OrdMap;
use model::{BrokerId, DirectoryId, LeaderEpoch, PartitionEpoch, PartitionIndex, PartitionKey, TopicId};
use std::sync::Arc;

/// A topic: its name, its id, and its partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    /// The name, which is unique among existing topics.
    pub name: Arc<str>,
    /// The topic ID, which is never reused.
    pub id: TopicId,
    /// The partitions by index. Indexes are contiguous from 0 once the creating batch has been replayed.
    pub partitions: OrdMap<PartitionIndex, Arc<Partition>>,
}

/// The leader recovery state: whether the leader must recover after an unclean election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaderRecovery {
    /// The leader was elected cleanly, or has finished recovering.
    Recovered,
    /// The leader was elected uncleanly and has not finished recovering.
    Recovering,
}

/// The replicas, leader and epochs of one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partition {
    /// The replicas, with the preferred leader first.
    pub replicas: Vec<BrokerId>,
    /// The directory of each replica, in the order of `replicas`.
    pub directories: Vec<DirectoryId>,
    /// The ISR, whose members have every committed record. It can be empty only with the ELR feature
    /// (KIP-966), and then there is no leader.
    pub isr: Vec<BrokerId>,
    /// Replicas that a reassignment is removing.
    pub removing: Vec<BrokerId>,
    /// Replicas that a reassignment is adding.
    pub adding: Vec<BrokerId>,
    /// The ELR: replicas, available or not, that have every committed record although they left an ISR below
    /// `min.insync.replicas` (KIP-966).
    pub elr: Vec<BrokerId>,
    /// The last leader, recorded while the partition is leaderless.
    pub last_known_elr: Vec<BrokerId>,
    /// The leader, or `None` while no eligible replica is available.
    pub leader: Option<BrokerId>,
    /// The leader recovery state.
    pub recovery: LeaderRecovery,
    /// The leader epoch, which increases with every leader change.
    pub leader_epoch: LeaderEpoch,
    /// The partition epoch, which increases with every change.
    pub partition_epoch: PartitionEpoch,
}

impl Topic {
    /// The partition with this index.
    pub fn partition(&self, index: PartitionIndex) -> Option<&Arc<Partition>> {
        self.partitions.get(&index)
    }

    /// The key of the partition with this index.
    pub fn key(&self, index: PartitionIndex) -> PartitionKey {
        PartitionKey { topic: self.id, index }
    }

    /// The replica count of the first partition, which is taken as the topic's replication factor. It
    /// excludes the replicas that a reassignment is adding.
    pub fn replication_factor(&self) -> usize {
        self.partitions.values().next().map_or(0, |partition| partition.replication_factor())
    }
}

impl Partition {
    /// Whether `broker` holds a replica.
    pub fn is_replica(&self, broker: BrokerId) -> bool {
        self.replicas.contains(&broker)
    }

    /// Whether the first replica leads.
    pub fn has_preferred_leader(&self) -> bool {
        self.leader == self.replicas.first().copied()
    }

    /// Whether a reassignment is in progress.
    pub fn is_moving(&self) -> bool {
        !(self.adding.is_empty() && self.removing.is_empty())
    }

    /// The directory of a broker's replica.
    pub fn directory(&self, broker: BrokerId) -> Option<DirectoryId> {
        directory_of(broker, &self.replicas, &self.directories)
    }

    /// The keys of this partition in the image's ISR index: the ISR members, plus `BrokerId::NONE` if it is
    /// leaderless.
    pub(crate) fn indexed_under(&self) -> impl Iterator<Item = BrokerId> + '_ {
        let leaderless = self.leader.is_none().then_some(BrokerId::NONE);
        self.isr.iter().copied().chain(leaderless)
    }

    /// Checks the invariants of partitions that this controller writes. The leader is in the ISR, all listed
    /// brokers are replicas, replicas are distinct, and each has a directory.
    pub fn assert_invariants(&self) {
        assert!(!self.replicas.is_empty(), "a partition has at least one replica");
        assert_eq!(self.replicas.len(), self.directories.len(), "each replica has a directory");
        let mut sorted = self.replicas.clone();
        sorted.sort_unstable();
        sorted.dedup();
        assert_eq!(sorted.len(), self.replicas.len(), "replicas are different brokers: {:?}", self.replicas);
        assert!(self.isr.iter().all(|broker| self.is_replica(*broker)), "the ISR is among the replicas");
        assert!(self.leader.is_none_or(|leader| self.isr.contains(&leader)), "the leader is in the ISR");
        assert!(self.elr.iter().all(|broker| self.is_replica(*broker)), "the ELR is among the replicas");
        assert!(!self.elr.iter().any(|broker| self.isr.contains(broker)), "the ELR is outside of the ISR");
        let both = self.adding.iter().chain(&self.removing);
        assert!(
            both.clone().all(|broker| self.is_replica(*broker)),
            "adding and removing brokers are replicas"
        );
        assert!(
            !self.adding.iter().any(|broker| self.removing.contains(broker)),
            "no replica is both added and removed"
        );
        assert!(self.removing.len() < self.replicas.len(), "at least one replica remains");
        let known = !self.elr.is_empty() || !self.last_known_elr.is_empty();
        assert!(!self.isr.is_empty() || known, "an empty ISR needs an ELR or a last known leader");
    }
}

/// The directory of a broker's replica. `directories` is in the order of `replicas`.
pub(crate) fn directory_of(
    broker: BrokerId,
    replicas: &[BrokerId],
    directories: &[DirectoryId],
) -> Option<DirectoryId> {
    replicas.iter().zip(directories).find(|(id, _)| **id == broker).map(|(_, directory)| *directory)
}

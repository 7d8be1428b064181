//! The in-sync replica set (ISR): the replicas that must have a record before it commits.

use model::BrokerId;
use std::collections::BTreeSet;

/// The in-sync replicas of one partition, among all its replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Isr {
    /// Every broker that the partition is assigned to.
    replicas: BTreeSet<BrokerId>,
    /// The in-sync replicas. Invariant: a subset of `replicas`.
    members: BTreeSet<BrokerId>,
    /// `min.insync.replicas`, as configured.
    min: usize,
    /// The upper limit of the effective minimum.
    cap: usize,
}

impl Isr {
    /// Creates an ISR from a partition record of the metadata log and the topic's `min.insync.replicas`.
    ///
    /// Panics if a member is not a replica. The controller never writes such a record.
    pub fn new(replicas: &[BrokerId], members: &[BrokerId], min: usize) -> Isr {
        let isr = Isr {
            replicas: replicas.iter().copied().collect(),
            members: members.iter().copied().collect(),
            min,
            cap: replicas.len(),
        };
        assert!(isr.members.is_subset(&isr.replicas), "in-sync replicas {members:?} of {replicas:?}");
        isr
    }

    /// Returns this ISR with a different `min.insync.replicas`.
    pub fn with_min(self, min: usize) -> Isr {
        Isr { min, ..self }
    }

    /// Returns this ISR with its effective minimum capped at `cap` instead of the number of replicas, so that
    /// the replicas that a reassignment is adding do not raise it.
    pub fn with_cap(self, cap: usize) -> Isr {
        Isr { cap, ..self }
    }

    /// The upper limit of the effective minimum.
    pub(crate) fn cap(&self) -> usize {
        self.cap
    }

    /// Returns this ISR with different members. Panics as [`Isr::new`] does.
    pub fn with_members(self, members: &[BrokerId]) -> Isr {
        let isr = Isr { members: members.iter().copied().collect(), ..self };
        assert!(isr.members.is_subset(&isr.replicas), "in-sync replicas {members:?} of {:?}", isr.replicas);
        isr
    }

    /// Every replica, in the order of their ids.
    pub fn replicas(&self) -> impl Iterator<Item = BrokerId> + '_ {
        self.replicas.iter().copied()
    }

    /// Whether this broker has a replica.
    pub fn has_replica(&self, broker: BrokerId) -> bool {
        self.replicas.contains(&broker)
    }

    /// `min.insync.replicas`, as configured.
    pub fn min(&self) -> usize {
        self.min
    }

    /// The in-sync replicas, in the order of their ids.
    pub fn members(&self) -> impl Iterator<Item = BrokerId> + '_ {
        self.members.iter().copied()
    }

    /// Number of in-sync replicas.
    pub fn len(&self) -> usize {
        self.members.len()
    }

    /// Whether the ISR is empty, which is possible only for an offline partition.
    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Whether this broker is in sync.
    pub fn contains(&self, broker: BrokerId) -> bool {
        self.members.contains(&broker)
    }

    /// Effective minimum ISR size for a commit. It is capped at the replication factor.
    pub fn required(&self) -> usize {
        self.min.min(self.cap)
    }

    /// Whether the ISR is below the minimum size, so that nothing can commit.
    pub fn is_short(&self) -> bool {
        self.len() < self.required()
    }
}

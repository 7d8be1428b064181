//! The role of a replica that a reassignment is adding.
//!
//! | | original replica | added, with all committed records | added and *copying* |
//! |---|---|---|---|
//! | counts towards the replication factor, which caps `min.insync.replicas` | yes | no | no |
//! | can be elected cleanly | in the ISR or ELR | yes | no |
//! | can be elected uncleanly without an operator | yes | yes | only if no other replica can be better |
//!
//! An added replica that leaves the ISR and the ELR is copying again, because the metadata does not show that
//! it was ever complete. Kafka has no such role, and treats a copying replica as one that lags.

use super::ClusterImage;
use super::topic::Partition;
use model::BrokerId;

impl Partition {
    /// The replicas without those that a reassignment is adding.
    pub(crate) fn original_replicas(&self) -> impl Iterator<Item = BrokerId> + '_ {
        self.replicas.iter().copied().filter(|id| !self.adding.contains(id))
    }

    /// The number of replicas without those that a reassignment is adding.
    pub fn replication_factor(&self) -> usize {
        self.original_replicas().count()
    }

    /// The value at which the leader caps `min.insync.replicas`: the replication factor, as in the
    /// controller. Those of Kafka and of 0.2.0 count the added replicas too, and may therefore keep an ELR
    /// beside an ISR of that size. The leader must not commit without that ELR, so it then uses their cap.
    pub fn min_isr_cap(&self) -> usize {
        if self.elr.is_empty() { self.replication_factor() } else { self.replicas.len() }
    }

    /// Whether a reassignment is adding the broker's replica, and the replica is not in the ISR, in the ELR
    /// or the last leader. It may have any part of the log, or none.
    pub fn is_copying(&self, broker: BrokerId) -> bool {
        self.adding.contains(&broker)
            && ![&self.isr, &self.elr, &self.last_known_elr].iter().any(|ids| ids.contains(&broker))
    }
}

impl ClusterImage {
    /// The replicas that may have records which a copying replica lacks: all that are neither copying nor
    /// known to be incomplete. Until their logs are compared, only an operator elects a copying replica.
    pub(crate) fn copy_sources(&self, partition: &Partition) -> Vec<BrokerId> {
        let may_be_complete = |id: &BrokerId| {
            !partition.is_copying(*id)
                && self.broker(*id).is_none_or(|broker| broker.has_online(partition.directory(*id)))
        };
        partition.replicas.iter().copied().filter(may_be_complete).collect()
    }
}

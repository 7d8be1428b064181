//! Finds the unclean elections that have accepted a loss of committed records.
//!
//! The metadata marks every election outside the ISR and the ELR as unclean, also one that follows a
//! comparison of the logs and is meant to lose nothing. But the controller passes over an offline replica
//! that may be complete only at an operator's request, or if the topic allows it.
//!
//! An image does not show past elections. The broker knows those whose records it has replayed, so it misses
//! the ones that a snapshot covers.

use controller::{ClusterImage, LeaderRecovery, Partition};
use model::BrokerId;
use storage::set_aside::accepted_losses::AcceptedLosses;

/// Records the elections between two consecutive images.
pub fn record(losses: &AcceptedLosses, before: &ClusterImage, after: &ClusterImage) {
    losses.forget_deleted(|topic| after.topic(topic).is_some());
    for change in after.changes_since(before).partitions {
        if let (Some(old), Some(new)) = (&change.before, &change.after)
            && passes_over_complete_replica(after, old, new)
        {
            losses.insert(change.key, &old.replicas, new.leader_epoch);
        }
    }
}

fn passes_over_complete_replica(image: &ClusterImage, old: &Partition, new: &Partition) -> bool {
    let is_offline = |id: &BrokerId| {
        image.broker(*id).is_none_or(|broker| broker.fenced && broker.has_online(old.directory(*id)))
    };
    let mut complete = old.isr.iter().chain(&old.elr).chain(&old.last_known_elr);
    new.recovery == LeaderRecovery::Recovering
        && new.leader.is_some()
        && new.leader != old.leader
        && complete.any(is_offline)
}

//! Derives the changes of brokers and partitions, and their causes, from two metadata images.
//!
//! A partition change record has no cause. But the controller writes it together with the record that fences,
//! shuts down or registers a broker, so the broker's registration in the later image shows the cause.

use controller::{Broker, ClusterImage, Partition};
use inspection::{Change, FenceCause, PartitionCause};
use model::{BrokerId, CollectByInsert};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Partitions, by topic name and index.
pub type Partitions = Vec<(Arc<str>, i32)>;

/// The changes from `before` to `after`: those of brokers, then those that they may have caused.
pub(super) fn changes(before: &ClusterImage, after: &ClusterImage) -> Vec<(Change, Partitions)> {
    let delta = after.changes_since(before);
    let changed =
        || delta.partitions.iter().filter_map(|it| Some((it, it.before.as_ref()?, it.after.as_ref()?)));
    let deposed = changed()
        .filter_map(|(_, old, new)| old.leader.filter(|id| !new.isr.contains(id)))
        .collect_by_insert();
    let images = Images { before, after, deposed };
    let mut of_partitions: BTreeMap<Change, Partitions> = BTreeMap::new();
    for (partition, old, new) in changed() {
        for change in images.partition_changes(old, new) {
            of_partitions.entry(change).or_default().push((partition.topic.clone(), partition.key.index.0));
        }
    }
    for partitions in of_partitions.values_mut() {
        partitions.sort_unstable();
        partitions.shrink_to_fit();
    }
    let of_brokers = delta.brokers.iter().flat_map(|id| images.broker_changes(*id));
    of_brokers.map(|change| (change, Vec::new())).chain(of_partitions).collect()
}

struct Images<'a> {
    before: &'a ClusterImage,
    after: &'a ClusterImage,
    /// The brokers that left an ISR that they led. The controller did that, and if the changes fill several
    /// batches, its fencing record may be in a later image.
    deposed: BTreeSet<BrokerId>,
}

impl Images<'_> {
    fn broker_changes(&self, id: BrokerId) -> Vec<Change> {
        let Some(new) = self.after.broker(id) else { return vec![Change::BrokerUnregistered(id.0)] };
        let old = self.before.broker(id).filter(|old| old.incarnation == new.incarnation);
        let mut changes = Vec::new();
        if old.is_none() {
            changes.push(Change::BrokerRegistered(id.0));
        }
        if new.in_controlled_shutdown && !old.is_some_and(|old| old.in_controlled_shutdown) {
            changes.push(Change::BrokerShuttingDown(id.0));
        }
        // A broker registers as fenced.
        match (old.is_none_or(|old| old.fenced), new.fenced) {
            (true, false) => changes.push(Change::BrokerUnfenced(id.0)),
            (false, true) if new.in_controlled_shutdown => {
                changes.push(Change::BrokerFenced(id.0, FenceCause::ShutDown));
            }
            (false, true) => changes.push(Change::BrokerFenced(id.0, FenceCause::Unknown)),
            _ => {}
        }
        changes
    }

    fn partition_changes(&self, old: &Partition, new: &Partition) -> Vec<Change> {
        let mut changes = Vec::new();
        for left in old.isr.iter().filter(|id| !new.isr.contains(id)) {
            // Only a leader that stays can have removed a follower.
            let by_leader = old.leader.is_some() && old.leader == new.leader && !self.deposed.contains(left);
            let otherwise = if by_leader { PartitionCause::Lagging } else { PartitionCause::Unknown };
            changes.push(Change::IsrShrank(left.0, self.unavailable(*left, new).unwrap_or(otherwise)));
        }
        let joined = new.isr.iter().filter(|id| !old.isr.contains(id) && new.leader != Some(**id));
        changes.extend(joined.map(|id| Change::IsrExpanded(id.0)));
        if old.leader != new.leader {
            let cause = match old.leader.map(|id| self.unavailable(id, new)) {
                None => PartitionCause::ReplicaAvailable,
                Some(Some(cause)) => cause,
                Some(None)
                    if new.has_preferred_leader() && old.leader.is_some_and(|id| new.isr.contains(&id)) =>
                {
                    PartitionCause::Preferred
                }
                Some(None) => PartitionCause::Unknown,
            };
            let is_unclean = new.recovery == controller::LeaderRecovery::Recovering;
            let (from, to) = (old.leader.map(|id| id.0), new.leader.map(|id| id.0));
            changes.push(Change::LeaderChanged { from, to, cause, is_unclean: is_unclean && to.is_some() });
        }
        changes
    }

    /// Why a broker's replica can no longer lead `partition` or be in its ISR, if the metadata shows that.
    fn unavailable(&self, id: BrokerId, partition: &Partition) -> Option<PartitionCause> {
        let Some(broker) = self.after.broker(id) else { return Some(PartitionCause::Fenced) };
        let has_restarted = |old: &Arc<Broker>| old.incarnation != broker.incarnation;
        if !partition.is_replica(id) {
            Some(PartitionCause::Reassigned)
        } else if self.before.broker(id).is_some_and(has_restarted) {
            Some(PartitionCause::Restarted)
        } else if broker.in_controlled_shutdown {
            Some(PartitionCause::ShutDown)
        } else if broker.fenced {
            Some(PartitionCause::Fenced)
        } else if !broker.has_online(partition.directory(id)) {
            Some(PartitionCause::ReplicaLost)
        } else {
            None
        }
    }
}

#[cfg(test)]
#[path = "metadata_changes_test.rs"]
mod tests;

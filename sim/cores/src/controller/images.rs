//! Checks of two successive images, and of snapshots.

use super::features::has_elr;
use super::node::cluster_id;
use crate::check::{Checked, Required};
use controller::*;
use model::{BrokerId, Offset, PartitionKey};
use std::collections::BTreeMap;

/// All partitions of an image.
fn partitions(image: &ClusterImage) -> BTreeMap<PartitionKey, Partition> {
    let entries = |topic: &std::sync::Arc<Topic>| -> Vec<_> {
        topic.partitions.iter().map(|(index, partition)| (topic.key(*index), (**partition).clone())).collect()
    };
    image.topics().flat_map(entries).collect()
}

/// Applying the changes to the partitions of the older image gives those of the newer one.
pub(super) fn check_changes(older: &ClusterImage, newer: &ClusterImage) -> Checked {
    let changes: Changes = newer.changes_since(older);
    let mut built = partitions(older);
    for PartitionChange { key, before, after, .. } in &changes.partitions {
        ensure!(before != after, "only changed partitions are listed");
        ensure_eq!(built.remove(key), before.as_deref().cloned());
        built.extend(after.as_deref().map(|after| (*key, after.clone())));
    }
    ensure_eq!(built, partitions(newer));
    for broker in (1..5).map(BrokerId) {
        for (effect, change) in changes.of(broker) {
            let held = older.partition(change.key).is_some_and(|partition| partition.is_replica(broker));
            ensure_eq!(held, effect != ReplicaChange::Gained);
        }
    }
    ensure_eq!(changes.features, older.finalized_features().ne(newer.finalized_features()));
    Ok(())
}

/// A topic's own value of a config, or else the cluster's.
fn config<'a>(image: &'a ClusterImage, topic: &str, name: &str) -> Option<&'a str> {
    let resources = [ConfigResource::topic(topic), ConfigResource::cluster()];
    resources.iter().find_map(|it| image.overrides(it).get(name)).map(|value| &**value)
}

pub(super) fn min_isr(image: &ClusterImage, topic: &str) -> Checked<usize> {
    config(image, topic, "min.insync.replicas").unwrap_or("1").parse().required()
}

pub(super) fn allows_unclean_election(image: &ClusterImage, topic: &str) -> bool {
    config(image, topic, "unclean.leader.election.enable") == Some("true")
}

/// Checks the epochs, the elections and the ELRs of one decision.
pub(super) fn check_partition_changes(
    older: &ClusterImage,
    newer: &ClusterImage,
    is_unclean: bool,
    lost: Option<BrokerId>,
) -> Checked {
    for PartitionChange { topic, before, after, .. } in newer.changes_since(older).partitions {
        let Some(after) = after else { continue };
        after.assert_invariants();
        for id in after.isr.iter().filter(|id| before.as_ref().is_none_or(|it| !it.isr.contains(id))) {
            // Without the ELR feature, a leaderless partition keeps its candidates in the ISR.
            let was_candidate =
                |it: &Partition| it.elr.contains(id) || (it.elr.is_empty() && it.last_known_elr.contains(id));
            let is_kept =
                after.leader.is_none() && !has_elr(newer) && before.as_deref().is_some_and(was_candidate);
            ensure!(
                is_kept || newer.broker(*id).is_some_and(|it| it.is_active()),
                "the inactive broker {id} joins {after:?}"
            );
        }
        if after.leader.is_some() && !after.elr.is_empty() {
            let min_isr = min_isr(newer, &topic)?.min(after.replicas.len() - after.adding.len());
            ensure!(after.isr.len() < min_isr, "the leader can commit without the ELR: {after:?}");
        }
        let Some(before) = before else { continue };
        super::elections::check_change([older, newer], &topic, [&before, &after], lost)?;
        ensure!(before.partition_epoch < after.partition_epoch);
        ensure!(before.leader_epoch <= after.leader_epoch);
        ensure!(before.leader == after.leader || before.leader_epoch < after.leader_epoch);
        let was_complete = |id: &BrokerId| before.isr.contains(id) || before.elr.contains(id);
        ensure!(
            after.elr.iter().all(was_complete),
            "an incomplete replica is eligible: {before:?}, {after:?}"
        );
        if let Some(leader) = after.leader.filter(|id| !was_complete(id)) {
            let is_last_leader = before.elr.is_empty() && before.last_known_elr.contains(&leader);
            // The request that adds a replica to the ISR can complete a reassignment to that replica.
            let has_moved = before.leader.is_some() && before.is_moving() && !after.is_moving();
            ensure!(
                is_unclean || is_last_leader || has_moved || allows_unclean_election(newer, &topic),
                "an election is unclean: {before:?}, {after:?}"
            );
            let is_added = !before.is_replica(leader) || before.adding.contains(&leader);
            let has_joined = has_moved && after.recovery == LeaderRecovery::Recovered;
            ensure!(
                !is_added || is_unclean || has_joined || before.last_known_elr.contains(&leader),
                "an added replica is elected without a log comparison: {before:?}, {after:?}"
            );
        }
    }
    Ok(())
}

/// A change of one broker's state takes no leadership and no ISR membership from another active broker.
pub(super) fn check_other_brokers(older: &ClusterImage, newer: &ClusterImage, changed: BrokerId) -> Checked {
    let stays = |id: BrokerId| id != changed && newer.broker(id).is_some_and(|it| it.is_active());
    for PartitionChange { before, after, .. } in newer.changes_since(older).partitions {
        let (before, after) = (before.required()?, after.required()?);
        // Any change may complete a reassignment.
        if before.leader.is_none() || before.is_moving() {
            continue;
        }
        let keeps_isr = before.isr.iter().all(|id| !stays(*id) || after.isr.contains(id));
        ensure!(keeps_isr, "a replica leaves the ISR without a cause: {before:?}, {after:?}");
        let keeps_leader = !before.leader.is_some_and(stays) || after.leader == before.leader;
        ensure!(keeps_leader, "the leader changes without a cause: {before:?}, {after:?}");
    }
    Ok(())
}

/// After a preferred election, each preferred replica leads if it is active, in the ISR and not lost.
pub(super) fn check_preferred_leaders(image: &ClusterImage) -> Checked {
    for partition in image.topics().flat_map(|topic| topic.partitions.values()) {
        let id = partition.replicas[0];
        let is_lost = super::elections::is_incomplete(image, partition, id);
        let may_lead =
            !is_lost && partition.isr.contains(&id) && image.broker(id).is_some_and(|it| it.is_active());
        ensure!(
            !may_lead || partition.leader == Some(id),
            "the preferred replica does not lead {partition:?}"
        );
    }
    Ok(())
}

/// Loads a snapshot of the image, and checks that the result is equal.
pub(super) fn restore(image: &ClusterImage) -> Checked<ClusterImage> {
    let mut copy = ClusterImage::new(cluster_id());
    for (at, record) in (0..).zip(image.records()) {
        copy.replay(Offset(at), &record).required()?;
    }
    copy.skip_to(image.end());
    ensure_eq!(&copy, image, "a snapshot does not restore the image");
    Ok(copy)
}

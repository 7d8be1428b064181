//! The leader, the ELR and the replicas that a change of a partition must give (KIP-455, KIP-704, KIP-966).

use super::features::has_elr;
use super::images::{allows_unclean_election, min_isr};
use super::{ByBroker, Node};
use crate::check::{Checked, Required};
use controller::*;
use model::{BrokerId, DirectoryId, EpochEnd, LeaderEpoch, Offset, PartitionIndex};

/// Logs that a partition's replicas can have together, as the epoch of each record.
pub(super) const LOGS: [&[i32]; 8] =
    [&[0], &[0, 0], &[0, 0, 0], &[0, 0, 0, 0], &[0, 1], &[0, 1, 1], &[0, 0, 2], &[0, 1, 3]];
/// Added to those epochs, so that they differ from the epoch with which the controller asks for a log end.
const EPOCH_BASE: i32 = 1 << 20;

pub(super) fn without(ids: &[BrokerId], removed: &[BrokerId]) -> Vec<BrokerId> {
    ids.iter().copied().filter(|id| !removed.contains(id)).collect()
}

/// Whether `isr` completes the partition's reassignment.
pub(super) fn completes(it: &Partition, isr: &[BrokerId], min_isr: usize) -> bool {
    let target = without(&it.replicas, &it.removing);
    let lagging = without(&target, isr);
    let may_lag = it.adding.len() >= it.removing.len() && target.len() - lagging.len() >= min_isr;
    it.is_moving() && lagging.iter().all(|id| may_lag && !it.adding.contains(id))
}

/// Whether the replica on `id` is marked as lost or outdated, or was on a replaced disk.
pub(super) fn is_incomplete(image: &ClusterImage, partition: &Partition, id: BrokerId) -> bool {
    let directory = partition.directory(id);
    image.broker(id).map_or(directory == Some(DirectoryId::LOST), |it| !it.has_online(directory))
}

pub(super) fn is_available(image: &ClusterImage, partition: &Partition, id: BrokerId) -> bool {
    image.broker(id).is_some_and(|it| it.is_active() && it.has_online(partition.directory(id)))
}

/// Checks one decision's change of a partition. `lost` is a broker that registers after an unclean shutdown,
/// or that reports a lost replica.
pub(super) fn check_change(
    [older, newer]: [&ClusterImage; 2],
    topic: &str,
    [old, new]: [&Partition; 2],
    lost: Option<BrokerId>,
) -> Checked {
    let minimum = min_isr(newer, topic)?;
    if has_elr(older) != has_elr(newer) || min_isr(older, topic)? != minimum {
        return Ok(());
    }
    let needs_epoch = old.leader != new.leader || old.replicas.iter().any(|id| !new.is_replica(*id));
    if needs_epoch || !new.replicas.iter().any(|id| is_incomplete(newer, new, *id)) {
        ensure_eq!(
            new.leader_epoch > old.leader_epoch,
            needs_epoch,
            "a wrong leader epoch: {old:?}, {new:?}"
        );
    }
    if new.leader.is_some() && old.isr != new.isr {
        ensure!(!completes(new, &new.isr, minimum), "the reassignment does not complete: {new:?}");
    }
    let is_complete = |it: &Partition, id: &BrokerId| it.isr.contains(id) || it.elr.contains(id);
    if old.leader != new.leader {
        let candidates = if new.isr.is_empty() { &new.elr } else { &new.isr };
        let first = new.replicas.iter().find(|id| candidates.contains(id) && is_available(newer, new, **id));
        // The successor of a lost replica must have an open log too, which `partitions::lose` checks.
        let gives_up = lost.is_some_and(|id| new.is_replica(id) && is_incomplete(newer, new, id));
        ensure!(
            gives_up || first.is_none() || first == new.leader.as_ref(),
            "the first candidate does not lead: {old:?}, {new:?}"
        );
    }
    if old.replicas != new.replicas {
        return Ok(());
    }
    if let Some(leader) = new.leader.filter(|id| !is_complete(old, id)) {
        let is_alone = new.isr == [leader] && new.elr.is_empty();
        ensure!(is_alone && new.recovery == LeaderRecovery::Recovering, "an unclean election gives {new:?}");
    } else if has_elr(newer)
        && new.recovery == LeaderRecovery::Recovered
        && new.isr.len() < minimum.min(new.replicas.len() - new.adding.len())
        && old.isr.iter().any(|id| !new.isr.contains(id))
    {
        for id in old.isr.iter().chain(&old.elr) {
            let has_lost = lost == Some(*id) || new.directory(*id) == Some(DirectoryId::LOST);
            ensure!(
                has_lost || is_complete(new, id),
                "replica {id} is missing from the ELR: {old:?}, {new:?}"
            );
        }
    }
    Ok(())
}

/// Responds to a comparison's queries. `replica` returns a broker's log and whether it is closed as corrupt.
pub(super) fn respond<'a>(recovery: &mut Recovery, replica: impl Fn(BrokerId) -> Option<(&'a [i32], bool)>) {
    for _ in 0..2 {
        for (id, up_to) in Vec::from_iter(recovery.pending_queries().map(|(it, epoch)| (it.id, epoch))) {
            let Some((log, is_closed)) = replica(id) else { continue };
            let count = log.partition_point(|it| up_to == recovery.epoch || EPOCH_BASE + it <= up_to.0);
            let epoch = log[..count].last().map_or(LeaderEpoch::UNKNOWN, |it| LeaderEpoch(EPOCH_BASE + it));
            let end = EpochEnd { epoch, end: Offset(count as i64) };
            match is_closed {
                true => recovery.record_prefix_end(id, up_to, end),
                false => recovery.record_epoch_end(id, up_to, end),
            }
        }
    }
}

fn is_lost(partition: &Partition, id: BrokerId) -> bool {
    partition.directory(id) == Some(DirectoryId::LOST)
}

/// Runs the due log comparisons, in which the brokers have these logs. The new leader must have the
/// latest log among those that contain the last leader's. There may be none if the last leader is lost.
pub(super) fn compare_logs(node: &mut Node, logs: ByBroker<&[i32]>) -> Checked {
    let log = |id: BrokerId| logs[id.0 as usize];
    let (before, mut recoveries) = (node.image().clone(), node.controller.recoveries());
    for recovery in &mut recoveries {
        let old = before.partition(recovery.key).required()?;
        respond(recovery, |id| Some((log(id), is_lost(old, id))));
    }
    node.append_unclean(node.controller.recover(&recoveries).required()?)?;
    for recovery in recoveries {
        let old = before.partition(recovery.key).required()?;
        let new = node.image().partition(recovery.key).required()?;
        let active =
            || old.replicas.iter().copied().filter(|id| before.broker(*id).is_some_and(|it| it.is_active()));
        let last = active().find(|id| old.isr.first().or(old.last_known_elr.first()) == Some(id));
        let is_copying = |id: &BrokerId| {
            old.adding.contains(id) && ![&old.isr[..], &old.elr, &old.last_known_elr].concat().contains(id)
        };
        let has_reported = |id: &BrokerId| {
            before.broker(*id).is_some_and(|it| it.is_active() || !it.has_online(old.directory(*id)))
        };
        let awaits_source = !old.replicas.iter().all(|id| is_copying(id) || has_reported(id));
        let has_waiting_copy = awaits_source && active().any(|id| is_copying(&id));
        let is_incomplete = |id| is_incomplete(&before, old, id);
        let lacks_intact = awaits_source && active().all(|id| is_incomplete(id) || is_copying(&id));
        let is_offline = |id: &BrokerId| node.heartbeats.is_offline(old, *id);
        let is_absent = |id: &BrokerId| is_offline(id) || !active().any(|it| it == *id);
        let may_return = |id: &BrokerId| {
            is_incomplete(*id)
                && is_absent(id)
                && old.directory(*id).is_some_and(AssignDirectories::is_assignable)
        };
        let awaits_directory = old.isr.iter().chain(&old.elr).any(may_return);
        if awaits_directory && !allows_unclean_election(&before, &recovery.topic) {
            let is_complete = |id| old.isr.contains(&id) || old.elr.contains(&id);
            ensure!(
                new.leader.is_none_or(is_complete),
                "a complete replica is not awaited: {old:?}, {new:?}"
            );
        }
        ensure!(!new.leader.as_ref().is_some_and(is_offline), "an offline replica leads: {old:?}, {new:?}");
        let has_no_other = awaits_directory || active().all(|id| is_offline(&id));
        if new.leader.is_none()
            && (has_no_other || has_waiting_copy || lacks_intact || last.is_some_and(is_incomplete))
        {
            continue;
        }
        let leader = new.leader.required()?;
        ensure!(!(awaits_source && is_copying(&leader)), "a copying replica is elected: {old:?}, {new:?}");
        if old.is_moving()
            || (!is_incomplete(leader) && (old.isr.contains(&leader) || old.elr.contains(&leader)))
        {
            continue;
        }
        let is_outdated = |id| {
            old.directory(id).is_some_and(|it| !it.is_reserved() && !AssignDirectories::is_assignable(it))
        };
        let has_prefix = |id| !is_outdated(id) && !is_offline(&id);
        // An outdated log may have records that were truncated since.
        let prefix = last.filter(|id| has_prefix(*id)).map(log).unwrap_or_default();
        let best = active()
            .filter(|id| !is_offline(id))
            .map(log)
            .filter(|it| it.starts_with(prefix))
            .max_by_key(|it| (it.last(), it.len()));
        ensure_eq!(Some(log(leader)), best, "the comparison elects a wrong log: {old:?}, {new:?}");
    }
    Ok(())
}

pub(super) fn elect_leaders(node: &mut Node, unclean: bool) -> Checked {
    let kind = if unclean { ElectionKind::Unclean } else { ElectionKind::Preferred };
    let before = node.image().clone();
    let request = ElectLeaders { kind, partitions: None };
    let decision =
        node.controller.elect_leaders(&request, &node.controller.recoveries_for(&request)).required()?;
    let results = if unclean { node.append_unclean(decision)? } else { node.append(decision)? };
    if !unclean {
        super::images::check_preferred_leaders(node.image())?;
    }
    for (name, outcomes) in results {
        let (before, after) =
            (before.topic_named(&name).required()?, node.image().topic_named(&name).required()?);
        for (index, outcome) in outcomes {
            let index = PartitionIndex(index);
            let (before, after) = (before.partition(index).required()?, after.partition(index).required()?);
            ensure_eq!(outcome.is_ok(), before.leader != after.leader);
            ensure!(outcome.is_err() || after.leader.is_some());
            ensure!(unclean || after.recovery == before.recovery || before.last_known_elr.len() == 1);
        }
    }
    Ok(())
}

pub(super) fn time_out_comparisons(node: &mut Node) -> Checked {
    node.append_unclean(node.controller.recover(&node.controller.recoveries()).required()?)?;
    let due = node.controller.recoveries();
    ensure!(due.iter().all(|it| !it.can_elect()), "a due recovery has elected no leader: {due:?}");
    Ok(())
}

//! Replaces the replicas that are lost, that share a rack, or whose broker is decommissioned.
//!
//! A new replica goes to the rack with the fewest replicas of its partition. Among those brokers, one that
//! stays below the disk limit comes first, and then the one with the fewest bytes.

use crate::cluster::{Broker, Intent, Presence};
use crate::layout::{Fit, Layout, Slot};
use crate::plan::{Blocked, Cause, Notice, Reason};
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// Rebuilds nothing while many brokers are offline: they probably share a cause that will end, and their
/// replicas would overload the others.
pub(crate) fn rebuild_lost(layout: &mut Layout<'_>) {
    let counted = layout.cluster.brokers.iter().zip(layout.cluster.loads()).filter(|(broker, load)| {
        broker.intent != Intent::Decommission && (broker.presence == Presence::Online || load.replicas > 0)
    });
    let (online, offline): (Vec<_>, Vec<_>) = counted.partition(|(it, _)| it.presence == Presence::Online);
    let limit = ((online.len() + offline.len()) * layout.goal.offline_percent_max as usize / 100).max(1);
    if offline.len() > limit {
        return layout.plan.notices.push(Notice::TooManyOffline { offline: offline.len(), limit });
    }
    let lost = partitions_with(layout, |slot| slot.is_lost).into_iter();
    let (excluded, mut lost): (Vec<_>, Vec<_>) =
        lost.partition(|at| layout.cluster.partitions[*at].is_excluded);
    if let Some(at) = excluded.first() {
        layout.plan.notices.push(Notice::Excluded(layout.cluster.partitions[*at].topic.to_string()));
    }
    let in_sync = |partition: &usize| layout.slots[*partition].iter().filter(|it| it.is_in_sync).count();
    lost.sort_by_key(in_sync);
    // A drained replica that is lost belongs to the drain, which a cancellation ends.
    replace_all(layout, &lost, Reason::Lost, |layout, slot| slot.is_lost && !layout.is_drained(slot));
}

pub(crate) fn drain(layout: &mut Layout<'_>) {
    let drained = partitions_with(layout, |slot| layout.is_drained(slot));
    replace_all(layout, &drained, Reason::Drain, |layout, slot| layout.is_drained(slot));
}

pub(crate) fn separate_racks(layout: &mut Layout<'_>) {
    let racks: BTreeSet<usize> =
        layout.nodes.iter().filter(|node| node.takes_replicas).filter_map(|node| node.rack).collect();
    for partition in 0..layout.slots.len() {
        // The preferred leader is the last to move.
        for position in (0..layout.slots[partition].len()).rev() {
            let others = |rack| layout.others_in_rack(partition, position, rack);
            let shared = others(layout.nodes[layout.slots[partition][position].node].rack);
            if shared == 0 || !layout.is_movable(partition) || racks.iter().all(|it| others(Some(*it)) > 0) {
                continue;
            }
            let target = layout.by_bytes.iter().find_map(|(.., node)| {
                layout.nodes[*node].rack.filter(|rack| others(Some(*rack)) == 0)?;
                Some((*node, layout.optional_target(partition, position, *node)?))
            });
            target.into_iter().for_each(|to| layout.reassign((partition, position), to, Reason::Rack));
        }
    }
}

/// The partitions with such a replica. The largest come first, so that the small ones even out the rest.
fn partitions_with(layout: &Layout<'_>, is_wanted: impl Fn(&Slot) -> bool) -> Vec<usize> {
    let mut found =
        Vec::from_iter((0..layout.slots.len()).filter(|at| layout.slots[*at].iter().any(&is_wanted)));
    found.sort_by_key(|partition| Reverse(layout.bytes[*partition]));
    found
}

type Selection = fn(&Layout<'_>, &Slot) -> bool;

fn replace_all(layout: &mut Layout<'_>, partitions: &[usize], reason: Reason, must_leave: Selection) {
    let racks: BTreeSet<Option<usize>> =
        layout.nodes.iter().filter(|node| node.takes_replicas).map(|node| node.rack).collect();
    for &partition in partitions {
        let state = &layout.cluster.partitions[partition];
        if state.has_own_move {
            continue;
        }
        let obstacle = obstacle(layout, partition, must_leave).filter(|_| !layout.goal.is_manual());
        for position in 0..layout.slots[partition].len() {
            let slot = layout.slots[partition][position];
            if !must_leave(layout, &slot) {
                continue;
            }
            match obstacle.map_or_else(|| best_target(layout, partition, position, &racks), Err) {
                Ok(to) => layout.reassign((partition, position), to, reason),
                Err(cause) => {
                    let broker = layout.id(slot.node);
                    layout.plan.blocked.push(Blocked { partition, broker, reason, cause });
                }
            }
        }
    }
}

/// What keeps a partition from being reassigned, whatever the target.
fn obstacle(layout: &Layout<'_>, partition: usize, must_leave: Selection) -> Option<Cause> {
    let state = &layout.cluster.partitions[partition];
    let in_sync = layout.slots[partition].iter().filter(|it| it.is_in_sync || must_leave(layout, it)).count();
    if state.is_moving() {
        Some(Cause::OperatorMove)
    } else if state.leader.is_none() {
        Some(Cause::NoLeader)
    } else if in_sync < state.needed() {
        Some(Cause::BelowMinIsr)
    } else {
        (!state.is_measured()).then_some(Cause::UnknownSize)
    }
}

/// How good a target is. The lowest is best.
/// The fields say whether it lacks space, how many other replicas its rack has, and how the replica fits.
type Rank = (bool, usize, Fit);

/// The node and the directory for a replica that must move. `racks` are those of all possible targets.
fn best_target(
    layout: &Layout<'_>,
    partition: usize,
    position: usize,
    racks: &BTreeSet<Option<usize>>,
) -> Result<(usize, usize), Cause> {
    let others = |rack: Option<usize>| layout.others_in_rack(partition, position, rack);
    // Of more racks than replicas, one has none.
    let fewest = racks.iter().take(layout.slots[partition].len() + 1).map(|rack| others(*rack)).min();
    let mut best: Option<(Rank, (usize, usize))> = None;
    for &(.., node) in layout.by_bytes.iter().filter(|(.., node)| layout.position(partition, *node).is_none())
    {
        let Some((fit, disk)) = layout.nodes[node].best_disk(layout.bytes[partition], layout.goal) else {
            continue;
        };
        let rank = (fit == Fit::Lacking, others(layout.nodes[node].rack), fit);
        if best.is_none_or(|(known, _)| rank < known) {
            best = Some((rank, (node, disk)));
        }
        if fit == Fit::BelowLimit && Some(rank.1) == fewest {
            break;
        }
    }
    let is_closed = |(node, broker): (usize, &Broker)| {
        let is_serving = broker.presence == Presence::Online && broker.intent == Intent::Serve;
        is_serving && !broker.directories.is_empty() && layout.position(partition, node).is_none()
    };
    match best {
        None if layout.cluster.brokers.iter().enumerate().any(is_closed) => Err(Cause::NoOpenDirectory),
        None => Err(Cause::TooFewBrokers),
        Some(((true, ..), _)) if !layout.goal.is_manual() => Err(Cause::NoSpace),
        Some((_, target)) => Ok(target),
    }
}

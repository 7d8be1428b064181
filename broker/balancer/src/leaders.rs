//! Evens out the numbers of preferred leaders, by changing the order of replicas. That copies nothing.

use crate::band::{Band, Bands};
use crate::layout::Layout;
use crate::plan::{Action, Move, Reason};
use std::collections::{BTreeSet, VecDeque};

/// Balances all movable partitions, and plans an election for each whose preferred leader does not lead.
pub(crate) fn balance_all(layout: &mut Layout<'_>) {
    let movable = Vec::from_iter((0..layout.slots.len()).filter(|partition| layout.is_movable(*partition)));
    let before = Vec::from_iter(movable.iter().map(|partition| layout.slots[*partition][0].node));
    let counts = || layout.by_bytes.iter().map(|(.., node)| layout.nodes[*node].load.leaders);
    let bands = Bands::of(counts(), layout.goal.tolerance_percent, 0);
    if layout.goal.is_balancing || counts().any(|count| bands.outer.distance(count) > 0) {
        level(layout, &movable, bands.inner);
        pass_along(layout, &movable, bands.inner);
    }
    for (partition, preferred) in in_order_of_gain(layout, movable.into_iter().zip(before).collect()) {
        let to = layout.id(layout.slots[partition][0].node);
        let leader = layout.cluster.partitions[partition].leader.expect("a movable partition has a leader");
        // If the leader's replica moves, the first replica takes over.
        let stays = layout.slots[partition].iter().any(|slot| layout.id(slot.node) == leader);
        let from = if stays { leader } else { layout.id(preferred) };
        if from != to || layout.id(preferred) != to {
            let action = Action::Lead { to };
            layout.plan.moves.push(Move { partition, reason: Reason::Leaders, from, action });
        }
    }
}

/// Orders partitions, each with its former preferred leader, so that the changes which even out the counts
/// come first. A round may make only the first few. If those needed later ones to be of use, the next plan
/// could undo them, and so on without end.
fn in_order_of_gain(layout: &Layout<'_>, mut left: Vec<(usize, usize)>) -> Vec<(usize, usize)> {
    let mut counts = Vec::from_iter(layout.nodes.iter().map(|node| node.load.leaders));
    left.iter().for_each(|(_, before)| counts[*before] += 1);
    left.iter().for_each(|(partition, _)| counts[layout.slots[*partition][0].node] -= 1);
    let mut ordered = Vec::with_capacity(left.len());
    // With a difference of one, a change passes a leadership along.
    for difference in [2, 1] {
        let mut has_changed = true;
        while std::mem::take(&mut has_changed) {
            ordered.extend(left.extract_if(.., |&mut (partition, from)| {
                let to = layout.slots[partition][0].node;
                let gains = counts[from] >= counts[to] + difference;
                if gains {
                    (counts[from], counts[to], has_changed) = (counts[from] - 1, counts[to] + 1, true);
                }
                gains
            }));
        }
    }
    ordered.extend(left);
    ordered
}

/// Balances only the partitions that have a planned move.
pub(crate) fn balance_moved(layout: &mut Layout<'_>) {
    let moved: BTreeSet<usize> = layout.plan.moves.iter().map(|planned| planned.partition).collect();
    level(layout, &Vec::from_iter(moved), Band { low: 0, high: 0 });
}

/// Prefers a replica with at least two leaders fewer. Each change lowers the sum of the squared counts.
fn level(layout: &mut Layout<'_>, partitions: &[usize], band: Band) {
    let mut has_changed = true;
    while std::mem::take(&mut has_changed) {
        for &partition in partitions {
            let node = |position: &usize| &layout.nodes[layout.slots[partition][*position].node];
            let eligible = (0..layout.slots[partition].len()).filter(|it| node(it).takes_replicas);
            let Some(best) = eligible.min_by_key(|it| node(it).load.leaders) else { continue };
            if band.separates(node(&0).load.leaders, node(&best).load.leaders) {
                layout.prefer(partition, best);
                has_changed = true;
            }
        }
    }
}

/// Handles the brokers outside the band that share no partition with a suitable one. Each broker on a path
/// between the two gives one leadership to the next, so that only the counts at the ends change.
fn pass_along(layout: &mut Layout<'_>, partitions: &[usize], band: Band) {
    let mut held = vec![Vec::new(); layout.nodes.len()];
    for &partition in partitions {
        layout.slots[partition].iter().for_each(|slot| held[slot.node].push(partition));
    }
    let mut sources = Vec::from_iter(layout.by_bytes.iter().map(|(.., node)| *node));
    while let Some(source) = sources.iter().copied().max_by_key(|node| layout.nodes[*node].load.leaders) {
        let count = |node: usize| layout.nodes[node].load.leaders;
        let fewest = layout.by_bytes.iter().map(|(.., node)| count(*node)).min().unwrap_or(0);
        if !band.separates(count(source), fewest) {
            return;
        }
        match find_path(layout, &held, source, band) {
            Ok(path) => path.into_iter().for_each(|(partition, position)| layout.prefer(partition, position)),
            // None of those has more leaders than the source, or reaches a broker that it does not.
            Err(reached) => sources.retain(|node| !reached[*node]),
        }
    }
}

/// The shortest path from `source` to a broker with too few leaders, as partitions with the positions of
/// their new preferred leaders. Without one, returns for each node whether the search has reached it.
fn find_path(
    layout: &Layout<'_>,
    held: &[Vec<usize>],
    source: usize,
    band: Band,
) -> Result<Vec<(usize, usize)>, Vec<bool>> {
    let (mut reached, mut steps) = (vec![false; held.len()], vec![None; held.len()]);
    reached[source] = true;
    let mut queue = VecDeque::from([source]);
    while let Some(node) = queue.pop_front() {
        for &partition in held[node].iter().filter(|partition| layout.slots[**partition][0].node == node) {
            for (position, slot) in layout.slots[partition].iter().enumerate() {
                let next = &layout.nodes[slot.node];
                if !next.takes_replicas || std::mem::replace(&mut reached[slot.node], true) {
                    continue;
                }
                steps[slot.node] = Some((partition, position));
                if band.separates(layout.nodes[source].load.leaders, next.load.leaders) {
                    let earlier = |(partition, _): &(usize, usize)| steps[layout.slots[*partition][0].node];
                    return Ok(std::iter::successors(steps[slot.node], earlier).collect());
                }
                queue.push_back(slot.node);
            }
        }
    }
    Err(reached)
}

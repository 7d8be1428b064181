//! Selects the moves of a plan that start now.
//!
//! A move takes a part of the limit of the broker that sends the copy, and of the one that receives it. It
//! needs its disk space now, without the space that other moves will free. Leaders move last, because each
//! moved replica can change their numbers again.
//!
//! A move for bytes or counts does not start before an earlier move that adds to its source or takes from its
//! target. Without that move it may make the brokers less even, and the next plan would undo it.

use crate::cluster::{Cluster, Partition, Presence, Role, copy_headroom};
use crate::plan::{Action, Move, Plan, Reason};
use model::limits::limits;
use std::collections::{BTreeMap, BTreeSet};

/// The number of small copies that count as one move.
const SMALL_PER_MOVE: usize = 8;

/// The limits of the balancer's own moves.
#[derive(Clone, Copy, Debug)]
pub struct Pace {
    /// The copies that one broker sends and receives at a time.
    pub per_broker: usize,
    /// The moves that may start now, in the whole cluster.
    pub total: usize,
}

/// What the running and the selected moves use.
struct Usage<'a> {
    cluster: &'a Cluster,
    /// By broker, in small copies.
    copies: BTreeMap<i32, usize>,
    /// The bytes that have yet to arrive, by broker and directory. `None` stands for any directory.
    arriving: BTreeMap<(i32, Option<usize>), u64>,
}

/// The brokers whose loads change by the moves that do not start now.
#[derive(Default)]
struct Waiting {
    sources: BTreeSet<i32>,
    targets: BTreeSet<i32>,
}

/// The moves to start, in the plan's order. Those of one partition belong to one reassignment.
pub fn next_moves(cluster: &Cluster, plan: &Plan, pace: Pace) -> Vec<Move> {
    let (mut usage, mut seen, mut selected) = (Usage::new(cluster), BTreeSet::new(), Vec::new());
    let mut waiting = Waiting::default();
    let is_forced = |it: &Move| matches!(it.reason, Reason::Lost | Reason::Drain);
    let together = |a: &Move, b: &Move| a.partition == b.partition && a.reason == b.reason && is_forced(a);
    for group in plan.moves.chunk_by(together) {
        if selected.len() + group.len() > pace.total {
            break;
        }
        // A later move of a partition is valid only after its first.
        let may_start = seen.insert(group[0].partition)
            && match group[0].action {
                Action::Lead { .. } => usage.copies.is_empty(),
                _ => group.iter().all(|planned| !waiting.delays(planned) && usage.admits(planned, pace)),
            };
        if may_start {
            group.iter().for_each(|planned| usage.add(planned));
            selected.extend(group);
        } else {
            group.iter().for_each(|planned| waiting.add(planned));
        }
    }
    selected
}

impl Waiting {
    fn add(&mut self, planned: &Move) {
        if let Action::Reassign { to, .. } = planned.action {
            self.sources.insert(planned.from);
            self.targets.insert(to);
        }
    }

    fn delays(&self, planned: &Move) -> bool {
        matches!(planned.reason, Reason::Bytes | Reason::Replicas)
            && (self.targets.contains(&planned.from) || self.sources.contains(&planned.to()))
    }
}

impl<'a> Usage<'a> {
    fn new(cluster: &'a Cluster) -> Usage<'a> {
        let mut usage = Usage { cluster, copies: BTreeMap::new(), arriving: BTreeMap::new() };
        for partition in &cluster.partitions {
            // A replica that catches up grows without a move.
            for replica in partition.replicas.iter().filter(|it| !it.is_in_sync && it.role != Role::Adding) {
                let Some(log) = replica.log else { continue };
                *usage.arriving.entry((replica.broker, Some(log.directory))).or_default() +=
                    partition.bytes().saturating_sub(log.bytes);
            }
        }
        for partition in cluster.partitions.iter().filter(|partition| partition.is_moving()) {
            for replica in &partition.replicas {
                let sender = match replica.future {
                    Some(_) => None,
                    None if replica.role == Role::Adding => partition.leader,
                    None => continue,
                };
                // A new replica that is also moving to another directory grows in both.
                let new_log = (replica.role == Role::Adding).then_some(replica.log);
                for copy in new_log.into_iter().chain(replica.future.map(Some)) {
                    let missing = partition.bytes().saturating_sub(copy.map_or(0, |log| log.bytes));
                    *usage.arriving.entry((replica.broker, copy.map(|log| log.directory))).or_default() +=
                        missing;
                }
                let is_online =
                    cluster.broker(replica.broker).is_some_and(|it| it.presence == Presence::Online);
                if partition.has_own_move && is_online && partition.leader.is_some() {
                    usage.count(partition, sender.into_iter().chain([replica.broker]));
                }
            }
        }
        usage
    }

    fn admits(&self, planned: &Move, pace: Pace) -> bool {
        let (partition, Some((directory, brokers))) = (self.partition(planned), self.copy(planned)) else {
            return true;
        };
        let has_turn = |id| self.copies.get(&id).copied().unwrap_or(0) < pace.per_broker * SMALL_PER_MOVE;
        let broker = self.cluster.broker(planned.to()).expect("a move has a known target");
        let arriving = [None, Some(directory)].map(|at| self.arriving.get(&(broker.id, at)).copied());
        let needed = partition.bytes() + arriving.into_iter().flatten().sum::<u64>();
        let size = broker.directories[directory].size;
        brokers.into_iter().flatten().all(has_turn)
            && size.is_none_or(|size| size.usable >= needed + copy_headroom(size.total))
    }

    fn add(&mut self, planned: &Move) {
        if let Some((directory, brokers)) = self.copy(planned) {
            let partition = self.partition(planned);
            *self.arriving.entry((planned.to(), Some(directory))).or_default() += partition.bytes();
            self.count(partition, brokers.into_iter().flatten());
        }
    }

    fn partition(&self, planned: &Move) -> &'a Partition {
        &self.cluster.partitions[planned.partition]
    }

    /// The target directory of a move that copies a log, and the brokers that take part.
    fn copy(&self, planned: &Move) -> Option<(usize, [Option<i32>; 2])> {
        match planned.action {
            Action::Reassign { to, directory } => {
                Some((directory, [self.partition(planned).leader, Some(to)]))
            }
            Action::ChangeDirectory { directory } => Some((directory, [None, Some(planned.from)])),
            Action::Lead { .. } => None,
        }
    }

    fn count(&mut self, partition: &Partition, brokers: impl Iterator<Item = i32>) {
        let cost = if partition.bytes() <= limits().small_replica_bytes { 1 } else { SMALL_PER_MOVE };
        brokers.for_each(|id| *self.copies.entry(id).or_default() += cost);
    }
}

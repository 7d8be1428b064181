//! Plans a reassignment that fills new brokers, drains brokers or balances the replica counts. It is pure.
//!
//! The planner balances the number of replicas, and copies few of them:
//!
//! * A drain replaces only the replicas of the drained brokers. Each goes to the rack that has the fewest
//!   replicas of its partition, and there to the broker with the fewest replicas.
//! * Otherwise a replica moves only to a broker that has at least two replicas fewer, and only if its
//!   partition stays on as many racks.
//!
//! It then chooses the preferred leaders of the changed partitions, which copies nothing. Fenced brokers
//! never receive a replica, and lose one only if they are drained.

use super::{BrokerDescription, TopicDescription, TopicPartition};
use model::CollectByInsert;
use std::collections::{BTreeMap, BTreeSet};

/// The replicas of each partition, with the preferred leader first.
pub type Assignment = BTreeMap<TopicPartition, Vec<i32>>;

/// The purpose of a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PlanGoal {
    /// Moves replicas to these brokers until they have their share.
    Add(Vec<i32>),
    /// Moves all replicas off these brokers.
    Drain(Vec<i32>),
    /// Evens out the replica counts of all live brokers.
    Balance,
}

/// The reason that no plan reaches a goal.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PlanError {
    /// The broker is not registered and has no replicas.
    #[error("broker {0} does not exist")]
    UnknownBroker(i32),
    /// The broker cannot receive replicas.
    #[error("broker {0} is offline")]
    OfflineBroker(i32),
    /// Each live broker that stays already has a replica of the partition.
    #[error("{partition} has {replicas} replicas, and too few live brokers would remain for them")]
    TooFewBrokers {
        /// The partition.
        partition: TopicPartition,
        /// Its replication factor.
        replicas: usize,
    },
}

/// The current replicas of the partitions of `topics`.
pub fn assignment_of(topics: &[TopicDescription]) -> Assignment {
    let partitions = topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|at| (TopicPartition::new(&topic.name, at.index), at.replicas.clone()))
    });
    partitions.collect_by_insert()
}

/// Returns the new replicas of the partitions that must change to reach `goal`.
pub fn plan_reassignment(
    current: &Assignment,
    brokers: &[BrokerDescription],
    goal: &PlanGoal,
) -> Result<Assignment, PlanError> {
    let mut layout = Layout::new(current, brokers);
    let live: BTreeSet<i32> =
        brokers.iter().filter(|broker| !broker.is_fenced).map(|broker| broker.id).collect_by_insert();
    let named: BTreeSet<i32> = match goal {
        PlanGoal::Add(ids) | PlanGoal::Drain(ids) => ids.iter().copied().collect_by_insert(),
        PlanGoal::Balance => BTreeSet::new(),
    };
    if let Some(id) = named.iter().find(|id| !layout.counts.contains_key(id)) {
        return Err(PlanError::UnknownBroker(*id));
    }
    let others = &live - &named;
    match goal {
        PlanGoal::Add(_) => match named.difference(&live).next() {
            Some(id) => return Err(PlanError::OfflineBroker(*id)),
            None => layout.balance(&others, &named),
        },
        PlanGoal::Drain(_) => layout.drain(&named, &others)?,
        PlanGoal::Balance => layout.balance(&live, &live),
    }
    let changed: Vec<usize> = (current.values().zip(&layout.replicas).enumerate())
        .filter(|(_, (before, after))| after.iter().any(|id| !before.contains(id)))
        .map(|(index, _)| index)
        .collect();
    layout.balance_leaders(&changed, &live);
    Ok(changed
        .iter()
        .map(|index| (layout.partitions[*index].clone(), layout.replicas[*index].clone()))
        .collect_by_insert())
}

/// An assignment while the planner changes it. A partition is an index into `partitions` and `replicas`.
struct Layout<'a> {
    partitions: Vec<&'a TopicPartition>,
    replicas: Vec<Vec<i32>>,
    /// The number of replicas of each broker that is registered or has replicas.
    counts: BTreeMap<i32, usize>,
    racks: BTreeMap<i32, &'a str>,
}

impl<'a> Layout<'a> {
    fn new(current: &'a Assignment, brokers: &'a [BrokerDescription]) -> Layout<'a> {
        let mut counts: BTreeMap<i32, usize> =
            brokers.iter().map(|broker| (broker.id, 0)).collect_by_insert();
        for id in current.values().flatten() {
            *counts.entry(*id).or_default() += 1;
        }
        Layout {
            partitions: current.keys().collect(),
            replicas: current.values().cloned().collect(),
            counts,
            racks: brokers
                .iter()
                .filter_map(|broker| Some((broker.id, broker.rack.as_deref()?)))
                .collect_by_insert(),
        }
    }

    fn drain(&mut self, drained: &BTreeSet<i32>, targets: &BTreeSet<i32>) -> Result<(), PlanError> {
        for partition in 0..self.partitions.len() {
            let leaving: Vec<i32> =
                self.replicas[partition].iter().copied().filter(|id| drained.contains(id)).collect();
            for source in leaving {
                let replicas = &self.replicas[partition];
                let staying: Vec<i32> = replicas.iter().copied().filter(|id| !drained.contains(id)).collect();
                let free = targets.iter().copied().filter(|id| !replicas.contains(id));
                let target = free.min_by_key(|id| (self.in_rack_of(*id, &staying), self.counts[id]));
                let target = target.ok_or_else(|| PlanError::TooFewBrokers {
                    partition: self.partitions[partition].clone(),
                    replicas: replicas.len(),
                })?;
                self.move_replica(partition, source, target);
            }
        }
        Ok(())
    }

    /// Moves replicas from the fullest sources to the emptiest targets until no move narrows a gap.
    fn balance(&mut self, sources: &BTreeSet<i32>, targets: &BTreeSet<i32>) {
        // A move can allow another that an earlier pass has ruled out. Each move lowers the sum of the
        // squared counts, so the loop ends.
        while self.balance_once(sources, targets) {}
    }

    /// Considers each replica at most once for each target. Returns whether it moved any.
    fn balance_once(&mut self, sources: &BTreeSet<i32>, targets: &BTreeSet<i32>) -> bool {
        let candidates: BTreeMap<i32, Vec<usize>> =
            sources.iter().map(|id| (*id, self.move_order(*id))).collect_by_insert();
        // For each target and source, the candidates that the pass has not yet considered.
        let mut pairs: BTreeMap<i32, BTreeMap<i32, &[usize]>> = BTreeMap::new();
        for target in targets {
            let others = candidates.iter().filter(|(source, _)| *source != target);
            pairs.insert(
                *target,
                others.map(|(source, order)| (*source, order.as_slice())).collect_by_insert(),
            );
        }
        let mut has_moved = false;
        while let Some(target) = pairs.keys().copied().min_by_key(|id| self.counts[id]) {
            let remaining = pairs.get_mut(&target).expect("the target is a key");
            let fullest = remaining.keys().copied().max_by_key(|id| self.counts[id]);
            let Some(source) = fullest.filter(|id| self.counts[id] >= self.counts[&target] + 2) else {
                pairs.remove(&target);
                continue;
            };
            let order = remaining[&source];
            match order.iter().position(|partition| self.can_move(*partition, source, target)) {
                Some(position) => {
                    remaining.insert(source, &order[position + 1..]);
                    self.move_replica(order[position], source, target);
                    has_moved = true;
                }
                None => drop(remaining.remove(&source)),
            }
        }
        has_moved
    }

    /// A broker's partitions, ordered so that each prefix has about the same fraction of every topic. Thus a
    /// new broker receives a part of each topic, and not a few whole topics.
    fn move_order(&self, broker: i32) -> Vec<usize> {
        let local: Vec<usize> =
            (0..self.partitions.len()).filter(|at| self.replicas[*at].contains(&broker)).collect();
        let mut ranked = Vec::new();
        for topic in local.chunk_by(|a, b| self.partitions[*a].topic == self.partitions[*b].topic) {
            let fraction = |rank: usize| ((2 * rank as u64 + 1) << 20) / topic.len() as u64;
            ranked.extend(topic.iter().enumerate().map(|(rank, partition)| (fraction(rank), *partition)));
        }
        ranked.sort_unstable();
        ranked.into_iter().map(|(_, partition)| partition).collect()
    }

    fn can_move(&self, partition: usize, source: i32, target: i32) -> bool {
        let replicas = &self.replicas[partition];
        if !replicas.contains(&source) || replicas.contains(&target) {
            return false;
        }
        let staying: Vec<i32> = replicas.iter().copied().filter(|id| *id != source).collect();
        self.in_rack_of(target, &staying) <= self.in_rack_of(source, &staying)
    }

    /// How many of `replicas` are in a broker's rack. A broker without a rack shares none.
    fn in_rack_of(&self, broker: i32, replicas: &[i32]) -> usize {
        let Some(rack) = self.racks.get(&broker) else { return 0 };
        replicas.iter().filter(|id| self.racks.get(id) == Some(rack)).count()
    }

    fn move_replica(&mut self, partition: usize, source: i32, target: i32) {
        let replica = self.replicas[partition].iter_mut().find(|id| **id == source);
        *replica.expect("the source has a replica") = target;
        *self.counts.entry(source).or_default() -= 1;
        *self.counts.entry(target).or_default() += 1;
    }

    /// Reorders the replicas of `changed` while that evens out the numbers of preferred leaders.
    fn balance_leaders(&mut self, changed: &[usize], live: &BTreeSet<i32>) {
        let mut led: BTreeMap<i32, usize> = self.counts.keys().map(|id| (*id, 0)).collect_by_insert();
        for leader in self.replicas.iter().filter_map(|replicas| replicas.first()) {
            *led.entry(*leader).or_default() += 1;
        }
        let mut has_changed = true;
        while std::mem::take(&mut has_changed) {
            for partition in changed {
                let replicas = &mut self.replicas[*partition];
                let eligible = (0..replicas.len()).filter(|position| live.contains(&replicas[*position]));
                let Some(best) = eligible.min_by_key(|position| led[&replicas[*position]]) else { continue };
                if led[&replicas[0]] >= led[&replicas[best]] + 2 {
                    *led.entry(replicas[0]).or_default() -= 1;
                    *led.entry(replicas[best]).or_default() += 1;
                    replicas.swap(0, best);
                    has_changed = true;
                }
            }
        }
    }
}

#[cfg(test)]
#[path = "planner_prop.rs"]
mod properties;

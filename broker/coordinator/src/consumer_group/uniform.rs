//! The uniform assignor: members get as equal numbers of partitions as their subscriptions allow, and keep as
//! many of their previous partitions as that permits.
//!
//! 1. Each member keeps the previous partitions that it still subscribes to.
//! 2. Each other partition goes to the subscriber with the fewest.
//! 3. While a member has a partition that a subscriber with at least two fewer could take, it moves.
//!
//! Each move lowers the sum of the squared loads, so step 3 ends. If all members have the same subscription,
//! no assignment with equal loads moves fewer partitions.

use super::assignment::GroupSpec;
use super::messages::Partitions;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

/// Maximum subscriptions that step 3 compares. Only thousands of different subscriptions reach it. The
/// assignment is then complete but less even, and the next one continues from it.
const COMPARISONS_MAX: usize = 20_000_000;

/// The assignment so far.
struct Loads<'a> {
    spec: &'a GroupSpec<'a>,
    /// Each member's partition indexes by topic. Invariant: no list is empty.
    held: Vec<BTreeMap<usize, Vec<i32>>>,
    /// Each member's number of partitions.
    load: Vec<usize>,
    /// For each subscription, its members with their loads.
    by_load: Vec<BTreeSet<(usize, usize)>>,
    /// For each topic, the subscriptions that contain it.
    subscriptions: Vec<Vec<usize>>,
}

pub(super) fn assign(spec: &GroupSpec<'_>) -> Vec<Partitions> {
    let mut loads = Loads::new(spec);
    let taken = loads.keep_previous();
    loads.place_rest(&taken);
    loads.balance();
    let partitions = |held: &BTreeMap<usize, Vec<i32>>| {
        held.iter()
            .flat_map(|(topic, indexes)| indexes.iter().map(|index| spec.key(*topic, *index)))
            .collect()
    };
    loads.held.iter().map(partitions).collect()
}

impl<'a> Loads<'a> {
    fn new(spec: &'a GroupSpec<'a>) -> Loads<'a> {
        let mut by_load = vec![BTreeSet::new(); spec.subscriptions.len()];
        for (position, member) in spec.members.iter().enumerate() {
            by_load[member.subscription].insert((0, position));
        }
        let (held, load) = (vec![BTreeMap::new(); spec.members.len()], vec![0; spec.members.len()]);
        Loads { spec, held, load, by_load, subscriptions: spec.subscriptions_by_topic() }
    }

    /// Step 1. Returns, for each topic, which partitions are assigned.
    fn keep_previous(&mut self) -> Vec<Vec<bool>> {
        let spec = self.spec;
        let positions: BTreeMap<_, _> =
            spec.topics.iter().enumerate().map(|(at, topic)| (topic.id, at)).collect();
        let mut taken: Vec<_> =
            spec.topics.iter().map(|topic| vec![false; topic.partitions as usize]).collect();
        for (position, member) in spec.members.iter().enumerate() {
            let is_subscribed =
                |topic: &&usize| spec.subscriptions[member.subscription].binary_search(topic).is_ok();
            for partition in member.previous {
                let Some(&topic) = positions.get(&partition.topic).filter(is_subscribed) else { continue };
                if let Some(is_taken @ false) = taken[topic].get_mut(partition.index.0 as usize) {
                    *is_taken = true;
                    self.give(position, topic, partition.index.0);
                }
            }
        }
        taken
    }

    /// Step 2. Topics with few subscribers go first, because the others can make up for them.
    fn place_rest(&mut self, taken: &[Vec<bool>]) {
        let mut topics: Vec<usize> =
            (0..taken.len()).filter(|topic| taken[*topic].contains(&false)).collect();
        let subscribers = |topic: &usize| {
            self.subscriptions[*topic].iter().map(|it| self.by_load[*it].len()).sum::<usize>()
        };
        topics.sort_by_cached_key(subscribers);
        for topic in topics {
            let mut candidates: BinaryHeap<_> = self.least_loaded(topic).map(Reverse).collect();
            for (index, _) in (0..).zip(&taken[topic]).filter(|(_, is_taken)| !**is_taken) {
                let Some(Reverse((_, member))) = candidates.pop() else { break };
                self.give(member, topic, index);
                candidates.extend(
                    self.by_load[self.spec.members[member].subscription].first().copied().map(Reverse),
                );
            }
        }
    }

    /// Step 3. The most loaded member gives first. A move can enable one that was not possible before, so the
    /// passes repeat until one moves nothing.
    fn balance(&mut self) {
        let (mut comparisons, mut moved) = (0, true);
        while std::mem::take(&mut moved) {
            let mut donors: BinaryHeap<_> = self.load.iter().copied().zip(0..).collect();
            while let Some((_, donor)) = donors.pop() {
                let found = self.held[donor].keys().find_map(|&topic| {
                    comparisons += self.subscriptions[topic].len();
                    let (load, receiver) = self.least_loaded(topic).min()?;
                    (load + 1 < self.load[donor]).then_some((topic, receiver))
                });
                if let Some((topic, receiver)) = found {
                    let index = self.take(donor, topic);
                    self.give(receiver, topic, index);
                    donors.push((self.load[donor], donor));
                    moved = true;
                }
                if comparisons > COMPARISONS_MAX {
                    return;
                }
            }
        }
    }

    /// The load and position of the least loaded member of each subscription that contains `topic`.
    fn least_loaded(&self, topic: usize) -> impl Iterator<Item = (usize, usize)> {
        self.subscriptions[topic]
            .iter()
            .filter_map(|subscription| self.by_load[*subscription].first().copied())
    }

    fn give(&mut self, member: usize, topic: usize, index: i32) {
        self.held[member].entry(topic).or_default().push(index);
        self.set_load(member, self.load[member] + 1);
    }

    /// Takes the partition of `topic` that the member got last.
    fn take(&mut self, member: usize, topic: usize) -> i32 {
        let indexes = self.held[member].get_mut(&topic).expect("the member holds the topic");
        let index = indexes.pop().expect("no list is empty");
        if indexes.is_empty() {
            self.held[member].remove(&topic);
        }
        self.set_load(member, self.load[member] - 1);
        index
    }

    fn set_load(&mut self, member: usize, load: usize) {
        let by_load = &mut self.by_load[self.spec.members[member].subscription];
        by_load.remove(&(std::mem::replace(&mut self.load[member], load), member));
        by_load.insert((load, member));
    }
}

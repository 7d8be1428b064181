//! Selects the features of a seed.
//!
//! A *large* seed draws each feature independently. A *small* seed has only a few, chosen so that they act on
//! the same topics and groups: a workload, usually a fault and an administrator, and its variants.

use super::{Feature, Role, Swarm};
use crate::scenario::distribution::{PERCENT, Range};
use sim_runtime::random::Stream;
use std::collections::BTreeMap;

const SMALL_PERCENT: u32 = 50;
/// The number of features that a small seed chooses. Those that they need do not count.
const SMALL_FEATURES: Range = Range(3, 5);
/// The roles that a small seed fills first, each in this percentage of the seeds.
const SMALL_ROLES: [(Role, u32); 3] = [(Role::Workload, 100), (Role::Fault, 90), (Role::Administrator, 60)];
/// The factor by which a small seed prefers a feature that needs one of its workloads.
const VARIANT_WEIGHT: u32 = 8;

impl Feature {
    fn role(&self) -> Role {
        self.role.unwrap_or(if self.set.contains_key("faults") { Role::Fault } else { Role::Config })
    }
}

impl Swarm {
    /// The features of a seed, each after those that it needs.
    pub fn features<'a>(&'a self, seed: u64) -> Vec<&'a str> {
        // One stream per feature, so that a new feature leaves the others of a large seed unchanged.
        let draw = |(name, feature): (&'a String, &Feature)| {
            let mut stream = Stream::new(seed, &format!("swarm/{name}"));
            stream.chance(feature.percent * PERCENT).then(|| (name.as_str(), stream.next_u64()))
        };
        let drawn: BTreeMap<&str, u64> = self.features.iter().filter_map(draw).collect();
        let is_forced = |name: &str| self.features[name].percent == 100;
        let mut by_priority: Vec<&str> = drawn.keys().copied().collect();
        let has_targets = |name: &str| !self.features[name].needs_any.is_empty();
        by_priority.sort_by_key(|name| {
            (has_targets(name), !is_forced(name), !self.wins_conflicts.contains(*name), drawn[name])
        });

        let mut stream = Stream::new(seed, "swarm/small seed");
        let has_workloads = self.features.values().any(|it| it.percent > 0 && it.role() == Role::Workload);
        let is_small = has_workloads && stream.chance(SMALL_PERCENT * PERCENT);
        let mut selection = Selection { swarm: self, names: Vec::new() };
        for &name in &by_priority {
            let applies = !is_small
                || is_forced(name)
                || self.wins_conflicts.contains(name)
                || self.features[name].role() == Role::Topology;
            if applies && selection.fits(name, |need| drawn.contains_key(need)) {
                selection.add(name);
            }
        }
        if is_small {
            selection.complete_small_seed(&mut stream);
            for name in by_priority.into_iter().filter(|name| has_targets(name) && is_forced(name)) {
                if selection.fits(name, |need| drawn.contains_key(need)) {
                    selection.add(name);
                }
            }
        }
        let mut names = selection.names;
        names.sort_by_cached_key(|name| (self.depth(name, 0), drawn.get(name).copied(), *name));
        names
    }

    /// A feature and all that it needs, directly or not. It may list one twice.
    fn with_needs<'a>(&'a self, name: &'a str) -> Vec<&'a str> {
        self.features[name].needs.iter().flat_map(|need| self.with_needs(need)).chain([name]).collect()
    }
}

/// The features that a seed has so far.
struct Selection<'a> {
    swarm: &'a Swarm,
    names: Vec<&'a str>,
}

impl<'a> Selection<'a> {
    /// Whether a feature and all that it needs are available and free of conflicts.
    fn fits(&self, name: &'a str, is_available: impl Fn(&str) -> bool) -> bool {
        let excludes = |a: &str, b: &str| self.swarm.features[a].excludes.iter().any(|other| other == b);
        let added = self.swarm.with_needs(name);
        added.iter().all(|name| {
            let mut others = self.names.iter().chain(&added);
            let targets = &self.swarm.features[*name].needs_any;
            let has_target = targets.is_empty() || targets.iter().any(|it| self.names.contains(&it.as_str()));
            has_target
                && is_available(name)
                && !others.any(|other| excludes(name, other) || excludes(other, name))
        })
    }

    fn add(&mut self, name: &'a str) {
        self.names.extend(self.swarm.with_needs(name));
        self.names.sort_unstable();
        self.names.dedup();
    }

    fn complete_small_seed(&mut self, stream: &mut Stream) {
        let chosen = self.names.iter().filter(|name| self.swarm.wins_conflicts.contains(**name)).count();
        let count = (SMALL_FEATURES.sample(stream) as usize).saturating_sub(chosen).max(1);
        let roles = SMALL_ROLES.into_iter().filter(|(_, percent)| stream.chance(percent * PERCENT));
        let roles: Vec<Role> = roles.map(|(role, _)| role).collect();
        for n in 0..count {
            if let Some(name) =
                self.choose(roles.get(n).copied(), stream).or_else(|| self.choose(None, stream))
            {
                self.add(name);
            }
        }
    }

    /// Chooses a further feature by weight, with this role or with any.
    fn choose(&self, role: Option<Role>, stream: &mut Stream) -> Option<&'a str> {
        let (mut total, mut chosen) = (0, None);
        for (name, _) in
            self.swarm.features.iter().filter(|(_, it)| role.is_none_or(|role| it.role() == role))
        {
            let weight = u64::from(self.weight(name));
            total += weight;
            if weight > 0 && stream.below(total) < weight {
                chosen = Some(name.as_str());
            }
        }
        chosen
    }

    /// 0 for a feature that a small seed cannot add.
    fn weight(&self, name: &'a str) -> u32 {
        let Swarm { features, wins_conflicts } = self.swarm;
        let is_available = |other: &str| {
            let may_be_added = match features[other].role() {
                Role::Topology => false,
                // Otherwise the workload with the most variants would be in most seeds.
                Role::Workload => other == name,
                _ => !wins_conflicts.contains(other),
            };
            self.names.contains(&other) || may_be_added && features[other].percent > 0
        };
        if self.names.contains(&name) || !self.fits(name, is_available) {
            return 0;
        }
        let is_variant = features[name]
            .needs
            .iter()
            .chain(&features[name].needs_any)
            .any(|need| features[need].role() == Role::Workload);
        features[name].percent * if is_variant { VARIANT_WEIGHT } else { 1 }
    }
}

//! Chooses the swarm's seeds so that a short hunt uses every feature, and a longer one many pairs of them.
//!
//! Each seed of the hunt stands for several candidates. A run has the seed of the chosen one, so it replays
//! like any other.

use sim_scenario::scenario::swarm::Swarm;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The distance between the candidates of one seed. Seeds from the clock are below it, and the last candidate
/// is still exact as a number in JSON.
const STRIDE: u64 = 10_000_000_000_000;
const CANDIDATES_MAX: u64 = 250;
/// The number of candidates that are compared for a short run, and for any run once all features are used.
const CANDIDATES_MIN: usize = 8;
/// The choices after which an unused feature counts as one that `--with` or `--without` rules out.
const SEARCHES_MAX: usize = 100;

/// The feature of the runs that have a share of their own.
const SHORT_RUN: &str = "short_run";

/// The candidates of a seed that are short runs, or the others, with their features.
pub(super) fn candidates(swarm: &Swarm, seed: u64, is_short: bool) -> impl Iterator<Item = (u64, Vec<&str>)> {
    let seeds = (0..CANDIDATES_MAX).map(move |n| seed.wrapping_add(n * STRIDE));
    seeds.map(|it| (it, swarm.features(it))).filter(move |(_, it)| it.contains(&SHORT_RUN) == is_short)
}

/// The features and pairs that the chosen seeds have.
#[derive(Default)]
pub(super) struct Coverage {
    /// Each used feature, with those that were used together with it.
    used: BTreeMap<String, BTreeSet<String>>,
    choices: usize,
}

impl Coverage {
    /// The candidate with the most unused features, and then pairs. It has no more features than the first,
    /// so small seeds stay small and runs do not become more expensive.
    pub(super) fn choose(&mut self, swarm: &Swarm, seed: u64, is_short: bool) -> Option<u64> {
        let lacks_feature = self.used.len() < swarm.feature_names().count() && self.choices < SEARCHES_MAX;
        let count = if lacks_feature && !is_short { usize::MAX } else { CANDIDATES_MIN };
        let mut candidates = candidates(swarm, seed, is_short).take(count).peekable();
        let size = candidates.peek()?.1.len();
        let (chosen, features) =
            candidates.filter(|(_, it)| it.len() <= size).min_by_key(|(_, it)| Reverse(self.gain(it)))?;
        for name in &features {
            self.used.entry(name.to_string()).or_default().extend(features.iter().map(|it| it.to_string()));
        }
        self.choices += usize::from(!is_short);
        Some(chosen)
    }

    /// The numbers of unused features, and of unused pairs among the others.
    fn gain(&self, features: &[&str]) -> (usize, usize) {
        let known = Vec::from_iter(features.iter().filter_map(|name| self.used.get(*name)));
        let pairs =
            known.iter().map(|others| features.iter().filter(|it| !others.contains(**it)).count()).sum();
        (features.len() - known.len(), pairs)
    }
}

#[cfg(test)]
#[path = "coverage_test.rs"]
mod tests;

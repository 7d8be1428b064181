//! Keeps the scenarios that have reached a new or rare count, and chooses the next one to vary.
//!
//! The corpus holds at most one scenario for each count's name, which limits its size.

use crate::runner::one::CountedResult;
use sim_harness::counts::Category;
use sim_runtime::random::Stream;
use sim_scenario::scenario::Scenario;
use sim_scenario::scenario::swarm::SWARM;
use sim_scenario::scenario::variation::{self, Actions, Observed};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// The counts that say which states a run has reached.
const GUIDING: [Category; 3] = [Category::Responses, Category::Events, Category::Rules];

/// The scenarios to vary. All workers of a hunt share them.
pub(super) struct Corpus {
    /// What a variation of a swarm seed may add.
    swarm_actions: Actions,
    /// By the name of the count.
    reached: Mutex<BTreeMap<String, Reached>>,
}

#[derive(Default)]
struct Reached {
    /// The runs that have the count, and the variations that were started for it.
    runs: u64,
    kept: Option<Arc<Kept>>,
}

impl Reached {
    /// The square keeps the many common counts from outweighing the few rare ones.
    fn weight(&self) -> u64 {
        ((1 << 40) / self.runs.saturating_pow(2)).max(1)
    }
}

struct Kept {
    scenario: Scenario,
    features: Vec<String>,
    observed: Observed,
    actions: Actions,
}

impl Corpus {
    pub(super) fn new(swarm_actions: Actions) -> Corpus {
        Corpus { swarm_actions, reached: Mutex::default() }
    }

    /// Records a run that has passed. A variation is kept only for a new count, so that the corpus does not
    /// fill with the descendants of one seed.
    pub(super) fn add(&self, scenario: Scenario, counted: &CountedResult, observed: Observed) {
        let actions =
            if variation::source(&scenario.name) == SWARM { self.swarm_actions } else { Actions::Own };
        let can_vary = actions.can_vary(&scenario) && !observed.occurrences.is_empty();
        let kept = Arc::new(Kept { scenario, features: counted.features.clone(), observed, actions });
        let mut all = self.reached.lock().unwrap_or_else(PoisonError::into_inner);
        for (name, _) in GUIDING.into_iter().flat_map(|category| counted.counts.of(category)) {
            let reached = all.entry(name.to_owned()).or_default();
            reached.runs += 1;
            if can_vary && (reached.kept.is_none() || !counted.is_variation()) {
                reached.kept = Some(kept.clone());
            }
        }
    }

    /// A variation with a fault at a rare event or response, and the features of its original. `number` must
    /// differ in each call.
    pub(super) fn variation(&self, number: u64) -> Option<(Scenario, Vec<String>)> {
        let stream = &mut Stream::new(number, "hunt/variation");
        let mut all = self.reached.lock().unwrap_or_else(PoisonError::into_inner);
        let candidates = all.values_mut().filter(|reached| reached.kept.is_some());
        let rare = choose(candidates.map(|reached| (reached.weight(), reached)).collect(), stream)?;
        rare.runs += 1;
        let kept = rare.kept.clone()?;
        let Kept { scenario, features, observed, actions } = &*kept;
        let weighted =
            observed.occurrences.iter().filter_map(|(name, at)| Some((all.get(name)?.weight(), at)));
        let occurrences = choose(weighted.collect(), stream)?;
        let at = stream.pick(occurrences)?;
        Some((
            variation::vary(scenario, &observed.unfired, at, *actions, &format!("v{number}")),
            features.clone(),
        ))
    }
}

/// One item, with a probability in proportion to its weight.
fn choose<T>(items: Vec<(u64, T)>, stream: &mut Stream) -> Option<T> {
    let mut left = stream.below(items.iter().map(|(weight, _)| weight).sum::<u64>().max(1));
    for (weight, item) in items {
        if left < weight {
            return Some(item);
        }
        left -= weight;
    }
    None
}

#[cfg(test)]
#[path = "corpus_test.rs"]
mod tests;

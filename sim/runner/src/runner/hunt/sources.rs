//! The sources of a hunt's runs, and their shares of the processor time.

use super::corpus::Corpus;
use super::coverage::{Coverage, candidates};
use crate::runner::all;
use crate::runner::arguments::HuntArguments;
use crate::runner::cores::Core;
use crate::runner::input::Input;
use crate::runner::source::{self, Source};
use sim_runtime::random::Stream;
use sim_scenario::scenario::swarm::Swarm;
use std::sync::{Arc, Mutex, PoisonError};

// Shares of the processor time, relative to their sum.
const SWARM_SHARE: f64 = 36.0;
const SHORT_RUNS_SHARE: f64 = 12.0;
const VARIATIONS_SHARE: f64 = 7.0;
/// The named scenarios without a bucket divide it by their weights.
const NAMED_SHARE: f64 = 17.0;
/// Those with a bucket divide it by their weights. Few of the swarm's runs read or delete remote segments.
const TIERED_SHARE: f64 = 12.0;
/// The machines of the log divide it equally.
const LOG_CORES_SHARE: f64 = 12.0;
/// The other cores divide it equally.
const CORES_SHARE: f64 = 16.0;

/// The input of a run, and its features.
pub(super) type Drawn = (Input, Vec<String>);

/// Maps the seeds of a hunt to runs.
pub(super) trait HuntSource: Send + Sync {
    /// The run of a seed, or `None` if the source has nothing to run yet.
    fn draw(&self, seed: u64) -> Result<Option<Drawn>, String>;
}

impl HuntSource for Source {
    fn draw(&self, seed: u64) -> Result<Option<Drawn>, String> {
        Ok(Some((self.input(seed)?, self.features(seed))))
    }
}

/// The swarm, with seeds that are chosen for their features.
struct CoveringSwarm {
    swarm: Swarm,
    coverage: Arc<Mutex<Coverage>>,
    /// Whether it has the short runs, or the others.
    is_short: bool,
}

impl HuntSource for CoveringSwarm {
    fn draw(&self, seed: u64) -> Result<Option<Drawn>, String> {
        let CoveringSwarm { swarm, coverage, is_short } = self;
        let chosen = coverage.lock().unwrap_or_else(PoisonError::into_inner).choose(swarm, seed, *is_short);
        let Some(seed) = chosen else { return Ok(None) };
        let features = swarm.features(seed).into_iter().map(str::to_owned).collect();
        Ok(Some((swarm.sample(seed)?.into(), features)))
    }
}

impl HuntSource for Corpus {
    fn draw(&self, seed: u64) -> Result<Option<Drawn>, String> {
        Ok(self.variation(seed).map(|(scenario, features)| (scenario.into(), features)))
    }
}

/// The sources of one hunt.
pub(super) struct Sources {
    /// Each source with its share, in the order of their first runs.
    pub(super) all: Vec<(Arc<dyn HuntSource>, f64)>,
    pub(super) description: String,
}

impl Sources {
    /// The sources that the arguments select. `first_seed` decides the order of the named scenarios.
    pub(super) fn select(
        arguments: &HuntArguments,
        first_seed: u64,
        corpus: &Arc<Corpus>,
    ) -> Result<Sources, String> {
        let (mut named, only) = (all()?, &arguments.only);
        if let Some(unknown) = only.iter().find(|name| named.iter().all(|it| it.name != **name)) {
            return Err(format!("the hunt has no scenario {unknown:?}"));
        }
        named.retain(|it| if only.is_empty() { !it.covered_by_swarm } else { only.contains(&it.name) });
        Stream::new(first_seed, "hunt/order").shuffle(&mut named);

        let mut sources = Sources { all: Vec::new(), description: format!("{} scenarios", named.len()) };
        if only.is_empty() {
            let mut swarm = source::swarm()?;
            arguments.with.iter().try_for_each(|feature| swarm.enable(feature))?;
            arguments.without.iter().try_for_each(|feature| swarm.disable(feature))?;
            sources.description.insert_str(0, "the swarm, the cores and ");
            let coverage = Arc::default();
            for (is_short, share) in [(false, SWARM_SHARE), (true, SHORT_RUNS_SHARE)] {
                // The options can rule out either kind.
                if candidates(&swarm, 0, is_short).next().is_some() {
                    let (swarm, coverage) = (swarm.clone(), Arc::clone(&coverage));
                    sources.all.push((Arc::new(CoveringSwarm { swarm, coverage, is_short }), share));
                }
            }
            sources.all.push((corpus.clone(), VARIATIONS_SHARE));
            let (log, others): (Vec<_>, _) = Core::all().partition(|it| it.name().starts_with("core.log"));
            for (cores, total) in [(log, LOG_CORES_SHARE), (others, CORES_SHARE)] {
                let share = total / cores.len() as f64;
                sources.all.extend(cores.into_iter().map(|it| (Arc::new(Source::Core(it)) as _, share)));
            }
        }
        let (tiered, others): (Vec<_>, _) = named.into_iter().partition(|it| it.has_tiering());
        for (group, group_share) in [(tiered, TIERED_SHARE), (others, NAMED_SHARE)] {
            let total: f64 = group.iter().map(|it| f64::from(it.hunt_weight.get())).sum();
            for distribution in group {
                let share = group_share * f64::from(distribution.hunt_weight.get()) / total;
                sources.all.push((Arc::new(Source::from(distribution)), share));
            }
        }
        Ok(sources)
    }
}

#[cfg(test)]
#[path = "sources_test.rs"]
mod tests;

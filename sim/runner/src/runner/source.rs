//! The sources of scenarios that commands accept by name: a file in `scenarios`, the swarm or a core.

use super::cores::Core;
use super::input::Input;
use super::{checkout, distribution, scenarios_dir};
use sim_scenario::scenario::Scenario;
use sim_scenario::scenario::distribution::Distribution;
use sim_scenario::scenario::swarm::{SWARM, Swarm};

/// Maps seeds to scenarios.
pub(super) enum Source {
    Named(Box<Distribution>),
    Swarm(Swarm),
    Core(Core),
}

impl Source {
    /// The source with this name.
    pub(super) fn named(name: &str) -> Result<Source, String> {
        if !name.ends_with(".toml")
            && let Some(core) = Core::named(name)?
        {
            return Ok(Source::Core(core));
        }
        if name == SWARM { swarm().map(Source::Swarm) } else { Ok(distribution(name)?.into()) }
    }

    pub(super) fn name(&self) -> &str {
        match self {
            Source::Named(distribution) => &distribution.name,
            Source::Swarm(_) => SWARM,
            Source::Core(core) => core.name(),
        }
    }

    /// Whether a seed takes minutes of CPU time.
    pub(super) fn is_heavy(&self) -> bool {
        matches!(self, Source::Named(distribution) if distribution.heavy)
    }

    pub(super) fn sample(&self, seed: u64) -> Result<Scenario, String> {
        match self {
            Source::Named(distribution) => distribution
                .try_sample(seed)
                .map_err(|why| format!("{} seed {seed}: {why}", distribution.name)),
            Source::Swarm(swarm) => swarm.sample(seed),
            Source::Core(core) => {
                Err(format!("{} has no scenario file; `run` shrinks and prints its failure", core.name()))
            }
        }
    }

    pub(super) fn input(&self, seed: u64) -> Result<Input, String> {
        match self {
            Source::Core(core) => Ok(Input::Core(core.with_seed(seed))),
            _ => self.sample(seed).map(Input::from),
        }
    }

    /// The features of a swarm seed.
    pub(super) fn features(&self, seed: u64) -> Vec<String> {
        match self {
            Source::Named(_) | Source::Core(_) => Vec::new(),
            Source::Swarm(swarm) => swarm.features(seed).into_iter().map(str::to_owned).collect(),
        }
    }
}

impl From<Distribution> for Source {
    fn from(distribution: Distribution) -> Source {
        Source::Named(Box::new(distribution))
    }
}

/// Reads `scenarios/swarm/*.toml`.
pub(super) fn swarm() -> Result<Swarm, String> {
    let mut files = Vec::new();
    for path in checkout::list(&scenarios_dir().join(SWARM), "toml")? {
        let text = checkout::read(&path).map_err(|error| format!("{}: {error}", path.display()))?;
        files.push((path.display().to_string(), text));
    }
    Swarm::from_files(&files)
}

#[cfg(test)]
#[path = "source_test.rs"]
mod tests;

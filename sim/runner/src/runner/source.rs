//! The sources of scenarios that commands accept by name: a file in `scenarios`, the swarm, a core or a
//! variation.

use super::cores::Core;
use super::input::Input;
use super::schedule::Kind;
use super::{checkout, distribution, scenarios_dir};
use sim_scenario::scenario::Scenario;
use sim_scenario::scenario::distribution::Distribution;
use sim_scenario::scenario::swarm::{SWARM, Swarm};
use sim_scenario::scenario::variation::{self, Actions};
use std::sync::Arc;

/// Maps seeds to scenarios.
#[derive(Clone)]
pub(super) enum Source {
    Named(Arc<Distribution>),
    Swarm(Arc<Swarm>),
    Core(Core),
    /// The variation with this number of each of the original's scenarios.
    Variation {
        name: String,
        original: Box<Source>,
        number: u64,
    },
}

impl Source {
    /// The source with this name.
    pub(super) fn named(name: &str) -> Result<Source, String> {
        if let Some((original, number)) = variation::parse(name) {
            return Ok(Source::named(original)?.varied(number));
        }
        if !name.ends_with(".toml")
            && let Some(core) = Core::named(name)?
        {
            return Ok(Source::Core(core));
        }
        if name == SWARM { Ok(Source::Swarm(Arc::new(swarm()?))) } else { Ok(distribution(name)?.into()) }
    }

    pub(super) fn varied(self, number: u64) -> Source {
        Source::Variation { name: variation::name(self.name(), number), original: Box::new(self), number }
    }

    /// Applies the variations at the end of `name`.
    pub(super) fn varied_as(self, name: &str) -> Source {
        match variation::parse(name) {
            Some((original, number)) => self.varied_as(original).varied(number),
            None => self,
        }
    }

    /// The source without its variations.
    fn root(&self) -> &Source {
        if let Source::Variation { original, .. } = self { original.root() } else { self }
    }

    pub(super) fn name(&self) -> &str {
        match self {
            Source::Named(distribution) => &distribution.name,
            Source::Swarm(_) => SWARM,
            Source::Core(core) => core.name(),
            Source::Variation { name, .. } => name,
        }
    }

    pub(super) fn kind(&self) -> Kind {
        match self {
            Source::Named(_) => Kind::Named,
            Source::Swarm(_) => Kind::Swarm,
            Source::Core(_) => Kind::Core,
            Source::Variation { original, .. } => original.kind(),
        }
    }

    /// Whether a seed takes minutes of CPU time.
    pub(super) fn is_heavy(&self) -> bool {
        matches!(self.root(), Source::Named(distribution) if distribution.heavy)
    }

    pub(super) fn sample(&self, seed: u64) -> Result<Scenario, String> {
        match self {
            Source::Named(distribution) => distribution
                .try_sample(seed)
                .map_err(|why| format!("{} seed {seed}: {why}", distribution.name)),
            Source::Swarm(swarm) => swarm.sample(seed),
            Source::Variation { original, number, .. } => {
                // A variation must not add a fault that `--without` has removed.
                let has_all_faults = matches!(self.root(), Source::Swarm(swarm) if swarm.has_all_features());
                let actions = if has_all_faults { Actions::Any } else { Actions::Own };
                Ok(variation::vary(&original.sample(seed)?, actions, *number))
            }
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

    /// The features of a swarm seed, or of its variation.
    pub(super) fn features(&self, seed: u64) -> Vec<String> {
        let Source::Swarm(swarm) = self.root() else { return Vec::new() };
        swarm.features(seed).into_iter().map(str::to_owned).collect()
    }
}

impl From<Distribution> for Source {
    fn from(distribution: Distribution) -> Source {
        Source::Named(Arc::new(distribution))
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

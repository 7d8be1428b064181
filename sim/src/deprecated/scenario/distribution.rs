//! Scenario distributions (`scenarios/*.toml`), from which a seed samples one scenario.

use super::Scenario;
use serde::Deserialize;
use sim_scenario::scenario::distribution as inner;

/// A named distribution: a file of `scenarios/`.
#[derive(Clone, Debug, Deserialize)]
#[serde(from = "inner::Distribution")]
pub struct Distribution {
    /// The file's name, which states the tested property in snake case.
    pub name: String,
    /// The name under which an earlier release had this scenario. Commands accept it, and it keys the random
    /// streams, so a seed gives the same run as before.
    pub former_name: Option<String>,
    /// The tested property, in words.
    pub claim: String,
    /// Whether a seed takes minutes of CPU time. A heavy scenario runs only by name, not with `all`.
    pub heavy: bool,
    inner: inner::Distribution,
}

#[doc(hidden)]
impl From<inner::Distribution> for Distribution {
    fn from(inner: inner::Distribution) -> Distribution {
        let inner::Distribution { name, former_name, claim, heavy, .. } = inner.clone();
        Distribution { name, former_name, claim, heavy, inner }
    }
}

impl Distribution {
    /// The distribution that a file of `scenarios/` describes.
    pub fn from_toml(text: &str) -> Result<Distribution, String> {
        inner::Distribution::from_toml(text).map(Distribution::from)
    }

    /// The broker configs that no broker knows. They have no effect, so they are probably misspelled.
    pub fn unknown_configs(&self) -> impl Iterator<Item = &str> {
        self.inner.unknown_configs()
    }

    /// Samples the scenario of a seed. It depends only on the distribution and the seed.
    ///
    /// Panics where [`Distribution::try_sample`] returns an error.
    pub fn sample(&self, seed: u64) -> Scenario {
        self.to_inner().sample(seed).into()
    }

    /// Samples the scenario of a seed, or says why its values do not fit together.
    pub fn try_sample(&self, seed: u64) -> Result<Scenario, String> {
        self.to_inner().try_sample(seed).map(Scenario::from)
    }

    #[doc(hidden)]
    #[deprecated = "renamed to `sample`"]
    pub fn draw(&self, seed: u64) -> Scenario {
        self.sample(seed)
    }

    /// A program may have changed the names, which seed the random streams.
    fn to_inner(&self) -> inner::Distribution {
        let mut inner = self.inner.clone();
        (inner.name, inner.former_name) = (self.name.clone(), self.former_name.clone());
        inner
    }
}

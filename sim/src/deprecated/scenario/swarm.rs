//! The swarm: a distribution in which each seed has its own mix of workloads, configs and faults.

pub use sim_scenario::scenario::swarm::SWARM;

use super::Scenario;
use serde::Deserialize;
use sim_scenario::scenario::swarm as inner;

/// The features of all files.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(transparent)]
pub struct Swarm(inner::Swarm);

impl Swarm {
    /// Parses the files, given as name and text, and checks every feature.
    pub fn from_files(files: &[(String, String)]) -> Result<Swarm, String> {
        inner::Swarm::from_files(files).map(Swarm)
    }

    /// The names of all features that a seed can select.
    pub fn feature_names(&self) -> impl Iterator<Item = &str> {
        self.0.feature_names()
    }

    /// Removes a feature, and so every feature that needs it.
    pub fn disable(&mut self, name: &str) -> Result<(), String> {
        self.0.disable(name)
    }

    /// Lets every seed select a feature. Its needs and conflicts may still drop it.
    pub fn enable(&mut self, name: &str) -> Result<(), String> {
        self.0.enable(name)
    }

    /// The scenario of a seed. It depends only on the features and the seed.
    pub fn sample(&self, seed: u64) -> Result<Scenario, String> {
        self.0.sample(seed).map(Scenario::from)
    }

    /// The features that a seed selects.
    pub fn features(&self, seed: u64) -> Vec<&str> {
        self.0.features(seed)
    }
}

//! The input of one run, as a worker process receives it.

use super::cores::CoreSeed;
use super::one::{self, CountedResult, SeedResult};
use sim_harness::harness::Main;
use sim_scenario::scenario::Scenario;

/// Everything that determines a run.
pub(super) enum Input {
    Cluster(Box<Scenario>),
    Core(CoreSeed),
}

impl Input {
    pub(super) fn from_line(line: &str) -> Result<Input, String> {
        serde_json::from_str(line).map(Input::Core).or_else(|_| Scenario::from_json(line).map(Input::from))
    }

    pub(super) fn to_line(&self) -> String {
        match self {
            // JSON escapes the line breaks in strings. A compact format would compile the serializer again.
            Input::Cluster(scenario) => scenario.to_json().replace('\n', ""),
            Input::Core(seed) => serde_json::to_string(seed).expect("a seed is plain data"),
        }
    }

    /// What can be kept in a file and shrunk. A core is replayed by its name and seed instead.
    pub(super) fn scenario(&self) -> Option<&Scenario> {
        match self {
            Input::Cluster(scenario) => Some(scenario),
            Input::Core(_) => None,
        }
    }

    /// A result with only the name and the seed.
    pub(super) fn empty_result(&self) -> SeedResult {
        match self {
            Input::Cluster(scenario) => SeedResult::empty(scenario.name.clone(), scenario.seed),
            Input::Core(CoreSeed { core, seed }) => SeedResult::empty(core.name().to_owned(), *seed),
        }
    }

    /// Runs in this process.
    pub(super) fn run(&self, broker: Main) -> CountedResult {
        match self {
            Input::Cluster(scenario) => one::run(scenario, broker, None),
            Input::Core(seed) => seed.run(),
        }
    }
}

impl From<Scenario> for Input {
    fn from(scenario: Scenario) -> Input {
        Input::Cluster(Box::new(scenario))
    }
}

#[cfg(test)]
#[path = "input_test.rs"]
mod tests;

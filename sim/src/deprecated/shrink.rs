//! Shrinks a scenario that violates an invariant to a small one that violates the same invariant.

pub use sim_scenario::shrink::{Kind, Part, Verdict, ddmin, least};

use super::convert;
use crate::scenario::Scenario;
use sim_scenario::shrink as inner;
use std::fmt;

/// The result of shrinking.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shrunk {
    /// The smallest failing scenario found.
    pub scenario: Scenario,
    /// Candidates run.
    pub attempts: u32,
    /// Whether the search reached a fixed point before the budget was used up.
    pub finished: bool,
}

/// Shrinks a failing scenario. `evaluate` runs a candidate or reports that the budget is used up.
/// `on_progress` is called after each successful step.
pub fn shrink(
    scenario: &Scenario,
    mut evaluate: impl FnMut(&Scenario) -> Verdict,
    mut on_progress: impl FnMut(&str, &Scenario, u32),
) -> Shrunk {
    let inner::Shrunk { scenario, attempts, finished } = inner::shrink(
        &scenario.to_inner(),
        |candidate| evaluate(&candidate.clone().into()),
        |step, best, attempts| on_progress(step, &best.clone().into(), attempts),
    );
    Shrunk { scenario: scenario.into(), attempts, finished }
}

/// A summary of a scenario's size, for progress output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Size {
    /// Faults.
    pub faults: usize,
    /// Clients.
    pub clients: usize,
    /// Sum of the clients' operation limits; `None` unless every client has one.
    pub operations: Option<u64>,
    /// Brokers.
    pub brokers: usize,
    /// Partitions of the initial topics.
    pub partitions: i32,
    /// Configs, of topics and of brokers.
    pub configs: usize,
    /// Length of the fault phase, in milliseconds.
    pub duration_ms: u64,
}

impl Size {
    /// Measures a scenario. Its `simulator.*` keys count as configs.
    pub fn of(scenario: &Scenario) -> Size {
        let inner::Size { faults, clients, operations, brokers, partitions, configs, duration_ms } =
            inner::Size::of(&convert(scenario));
        Size { faults, clients, operations, brokers, partitions, configs, duration_ms }
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Size { faults, clients, operations, brokers, partitions, configs, duration_ms } = *self;
        inner::Size { faults, clients, operations, brokers, partitions, configs, duration_ms }.fmt(f)
    }
}

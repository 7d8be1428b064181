//! The `[scheduler]` table of a distribution: how the brokers' tasks are delayed in the fault phase.

use super::Scenario;
use super::distribution::{PERCENT, Range};
use serde::Deserialize;
use sim_runtime::random::Stream;
use sim_runtime::runtime::Scheduler;

/// The schedulers of which a seed has one. The ranges are those of the fields of [`Scheduler`].
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Schedulers {
    /// Percentage of seeds that have a scheduler.
    enabled_percent: u32,
    starve: Option<Starve>,
    priorities: Option<Priorities>,
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Starve {
    tasks_percent: Range,
    delay_us: Range,
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Priorities {
    step_us: Range,
    change_every: Range,
}

impl Default for Schedulers {
    fn default() -> Schedulers {
        Schedulers { enabled_percent: 100, starve: None, priorities: None }
    }
}

impl Schedulers {
    /// Samples the scheduler. There is none if a client checks its latency.
    pub(super) fn sample(&self, stream: &mut Stream, scenario: &Scenario) -> Option<Scheduler> {
        if !stream.chance(self.enabled_percent * PERCENT) || scenario.has_probes() {
            return None;
        }
        let all = self.each(|range| range.sample_log(stream));
        stream.pick(&all).copied()
    }

    /// Rejects a table that could give an invalid scheduler.
    pub(super) fn validate(&self) -> Result<(), String> {
        let mut extremes = self.each(|range| range.0).into_iter().chain(self.each(|range| range.1));
        extremes.try_for_each(Scheduler::validate).map_err(|why| format!("scheduler: {why}"))
    }

    /// One scheduler of each kind in the table.
    fn each(&self, mut value: impl FnMut(Range) -> u64) -> Vec<Scheduler> {
        let starve = self.starve.map(|Starve { tasks_percent, delay_us }| Scheduler::Starve {
            tasks_percent: value(tasks_percent),
            delay_us: value(delay_us),
        });
        let priorities = self.priorities.map(|Priorities { step_us, change_every }| Scheduler::Priorities {
            step_us: value(step_us),
            change_every: value(change_every),
        });
        starve.into_iter().chain(priorities).collect()
    }
}

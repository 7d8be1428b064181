//! The `[quiet]` table of a distribution: a part of the fault phase in which the clients pause.
//!
//! Steady writes hide bugs at the end of a log, because the last record of a key or a producer is always in
//! the active segment. In a quiet period segments roll, are compacted or expire. Nodes may then restart from
//! those files, and the same clients continue.

use super::distribution::{PERCENT, Range, some_of};
use super::{Action, Fault, Scenario, Trigger};
use serde::Deserialize;
use sim_runtime::random::Stream;

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct QuietPeriod {
    /// The length, by which the fault phase grows.
    for_ms: Range,
    /// Percentage of seeds in which nodes restart in the second half of the period.
    #[serde(default)]
    restart_percent: u32,
}

impl QuietPeriod {
    pub(super) fn add_to(&self, scenario: &mut Scenario, stream: &mut Stream) {
        let from_ms = stream.between(scenario.duration_ms / 5, scenario.duration_ms * 3 / 5);
        let for_ms = self.for_ms.sample(stream);
        scenario.duration_ms += for_ms;
        (scenario.settings.quiet_from_ms, scenario.settings.quiet_for_ms) = (from_ms, for_ms);
        if !stream.chance(self.restart_percent * PERCENT) {
            return;
        }
        let (ms, down_ms) = (from_ms + stream.between(for_ms / 2, for_ms * 3 / 4), stream.between(1, 1_000));
        let action = match stream.below(3) {
            0 => Action::Kill { down_ms },
            1 => Action::PowerLoss { down_ms },
            _ => Action::Stop { down_ms },
        };
        let all = &scenario.topology.brokers;
        let nodes = if stream.chance(70 * PERCENT) { all.clone() } else { some_of(stream, all) };
        scenario.faults.extend(nodes.into_iter().map(|broker| Fault {
            disk: Default::default(),
            name: format!("quiet-restart-{broker}"),
            broker,
            trigger: Trigger::At(ms),
            action: action.clone(),
        }));
    }
}

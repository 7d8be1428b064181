//! The balancer's configs.

use crate::plan::{Goal, Scope};
use model::config::{Layers, Overrides};
use model::time::Duration;

/// The start of the name of each of the balancer's configs.
pub const PREFIX: &str = "tidemark.balancer.";
/// The broker config that turns the balancer on.
pub const ENABLE: &str = "tidemark.balancer.enable";
/// The topic config with which a topic opts out.
pub const EXCLUDE: &str = "tidemark.balancer.exclude";

/// The values of the broker configs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    pub is_enabled: bool,
    /// The time between two plans while nothing changes.
    pub interval: Duration,
    /// The time for which a broker must be online before it gets leaders back, and before balancing goes on.
    pub join_delay: Duration,
    /// The time for which a broker or a directory must be offline before its replicas are rebuilt.
    pub rebuild_delay: Duration,
    pub moves_per_broker: usize,
    /// The goal, with all stages.
    pub goal: Goal,
}

impl Settings {
    pub fn resolve(layers: &Layers<'_>) -> Settings {
        let goal = Goal {
            scope: Scope::All,
            tolerance_percent: number(layers, "tolerance.percent"),
            tolerance_bytes: number(layers, "tolerance.bytes"),
            is_balancing: false,
            disk_limit_percent: number(layers, "disk.limit.percent"),
            offline_percent_max: number(layers, "rebuild.max.offline.percent"),
        };
        Settings {
            is_enabled: layers.broker_value(ENABLE).is_some_and(|value| value.bool()),
            interval: Duration::from_millis(number(layers, "interval.ms")),
            join_delay: Duration::from_millis(number(layers, "join.delay.ms")),
            rebuild_delay: Duration::from_millis(number(layers, "rebuild.delay.ms")),
            moves_per_broker: number(layers, "moves.per.broker") as usize,
            goal,
        }
    }

    /// The bytes per second that a broker may send for the balancer's moves, and that it may receive.
    pub fn throttle(layers: &Layers<'_>) -> u64 {
        number(layers, "throttle.bytes.per.second")
    }
}

impl Goal {
    /// The goal of a run that an operator has requested, with the defaults of the configs.
    pub fn new(scope: Scope) -> Goal {
        let none = Overrides::new();
        Goal { scope, is_balancing: true, ..Settings::resolve(&Layers::fixed(&none, &none)).goal }
    }
}

/// Whether a topic with this value of [`EXCLUDE`] has opted out.
pub fn is_excluded(value: Option<&str>) -> bool {
    value.is_some_and(|text| text.trim().eq_ignore_ascii_case("true"))
}

fn number(layers: &Layers<'_>, suffix: &str) -> u64 {
    layers
        .broker_value(&format!("{PREFIX}{suffix}"))
        .expect("the config has a default")
        .number()
        .unsigned_abs()
}

//! The configs of a client metrics subscription (KIP-714).

use super::broker::BrokerSettings;
use super::static_configs::StaticConfigs;
use super::{Lookup, Overrides, Scope, lookup};

/// Which clients push which metrics, and how often.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubscriptionConfig {
    /// `metrics`: prefixes of names, or `*` for all.
    pub metrics: Vec<String>,
    /// `interval.ms`.
    pub interval_ms: i32,
    /// `match`: attributes of a client, each with the regular expression that it must match.
    pub patterns: Vec<(String, String)>,
}

impl SubscriptionConfig {
    /// The longest time between two pushes, and the default of `interval.ms`.
    pub const INTERVAL_MS_DEFAULT: i32 = 300_000;

    /// Reads a subscription's configs. `None` if one of them is invalid.
    pub fn of(own: &Overrides) -> Option<SubscriptionConfig> {
        let value = |name: &str| {
            let Lookup::Known(entry) = lookup(Scope::ClientMetrics, name) else { return None };
            entry.parse(own.get(name).map(|text| &**text).or(entry.default)?).ok()
        };
        let pattern = |member: &String| {
            let (attribute, regex) = member.split_once('=')?;
            Some((attribute.trim().to_owned(), regex.trim().to_owned()))
        };
        Some(SubscriptionConfig {
            metrics: value("metrics")?.list(),
            interval_ms: i32::try_from(value("interval.ms")?.number()).ok()?,
            patterns: value("match")?.list().iter().map(pattern).collect::<Option<_>>()?,
        })
    }
}

impl BrokerSettings {
    /// `telemetry.max.bytes`.
    pub fn telemetry_bytes_max(&self) -> i32 {
        i32::try_from(StaticConfigs(&self.given).number("telemetry.max.bytes")).expect("the config is an int")
    }
}

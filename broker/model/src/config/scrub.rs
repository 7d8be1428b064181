//! The settings of the scrub, which verifies segments in the background.

use super::broker::BrokerSettings;
use super::static_configs::StaticConfigs;

impl BrokerSettings {
    /// `tidemark.scrub.bytes.per.second`. 0 turns the scrub off.
    pub fn scrub_bytes_per_second(&self) -> u64 {
        StaticConfigs(&self.given).number("tidemark.scrub.bytes.per.second") as u64
    }

    /// `tidemark.scrub.interval.ms`.
    pub fn scrub_interval_ms(&self) -> u64 {
        StaticConfigs(&self.given).number("tidemark.scrub.interval.ms") as u64
    }
}

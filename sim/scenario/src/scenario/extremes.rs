//! The `[extremes]` table of a distribution: long times, and counters that start near their limits.

use super::distribution::{PERCENT, Range};
use super::{ClientKind, Scenario};
use serde::{Deserialize, Serialize};
use sim_runtime::random::Stream;

/// The offsets that a log may start just below: the limits of 32-bit integers and of doubles, and half of the
/// limit of offsets.
const OFFSET_LIMITS: [u64; 5] = [1 << 31, 1 << 32, 1 << 33, 1 << 53, 1 << 62];

/// The long times and large values of one run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Extremes {
    /// The offset at which the logs of the scenario's topics start.
    pub first_offset: u64,
    /// The hours that pass on all wall clocks while the power of all brokers is cut.
    pub downtime_h: u64,
}

impl Extremes {
    pub(super) fn is_unused(&self) -> bool {
        *self == Extremes::default()
    }
}

/// The `[extremes]` table.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct ExtremesDistribution {
    /// Percentage of seeds in which the logs start just below a power of two.
    large_offsets_percent: u32,
    /// Percentage of duplicate producers that start just below the last sequence number, in a high epoch.
    large_sequences_percent: u32,
    downtime_h: Option<Range>,
}

impl ExtremesDistribution {
    pub(super) fn add_to(&self, scenario: &mut Scenario, stream: &dyn Fn(&str) -> Stream) {
        let own = &mut stream("extremes/offsets");
        if own.chance(self.large_offsets_percent * PERCENT) {
            let limit = OFFSET_LIMITS[own.index(OFFSET_LIMITS.len())];
            scenario.extremes.first_offset = limit - Range(1, 2_000).sample_log(own);
        }
        if let Some(range) = self.downtime_h {
            scenario.extremes.downtime_h = range.sample_log(&mut stream("extremes/downtime"));
        }
        for client in &mut scenario.clients {
            let ClientKind::DuplicateProducer { first_sequence, epoch, .. } = &mut client.kind else {
                continue;
            };
            let own = &mut stream(&format!("extremes/{}", client.name));
            if own.chance(self.large_sequences_percent * PERCENT) {
                *first_sequence = i32::MAX as u32 - Range(0, 1_000).sample_log(own) as u32;
                *epoch = i16::MAX as u32 - own.below(2) as u32;
            }
        }
    }
}

//! The liveness phase of a scenario.

pub use sim_scenario::scenario::liveness::Outage;

use super::Fault;
use crate::deprecated::convert;
use serde::{Deserialize, Serialize};
use sim_scenario::scenario::liveness as inner;

/// An outage of a minority, during which the majority must make progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LivenessPhase {
    /// Time between the end of the fault phase and the outage, in milliseconds. With 0, the healthy brokers
    /// must recover from the fault phase without the faulty ones.
    pub after_ms: u64,
    /// The brokers that fail.
    pub faulty: Vec<i32>,
    /// A voter that stands for the active controller. The two trade places when the outage begins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub controller: Option<i32>,
    /// How the brokers fail.
    pub outage: Outage,
}

impl LivenessPhase {
    /// The phase with the actual active controller in the place that stands for it.
    pub fn placed(&self, controller: Option<i32>) -> LivenessPhase {
        convert(&self.to_inner().placed(controller))
    }

    /// The brokers that do not fail.
    pub fn healthy(&self, brokers: &[i32]) -> Vec<i32> {
        self.to_inner().healthy(brokers)
    }

    /// The faults that make up the outage, one for each faulty broker. None heals by itself.
    pub fn faults(&self, brokers: &[i32]) -> Vec<Fault> {
        convert(&self.to_inner().faults(brokers))
    }

    /// The phase in a cluster of only these brokers; `None` if no faulty broker is left.
    pub fn among(self, brokers: &[i32]) -> Option<LivenessPhase> {
        convert(&self.to_inner().among(brokers))
    }

    fn to_inner(&self) -> inner::LivenessPhase {
        convert(self)
    }
}

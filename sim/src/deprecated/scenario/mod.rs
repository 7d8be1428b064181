//! The scenario: a complete description of one simulated run, as data.
//!
//! The settings and administrators of a run are in `knobs.configs`, under keys that begin with `simulator.`.
//! So is the JSON of each client or fault for which the enums here have no variant.

mod audit;
mod conversion;
pub mod distribution;
pub mod fault;
pub mod liveness;
pub mod swarm;
pub mod workload;

pub use audit::Audit;
pub use fault::{Action, ClockFault, DiskFault, EventKind, Fault, LinkFault, Trigger};
pub use sim_scenario::scenario::{
    BrokerParams, Extremes, TopicSpec, Topology, Transactions, partition, transactions,
};
pub use workload::{ClientKind, ClientSpec, Codec, Hostility, Stall, StartAt};

use crate::checkers::Usage;
use crate::disk::DiskParams;
use crate::net::NetParams;
use crate::runtime::Scheduler;
use liveness::LivenessPhase;
use serde::{Deserialize, Serialize};
use sim_scenario::scenario as inner;

#[doc(hidden)]
#[deprecated = "renamed to `BrokerParams`"]
pub type Knobs = BrokerParams;

/// One run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "inner::Scenario")]
pub struct Scenario {
    /// The name of the distribution that it was sampled from.
    pub name: String,
    /// The seed of all the run's random streams.
    pub seed: u64,
    /// Brokers and topics.
    pub topology: Topology,
    /// How the brokers are configured and scheduled.
    pub knobs: BrokerParams,
    /// The network parameters without faults.
    pub net: NetParams,
    /// The parameters of every disk without faults.
    pub disk: DiskParams,
    /// The workload.
    pub clients: Vec<ClientSpec>,
    /// The faults to inject.
    pub faults: Vec<Fault>,
    /// The liveness phase, which follows the fault phase.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub liveness: Option<LivenessPhase>,
    /// How the brokers' tasks are delayed in the fault phase. Without one, ready tasks run in random order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scheduler: Option<Scheduler>,
    /// Length of the fault phase, in simulated milliseconds.
    pub duration_ms: u64,
    /// Time limit for everything to be readable after the last fault has healed, in simulated milliseconds.
    pub quiesce_ms: u64,
    /// Each broker's resource limits.
    pub budget: Usage,
    /// Long times and large values.
    #[serde(skip_serializing_if = "is_unused")]
    pub extremes: Extremes,
    /// The topics and the initial state for transactional clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub transactions: Option<Transactions>,
    /// Invariants that are expected to be violated. Empty except in regressions of unfixed bugs.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub expected: Vec<String>,
}

fn is_unused(extremes: &Extremes) -> bool {
    *extremes == Extremes::default()
}

impl Scenario {
    /// Brokers whose disks may be wiped, or may lose fsynced data in a power loss.
    pub fn wiped(&self) -> Vec<i32> {
        self.to_inner().wiped()
    }

    /// Whether the scenario is calm: its faults only end processes or reset connections, so every live broker
    /// can always respond.
    pub fn is_calm(&self) -> bool {
        self.to_inner().is_calm()
    }

    /// Whether no disk returns errors or corrupts data. Full, slow, wiped and hung disks do not count as
    /// failing.
    pub fn has_sound_disks(&self) -> bool {
        self.to_inner().has_sound_disks()
    }

    /// Serializes the scenario as readable JSON.
    pub fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).expect("a scenario is plain data")
    }

    /// Parses and validates a scenario.
    pub fn from_json(text: &str) -> Result<Scenario, String> {
        let scenario: Scenario = serde_json::from_str(text).map_err(|e| e.to_string())?;
        scenario.validate()?;
        Ok(scenario)
    }

    /// Checks the scenario for inconsistencies.
    pub fn validate(&self) -> Result<(), String> {
        self.try_to_inner()?.validate()
    }
}

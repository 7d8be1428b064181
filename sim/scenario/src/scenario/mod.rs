//! The scenario: a complete description of one simulated run, as data.
//!
//! [`distribution`] turns a seed into a `Scenario` outside the simulation. The runner accepts only a
//! `Scenario`, and prints one for each failure. So a run can be stored, read, edited and shrunk: remove a
//! fault, a client or a topic, and run it again.
//!
//! Two rules keep the rest of the run unchanged after such an edit. Every random choice comes from a stream
//! seeded by `seed` and the name of its user (a client, a link, a disk). And faults are triggered by a time
//! or an event, never by their position in a list.

pub mod administrators;
mod audits;
pub mod damage;
pub mod distribution;
pub mod dynamic_quorum;
mod environment;
mod event_rates;
mod extremes;
pub mod fault;
mod fault_distribution;
mod heartbeat_groups;
mod limits;
pub mod liveness;
pub(crate) mod load;
pub mod log_dirs;
mod old_keys;
pub mod partition;
mod partition_shapes;
mod quiet_period;
mod schedulers;
pub mod security;
pub mod settings;
mod stalls;
pub mod swarm;
mod swarm_aim;
mod swarm_faults;
pub mod tiering;
pub mod transactions;
pub mod variation;
pub mod workload;

pub use administrators::AdminTask;
pub use audits::Audit;
pub use audits::RECREATED;
pub use extremes::Extremes;
pub use fault::{Action, ClockFault, DiskFault, EventKind, Fault, LinkFault, Trigger};
pub use heartbeat_groups::{Group, MEMBER_SESSION_MS_MIN};
pub use log_dirs::DiskChoice;
pub use transactions::Transactions;
pub use workload::{ClientKind, ClientSpec, Codec, Hostility, Stall, StartAt};

use crate::Usage;
use liveness::{LivenessPhase, Outage};
use model::limits::Limits;
use serde::{Deserialize, Serialize};
use settings::RunSettings;
use sim_runtime::disk::DiskParams;
use sim_runtime::net::NetParams;
use sim_runtime::runtime::Scheduler;
use std::collections::BTreeMap;

/// One run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Scenario {
    /// The name of the distribution that it was sampled from.
    pub name: String,
    /// The seed that it was sampled with, and by default that of all the run's random streams.
    pub seed: u64,
    /// Another seed for those streams.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub streams: Option<u64>,
    /// Brokers and topics.
    pub topology: Topology,
    /// How the brokers are configured and scheduled.
    #[serde(rename = "knobs")]
    pub brokers: BrokerParams,
    /// What the harness and the clients do beyond their defaults.
    #[serde(default, skip_serializing_if = "RunSettings::is_default")]
    pub settings: RunSettings,
    /// The brokers' [`Limits`] that have a small value, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub limits: BTreeMap<String, u64>,
    /// The network parameters without faults.
    pub net: NetParams,
    /// The parameters of every disk without faults.
    pub disk: DiskParams,
    /// The workload.
    pub clients: Vec<ClientSpec>,
    /// The faults to inject.
    pub faults: Vec<Fault>,
    /// The liveness phase, which follows the fault phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub liveness: Option<LivenessPhase>,
    /// How the brokers' tasks are delayed in the fault phase. Without one, ready tasks run in random order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scheduler: Option<Scheduler>,
    /// Length of the fault phase, in simulated milliseconds.
    pub duration_ms: u64,
    /// Time limit for everything to be readable after the last fault has healed, in simulated milliseconds.
    pub quiesce_ms: u64,
    /// Each broker's resource limits.
    pub budget: Usage,
    /// Long times and large values.
    #[serde(default, skip_serializing_if = "Extremes::is_unused")]
    pub extremes: Extremes,
    /// The topics and the initial state for transactional clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transactions: Option<Transactions>,
    /// Invariants that are expected to be violated. Empty except in regressions of unfixed bugs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub expected: Vec<String>,
}

impl Scenario {
    /// Brokers whose disks may be wiped, or may lose fsynced data in a power loss.
    pub fn wiped(&self) -> Vec<i32> {
        self.faults.iter().filter(|fault| fault.empties()).map(|fault| fault.broker).collect()
    }

    /// All limits of the brokers.
    pub fn broker_limits(&self) -> Result<Limits, String> {
        let small = self.limits.iter().map(|(name, value)| (name.as_str(), *value));
        Limits::with(small).map_err(|why| format!("limits: {why}"))
    }

    /// Whether a client checks its latency, which no fault or delay may then raise.
    fn has_probes(&self) -> bool {
        self.clients.iter().any(|client| matches!(client.kind, ClientKind::Probe { .. }))
    }

    /// Whether the scenario is calm: its faults only end processes or reset connections, so every live broker
    /// can always respond.
    pub fn is_calm(&self) -> bool {
        // Even rare packet loss can drop all of one broker's messages for a while.
        if self.net.link.loss_ppm > 0 {
            return false;
        }
        let ends_processes = |phase: &LivenessPhase| matches!(phase.outage, Outage::Kill | Outage::PowerLoss);
        if !self.liveness.iter().all(ends_processes) || self.scheduler.is_some_and(Scheduler::may_time_out) {
            return false;
        }
        self.faults.iter().all(|fault| match fault.action {
            Action::Kill { .. }
            | Action::PowerLoss { .. }
            | Action::Wipe { .. }
            | Action::Remount { .. }
            | Action::Stop { .. }
            | Action::Bucket { .. }
            | Action::Clock { fault: ClockFault::Jump(_), .. } => true,
            Action::Link { fault, .. } | Action::Peers { fault, .. } => fault == LinkFault::Reset,
            // A voter must persist a new epoch before it responds to the leader. So a hung disk is harmless
            // only on the sole voter.
            Action::Disk { fault: disk, .. } => {
                self.topology.voters() == [fault.broker]
                    && !self.has_dynamic_quorum()
                    && matches!(disk, DiskFault::HungSync | DiskFault::HungWrite)
            }
            Action::Pause { .. }
            | Action::Clock { .. }
            | Action::Fail { .. }
            | Action::Partition { .. }
            | Action::Damage { .. }
            | Action::RollBack { .. } => false,
        })
    }

    /// Whether no disk returns errors or corrupts data. Full, slow, wiped and hung disks do not count as
    /// failing.
    pub fn has_sound_disks(&self) -> bool {
        let DiskParams { read_error_ppm, write_error_ppm, sync_error_ppm, lies, rots, .. } = self.disk;
        let healthy = read_error_ppm.max(write_error_ppm).max(sync_error_ppm) == 0 && !lies && !rots;
        healthy
            && self.faults.iter().all(|fault| match fault.action {
                Action::Disk { fault: disk, .. } => !disk.corrupts() && !disk.fails(),
                Action::Fail { .. } | Action::Damage { .. } | Action::RollBack { .. } => false,
                _ => true,
            })
    }
}

/// Brokers and topics.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Topology {
    /// The nodes' ids. All of them are brokers, unless the run has dedicated controllers.
    pub brokers: Vec<i32>,
    /// Number of leading nodes that are also controllers and vote in the metadata quorum; by default, all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub voters: Option<usize>,
    /// Topics that exist from the start.
    pub topics: Vec<TopicSpec>,
}

/// A topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TopicSpec {
    /// Topic name.
    pub name: String,
    /// Number of partitions.
    pub partitions: i32,
    /// Replication factor.
    #[serde(default = "one_replica", skip_serializing_if = "is_one")]
    pub replicas: i16,
    /// Whether the topic is durable (`flush.messages=1`) or relies on the page cache.
    pub durable: bool,
    /// Further configs, with Kafka's keys such as `segment.bytes`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub configs: BTreeMap<String, String>,
    /// The replicas of each partition, preferred leader first. If empty, the controller assigns them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub placed: Vec<Vec<i32>>,
}

impl TopicSpec {
    /// A topic with one replica and default configs.
    pub fn plain(name: &str, partitions: i32, durable: bool) -> TopicSpec {
        let (name, configs, placed) = (name.to_string(), BTreeMap::new(), Vec::new());
        TopicSpec { name, partitions, replicas: 1, durable, configs, placed }
    }

    /// Whether the manual assignment, if any, uses only these brokers and matches the partition count and
    /// replication factor.
    fn fits(&self, brokers: &[i32]) -> bool {
        let fits = |replicas: &Vec<i32>| {
            replicas.len() == self.replicas as usize && replicas.iter().all(|id| brokers.contains(id))
        };
        self.placed.is_empty()
            || self.placed.len() == self.partitions as usize && self.placed.iter().all(fits)
    }
}

fn one_replica() -> i16 {
    1
}

fn is_one(replicas: &i16) -> bool {
    *replicas == 1
}

/// How brokers are configured and scheduled.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BrokerParams {
    /// Shards of each broker: how many tasks own its partitions.
    pub shards: u32,
    /// Broker configs, with Kafka's keys.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub configs: BTreeMap<String, String>,
    /// Whether data directories are formatted before the first start, as by `tidemark format`. If not, each
    /// voter of a multi-node quorum starts without knowing whether it has ever voted.
    #[serde(default)]
    pub formatted: bool,
    /// Brokers whose advertised addresses are reachable by clients but not by other nodes, as behind a
    /// forwarded port.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unreachable: Vec<i32>,
    /// Whether an operator requests unclean elections after the faults have healed, as
    /// docs/operate/recovery.md advises after a disk replacement.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub operated: bool,
}

impl Topology {
    /// The nodes that vote in the metadata quorum.
    pub fn voters(&self) -> &[i32] {
        &self.brokers[..self.voters.unwrap_or(usize::MAX).clamp(1, self.brokers.len())]
    }
}

impl Scenario {
    /// Serializes the scenario as readable JSON.
    pub fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).expect("a scenario is plain data")
    }

    /// Parses and validates a scenario.
    pub fn from_json(text: &str) -> Result<Scenario, String> {
        let scenario: Scenario = serde_json::from_str(text).map_err(|e| e.to_string())?;
        let scenario = scenario.without_old_keys()?;
        scenario.validate()?;
        Ok(scenario)
    }

    /// Whether a fault's target is chosen at run time: it, or a fault that it transitively depends on,
    /// targets the emitting broker.
    fn has_dynamic_target(&self, fault: &Fault) -> bool {
        let mut fault = Some(fault);
        // Bound the walk by the number of faults. Faults in a dependency cycle never trigger.
        for _ in 0..self.faults.len() {
            let Some(Fault { trigger: Trigger::Event { since, during, any_broker, .. }, .. }) = fault else {
                break;
            };
            if *any_broker {
                return true;
            }
            let before = since.as_ref().or(during.as_ref());
            fault = self.faults.iter().find(|other| Some(&other.name) == before);
        }
        false
    }

    /// Checks the scenario for inconsistencies.
    pub fn validate(&self) -> Result<(), String> {
        if self.topology.brokers.is_empty() {
            return Err("the scenario has no brokers".into());
        }
        self.validate_settings()?;
        self.broker_limits()?;
        self.validate_administrators()?;
        let mut names: Vec<&str> = self.clients.iter().map(|c| c.name.as_str()).collect();
        names.extend(self.faults.iter().map(|f| f.name.as_str()));
        names.extend(self.topology.topics.iter().map(|t| t.name.as_str()));
        let count = names.len();
        names.sort_unstable();
        names.dedup();
        if names.len() != count {
            return Err(
                "two clients, faults or topics have the same name, and would share a random stream".into()
            );
        }
        let brokers = self.broker_ids().len();
        if let Some(topic) = self.topology.topics.iter().find(|topic| topic.replicas as usize > brokers) {
            return Err(format!(
                "{}: replication factor {} exceeds the {brokers} brokers",
                topic.name, topic.replicas
            ));
        }
        if let Some(topic) = self.topology.topics.iter().find(|topic| !topic.fits(self.broker_ids())) {
            return Err(format!(
                "{}: `placed` does not match the partition count, replication factor or brokers",
                topic.name
            ));
        }
        if let Some(phase) = &self.liveness {
            phase.validate(&self.topology).map_err(|why| format!("liveness: {why}"))?;
            if !phase.leaves_a_broker(self) {
                return Err("liveness: all brokers are faulty".into());
            }
        }
        if let Some(scheduler) = self.scheduler {
            scheduler.validate().map_err(|why| format!("scheduler: {why}"))?;
        }
        self.validate_transactions()?;
        self.validate_security()?;
        self.validate_dynamic_quorum()?;
        for fault in &self.faults {
            if !self.topology.brokers.contains(&fault.broker) {
                return Err(format!("{}: there is no broker {}", fault.name, fault.broker));
            }
            if let Action::Partition { partition, .. } = &fault.action {
                partition.validate(&self.topology.brokers).map_err(|why| format!("{}: {why}", fault.name))?;
            }
            if matches!(fault.action, Action::Bucket { .. }) && !self.has_bucket() {
                return Err(format!("{}: a fault of the bucket needs [tiering]", fault.name));
            }
            if matches!(&fault.trigger, Trigger::Event { nth: 0, .. }) {
                return Err(format!("{}: events are counted from 1", fault.name));
            }
            if fault.empties() && self.has_dynamic_target(fault) {
                return Err(format!(
                    "{}: a fault that loses a disk needs a fixed target, because losing several disks \
                 loses committed records",
                    fault.name
                ));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
#[path = "scenario_test.rs"]
mod tests;

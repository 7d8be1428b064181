//! The settings of a run for which [`Scenario`] has no field.
//!
//! They are stored in `knobs.configs` under keys that begin with [`PREFIX`], so the swarm samples them and
//! the shrinker removes or lowers them like broker configs. No broker gets them. Without its key a setting
//! has no effect, and a lower number gives a simpler run.

use super::Scenario;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// The start of every key.
pub const PREFIX: &str = "simulator.";
pub(super) const QUIET_FROM_MS: &str = "simulator.quiet.from.ms";
pub(super) const QUIET_FOR_MS: &str = "simulator.quiet.for.ms";

const NODES_MAX: u64 = 1_000;
const HOUR_MS: u64 = 3_600_000;
const PER_MINUTE_MAX: u64 = 60_000;

/// A kind of request that an administrator sends for the topics and groups of the other clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AdminTask {
    AddPartitions,
    DeleteRecords,
    Reassign,
    AlterConfigs,
    ElectLeaders,
    DeleteOffsets,
    Describe,
    AlterQuotas,
    CommitOffsets,
    ShareReads,
}

impl AdminTask {
    const ALL: [AdminTask; 10] = [
        AdminTask::AddPartitions,
        AdminTask::DeleteRecords,
        AdminTask::Reassign,
        AdminTask::AlterConfigs,
        AdminTask::ElectLeaders,
        AdminTask::DeleteOffsets,
        AdminTask::Describe,
        AdminTask::AlterQuotas,
        AdminTask::CommitOffsets,
        AdminTask::ShareReads,
    ];

    /// The task's key without the prefix, which is also the name of its client.
    pub fn name(self) -> &'static str {
        match self {
            AdminTask::AddPartitions => "admin.add.partitions",
            AdminTask::DeleteRecords => "admin.delete.records",
            AdminTask::Reassign => "admin.reassign",
            AdminTask::AlterConfigs => "admin.alter.configs",
            AdminTask::ElectLeaders => "admin.elect.leaders",
            AdminTask::DeleteOffsets => "admin.delete.offsets",
            AdminTask::Describe => "admin.describe",
            AdminTask::AlterQuotas => "admin.alter.quotas",
            AdminTask::CommitOffsets => "admin.commit.offsets",
            AdminTask::ShareReads => "admin.share.reads",
        }
    }
}

/// What the dead letters of the share group contain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeadLetters {
    Headers,
    /// Also the key and the value of the record.
    Copies,
}

/// The parsed settings. docs/simulator/settings.md lists their keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RunSettings {
    /// The number of leading nodes that are controllers and not brokers.
    pub dedicated_controllers: usize,
    /// The number of racks over which the brokers are spread.
    pub racks: u32,
    /// The start of the period in which clients pause, since the fault phase began.
    pub quiet_from_ms: u64,
    /// The length of that period.
    pub quiet_for_ms: u64,
    /// The mean number of operations per minute of each administrator.
    pub administrators: BTreeMap<AdminTask, u64>,
    /// Whether the share group has `share.auto.offset.reset=latest` instead of `earliest`.
    pub share_starts_at_latest: bool,
    /// `None` if the share group has no dead-letter topic.
    pub share_dead_letters: Option<DeadLetters>,
    /// Whether the harness unregisters a stopped broker and starts it again.
    pub unregisters_broker: bool,
    /// Whether the operators of a dynamic quorum unregister controllers.
    pub unregisters_controllers: bool,
    /// Whether the harness compares the cluster with exact models at the end.
    pub checks_conformance: bool,
    /// Whether clients draw the optional fields of their requests.
    pub varies_requests: bool,
    /// Whether the fault `rots` corrupts the journal instead of a segment.
    pub corrupts_journal: bool,
}

impl RunSettings {
    /// Parses the keys that begin with [`PREFIX`], and ignores the others.
    pub fn parse(configs: &BTreeMap<String, String>) -> Result<RunSettings, String> {
        let mut settings = RunSettings::default();
        for (key, value) in configs.iter().filter(|(key, _)| key.starts_with(PREFIX)) {
            settings.set(key, value).map_err(|why| format!("{key}={value}: {why}"))?;
        }
        Ok(settings)
    }

    /// The settings in the configs of a valid scenario.
    pub fn of(configs: &BTreeMap<String, String>) -> RunSettings {
        RunSettings::parse(configs).expect("the scenario has been validated")
    }

    fn set(&mut self, key: &str, value: &str) -> Result<(), String> {
        let number = |range: RangeInclusive<u64>| {
            let valid = value.parse().ok().filter(|number| range.contains(number));
            valid.ok_or_else(|| format!("expected a number from {} to {}", range.start(), range.end()))
        };
        let switch = |off: &str, on: &str| {
            (value == off || value == on)
                .then_some(value == on)
                .ok_or_else(|| format!("expected {off} or {on}"))
        };
        match key {
            "simulator.dedicated.controllers" => self.dedicated_controllers = number(0..=NODES_MAX)? as usize,
            "simulator.racks" => self.racks = number(0..=NODES_MAX)? as u32,
            QUIET_FROM_MS => self.quiet_from_ms = number(0..=HOUR_MS)?,
            QUIET_FOR_MS => self.quiet_for_ms = number(0..=HOUR_MS)?,
            "simulator.share.auto.offset.reset" => {
                self.share_starts_at_latest = switch("earliest", "latest")?
            }
            "simulator.share.dead.letters" => {
                self.share_dead_letters = match value {
                    "none" => None,
                    "headers" => Some(DeadLetters::Headers),
                    "copies" => Some(DeadLetters::Copies),
                    _ => return Err("expected none, headers or copies".into()),
                }
            }
            "simulator.unregister.broker" => self.unregisters_broker = switch("false", "true")?,
            "simulator.unregister.controllers" => self.unregisters_controllers = switch("false", "true")?,
            "simulator.conformance" => self.checks_conformance = switch("false", "true")?,
            "simulator.rot.files" => self.corrupts_journal = switch("segments", "journal")?,
            "simulator.vary.requests" => self.varies_requests = switch("false", "true")?,
            _ => {
                let task =
                    AdminTask::ALL.into_iter().find(|task| key.strip_prefix(PREFIX) == Some(task.name()));
                let task = task.ok_or("the simulator has no such setting")?;
                self.administrators.insert(task, number(1..=PER_MINUTE_MAX)?);
            }
        }
        Ok(())
    }

    /// A broker's `broker.rack`, if the run has racks.
    pub fn rack(&self, broker: i32) -> Option<String> {
        broker.unsigned_abs().checked_rem(self.racks).map(|rack| format!("rack{rack}"))
    }
}

impl Scenario {
    /// The settings that are stored among the broker configs.
    #[doc(hidden)]
    pub fn settings(&self) -> RunSettings {
        RunSettings::of(&self.knobs.configs)
    }

    /// The nodes that have the broker role.
    #[doc(hidden)]
    pub fn broker_ids(&self) -> &[i32] {
        &self.topology.brokers[self.settings().dedicated_controllers..]
    }

    pub(super) fn validate_settings(&self) -> Result<(), String> {
        let controllers = RunSettings::parse(&self.knobs.configs)?.dedicated_controllers;
        if controllers > self.topology.voters().len() {
            return Err("every dedicated controller must be a voter".into());
        }
        // Clients assume that a sole broker is the controller, and so never has stale metadata.
        if controllers > 0 && self.topology.brokers.len() < controllers + 2 {
            return Err("a cluster with dedicated controllers needs two brokers".into());
        }
        Ok(())
    }
}

#[cfg(test)]
#[path = "settings_test.rs"]
mod tests;

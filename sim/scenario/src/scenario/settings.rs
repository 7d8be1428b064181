//! The settings of a run: the `[settings]` table of a scenario file.
//!
//! A new setting needs only a field, because the swarm and the shrinker find the fields through serde.
//! Its default must have no effect, and a lower number must give a simpler run.

#![allow(missing_docs, reason = "the names of most fields and variants say all")]

use super::Scenario;
use super::log_dirs::LogDirCount;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use sim_runtime::random::Stream;
use std::ops::RangeInclusive;
use toml::Table;

pub(super) const NODES_MAX: u64 = 1_000;
const HOUR_MS: u64 = 3_600_000;
/// A workload could fill a smaller disk without a fault, and the checkers would lack the cause of its errors.
const DISK_MIB: RangeInclusive<u64> = 256..=1 << 30;
/// Smaller parts would make a copy slower than the workload.
const PART_BYTES: RangeInclusive<u64> = 512..=8 << 20;

/// Where the share group starts to read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OffsetReset {
    #[default]
    Earliest,
    Latest,
}

/// What the dead letters of the share group contain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DeadLetters {
    /// The group has no dead-letter topic.
    #[default]
    None,
    Headers,
    /// Also the key and the value of the record.
    Copies,
}

/// The state that the degraded phase holds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Degraded {
    /// The run has no degraded phase.
    #[default]
    None,
    /// Every node has only its reserve left.
    FullDisks,
    OneFullDisk,
    /// The writes and fsyncs of one broker hang.
    HungDisk,
    /// The voters that run are no majority.
    NoController,
    /// A partition has fewer than `min.insync.replicas` replicas in sync.
    BelowMinIsr,
}

/// The `settings` of a scenario file. A value may be a list of choices, or `[low, high]`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(try_from = "Table")]
pub(super) struct SettingsDistribution(Table);

impl TryFrom<Table> for SettingsDistribution {
    type Error = String;

    /// Checks every choice, so that no mistake waits for the seed that draws it.
    fn try_from(table: Table) -> Result<SettingsDistribution, String> {
        for (key, value) in &table {
            for choice in value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice) {
                parse(Table::from_iter([(key.clone(), choice.clone())]))?;
            }
        }
        Ok(SettingsDistribution(table))
    }
}

impl SettingsDistribution {
    pub(super) fn sample(&self, stream: &mut Stream) -> Result<RunSettings, String> {
        let mut table = self.0.clone();
        super::swarm::sample_lists(&mut table, stream, toml::Value::Integer)?;
        parse(table)
    }
}

fn parse(table: Table) -> Result<RunSettings, String> {
    RunSettings::deserialize(table).map_err(|error| error.to_string())
}

/// What the harness and the clients do beyond their defaults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RunSettings {
    /// The number of leading nodes that are controllers and not brokers.
    pub dedicated_controllers: usize,
    /// The number of racks over which the brokers are spread.
    pub racks: u32,
    /// The start of the period in which clients pause, since the fault phase began.
    pub quiet_from_ms: u64,
    /// The length of that period.
    pub quiet_for_ms: u64,
    pub share_auto_offset_reset: OffsetReset,
    pub share_dead_letters: DeadLetters,
    /// Whether the brokers that are not voters join later, and the settings for replication stay unset.
    pub grows: bool,
    /// Whether the harness unregisters a stopped broker and starts it again.
    pub unregister_broker: bool,
    /// Whether the operators of a dynamic quorum unregister controllers.
    pub unregister_controllers: bool,
    /// Whether the harness compares the cluster with exact models at the end.
    pub conformance: bool,
    /// Whether clients draw the optional fields of their requests.
    pub vary_requests: bool,
    /// The size of each disk. With 0 the size is unknown, and a broker has no reserve by default.
    pub disk_mib: u64,
    /// The number of each broker's log directories, from 1 to 3. Each has a disk of its own.
    pub log_dirs: LogDirCount,
    /// Whether a broker keeps the metadata log on a further disk.
    pub separate_metadata_dir: bool,
    /// Whether the idle nodes must remove each file that neither the metadata nor a documented rule needs.
    pub account_for_files: bool,
    /// Whether the operator runs `tidemark log verify` before each restart in the fault phase.
    pub verify_logs: bool,
    /// The highest chance of each kind of fault in a request to the bucket, during the fault phase.
    pub bucket_fault_percent: u32,
    /// The length of one outage of the bucket in that phase.
    pub bucket_outage_ms: u64,
    /// The size of the parts of an upload. With 0 it is the real size, which few segments exceed.
    pub bucket_part_bytes: u64,
    /// Whether the bucket rejects conditional puts.
    pub bucket_lacks_conditional_puts: bool,
    /// Whether the administrator `tier` also changes the quotas of copies and remote fetches.
    pub remote_quotas: bool,
    /// Whether the administrator `tier` also disables tiering, which deletes the remote segments.
    pub disable_tiering: bool,
    /// Whether the harness deletes `__remote_log_metadata` in the idle phase.
    pub delete_segment_list: bool,
    /// Whether a copy of the cluster's disks starts in the idle phase, with the same bucket.
    pub copied_cluster: bool,
    /// Whether the run leaves out the idle phase. A run with a bucket has it in any case.
    pub omit_idle: bool,
    /// Whether it leaves out the power loss on all machines, and the read-back after that.
    pub omit_power_loss: bool,
    /// Whether it leaves out the clean restart, and the read-back and the comparisons after that.
    pub omit_clean_restart: bool,
    /// The state of the degraded phase. Full disks need `disk_mib`.
    pub degraded: Degraded,
}

pub(super) fn check_range(name: &str, number: u64, range: RangeInclusive<u64>) -> Result<(), String> {
    let error = || format!("{name}: expected a number from {} to {}", range.start(), range.end());
    range.contains(&number).then_some(()).ok_or_else(error)
}

impl RunSettings {
    pub(super) fn is_default(&self) -> bool {
        *self == RunSettings::default()
    }

    /// Every setting, by name.
    pub(crate) fn fields(&self) -> Map<String, Value> {
        serde_json::to_value(self).and_then(serde_json::from_value).expect("the settings are a struct")
    }

    /// The settings that differ from their defaults, by name.
    pub fn changed(&self) -> impl Iterator<Item = (String, Value)> {
        let defaults = RunSettings::default().fields();
        self.fields().into_iter().filter(move |(name, value)| defaults[name] != *value)
    }

    /// A copy with another value for one setting.
    pub(crate) fn with(&self, name: &str, value: Value) -> Result<RunSettings, String> {
        let mut fields = self.fields();
        *fields.get_mut(name).ok_or("the simulator has no such setting")? = value;
        serde_json::from_value(fields.into()).map_err(|error| error.to_string())
    }

    pub(super) fn validate(&self) -> Result<(), String> {
        check_range("dedicated_controllers", self.dedicated_controllers as u64, 0..=NODES_MAX)?;
        if self.disk_mib > 0 {
            check_range("disk_mib", self.disk_mib, DISK_MIB)?;
        }
        check_range("racks", self.racks.into(), 0..=NODES_MAX)?;
        check_range("bucket_fault_percent", self.bucket_fault_percent.into(), 0..=100)?;
        check_range("bucket_outage_ms", self.bucket_outage_ms, 0..=HOUR_MS)?;
        if self.bucket_part_bytes > 0 {
            check_range("bucket_part_bytes", self.bucket_part_bytes, PART_BYTES)?;
        }
        check_range("quiet_from_ms", self.quiet_from_ms, 0..=HOUR_MS)?;
        check_range("quiet_for_ms", self.quiet_for_ms, 0..=HOUR_MS)
    }

    pub fn share_starts_at_latest(&self) -> bool {
        self.share_auto_offset_reset == OffsetReset::Latest
    }

    /// A broker's `broker.rack`, if the run has racks.
    pub fn rack(&self, broker: i32) -> Option<String> {
        broker.unsigned_abs().checked_rem(self.racks).map(|rack| format!("rack{rack}"))
    }
}

impl Scenario {
    /// The nodes that have the broker role.
    pub fn broker_ids(&self) -> &[i32] {
        &self.topology.brokers[self.settings.dedicated_controllers..]
    }

    pub(super) fn validate_settings(&self) -> Result<(), String> {
        self.settings.validate()?;
        let controllers = self.settings.dedicated_controllers;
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

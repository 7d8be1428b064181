//! The options that create a tiered topic, and the description of its two tiers.

use crate::commands::admin::report::{Table, count, format_size, optional};
use crate::exit::Exit;
use clap::Args;
use client::admin::{CopyLag, PartitionTiers, TIERED_CONFIG, TierReport, TopicDescription};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The options of `tidemark topics create` that stand for the configs of tiered storage.
#[derive(Debug, Args)]
pub struct Tiering {
    /// Copy closed segments to the object store. retention.ms and retention.bytes then limit both tiers
    /// together, so add `-c retention.ms=-1` to keep all records.
    #[arg(long)]
    tiered: bool,
    /// How long the brokers' disks keep records that the store has, such as 6h. Defaults to retention.ms.
    #[arg(long, value_name = "DURATION", requires = "tiered", value_parser = duration)]
    local_retention: Option<String>,
    /// How much of each partition the brokers' disks keep, such as 10GB. Defaults to retention.bytes.
    #[arg(long, value_name = "SIZE", requires = "tiered")]
    local_retention_bytes: Option<String>,
}

/// A number without a unit is rejected, because it would be taken as milliseconds.
fn duration(text: &str) -> Result<String, String> {
    crate::times::duration(text).map(|duration| duration.as_millis().to_string())
}

impl Tiering {
    /// The configs of `--config`, and those that the options stand for.
    pub fn added_to(&self, given: &[(String, String)]) -> Result<Vec<(String, String)>, Exit> {
        let mut all = given.to_vec();
        for (option, key, value) in [
            ("--tiered", TIERED_CONFIG, self.tiered.then_some("true")),
            ("--local-retention", "local.retention.ms", self.local_retention.as_deref()),
            ("--local-retention-bytes", "local.retention.bytes", self.local_retention_bytes.as_deref()),
        ] {
            let Some(value) = value else { continue };
            if given.iter().any(|(other, _)| other == key) {
                return Err(Exit::Usage(format!("{option} sets {key}: give only one of them")));
            }
            all.push((key.to_owned(), value.to_owned()));
        }
        Ok(all)
    }
}

/// A line for each broker that fails to use its object store. They are not yet escaped.
pub fn store_failure_lines(failures: &BTreeMap<i32, String>) -> impl Iterator<Item = String> {
    failures.iter().map(|(broker, error)| format!("broker {broker}: tiered storage fails: {error}"))
}

pub fn table(topic: &TopicDescription, report: &TierReport) -> String {
    let mut table =
        Table::new(["PARTITION", "START", "LOCAL-START", "LAST-TIERED", "LOCAL", "REMOTE", "TO-COPY"]);
    let lag = |CopyLag { segments, bytes }| match usize::try_from(segments) {
        Ok(segments @ 1..) => format!("{} in {}", format_size(bytes), count(segments, "segment")),
        _ => format_size(bytes),
    };
    for at in &topic.partitions {
        let tiers = report.of(&topic.name, at.index);
        table.row([
            &at.index,
            &optional(tiers.log_start),
            &optional(tiers.local_start),
            &optional(tiers.last_tiered),
            &optional(tiers.local_bytes.map(format_size)),
            &optional(tiers.remote_bytes.map(format_size)),
            &optional(tiers.copy_lag.map(lag)),
        ]);
    }
    table.render()
}

/// The known values, as further fields for a partition's line in the format of `kafka-topics`.
pub fn fields(tiers: PartitionTiers) -> String {
    let all = [
        ("LogStartOffset", optional(tiers.log_start)),
        ("LocalStartOffset", optional(tiers.local_start)),
        ("LastTieredOffset", optional(tiers.last_tiered)),
        ("LocalBytes", optional(tiers.local_bytes)),
        ("RemoteBytes", optional(tiers.remote_bytes)),
        ("CopyLagBytes", optional(tiers.copy_lag.map(|lag| lag.bytes))),
    ];
    let known = all.into_iter().filter(|(_, value)| !value.is_empty());
    known.map(|(name, value)| format!("\t{name}: {value}")).collect()
}

pub fn to_json(tiers: PartitionTiers) -> Value {
    json!({
        "log_start_offset": tiers.log_start, "local_start_offset": tiers.local_start,
        "last_tiered_offset": tiers.last_tiered, "local_bytes": tiers.local_bytes,
        "remote_bytes": tiers.remote_bytes, "copy_lag_bytes": tiers.copy_lag.map(|lag| lag.bytes),
        "copy_lag_segments": tiers.copy_lag.map(|lag| lag.segments),
    })
}

//! Both tiers of the tiered topics on a page.

use super::name_of;
use crate::partial;
use crate::prelude::*;
use client::admin::{PartitionTiers, TIERED_CONFIG, TierReport, enables_tiering};
use protocol::messages::metadata::MetadataResponseTopic;

/// The topic that lists the remote segments. As in Kafka, Metadata does not call it internal.
pub(super) const METADATA_TOPIC: &str = "__remote_log_metadata";

/// Describes tiered topics. The report is empty if their brokers do not respond in time.
pub(super) async fn describe(cx: &Context, names: &[String]) -> Result<TierReport> {
    if names.is_empty() {
        return Ok(TierReport::default());
    }
    let mut admin = partial::admin(cx).await?;
    let topics = Vec::from_iter(admin.topics_named(names).await?.into_values().flatten());
    Ok(partial::optional(cx, admin.describe_tiers(&topics)).await.unwrap_or_default())
}

/// Describes a topic, if it is tiered and the principal may read its configs.
pub(super) async fn of_topic(cx: &Context, name: &str) -> Result<Option<TierReport>> {
    let names = [name.to_owned()];
    let configs = cx.admin().await?.topic_config_values(&names, &[TIERED_CONFIG]).await?;
    match configs.get(name).is_some_and(enables_tiering) {
        true => describe(cx, &names).await.map(Some),
        false => Ok(None),
    }
}

/// The sum of a value over a topic's partitions, if it is known for all of them.
pub(super) fn total(
    report: &TierReport,
    topic: &MetadataResponseTopic,
    value: fn(PartitionTiers) -> Option<u64>,
) -> Option<u64> {
    topic.partitions.iter().map(|at| value(report.of(name_of(topic), at.partition_index))).sum()
}

/// The cells of a partition in the table of the tiers.
pub(super) struct TierRow {
    pub index: i32,
    pub remote_offsets: String,
    pub remote_size: String,
    pub local_offsets: String,
    pub local_size: String,
    pub copy_lag: String,
}

impl TierRow {
    pub fn new(index: i32, tiers: PartitionTiers, high_watermark: Option<i64>) -> TierRow {
        let cell = |text: Option<String>| text.unwrap_or_else(|| "–".to_owned());
        let range = |(first, last): (i64, i64)| match first <= last {
            true => format!("{} to {}", format::count(first), format::count(last)),
            false => "none".to_owned(),
        };
        // A leader that knows its remote segments reports their size, also if there are none.
        let last_tiered = tiers.last_tiered.or(tiers.remote_bytes.map(|_| -1));
        let copy_lag = tiers.copy_lag.map(|lag| match lag.segments {
            0 => "nothing".to_owned(),
            segments => format!("{} in {}", format::bytes(lag.bytes), format::counted(segments, "segment")),
        });
        TierRow {
            index,
            remote_offsets: cell(tiers.log_start.zip(last_tiered).map(range)),
            remote_size: cell(tiers.remote_bytes.map(format::bytes)),
            local_offsets: cell(tiers.local_start.zip(high_watermark.map(|end| end - 1)).map(range)),
            local_size: cell(tiers.local_bytes.map(format::bytes)),
            copy_lag: cell(copy_lag),
        }
    }
}

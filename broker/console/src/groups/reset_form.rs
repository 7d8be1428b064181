//! Reads the form of an offset reset, and carries the previewed offsets to the request that commits them.

use client::admin::{OffsetChange, ResetTarget, TopicPartition, TopicSelection};
use http::Millis;
use serde::Deserialize;
use std::collections::BTreeMap;

/// The value and the label of each choice of the target.
pub(super) const TARGETS: [(&str, &str); 5] = [
    ("earliest", "The earliest offset"),
    ("latest", "The latest offset"),
    ("time", "The first record at a time"),
    ("offset", "An offset"),
    ("shift", "The committed offset plus a number"),
];

/// The form as the user has filled it in.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct ResetForm {
    /// A topic, or empty for all partitions with a committed offset.
    pub topic: String,
    /// Indexes with commas between them, or empty for all.
    pub partitions: String,
    /// One of [`TARGETS`], or empty until the user asks for a preview.
    pub to: String,
    /// The time, the offset or the shift.
    pub value: String,
}

impl ResetForm {
    pub fn selections(&self) -> Result<Vec<TopicSelection>, &'static str> {
        let indexes = self.partitions.split([',', ' ']).filter(|index| !index.is_empty());
        let indexes = indexes.map(str::parse).collect::<Result<Vec<i32>, _>>();
        let indexes = indexes.map_err(|_| "Enter the partitions as numbers, such as 0, 1, 5.")?;
        let partitions = Some(indexes).filter(|indexes| !indexes.is_empty());
        match self.topic.trim() {
            "" if partitions.is_some() => Err("Enter the topic to which the partitions belong."),
            "" => Ok(Vec::new()),
            topic => Ok(vec![TopicSelection { topic: topic.to_owned(), partitions }]),
        }
    }

    pub fn target(&self) -> Result<ResetTarget, &'static str> {
        let value = self.value.trim();
        match self.to.as_str() {
            "earliest" => Ok(ResetTarget::Earliest),
            "latest" => Ok(ResetTarget::Latest),
            "time" => (value.parse().ok().map(|Millis(ms)| ResetTarget::Timestamp(ms)))
                .ok_or("Enter a time such as 2025-01-31T12:00:00Z, or milliseconds since the epoch."),
            "offset" => (value.parse().ok().filter(|offset| *offset >= 0).map(ResetTarget::Offset))
                .ok_or("Enter an offset of 0 or more."),
            "shift" => (value.parse().ok().map(ResetTarget::ShiftBy))
                .ok_or("Enter a whole number. A negative one moves the group back."),
            _ => Err("Choose where the group should continue."),
        }
    }
}

/// The new offsets as `topic:partition:offset`, with spaces between them.
pub(super) fn encode(changes: &[OffsetChange]) -> String {
    let entry = |it: &OffsetChange| format!("{}:{}:{}", it.partition.topic, it.partition.partition, it.new);
    changes.iter().map(entry).collect::<Vec<_>>().join(" ")
}

/// The inverse of [`encode`].
pub(super) fn decode(text: &str) -> Option<BTreeMap<TopicPartition, i64>> {
    let entry = |entry: &str| {
        let [topic, partition, offset] = entry.split(':').collect::<Vec<_>>().try_into().ok()?;
        let offset = offset.parse().ok().filter(|offset| *offset >= 0)?;
        Some((TopicPartition::new(topic, partition.parse().ok()?), offset))
    };
    text.split(' ').map(entry).collect()
}

#[cfg(test)]
#[path = "reset_form_test.rs"]
mod tests;

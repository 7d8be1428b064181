//! Reads the form of an offset reset, and carries the previewed offsets to the request that commits them.

use client::admin::{OffsetChange, ResetTarget, TopicPartition, TopicSelection};
use client::input::times;
use serde::Deserialize;
use std::collections::BTreeMap;

/// The value and the label of each choice of the target.
pub(super) const TARGETS: [(&str, &str); 6] = [
    ("earliest", "The earliest offset"),
    ("latest", "The latest offset"),
    ("time", "The first record at a time"),
    ("offset", "An offset"),
    ("shift", "The committed offset plus a number"),
    ("group", "The offsets of another group"),
];

/// The form as the user has filled it in.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct ResetForm {
    /// A topic, or empty for all partitions with a committed offset.
    pub topic: String,
    /// Indexes with commas between them, or empty for all.
    pub partitions: String,
    /// One of [`TARGETS`], or empty until the user asks for a preview.
    pub to: String,
    /// The time, the offset, the shift or the other group.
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

    pub fn target(&self, now_ms: i64) -> Result<ResetTarget, &'static str> {
        let value = self.value.trim();
        match self.to.as_str() {
            "earliest" => Ok(ResetTarget::Earliest),
            "latest" => Ok(ResetTarget::Latest),
            "time" => (times::parse_at(value, now_ms).ok().map(ResetTarget::Timestamp))
                .ok_or("Enter a time such as 2025-01-31T12:00:00Z, -2h, or milliseconds since the epoch."),
            "group" if value.is_empty() => Err("Enter the group whose offsets this one should get."),
            "group" => Ok(ResetTarget::Group(value.to_owned())),
            "offset" => (value.parse().ok().filter(|offset| *offset >= 0).map(ResetTarget::Offset))
                .ok_or("Enter an offset of 0 or more."),
            "shift" => (value.parse().ok().map(ResetTarget::ShiftBy))
                .ok_or("Enter a whole number. A negative one moves the group back."),
            _ => Err("Choose where the group should continue."),
        }
    }
}

/// The changes as `topic:partition:offset:previous offset`, with spaces between them.
pub(crate) fn encode(changes: &[OffsetChange]) -> String {
    let entry = |OffsetChange { partition: at, current, new, .. }: &OffsetChange| {
        format!("{}:{}:{new}:{}", at.topic, at.partition, current.unwrap_or(-1))
    };
    changes.iter().map(entry).collect::<Vec<_>>().join(" ")
}

/// The inverse of [`encode`]: each partition's previous and new offset.
pub(crate) fn decode(text: &str) -> Option<BTreeMap<TopicPartition, (Option<i64>, i64)>> {
    let entry = |entry: &str| {
        let [topic, partition, new, current] = entry.split(':').collect::<Vec<_>>().try_into().ok()?;
        let [current, new] =
            [current.parse().ok()?, new.parse().ok()?].map(|it| Some(it).filter(|it| *it >= 0));
        Some((TopicPartition::new(topic, partition.parse().ok()?), (current, new?)))
    };
    text.split(' ').map(entry).collect()
}

#[cfg(test)]
#[path = "reset_form_test.rs"]
mod tests;

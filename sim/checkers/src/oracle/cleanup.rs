//! Finds the work that retention and compaction have left undone in a log, by Kafka's rules.

use std::collections::BTreeMap;

/// By how much a log's dirty ratio must exceed the minimum. Brokers may count the bytes differently.
const RATIO_MARGIN: f64 = 0.1;
/// The longest `file.delete.delay.ms` that a run waits for.
const DELETE_DELAY_MAX_MS: i64 = 5_000;

/// One segment on disk.
#[derive(Clone, Copy, Debug)]
pub struct SegmentSummary {
    pub base: i64,
    /// The offset after its last record.
    pub end: i64,
    pub bytes: u64,
    /// The highest timestamp; `None` if the segment is empty.
    pub(crate) latest_ms: Option<i64>,
}

/// One log on disk.
#[derive(Clone, Debug)]
pub struct LogSummary {
    /// The name of its directory.
    pub dir: String,
    pub start: i64,
    /// The offset up to which it is compacted.
    pub cleaned: i64,
    /// Its segments, the active one last.
    pub segments: Vec<SegmentSummary>,
}

/// The cleanup that applies to a log. A rule is `None` if it does not apply, or not within a run.
#[derive(Clone, Copy, Debug, Default)]
pub struct Rules {
    pub retention_bytes: Option<u64>,
    /// Records with an earlier timestamp have expired.
    pub(crate) expired_ms: Option<i64>,
    pub(crate) dirty_ratio: Option<f64>,
    /// Whether the segments below the log start offset must have been deleted.
    pub(crate) deletes_files: bool,
}

impl Rules {
    /// The rules for a topic, if the brokers' checks run at least every `interval_max_ms`. `now_ms` is the
    /// wall clock, or `None` if a broker may distrust its own.
    pub fn of(
        topic: &BTreeMap<String, String>,
        broker: &BTreeMap<String, String>,
        interval_max_ms: i64,
        now_ms: Option<i64>,
    ) -> Rules {
        let number = |configs: &BTreeMap<String, String>, key: &str| configs.get(key)?.parse::<i64>().ok();
        let is_frequent = |key: &str| number(broker, key).is_some_and(|ms| ms <= interval_max_ms);
        let policy = topic.get("cleanup.policy").map_or("delete", String::as_str);
        let deletes = policy.contains("delete") && is_frequent("log.retention.check.interval.ms");
        let limit = |key: &str| number(topic, key).filter(|limit| deletes && *limit >= 0);
        let compacts = policy.contains("compact")
            && is_frequent("log.cleaner.backoff.ms")
            && number(topic, "min.compaction.lag.ms").unwrap_or(0) == 0
            && !broker.contains_key("log.cleaner.io.max.bytes.per.second");
        let ratio = topic.get("min.cleanable.dirty.ratio").and_then(|ratio| ratio.parse().ok());
        let delay = number(topic, "file.delete.delay.ms").or(number(broker, "log.segment.delete.delay.ms"));
        Rules {
            retention_bytes: limit("retention.bytes").map(|bytes| bytes as u64),
            expired_ms: now_ms.zip(limit("retention.ms")).map(|(now, ms)| now - ms),
            dirty_ratio: compacts.then(|| ratio.unwrap_or(0.5)),
            deletes_files: delay.is_some_and(|ms| ms <= DELETE_DELAY_MAX_MS),
        }
    }

    /// Describes the first piece of work that is left in a log whose records are all committed.
    pub fn undone(&self, log: &LogSummary) -> Option<String> {
        let (active, closed) = log.segments.split_last()?;
        let (deleted, closed) = closed.split_at(closed.partition_point(|segment| segment.end <= log.start));
        let oldest = closed.first().unwrap_or(active);
        let size = |segments: &[SegmentSummary]| segments.iter().map(|segment| segment.bytes).sum::<u64>();
        let after_oldest = size(closed) + active.bytes - oldest.bytes;
        let dirty = size(&closed[closed.partition_point(|segment| segment.base < log.cleaned)..]);
        let dirty_ratio = dirty as f64 / size(closed).max(1) as f64;
        let (base, start) = (oldest.base, log.start);
        if let Some(segment) = deleted.first().filter(|_| self.deletes_files) {
            Some(format!("segment {} still exists below the log start offset {start}", segment.base))
        } else if !closed.is_empty() && self.retention_bytes.is_some_and(|bytes| after_oldest > bytes) {
            Some(format!("retention.bytes has not deleted segment {base}, which {after_oldest} bytes follow"))
        } else if oldest.end > start
            && oldest.latest_ms.zip(self.expired_ms).is_some_and(|(at, due)| at < due)
        {
            Some(format!("retention.ms has not deleted the expired segment {base}"))
        } else if self.dirty_ratio.is_some_and(|min| dirty_ratio > min + RATIO_MARGIN) {
            Some(format!("the cleaner has not compacted {dirty} dirty bytes from offset {}", log.cleaned))
        } else {
            None
        }
    }
}

#[cfg(test)]
#[path = "cleanup_test.rs"]
mod tests;

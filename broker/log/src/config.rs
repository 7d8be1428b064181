//! A log's configuration, and the state of the previous process that determines how the log is recovered.

use model::Offset;

/// The Kafka topic configs that apply to a log. The caller validates them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogConfig {
    /// `segment.bytes`: the log rolls before a segment would exceed this size. A single larger append gets
    /// its own segment.
    pub segment_bytes: u32,
    /// `segment.ms`: the log rolls when a batch's timestamp is this much later than that of the segment's
    /// first batch.
    pub segment_ms: i64,
    /// `segment.jitter.ms`: the maximum amount subtracted from `segment.ms`, so that logs that were created
    /// together do not roll together.
    pub segment_jitter_ms: i64,
    /// `index.interval.bytes`: the minimum number of log bytes between two index entries.
    pub index_interval_bytes: u32,
    /// `segment.index.bytes`: the log rolls when an index reaches this size.
    pub segment_index_bytes: u32,
    /// Whether the log rebuilds its producer state when it is opened, writes producer snapshots and keeps
    /// a segment list. False for the metadata log. Must not change while the log is open.
    pub producers: bool,
}

impl Default for LogConfig {
    /// Kafka's defaults.
    fn default() -> LogConfig {
        LogConfig {
            segment_bytes: 1 << 30,
            segment_ms: 7 * 24 * 3600 * 1000,
            segment_jitter_ms: 0,
            index_interval_bytes: 4096,
            segment_index_bytes: 10 << 20,
            producers: true,
        }
    }
}

/// The state of a log before it is opened. With the default value, recovery validates the whole log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub struct Recovery {
    /// Whether the clean shutdown file covers this log, so that all of it was fsynced before it was closed.
    pub clean: bool,
    /// Whether all of the log's files and its directory entry were made durable after this process started,
    /// and have not changed since. Recovery then fsyncs only what it repairs.
    pub settled: bool,
    /// Whether the previous process was killed without a power loss. All written data is then present, except
    /// for the end of the last write. Any other defect is corruption, and opening fails.
    pub killed: bool,
    /// From `recovery-point-offset-checkpoint`: an earlier process fsynced everything below this offset. The
    /// caller must durably lower it before truncating below it.
    pub recovery_point: Offset,
    /// From `log-start-offset-checkpoint`: records below this offset are deleted.
    pub log_start: Offset,
    /// From `cleaner-offset-checkpoint`: below this offset, compaction has left one record per key. The
    /// caller must durably remove it before a truncation, because the batch boundary at which the log will
    /// end is not known in advance.
    pub clean_to: Offset,
}

impl Recovery {
    /// The first dirty offset of a log that spans `start..end`. A checkpoint beyond `end` belongs to an
    /// earlier log and is ignored.
    pub(crate) fn clean_to(&self, start: Offset, end: Offset) -> Offset {
        if self.clean_to > end { start } else { self.clean_to.max(start) }
    }
}

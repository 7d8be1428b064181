//! The cluster's throughput, latency and consumer lag over the last hour.

/// The sum of the brokers' samples.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct History {
    /// The time between two points, in milliseconds.
    pub interval_ms: i64,
    /// Oldest first. An interval in which no broker took a sample has no point.
    pub points: Vec<HistoryPoint>,
    /// The brokers that did not respond. Their share is missing from all points.
    pub silent: Vec<i32>,
    /// The brokers whose disk was at a limit in their latest interval.
    pub congested: Vec<i32>,
}

/// One interval. Throughput excludes replication and the topics whose names start with `__`.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct HistoryPoint {
    /// The end of the interval, in milliseconds since the Unix epoch.
    pub time_ms: i64,
    /// Bytes that leaders appended.
    pub bytes_in_per_second: f64,
    /// Bytes of records sent to consumers.
    pub bytes_out_per_second: f64,
    /// Records that leaders appended.
    pub records_in_per_second: f64,
    /// Completed Kafka requests, including those of other nodes.
    pub requests_per_second: f64,
    /// The median latency of Produce requests, or `None` if there were none.
    pub produce_p50_ms: Option<f64>,
    /// The 99th percentile of that latency.
    pub produce_p99_ms: Option<f64>,
    /// The offsets between each committed offset and its high watermark, summed over all groups. It is
    /// `None` before the first measurement.
    pub lag: Option<u64>,
}

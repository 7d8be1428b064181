//! The metrics that a runtime provides for export: event counters, request latencies and resource usage.

/// Upper bounds of the buckets in [`LatencyHistogram::within`], in nanoseconds, ascending. The last bucket is
/// unbounded.
pub const LATENCY_BUCKETS: [u64; 16] = [
    100_000,
    250_000,
    500_000,
    1_000_000,
    2_500_000,
    5_000_000,
    10_000_000,
    25_000_000,
    50_000_000,
    100_000_000,
    250_000_000,
    500_000_000,
    1_000_000_000,
    2_500_000_000,
    5_000_000_000,
    10_000_000_000,
];

/// A snapshot of a process's metrics. Empty if the runtime collects none.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RuntimeMetrics {
    /// Totals since the process started.
    pub counted: Vec<CounterSample>,
    /// Request latencies, by API.
    pub answered: Vec<LatencyHistogram>,
    /// The process's resource usage.
    pub process: Option<Process>,
}

/// The value of a monotonic counter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CounterSample {
    /// The counter's name, a plural noun such as `appended_records`.
    pub name: &'static str,
    /// A one-sentence description.
    pub help: &'static str,
    /// The count since the process started.
    pub total: u64,
}

/// The request latencies of one API, from receiving a request's last byte until its response was passed to
/// the socket. They include any wait that the client requested.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LatencyHistogram {
    /// The API key, or `None` for requests outside the Kafka protocol.
    pub api: Option<i16>,
    /// Number of requests in each bucket of [`LATENCY_BUCKETS`].
    pub within: [u64; LATENCY_BUCKETS.len() + 1],
    /// The sum of all latencies, in nanoseconds.
    pub nanos: u64,
}

/// The disk I/O of a process since it started.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DiskMetrics {
    /// Number of fsyncs of files and directories in each bucket of [`LATENCY_BUCKETS`].
    pub fsyncs: [u64; LATENCY_BUCKETS.len() + 1],
    /// The sum of their durations, in nanoseconds.
    pub fsync_nanos: u64,
    /// The time of the journal's writes while they waited in the device's queue, in nanoseconds.
    pub congested_nanos: u64,
    /// The current limit of the background I/O in flight, in bytes.
    pub background_limit: u64,
    /// Bytes read from storage devices, if the kernel counts them.
    pub read_bytes: Option<u64>,
    /// Bytes written for storage devices, if the kernel counts them.
    pub write_bytes: Option<u64>,
}

/// The resource usage of a process.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Process {
    /// Resident memory, in bytes.
    pub resident_bytes: u64,
    /// CPU time used, in seconds.
    pub cpu_seconds: f64,
    /// Number of open file descriptors, including sockets.
    pub descriptors: u64,
    /// The limit on open file descriptors.
    pub descriptors_max: u64,
    /// The start time, in milliseconds since the Unix epoch.
    pub started_ms: i64,
}

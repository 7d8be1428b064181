//! DescribeLogDirs (key 35) for no partitions, which Tidemark answers with further tagged fields: the open
//! logs that are corrupt, the state of tiered storage and of the schema registry, and the result of a query.
//! An empty field is omitted, and other brokers never send one.

use super::describe_log_dirs::{DescribableLogDirTopic, DescribeLogDirsResult};
use super::pair;
use bytes::Bytes;

/// The values of [`CorruptLog::obstacle`].
pub mod obstacle {
    /// The repair is running.
    pub const NONE: i8 = 0;
    /// The disk has no space for the new files.
    pub const NO_SPACE: i8 = 1;
    /// No running replica has a usable copy.
    pub const NO_COPY: i8 = 2;
    /// The partition has no other replica.
    pub const ONLY_REPLICA: i8 = 3;
    /// Reads keep failing with an error that is no sign of damage.
    pub const NO_ACCESS: i8 = 4;
}

records::message! {
    /// The DescribeLogDirs request.
    pub struct DescribeCorruptLogsRequest("1-5", flexible "2+") {
        /// Empty, or tiered topics without partitions.
        topics: Option<Vec<DescribableLogDirTopic>>, "0+", nullable("0+");
        /// An `inspection::ClusterQuery` as JSON, or else empty. The response then has only its result.
        query: Bytes, "2+", tag(10000, "2+"), ignorable;
    }

    /// The DescribeLogDirs response, with the further fields.
    pub struct DescribeCorruptLogsResponse("1-5", flexible "2+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "3+", ignorable;
        /// The directories.
        results: Vec<DescribeLogDirsResult>, "0+";
        /// The open logs that are known to be corrupt.
        corrupt_logs: Vec<CorruptLog>, "2+", tag(10000, "2+"), ignorable;
        /// The error with which the broker fails to use its object store, or else empty.
        store_failure: String, "2+", tag(10001, "2+"), ignorable;
        /// The tiered partitions of the requested topics that the broker leads.
        tiered_logs: Vec<TieredLog>, "2+", tag(10002, "2+"), ignorable;
        /// Why the broker's schema registry cannot use `_schemas`, or else empty.
        registry_failure: String, "2+", tag(10003, "2+"), ignorable;
        /// The result of the request's query, as JSON.
        query_result: Bytes, "2+", tag(10004, "2+"), ignorable;
    }

    /// Both tiers of a partition. The last four fields are -1 until the leader knows its remote segments.
    pub struct TieredLog {
        /// Topic name.
        topic: String, "0+";
        /// Partition index.
        partition_index: i32, "0+";
        /// The first offset in either tier.
        log_start_offset: i64, "0+";
        /// The first offset on the leader's disk.
        local_start_offset: i64, "0+";
        /// The size of the leader's local segments.
        local_bytes: i64, "0+";
        /// The last offset that the store has; -1 if it has none.
        last_tiered_offset: i64, "0+";
        /// The size of the remote segments.
        remote_bytes: i64, "0+";
        /// The size of the closed segments that wait for their copy.
        copy_lag_bytes: i64, "0+";
        /// The number of those segments.
        copy_lag_segments: i64, "0+";
    }

    /// A corrupt log.
    pub struct CorruptLog {
        /// Topic name.
        topic: String, "0+";
        /// Partition index.
        partition_index: i32, "0+";
        /// Why its repair waits.
        obstacle: i8, "0+";
    }
}

pair!(DescribeLogDirs: DescribeCorruptLogsRequest, DescribeCorruptLogsResponse);

impl DescribeCorruptLogsRequest {
    /// The request for these topics, without a query.
    pub fn of(topics: Vec<DescribableLogDirTopic>) -> DescribeCorruptLogsRequest {
        DescribeCorruptLogsRequest { topics: Some(topics), query: Bytes::new() }
    }
}

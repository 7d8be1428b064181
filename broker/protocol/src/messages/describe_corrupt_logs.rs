//! DescribeLogDirs (key 35) for no topics, which Tidemark answers with a further tagged field: the open logs
//! that are corrupt. The field is omitted if there are none, and other brokers never send it.

use super::describe_log_dirs::{DescribableLogDirTopic, DescribeLogDirsResult};
use super::pair;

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
        /// Empty.
        topics: Vec<DescribableLogDirTopic>, "0+";
    }

    /// The DescribeLogDirs response, with the further field.
    pub struct DescribeCorruptLogsResponse("1-5", flexible "2+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "3+", ignorable;
        /// The directories.
        results: Vec<DescribeLogDirsResult>, "0+";
        /// The open logs that are known to be corrupt.
        corrupt_logs: Vec<CorruptLog>, "2+", tag(10000, "2+"), ignorable;
    }

    /// One of those logs.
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

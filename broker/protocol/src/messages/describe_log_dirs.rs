//! DescribeLogDirs (key 35), versions 1 to 5: lists a broker's log directories and the sizes of their logs
//! (KIP-113).
//!
//! Version 2 is the first flexible one, 3 adds a top-level error (KIP-784), 4 adds disk sizes (KIP-827), and
//! 5 reports cordoned directories (KIP-1066).

use super::pair;

records::message! {
    /// The DescribeLogDirs request.
    pub struct DescribeLogDirsRequest("1-5", flexible "2+") {
        /// The topics; null for all.
        topics: Option<Vec<DescribableLogDirTopic>>, "0+", nullable("0+");
    }

    /// One topic in the request.
    pub struct DescribableLogDirTopic {
        /// Topic name.
        topic: String, "0+";
        /// The partitions of this topic.
        partitions: Vec<i32>, "0+";
    }

    /// The DescribeLogDirs response.
    pub struct DescribeLogDirsResponse("1-5", flexible "2+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "3+", ignorable;
        /// The directories.
        results: Vec<DescribeLogDirsResult>, "0+";
    }

    /// One directory.
    pub struct DescribeLogDirsResult {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Absolute path of the directory.
        log_dir: String, "0+";
        /// The topics with logs in this directory.
        topics: Vec<DescribeLogDirsTopic>, "0+";
        /// Size of the volume, in bytes; -1 if unknown.
        total_bytes: i64, "4+", default(-1), ignorable;
        /// Free space on the volume, in bytes; -1 if unknown.
        usable_bytes: i64, "4+", default(-1), ignorable;
        /// Whether the directory is closed to new partitions.
        is_cordoned: bool, "5+", ignorable;
    }

    /// One topic of a directory.
    pub struct DescribeLogDirsTopic {
        /// Topic name.
        name: String, "0+";
        /// The partitions of this topic.
        partitions: Vec<DescribeLogDirsPartition>, "0+";
    }

    /// One log.
    pub struct DescribeLogDirsPartition {
        /// Partition index.
        partition_index: i32, "0+";
        /// Total size of the log's segments, in bytes.
        partition_size: i64, "0+";
        /// How far the log end offset is behind the high watermark, or for a future log, behind the end of
        /// the current log. -1 if the log is not open.
        offset_lag: i64, "0+";
        /// Whether this is a future log, which AlterReplicaLogDirs created to replace the log in another
        /// directory.
        is_future_key: bool, "0+";
    }
}

pair!(DescribeLogDirs: DescribeLogDirsRequest, DescribeLogDirsResponse);

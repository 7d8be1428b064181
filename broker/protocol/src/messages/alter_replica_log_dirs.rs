//! AlterReplicaLogDirs (key 34), versions 1 to 2: moves a broker's replicas between its own directories
//! (KIP-113).
//!
//! Version 2 is the first flexible one.

use super::pair;

records::message! {
    /// The AlterReplicaLogDirs request.
    pub struct AlterReplicaLogDirsRequest("1-2", flexible "2+") {
        /// The directories.
        dirs: Vec<AlterReplicaLogDir>, "0+";
    }

    /// One directory.
    pub struct AlterReplicaLogDir {
        /// Absolute path of the directory.
        path: String, "0+";
        /// The topics with replicas to move to this directory.
        topics: Vec<AlterReplicaLogDirTopic>, "0+";
    }

    /// One topic of a directory.
    pub struct AlterReplicaLogDirTopic {
        /// Topic name.
        name: String, "0+";
        /// The partitions of this topic.
        partitions: Vec<i32>, "0+";
    }

    /// The AlterReplicaLogDirs response.
    pub struct AlterReplicaLogDirsResponse("1-2", flexible "2+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// The topics.
        results: Vec<AlterReplicaLogDirTopicResult>, "0+";
    }

    /// One topic in the response.
    pub struct AlterReplicaLogDirTopicResult {
        /// Topic name.
        topic_name: String, "0+";
        /// The partitions of this topic.
        partitions: Vec<AlterReplicaLogDirPartitionResult>, "0+";
    }

    /// One partition.
    pub struct AlterReplicaLogDirPartitionResult {
        /// Partition index.
        partition_index: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
    }
}

pair!(AlterReplicaLogDirs: AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse);

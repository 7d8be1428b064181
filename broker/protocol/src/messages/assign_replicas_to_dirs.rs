//! AssignReplicasToDirs (key 73), version 0: a broker reports to the controller which log directory holds
//! each replica, or that a replica is lost (KIP-858).

use super::pair;
use model::Uuid;

records::message! {
    /// The AssignReplicasToDirs request.
    pub struct AssignReplicasToDirsRequest("0", flexible "0+") {
        /// The broker that hosts the replicas.
        broker_id: i32, "0+";
        /// The broker epoch assigned at registration; -1 for none.
        broker_epoch: i64, "0+", default(-1);
        /// The directories.
        directories: Vec<RequestedDirectoryData>, "0+";
    }

    /// One directory.
    pub struct RequestedDirectoryData {
        /// Directory id, or a reserved id such as `LOST`.
        id: Uuid, "0+";
        /// The topics with replicas in this directory.
        topics: Vec<RequestedTopicData>, "0+";
    }

    /// One topic.
    pub struct RequestedTopicData {
        /// Topic id.
        topic_id: Uuid, "0+";
        /// The partitions of this topic.
        partitions: Vec<RequestedPartitionData>, "0+";
    }

    /// One partition.
    pub struct RequestedPartitionData {
        /// Partition index.
        partition_index: i32, "0+";
    }

    /// The AssignReplicasToDirs response.
    pub struct AssignReplicasToDirsResponse("0", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The directories.
        directories: Vec<AnsweredDirectoryData>, "0+";
    }

    /// One directory.
    pub struct AnsweredDirectoryData {
        /// Directory id.
        id: Uuid, "0+";
        /// The topics.
        topics: Vec<AnsweredTopicData>, "0+";
    }

    /// One topic.
    pub struct AnsweredTopicData {
        /// Topic id.
        topic_id: Uuid, "0+";
        /// The partitions of this topic.
        partitions: Vec<AnsweredPartitionData>, "0+";
    }

    /// One partition.
    pub struct AnsweredPartitionData {
        /// Partition index.
        partition_index: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
    }
}

pair!(AssignReplicasToDirs: AssignReplicasToDirsRequest, AssignReplicasToDirsResponse);

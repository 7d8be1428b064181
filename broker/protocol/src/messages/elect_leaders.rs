//! ElectLeaders (key 43), versions 0 to 2: triggers preferred or unclean leader elections (KIP-183).
//!
//! Version 1 adds the election type (KIP-460), and 2 is the first flexible one.

use super::pair;

records::message! {
    /// The ElectLeaders request.
    pub struct ElectLeadersRequest("0-2", flexible "2+") {
        /// 0 for a preferred election; 1 for an unclean election, which may lose records.
        election_type: i8, "1+";
        /// The topics; null for all partitions.
        topic_partitions: Option<Vec<TopicPartitions>>, "0+", nullable("0+");
        /// Request timeout, in milliseconds.
        timeout_ms: i32, "0+", default(60_000);
    }

    /// The partitions of one topic.
    pub struct TopicPartitions {
        /// Topic name.
        topic: String, "0+";
        /// Partition indexes.
        partitions: Vec<i32>, "0+";
    }

    /// The ElectLeaders response.
    pub struct ElectLeadersResponse("0-2", flexible "2+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "1+";
        /// The topics.
        replica_election_results: Vec<ReplicaElectionResult>, "0+";
    }

    /// One topic.
    pub struct ReplicaElectionResult {
        /// Topic name.
        topic: String, "0+";
        /// The partitions of this topic.
        partition_result: Vec<PartitionResult>, "0+";
    }

    /// One partition.
    pub struct PartitionResult {
        /// Partition index.
        partition_id: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
    }
}

pair!(ElectLeaders: ElectLeadersRequest, ElectLeadersResponse);

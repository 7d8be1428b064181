//! AlterPartitionReassignments (key 45), versions 0 to 1: starts or cancels partition reassignments
//! (KIP-455).
//!
//! Version 1 can forbid changes to the replication factor (KIP-860).

use super::pair;

records::message! {
    /// The AlterPartitionReassignments request.
    pub struct AlterPartitionReassignmentsRequest("0-1", flexible "0+") {
        /// Timeout for accepting the reassignment, in milliseconds. It does not cover moving the data.
        timeout_ms: i32, "0+", default(60_000);
        /// Whether a reassignment may change the replication factor.
        allow_replication_factor_change: bool, "1+", default_true;
        /// The topics.
        topics: Vec<ReassignableTopic>, "0+";
    }

    /// One topic in the request.
    pub struct ReassignableTopic {
        /// Topic name.
        name: String, "0+";
        /// The partitions of this topic.
        partitions: Vec<ReassignablePartition>, "0+";
    }

    /// One partition in the request.
    pub struct ReassignablePartition {
        /// Partition index.
        partition_index: i32, "0+";
        /// The target replicas, preferred leader first; null to cancel an ongoing reassignment.
        replicas: Option<Vec<i32>>, "0+", nullable("0+"), default_null;
    }

    /// The AlterPartitionReassignments response.
    pub struct AlterPartitionReassignmentsResponse("0-1", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// The value from the request.
        allow_replication_factor_change: bool, "1+", default_true, ignorable;
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// The topics.
        responses: Vec<ReassignableTopicResponse>, "0+";
    }

    /// One topic in the response.
    pub struct ReassignableTopicResponse {
        /// Topic name.
        name: String, "0+";
        /// The partitions of this topic.
        partitions: Vec<ReassignablePartitionResponse>, "0+";
    }

    /// One partition in the response.
    pub struct ReassignablePartitionResponse {
        /// Partition index.
        partition_index: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
    }
}

pair!(AlterPartitionReassignments: AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse);

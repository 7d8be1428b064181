//! ListPartitionReassignments (key 46), version 0: lists ongoing reassignments (KIP-455).

use super::pair;

records::message! {
    /// The ListPartitionReassignments request.
    pub struct ListPartitionReassignmentsRequest("0", flexible "0+") {
        /// Request timeout, in milliseconds.
        timeout_ms: i32, "0+", default(60_000);
        /// The topics; null for all.
        topics: Option<Vec<ListPartitionReassignmentsTopics>>, "0+", nullable("0+"), default_null;
    }

    /// One topic in the request.
    pub struct ListPartitionReassignmentsTopics {
        /// Topic name.
        name: String, "0+";
        /// The partitions of this topic.
        partition_indexes: Vec<i32>, "0+";
    }

    /// The ListPartitionReassignments response.
    pub struct ListPartitionReassignmentsResponse("0", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// The topics.
        topics: Vec<OngoingTopicReassignment>, "0+";
    }

    /// One topic in the response.
    pub struct OngoingTopicReassignment {
        /// Topic name.
        name: String, "0+";
        /// The partitions that are being reassigned.
        partitions: Vec<OngoingPartitionReassignment>, "0+";
    }

    /// One partition.
    pub struct OngoingPartitionReassignment {
        /// Partition index.
        partition_index: i32, "0+";
        /// All current replicas, including those being added or removed.
        replicas: Vec<i32>, "0+";
        /// The replicas being added.
        adding_replicas: Vec<i32>, "0+";
        /// The replicas being removed.
        removing_replicas: Vec<i32>, "0+";
    }
}

pair!(ListPartitionReassignments: ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse);

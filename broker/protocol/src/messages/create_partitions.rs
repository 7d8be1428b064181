//! CreatePartitions (key 37), versions 0 to 3: adds partitions to topics (KIP-195).
//!
//! Version 2 is the first flexible one, and 3 adds THROTTLING_QUOTA_EXCEEDED (KIP-599).

use super::pair;

records::message! {
    /// The CreatePartitions request.
    pub struct CreatePartitionsRequest("0-3", flexible "2+") {
        /// The topics.
        topics: Vec<CreatePartitionsTopic>, "0+";
        /// Request timeout, in milliseconds.
        timeout_ms: i32, "0+";
        /// Whether to validate the request without applying it.
        validate_only: bool, "0+";
    }

    /// One topic in the request.
    pub struct CreatePartitionsTopic {
        /// Topic name.
        name: String, "0+";
        /// Total partition count, including existing partitions.
        count: i32, "0+";
        /// The replicas of each new partition, in order; null to let the controller choose.
        assignments: Option<Vec<CreatePartitionsAssignment>>, "0+", nullable("0+");
    }

    /// The replicas of one new partition.
    pub struct CreatePartitionsAssignment {
        /// The brokers, the preferred leader first.
        broker_ids: Vec<i32>, "0+";
    }

    /// The CreatePartitions response.
    pub struct CreatePartitionsResponse("0-3", flexible "2+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// The topics.
        results: Vec<CreatePartitionsTopicResult>, "0+";
    }

    /// One topic in the response.
    pub struct CreatePartitionsTopicResult {
        /// Topic name.
        name: String, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
    }
}

pair!(CreatePartitions: CreatePartitionsRequest, CreatePartitionsResponse);

//! OffsetDelete (key 47), version 0: deletes a group's committed offsets for partitions that it no longer
//! subscribes to (KIP-496).
//!
//! No version is flexible.

use super::pair;

records::message! {
    /// The OffsetDelete request.
    pub struct OffsetDeleteRequest("0") {
        /// Group id.
        group_id: String, "0+";
        /// The topics.
        topics: Vec<OffsetDeleteRequestTopic>, "0+";
    }

    /// One topic in the request.
    pub struct OffsetDeleteRequestTopic {
        /// Topic name.
        name: String, "0+";
        /// The partitions of this topic.
        partitions: Vec<OffsetDeleteRequestPartition>, "0+";
    }

    /// One partition in the request.
    pub struct OffsetDeleteRequestPartition {
        /// Partition index.
        partition_index: i32, "0+";
    }

    /// The OffsetDelete response.
    pub struct OffsetDeleteResponse("0") {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+", ignorable;
        /// The topics.
        topics: Vec<OffsetDeleteResponseTopic>, "0+";
    }

    /// One topic in the response.
    pub struct OffsetDeleteResponseTopic {
        /// Topic name.
        name: String, "0+";
        /// The partitions of this topic.
        partitions: Vec<OffsetDeleteResponsePartition>, "0+";
    }

    /// One partition in the response.
    pub struct OffsetDeleteResponsePartition {
        /// Partition index.
        partition_index: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
    }
}

pair!(OffsetDelete: OffsetDeleteRequest, OffsetDeleteResponse);

//! AlterShareGroupOffsets (key 91), version 0: sets the start offsets of an empty share group (KIP-932).

use super::pair;
use model::Uuid;

records::message! {
    /// The AlterShareGroupOffsets request.
    pub struct AlterShareGroupOffsetsRequest("0", flexible "0+") {
        /// Group id.
        group_id: String, "0+";
        /// The topics.
        topics: Vec<AlterShareGroupOffsetsRequestTopic>, "0+";
    }

    /// One topic.
    pub struct AlterShareGroupOffsetsRequestTopic {
        /// Topic name.
        topic_name: String, "0+";
        /// The partitions.
        partitions: Vec<AlterShareGroupOffsetsRequestPartition>, "0+";
    }

    /// One partition.
    pub struct AlterShareGroupOffsetsRequestPartition {
        /// Partition index.
        partition_index: i32, "0+";
        /// The share-partition start offset, or -1 if it is not set.
        start_offset: i64, "0+";
    }

    /// The AlterShareGroupOffsets response.
    pub struct AlterShareGroupOffsetsResponse("0", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
        /// The results by topic.
        responses: Vec<AlterShareGroupOffsetsResponseTopic>, "0+";
    }

    /// One topic.
    pub struct AlterShareGroupOffsetsResponseTopic {
        /// Topic name.
        topic_name: String, "0+";
        /// Topic id.
        topic_id: Uuid, "0+";
        /// The partitions.
        partitions: Vec<AlterShareGroupOffsetsResponsePartition>, "0+";
    }

    /// One partition.
    pub struct AlterShareGroupOffsetsResponsePartition {
        /// Partition index.
        partition_index: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
    }
}

pair!(AlterShareGroupOffsets: AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse);

//! DescribeShareGroupOffsets (key 90), versions 0 to 1: returns the start offsets and the lag of share groups
//! (KIP-932).

use super::pair;
use model::Uuid;

records::message! {
    /// The DescribeShareGroupOffsets request.
    pub struct DescribeShareGroupOffsetsRequest("0-1", flexible "0+") {
        /// The groups.
        groups: Vec<DescribeShareGroupOffsetsRequestGroup>, "0+";
    }

    /// One group.
    pub struct DescribeShareGroupOffsetsRequestGroup {
        /// Group id.
        group_id: String, "0+";
        /// The topics, or null for all that have state.
        topics: Option<Vec<DescribeShareGroupOffsetsRequestTopic>>, "0+", nullable("0+");
    }

    /// One topic.
    pub struct DescribeShareGroupOffsetsRequestTopic {
        /// Topic name.
        topic_name: String, "0+";
        /// The partitions.
        partitions: Vec<i32>, "0+";
    }

    /// The DescribeShareGroupOffsets response.
    pub struct DescribeShareGroupOffsetsResponse("0-1", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// The groups.
        groups: Vec<DescribeShareGroupOffsetsResponseGroup>, "0+";
    }

    /// One group.
    pub struct DescribeShareGroupOffsetsResponseGroup {
        /// Group id.
        group_id: String, "0+";
        /// The topics.
        topics: Vec<DescribeShareGroupOffsetsResponseTopic>, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
    }

    /// One topic.
    pub struct DescribeShareGroupOffsetsResponseTopic {
        /// Topic name.
        topic_name: String, "0+";
        /// Topic id.
        topic_id: Uuid, "0+";
        /// The partitions.
        partitions: Vec<DescribeShareGroupOffsetsResponsePartition>, "0+";
    }

    /// One partition.
    pub struct DescribeShareGroupOffsetsResponsePartition {
        /// Partition index.
        partition_index: i32, "0+";
        /// The share-partition start offset, or -1 if it is not set.
        start_offset: i64, "0+";
        /// The partition's leader epoch.
        leader_epoch: i32, "0+";
        /// Records whose delivery is not complete, or -1 if unknown.
        lag: i64, "1+", default(-1), ignorable;
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
    }
}

pair!(DescribeShareGroupOffsets: DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse);

//! ListOffsets (key 2), versions 1 to 11: looks up offsets by timestamp.
//!
//! Negative timestamps have special meanings: -1 the latest offset, -2 the earliest, -3 the maximum timestamp
//! (version 7, KIP-734), -4 the earliest local offset (8, KIP-405), -5 the latest tiered offset (9,
//! KIP-1005), and -6 the earliest offset pending upload (11, KIP-1023). Version 6 is the first flexible one.

use super::pair;

records::message! {
    /// The ListOffsets request.
    pub struct ListOffsetsRequest("1-11", flexible "6+") {
        /// The follower's broker id; -1 for a consumer.
        replica_id: i32, "0+";
        /// 0 for read-uncommitted, 1 for read-committed.
        isolation_level: i8, "2+";
        /// The topics.
        topics: Vec<ListOffsetsTopic>, "0+";
        /// Milliseconds to wait for tiered storage.
        timeout_ms: i32, "10+", ignorable;
    }

    /// One topic in the request.
    pub struct ListOffsetsTopic {
        /// Topic name.
        name: String, "0+";
        /// The partitions of this topic.
        partitions: Vec<ListOffsetsPartition>, "0+";
    }

    /// One partition in the request.
    pub struct ListOffsetsPartition {
        /// Partition index.
        partition_index: i32, "0+";
        /// The sender's latest known leader epoch; -1 for none.
        current_leader_epoch: i32, "4+", default(-1), ignorable;
        /// Milliseconds since the Unix epoch, or a special negative value (see the module documentation).
        timestamp: i64, "0+";
    }

    /// The ListOffsets response.
    pub struct ListOffsetsResponse("1-11", flexible "6+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "2+", ignorable;
        /// The topics.
        topics: Vec<ListOffsetsTopicResponse>, "0+";
    }

    /// One topic in the response.
    pub struct ListOffsetsTopicResponse {
        /// Topic name.
        name: String, "0+";
        /// The partitions of this topic.
        partitions: Vec<ListOffsetsPartitionResponse>, "0+";
    }

    /// One partition in the response.
    pub struct ListOffsetsPartitionResponse {
        /// Partition index.
        partition_index: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The timestamp of the matching record; -1 for earliest and latest queries.
        timestamp: i64, "1+", default(-1);
        /// The offset; -1 if all records are older than the timestamp.
        offset: i64, "1+", default(-1);
        /// The leader epoch of that offset; -1 when it is not known.
        leader_epoch: i32, "4+", default(-1);
    }
}

pair!(ListOffsets: ListOffsetsRequest, ListOffsetsResponse);

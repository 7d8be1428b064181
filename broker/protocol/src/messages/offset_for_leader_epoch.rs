//! OffsetForLeaderEpoch (key 23), versions 2 to 4: finds the end offset of an epoch in the leader's log
//! (KIP-101, KIP-279, KIP-320).
//!
//! Version 2 adds the current leader epoch, 3 adds the replica id, and 4 is the first flexible one.

use super::pair;

/// The `replica_id` of a debugging tool that inspects a replica's log: Kafka's `DEBUGGING_REPLICA_ID`.
pub const DEBUGGER: i32 = -2;

records::message! {
    /// The OffsetForLeaderEpoch request.
    pub struct OffsetForLeaderEpochRequest("2-4", flexible "4+") {
        /// The follower's broker id; -1 for a consumer, -2 for a tool that may read beyond the high
        /// watermark.
        replica_id: i32, "3+", default(-2), ignorable;
        /// The topics.
        topics: Vec<OffsetForLeaderTopic>, "0+";
    }

    /// One topic in the request.
    pub struct OffsetForLeaderTopic {
        /// Topic name.
        topic: String, "0+";
        /// The partitions of this topic.
        partitions: Vec<OffsetForLeaderPartition>, "0+";
    }

    /// One partition in the request.
    pub struct OffsetForLeaderPartition {
        /// Partition index.
        partition: i32, "0+";
        /// The sender's latest known leader epoch; -1 for none.
        current_leader_epoch: i32, "2+", default(-1), ignorable;
        /// The epoch to look up.
        leader_epoch: i32, "0+";
    }

    /// The OffsetForLeaderEpoch response.
    pub struct OffsetForLeaderEpochResponse("2-4", flexible "4+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "2+", ignorable;
        /// The topics.
        topics: Vec<OffsetForLeaderTopicResult>, "0+";
    }

    /// One topic in the response.
    pub struct OffsetForLeaderTopicResult {
        /// Topic name.
        topic: String, "0+";
        /// The partitions of this topic.
        partitions: Vec<EpochEndOffset>, "0+";
    }

    /// One partition in the response.
    pub struct EpochEndOffset {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Partition index.
        partition: i32, "0+";
        /// The log's highest epoch that does not exceed the requested one; -1 for none.
        leader_epoch: i32, "1+", default(-1), ignorable;
        /// One past that epoch's last offset; -1 for none.
        end_offset: i64, "0+", default(-1);
    }
}

pair!(OffsetForLeaderEpoch: OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse);

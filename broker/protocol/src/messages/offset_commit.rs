//! OffsetCommit (key 8), versions 2 to 10: commits a group's offsets.
//!
//! Version 5 removes the per-request retention time (KIP-211), 6 adds the leader epoch (KIP-320), 7 adds
//! static members (KIP-345), and 8 is the first flexible one. Version 9 supports the new consumer protocol,
//! and 10 identifies topics by id (both KIP-848).

use super::pair;
use model::Uuid;

records::message! {
    /// The OffsetCommit request.
    pub struct OffsetCommitRequest("2-10", flexible "8+") {
        /// Group id.
        group_id: String, "0+";
        /// The generation (classic protocol) or member epoch (consumer protocol); -1 from a non-member.
        generation_id_or_member_epoch: i32, "1+", default(-1), ignorable;
        /// Member id; empty from a non-member.
        member_id: String, "1+", ignorable;
        /// Instance id of a static member, stable across restarts; otherwise null.
        group_instance_id: Option<String>, "7+", nullable("7+"), default_null;
        /// Retention time of the offsets, in milliseconds; -1 for the broker's setting.
        retention_time_ms: i64, "2-4", default(-1), ignorable;
        /// The topics.
        topics: Vec<OffsetCommitRequestTopic>, "0+";
    }

    /// One topic in the request.
    pub struct OffsetCommitRequestTopic {
        /// Topic name, before version 10.
        name: String, "0-9", ignorable;
        /// Topic id, from version 10 on.
        topic_id: Uuid, "10+", ignorable;
        /// The partitions of this topic.
        partitions: Vec<OffsetCommitRequestPartition>, "0+";
    }

    /// One partition in the request.
    pub struct OffsetCommitRequestPartition {
        /// Partition index.
        partition_index: i32, "0+";
        /// The next offset to read.
        committed_offset: i64, "0+";
        /// The leader epoch of the last record that was read; -1 when it is not known.
        committed_leader_epoch: i32, "6+", default(-1), ignorable;
        /// Client metadata to store with the offset; null for none.
        committed_metadata: Option<String>, "0+", nullable("0+");
    }

    /// The OffsetCommit response.
    pub struct OffsetCommitResponse("2-10", flexible "8+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "3+", ignorable;
        /// The topics.
        topics: Vec<OffsetCommitResponseTopic>, "0+";
    }

    /// One topic in the response.
    pub struct OffsetCommitResponseTopic {
        /// Topic name, before version 10.
        name: String, "0-9", ignorable;
        /// Topic id, from version 10 on.
        topic_id: Uuid, "10+", ignorable;
        /// The partitions of this topic.
        partitions: Vec<OffsetCommitResponsePartition>, "0+";
    }

    /// One partition in the response.
    pub struct OffsetCommitResponsePartition {
        /// Partition index.
        partition_index: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
    }
}

pair!(OffsetCommit: OffsetCommitRequest, OffsetCommitResponse);

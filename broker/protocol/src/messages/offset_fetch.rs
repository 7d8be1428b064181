//! OffsetFetch (key 9), versions 1 to 10: reads groups' committed offsets.
//!
//! Version 2 can fetch all offsets of a group (KIP-88), 5 returns leader epochs (KIP-320), 6 is the first
//! flexible one, 7 can require stable offsets (KIP-447), and 8 batches groups (KIP-709). Version 9 identifies
//! the member, and 10 identifies topics by id (both KIP-848).

use super::pair;
use model::Uuid;

records::message! {
    /// The request. It uses `group_id` and `topics` before version 8 and `groups` from then on.
    pub struct OffsetFetchRequest("1-10", flexible "6+") {
        /// Group id.
        group_id: String, "0-7";
        /// The topics; null for all.
        topics: Option<Vec<OffsetFetchRequestTopic>>, "0-7", nullable("2-7");
        /// The groups.
        groups: Vec<OffsetFetchRequestGroup>, "8+";
        /// Whether to return UNSTABLE_OFFSET_COMMIT for an offset that an open transaction may still change.
        require_stable: bool, "7+";
    }

    /// One topic in the request, before version 8.
    pub struct OffsetFetchRequestTopic {
        /// Topic name.
        name: String, "0-7";
        /// The partitions of this topic.
        partition_indexes: Vec<i32>, "0-7";
    }

    /// One group in the request.
    pub struct OffsetFetchRequestGroup {
        /// Group id.
        group_id: String, "8+";
        /// The sender's member id; null for a non-member.
        member_id: Option<String>, "9+", nullable("9+"), default_null, ignorable;
        /// Member epoch under the consumer protocol; otherwise -1.
        member_epoch: i32, "9+", default(-1), ignorable;
        /// The topics; null for all.
        topics: Option<Vec<OffsetFetchRequestTopics>>, "8+", nullable("8+");
    }

    /// One topic of a group.
    pub struct OffsetFetchRequestTopics {
        /// Topic name, before version 10.
        name: String, "8-9", ignorable;
        /// Topic id, from version 10 on.
        topic_id: Uuid, "10+", ignorable;
        /// The partitions of this topic.
        partition_indexes: Vec<i32>, "8+";
    }

    /// The offsets: `topics` before version 8, `groups` from then on.
    pub struct OffsetFetchResponse("1-10", flexible "6+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "3+", ignorable;
        /// The topics.
        topics: Vec<OffsetFetchResponseTopic>, "0-7";
        /// Top-level error code; 0 on success. Version 1 reports it per partition instead.
        error_code: i16, "2-7", ignorable;
        /// The groups.
        groups: Vec<OffsetFetchResponseGroup>, "8+";
    }

    /// One topic in the response, before version 8.
    pub struct OffsetFetchResponseTopic {
        /// Topic name.
        name: String, "0-7";
        /// The partitions of this topic.
        partitions: Vec<OffsetFetchResponsePartition>, "0-7";
    }

    /// One partition in the response, before version 8.
    pub struct OffsetFetchResponsePartition {
        /// Partition index.
        partition_index: i32, "0-7";
        /// The next offset to read; -1 when none is committed.
        committed_offset: i64, "0-7";
        /// The leader epoch of the last record that was read; -1 when it is not known.
        committed_leader_epoch: i32, "5-7", default(-1), ignorable;
        /// Client metadata stored with the offset.
        metadata: Option<String>, "0-7", nullable("0-7");
        /// Error code; 0 on success.
        error_code: i16, "0-7";
    }

    /// One group in the response.
    pub struct OffsetFetchResponseGroup {
        /// Group id.
        group_id: String, "8+";
        /// The topics.
        topics: Vec<OffsetFetchResponseTopics>, "8+";
        /// Error code; 0 on success.
        error_code: i16, "8+";
    }

    /// One topic of a group.
    pub struct OffsetFetchResponseTopics {
        /// Topic name, before version 10.
        name: String, "8-9", ignorable;
        /// Topic id, from version 10 on.
        topic_id: Uuid, "10+", ignorable;
        /// The partitions of this topic.
        partitions: Vec<OffsetFetchResponsePartitions>, "8+";
    }

    /// One partition of a group.
    pub struct OffsetFetchResponsePartitions {
        /// Partition index.
        partition_index: i32, "8+";
        /// The next offset to read; -1 when none is committed.
        committed_offset: i64, "8+";
        /// The leader epoch of the last record that was read; -1 when it is not known.
        committed_leader_epoch: i32, "8+", default(-1), ignorable;
        /// Client metadata stored with the offset.
        metadata: Option<String>, "8+", nullable("8+");
        /// Error code; 0 on success.
        error_code: i16, "8+";
    }
}

pair!(OffsetFetch: OffsetFetchRequest, OffsetFetchResponse);

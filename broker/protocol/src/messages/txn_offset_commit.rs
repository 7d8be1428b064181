//! TxnOffsetCommit (key 28), versions 0 to 6: commits a group's offsets as part of a transaction (KIP-98).
//!
//! Version 2 adds the leader epoch (KIP-320). Version 3 is the first flexible one and identifies the member,
//! so that former members are fenced (KIP-447). Version 4 adds TRANSACTION_ABORTABLE, and 5 needs no prior
//! AddOffsetsToTxn (both KIP-890). Version 6 identifies topics by id (KIP-1319) and is available from Kafka
//! 4.4.

use super::pair;
use model::Uuid;

records::message! {
    /// The TxnOffsetCommit request.
    pub struct TxnOffsetCommitRequest("0-6", flexible "3+") {
        /// The producer's transactional id.
        transactional_id: String, "0+";
        /// Group id.
        group_id: String, "0+";
        /// The producer's id.
        producer_id: i64, "0+";
        /// Producer epoch.
        producer_epoch: i16, "0+";
        /// The generation (classic protocol) or member epoch (consumer protocol); -1 if not given.
        generation_id_or_member_epoch: i32, "3+", default(-1);
        /// Member id; empty if not given.
        member_id: String, "3+";
        /// Instance id of a static member, stable across restarts; otherwise null.
        group_instance_id: Option<String>, "3+", nullable("3+"), default_null;
        /// The topics.
        topics: Vec<TxnOffsetCommitRequestTopic>, "0+";
    }

    /// One topic in the request.
    pub struct TxnOffsetCommitRequestTopic {
        /// Topic name, before version 6.
        name: String, "0-5", ignorable;
        /// Topic id, from version 6 on.
        topic_id: Uuid, "6+", ignorable;
        /// The partitions of this topic.
        partitions: Vec<TxnOffsetCommitRequestPartition>, "0+";
    }

    /// One partition in the request.
    pub struct TxnOffsetCommitRequestPartition {
        /// Partition index.
        partition_index: i32, "0+";
        /// The next offset to read.
        committed_offset: i64, "0+";
        /// The leader epoch of the last record that was read; -1 when it is not known.
        committed_leader_epoch: i32, "2+", default(-1), ignorable;
        /// Client metadata to store with the offset; null for none.
        committed_metadata: Option<String>, "0+", nullable("0+");
    }

    /// The TxnOffsetCommit response.
    pub struct TxnOffsetCommitResponse("0-6", flexible "3+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// The topics.
        topics: Vec<TxnOffsetCommitResponseTopic>, "0+";
    }

    /// One topic in the response.
    pub struct TxnOffsetCommitResponseTopic {
        /// Topic name, before version 6.
        name: String, "0-5", ignorable;
        /// Topic id, from version 6 on.
        topic_id: Uuid, "6+", ignorable;
        /// The partitions of this topic.
        partitions: Vec<TxnOffsetCommitResponsePartition>, "0+";
    }

    /// One partition in the response.
    pub struct TxnOffsetCommitResponsePartition {
        /// Partition index.
        partition_index: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
    }
}

pair!(TxnOffsetCommit: TxnOffsetCommitRequest, TxnOffsetCommitResponse);

//! Fetch (key 1), versions 4 to 18: reads record batches for consumers and followers.
//!
//! Version 7 adds sessions (KIP-227), 9 leader epochs (KIP-320), 11 the rack (KIP-392), 12 the diverging
//! epoch (KIP-595) and flexible fields, 13 topic ids (KIP-516), 15 the follower's broker epoch (KIP-903), 16
//! leader endpoints (KIP-951), 17 the follower's directory id (KIP-853), and 18 its high watermark
//! (KIP-1166).

use super::pair;
use model::Uuid;
use records::RecordBytes;

records::message! {
    /// The Fetch request.
    pub struct FetchRequest("4-18", flexible "12+") {
        /// The cluster id that the sender expects, if known.
        cluster_id: Option<String>, "12+", nullable("12+"), default_null, tag(0, "12+"), ignorable;
        /// The follower's broker id, before version 15; -1 for a consumer.
        replica_id: i32, "0-14", default(-1);
        /// The follower's id and broker epoch, from version 15 on.
        replica_state: ReplicaState, "15+", tag(1, "15+");
        /// Milliseconds to wait for `min_bytes`.
        max_wait_ms: i32, "0+";
        /// The amount of data to wait for, in bytes.
        min_bytes: i32, "0+";
        /// Size limit of the whole response, in bytes. The first batch may exceed it (KIP-74).
        max_bytes: i32, "3+", default(0x7fff_ffff), ignorable;
        /// 0 for read-uncommitted, 1 for read-committed.
        isolation_level: i8, "4+", ignorable;
        /// Fetch session id; 0 for none.
        session_id: i32, "7+", ignorable;
        /// The sequence number of this request in its session; -1 for no session.
        session_epoch: i32, "7+", default(-1), ignorable;
        /// The topics; with a session, those that changed.
        topics: Vec<FetchTopic>, "0+";
        /// The partitions to remove from the session.
        forgotten_topics_data: Vec<ForgottenTopic>, "7+";
        /// The consumer's rack, used to select a nearby replica.
        rack_id: String, "11+", ignorable;
    }

    /// The identity of a follower.
    pub struct ReplicaState {
        /// Broker id; -1 for a consumer.
        replica_id: i32, "15+", default(-1);
        /// Broker epoch; -1 for none.
        replica_epoch: i64, "15+", default(-1);
    }

    /// One topic in the request.
    pub struct FetchTopic {
        /// Topic name, before version 13.
        topic: String, "0-12", ignorable;
        /// Topic id, from version 13 on.
        topic_id: Uuid, "13+", ignorable;
        /// The partitions of this topic.
        partitions: Vec<FetchPartition>, "0+";
    }

    /// One partition in the request.
    pub struct FetchPartition {
        /// Partition index.
        partition: i32, "0+";
        /// The sender's latest known leader epoch; -1 for none.
        current_leader_epoch: i32, "9+", default(-1), ignorable;
        /// The first offset to fetch.
        fetch_offset: i64, "0+";
        /// The epoch of the last record that the sender has; -1 for none.
        last_fetched_epoch: i32, "12+", default(-1);
        /// The follower's log start offset; -1 for a consumer.
        log_start_offset: i64, "5+", default(-1), ignorable;
        /// Size limit for this partition, in bytes; see `max_bytes`.
        partition_max_bytes: i32, "0+";
        /// The id of the follower's log directory.
        replica_directory_id: Uuid, "17+", tag(0, "17+"), ignorable;
        /// The follower's high watermark; -1 if unknown, `i64::MAX` if not reported.
        high_watermark: i64, "18+", default(i64::MAX), tag(1, "18+"), ignorable;
        /// One past the follower's last durable record, if that is below `fetch_offset`; otherwise -1. Only
        /// Tidemark sends it, and only to a leader that advertises it.
        durable_offset: i64, "15+", default(-1), tag(10000, "15+"), ignorable;
    }

    /// A topic with partitions to remove from the session.
    pub struct ForgottenTopic {
        /// Topic name, before version 13.
        topic: String, "7-12", ignorable;
        /// Topic id, from version 13 on.
        topic_id: Uuid, "13+", ignorable;
        /// The partitions.
        partitions: Vec<i32>, "7+";
    }

    /// The Fetch response.
    pub struct FetchResponse("4-18", flexible "12+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "1+", ignorable;
        /// Top-level error code; 0 on success.
        error_code: i16, "7+", ignorable;
        /// Fetch session id; 0 for none.
        session_id: i32, "7+";
        /// The topics.
        responses: Vec<FetchableTopicResponse>, "0+";
        /// The endpoints of the leaders named in `current_leader` fields.
        node_endpoints: Vec<NodeEndpoint>, "16+", tag(0, "16+");
    }

    /// One topic in the response.
    pub struct FetchableTopicResponse {
        /// Topic name, before version 13.
        topic: String, "0-12", ignorable;
        /// Topic id, from version 13 on.
        topic_id: Uuid, "13+", ignorable;
        /// The partitions of this topic.
        partitions: Vec<PartitionData>, "0+";
    }

    /// One partition in the response.
    pub struct PartitionData {
        /// Partition index.
        partition_index: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The high watermark.
        high_watermark: i64, "0+";
        /// Last stable offset: no open transaction has records below it.
        last_stable_offset: i64, "4+", default(-1), ignorable;
        /// Log start offset.
        log_start_offset: i64, "5+", default(-1), ignorable;
        /// The point where the follower's log diverges from the leader's, if it does.
        diverging_epoch: EpochEndOffset, "12+", tag(0, "12+");
        /// The current leader, if it is not this broker.
        current_leader: LeaderIdAndEpoch, "12+", tag(1, "12+");
        /// The snapshot to fetch if the requested records have been deleted.
        snapshot_id: SnapshotId, "12+", tag(2, "12+");
        /// The aborted transactions among the returned records; null unless the fetch is read-committed.
        aborted_transactions: Option<Vec<AbortedTransaction>>, "4+", nullable("4+"), ignorable;
        /// The replica that the consumer should fetch from; -1 for this one.
        preferred_read_replica: i32, "11+", default(-1);
        /// The record batches. Never encoded as null, which some clients cannot handle.
        records: RecordBytes, "0+", nullable("0+"), default_null;
    }

    /// The end of an epoch.
    pub struct EpochEndOffset {
        /// The epoch.
        epoch: i32, "12+", default(-1);
        /// One past the epoch's last offset.
        end_offset: i64, "12+", default(-1);
    }

    /// A leader and its epoch.
    pub struct LeaderIdAndEpoch {
        /// Leader id; -1 if unknown.
        leader_id: i32, "12+", default(-1);
        /// Leader epoch.
        leader_epoch: i32, "12+", default(-1);
    }

    /// A snapshot of the metadata log.
    pub struct SnapshotId {
        /// One past the last offset in the snapshot.
        end_offset: i64, "0+", default(-1);
        /// The epoch of the last record in the snapshot.
        epoch: i32, "0+", default(-1);
    }

    /// An aborted transaction.
    pub struct AbortedTransaction {
        /// Producer id.
        producer_id: i64, "4+";
        /// The offset of the transaction's first record.
        first_offset: i64, "4+";
    }

    /// The endpoint of a broker.
    pub struct NodeEndpoint {
        /// Node id.
        node_id: i32, "16+";
        /// Host name.
        host: String, "16+";
        /// Port number.
        port: i32, "16+";
        /// Rack, if any.
        rack: Option<String>, "16+", nullable("16+"), default_null;
    }
}

pair!(Fetch: FetchRequest, FetchResponse);

#[cfg(test)]
#[path = "fetch_test.rs"]
mod tests;

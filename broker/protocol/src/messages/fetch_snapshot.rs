//! FetchSnapshot (key 59), versions 0 to 1: a follower fetches a chunk of a metadata snapshot (KIP-630).
//!
//! Version 1 adds the follower's directory id and the leader's endpoints (KIP-853).

use super::pair;
use bytes::Bytes;
use model::Uuid;

records::message! {
    /// The FetchSnapshot request.
    pub struct FetchSnapshotRequest("0-1", flexible "0+") {
        /// The cluster id that the sender expects, if known.
        cluster_id: Option<String>, "0+", nullable("0+"), default_null, tag(0, "0+");
        /// The sender's node id.
        replica_id: i32, "0+", default(-1);
        /// Size limit of the response, in bytes.
        max_bytes: i32, "0+", default(0x7fff_ffff);
        /// A single entry: the metadata topic.
        topics: Vec<RequestedTopicSnapshot>, "0+";
    }

    /// The metadata topic.
    pub struct RequestedTopicSnapshot {
        /// Topic name.
        name: String, "0+";
        /// A single entry: the metadata partition.
        partitions: Vec<RequestedPartitionSnapshot>, "0+";
    }

    /// The metadata partition.
    pub struct RequestedPartitionSnapshot {
        /// Partition index.
        partition: i32, "0+";
        /// The sender's current epoch; -1 if unknown.
        current_leader_epoch: i32, "0+";
        /// Snapshot id.
        snapshot_id: RequestedSnapshotId, "0+";
        /// Byte position of the chunk in the snapshot.
        position: i64, "0+";
        /// The id of the replica's metadata directory.
        replica_directory_id: Uuid, "1+", tag(0, "1+"), ignorable;
    }

    /// The id of a snapshot.
    pub struct RequestedSnapshotId {
        /// One past the last offset in the snapshot.
        end_offset: i64, "0+";
        /// The epoch of the last record in the snapshot.
        epoch: i32, "0+";
    }

    /// The FetchSnapshot response.
    pub struct FetchSnapshotResponse("0-1", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+", ignorable;
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// A single entry: the metadata topic.
        topics: Vec<AnsweredTopicSnapshot>, "0+";
        /// The endpoints of the leader named in `topics`.
        node_endpoints: Vec<NodeEndpoint>, "1+", tag(0, "1+");
    }

    /// The metadata topic.
    pub struct AnsweredTopicSnapshot {
        /// Topic name.
        name: String, "0+";
        /// A single entry: the metadata partition.
        partitions: Vec<AnsweredPartitionSnapshot>, "0+";
    }

    /// The metadata partition.
    pub struct AnsweredPartitionSnapshot {
        /// Partition index.
        index: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Snapshot id.
        snapshot_id: AnsweredSnapshotId, "0+";
        /// The current leader and its epoch.
        current_leader: LeaderIdAndEpoch, "0+", tag(0, "0+");
        /// Size of the whole snapshot, in bytes.
        size: i64, "0+";
        /// Byte position of the chunk in the snapshot.
        position: i64, "0+";
        /// The chunk. It may start and end inside a batch.
        unaligned_records: Bytes, "0+", records;
    }

    /// The id of a snapshot.
    pub struct AnsweredSnapshotId {
        /// One past the last offset in the snapshot.
        end_offset: i64, "0+";
        /// The epoch of the last record in the snapshot.
        epoch: i32, "0+";
    }

    /// A leader and its epoch.
    pub struct LeaderIdAndEpoch {
        /// Leader id; -1 if unknown.
        leader_id: i32, "0+";
        /// Leader epoch.
        leader_epoch: i32, "0+";
    }

    /// The endpoint of a node.
    pub struct NodeEndpoint {
        /// Node id.
        node_id: i32, "1+";
        /// Host name.
        host: String, "1+";
        /// Port number.
        port: u16, "1+";
    }
}

pair!(FetchSnapshot: FetchSnapshotRequest, FetchSnapshotResponse);

//! DescribeQuorum (key 55), versions 0 to 2: the replication state of the metadata log (KIP-595).
//!
//! Version 1 adds fetch and caught-up times (KIP-836), and 2 adds directory ids and listeners (KIP-853).

use super::pair;
use model::Uuid;

records::message! {
    /// The DescribeQuorum request.
    pub struct DescribeQuorumRequest("0-2", flexible "0+") {
        /// A single entry: the metadata topic.
        topics: Vec<RequestedTopicData>, "0+";
    }

    /// The metadata topic.
    pub struct RequestedTopicData {
        /// Topic name.
        topic_name: String, "0+";
        /// A single entry: the metadata partition.
        partitions: Vec<RequestedPartitionData>, "0+";
    }

    /// The metadata partition.
    pub struct RequestedPartitionData {
        /// Partition index.
        partition_index: i32, "0+";
    }

    /// The DescribeQuorum response.
    pub struct DescribeQuorumResponse("0-2", flexible "0+") {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "2+", nullable("2+"), ignorable, abridged;
        /// A single entry: the metadata topic.
        topics: Vec<AnsweredTopicData>, "0+";
        /// The endpoints of the voters.
        nodes: Vec<Node>, "2+";
    }

    /// The metadata topic.
    pub struct AnsweredTopicData {
        /// Topic name.
        topic_name: String, "0+";
        /// A single entry: the metadata partition.
        partitions: Vec<AnsweredPartitionData>, "0+";
    }

    /// The metadata partition.
    pub struct AnsweredPartitionData {
        /// Partition index.
        partition_index: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "2+", nullable("2+"), ignorable, abridged;
        /// Leader id; -1 if unknown.
        leader_id: i32, "0+";
        /// Leader epoch.
        leader_epoch: i32, "0+";
        /// One past the last committed record.
        high_watermark: i64, "0+";
        /// The voters.
        current_voters: Vec<ReplicaState>, "0+";
        /// The non-voting replicas.
        observers: Vec<ReplicaState>, "0+";
    }

    /// The progress of one replica.
    pub struct ReplicaState {
        /// The replica's node id.
        replica_id: i32, "0+";
        /// The id of the replica's metadata directory.
        replica_directory_id: Uuid, "2+";
        /// The replica's last known log end offset; -1 if unknown.
        log_end_offset: i64, "0+";
        /// Time of the last fetch, in milliseconds on the leader's clock; -1 for the leader or if unknown.
        last_fetch_timestamp: i64, "1+", default(-1), ignorable;
        /// The last time that the replica was caught up, in milliseconds on the leader's clock; -1 if
        /// unknown.
        last_caught_up_timestamp: i64, "1+", default(-1), ignorable;
    }

    /// The endpoints of one voter.
    pub struct Node {
        /// Node id.
        node_id: i32, "2+";
        /// The node's listeners.
        listeners: Vec<Listener>, "2+";
    }

    /// One listener of a node.
    pub struct Listener {
        /// Listener name.
        name: String, "2+";
        /// Host name.
        host: String, "2+";
        /// Port number.
        port: u16, "2+";
    }
}

pair!(DescribeQuorum: DescribeQuorumRequest, DescribeQuorumResponse);

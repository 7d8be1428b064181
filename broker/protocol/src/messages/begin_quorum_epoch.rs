//! BeginQuorumEpoch (key 53), versions 0 to 1: a new leader announces its epoch to the voters (KIP-595).
//!
//! Version 1 is flexible and adds the leader's endpoints (KIP-853).

use super::pair;
use model::Uuid;

records::message! {
    /// The BeginQuorumEpoch request.
    pub struct BeginQuorumEpochRequest("0-1", flexible "1+") {
        /// The cluster id that the sender expects, if known.
        cluster_id: Option<String>, "0+", nullable("0+"), default_null;
        /// The intended receiver, used to detect a wrong address; -1 if not given.
        voter_id: i32, "1+", default(-1), ignorable;
        /// A single entry: the metadata topic.
        topics: Vec<RequestedTopicData>, "0+";
        /// The leader's endpoints.
        leader_endpoints: Vec<LeaderEndpoint>, "1+", ignorable;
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
        /// The id of the receiver's metadata directory.
        voter_directory_id: Uuid, "1+", ignorable;
        /// Leader id; -1 if unknown.
        leader_id: i32, "0+";
        /// Leader epoch.
        leader_epoch: i32, "0+";
    }

    /// One listener of the leader.
    pub struct LeaderEndpoint {
        /// Listener name.
        name: String, "1+";
        /// Host name.
        host: String, "1+";
        /// Port number.
        port: u16, "1+";
    }

    /// The BeginQuorumEpoch response.
    pub struct BeginQuorumEpochResponse("0-1", flexible "1+") {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// A single entry: the metadata topic.
        topics: Vec<AnsweredTopicData>, "0+";
        /// The endpoints of the leader named in `topics`.
        node_endpoints: Vec<NodeEndpoint>, "1+", tag(0, "1+");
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

pair!(BeginQuorumEpoch: BeginQuorumEpochRequest, BeginQuorumEpochResponse);

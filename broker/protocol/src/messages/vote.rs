//! Vote (key 52), versions 0 to 2: a candidate requests a vote (KIP-595).
//!
//! Version 1 adds directory ids (KIP-853), and 2 adds pre-votes (KIP-996).

use super::pair;
use model::Uuid;

records::message! {
    /// The Vote request.
    pub struct VoteRequest("0-2", flexible "0+") {
        /// The cluster id that the sender expects, if known.
        cluster_id: Option<String>, "0+", nullable("0+"), default_null;
        /// The intended receiver, used to detect a wrong address; -1 if not given.
        voter_id: i32, "1+", default(-1), ignorable;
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
        /// The epoch of the election, or the sender's current epoch in a pre-vote.
        replica_epoch: i32, "0+";
        /// The sender's node id.
        replica_id: i32, "0+";
        /// The id of the replica's metadata directory.
        replica_directory_id: Uuid, "1+", ignorable;
        /// The id of the receiver's metadata directory.
        voter_directory_id: Uuid, "1+", ignorable;
        /// The epoch of the last record of the sender's log.
        last_offset_epoch: i32, "0+";
        /// One past the last record of the sender's log.
        last_offset: i64, "0+";
        /// Whether this is a pre-vote, which only tests if the sender could win.
        pre_vote: bool, "2+";
    }

    /// The Vote response.
    pub struct VoteResponse("0-2", flexible "0+") {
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
        /// Whether the voter grants its vote.
        vote_granted: bool, "0+";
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

pair!(Vote: VoteRequest, VoteResponse);

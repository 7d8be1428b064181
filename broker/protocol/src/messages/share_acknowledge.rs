//! ShareAcknowledge (key 79), versions 1 to 2: acknowledges records that a member of a share group has
//! acquired (KIP-932).

use super::pair;
use model::Uuid;

records::message! {
    /// The ShareAcknowledge request.
    pub struct ShareAcknowledgeRequest("1-2", flexible "0+") {
        /// Group id.
        group_id: Option<String>, "0+", nullable("0+"), default_null;
        /// Member id.
        member_id: Option<String>, "0+", nullable("0+");
        /// 0 opens a share session, -1 closes it, and other values count its requests.
        share_session_epoch: i32, "0+";
        /// Whether the request renews locks.
        is_renew_ack: bool, "2+";
        /// The topics.
        topics: Vec<AcknowledgeTopic>, "0+";
    }

    /// One topic.
    pub struct AcknowledgeTopic {
        /// Topic id.
        topic_id: Uuid, "0+";
        /// The partitions.
        partitions: Vec<AcknowledgePartition>, "0+";
    }

    /// One partition.
    pub struct AcknowledgePartition {
        /// Partition index.
        partition_index: i32, "0+";
        /// The acknowledgements, by ascending offset.
        acknowledgement_batches: Vec<AcknowledgementBatch>, "0+";
    }

    /// The acknowledgement of consecutive offsets.
    pub struct AcknowledgementBatch {
        /// The first offset.
        first_offset: i64, "0+";
        /// The last offset, inclusive.
        last_offset: i64, "0+";
        /// One type for all offsets, or one for each: 0 gap, 1 accept, 2 release, 3 reject, 4 renew.
        acknowledge_types: Vec<i8>, "0+";
    }

    /// The ShareAcknowledge response.
    pub struct ShareAcknowledgeResponse("1-2", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
        /// How long acquired records stay locked, in milliseconds.
        acquisition_lock_timeout_ms: i32, "2+", ignorable;
        /// The results by topic.
        responses: Vec<ShareAcknowledgeTopicResponse>, "0+";
        /// The endpoints of the leaders that the response names.
        node_endpoints: Vec<NodeEndpoint>, "0+";
    }

    /// One topic.
    pub struct ShareAcknowledgeTopicResponse {
        /// Topic id.
        topic_id: Uuid, "0+";
        /// The partitions.
        partitions: Vec<PartitionData>, "0+";
    }

    /// A broker's endpoint.
    pub struct NodeEndpoint {
        /// Broker id.
        node_id: i32, "0+";
        /// Host name.
        host: String, "0+";
        /// Port.
        port: i32, "0+";
        /// Rack, if any.
        rack: Option<String>, "0+", nullable("0+"), default_null;
    }

    /// One partition.
    pub struct PartitionData {
        /// Partition index.
        partition_index: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
        /// The leader, if the error says that this broker does not lead.
        current_leader: LeaderIdAndEpoch, "0+";
    }

    /// A leader and its epoch.
    pub struct LeaderIdAndEpoch {
        /// The leader's broker id.
        leader_id: i32, "0+";
        /// The partition's leader epoch.
        leader_epoch: i32, "0+";
    }
}

pair!(ShareAcknowledge: ShareAcknowledgeRequest, ShareAcknowledgeResponse);

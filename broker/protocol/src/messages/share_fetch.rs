//! ShareFetch (key 78), versions 1 to 2: acknowledges records and acquires further ones for a member of a
//! share group (KIP-932).

use super::pair;
use model::Uuid;
use records::RecordBytes;

records::message! {
    /// The ShareFetch request.
    pub struct ShareFetchRequest("1-2", flexible "0+") {
        /// Group id.
        group_id: Option<String>, "0+", nullable("0+"), default_null;
        /// Member id.
        member_id: Option<String>, "0+", nullable("0+");
        /// 0 opens a share session, -1 closes it, and other values count its requests.
        share_session_epoch: i32, "0+";
        /// Maximum wait for records, in milliseconds.
        max_wait_ms: i32, "0+";
        /// Bytes of records for which the client would like to wait.
        min_bytes: i32, "0+";
        /// Maximum bytes of records. The first batch may exceed it.
        max_bytes: i32, "0+", default(0x7fff_ffff);
        /// Maximum records to acquire. In mode 0 the last batch may exceed it.
        max_records: i32, "1+";
        /// The preferred number of records in one acquired range.
        batch_size: i32, "1+";
        /// 0 acquires whole batches, and 1 at most `max_records`.
        share_acquire_mode: i8, "2+", ignorable;
        /// Whether the request renews locks.
        is_renew_ack: bool, "2+";
        /// The topics.
        topics: Vec<FetchTopic>, "0+";
        /// The partitions to remove from the session.
        forgotten_topics_data: Vec<ForgottenTopic>, "0+";
    }

    /// One topic.
    pub struct FetchTopic {
        /// Topic id.
        topic_id: Uuid, "0+";
        /// The partitions.
        partitions: Vec<FetchPartition>, "0+";
    }

    /// One topic.
    pub struct ForgottenTopic {
        /// Topic id.
        topic_id: Uuid, "0+";
        /// The partitions.
        partitions: Vec<i32>, "0+";
    }

    /// One partition.
    pub struct FetchPartition {
        /// Partition index.
        partition_index: i32, "0+";
        /// Unused since version 1.
        partition_max_bytes: i32, "0";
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

    /// The ShareFetch response.
    pub struct ShareFetchResponse("1-2", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
        /// How long acquired records stay locked, in milliseconds.
        acquisition_lock_timeout_ms: i32, "1+";
        /// The results by topic.
        responses: Vec<ShareFetchableTopicResponse>, "0+";
        /// The endpoints of the leaders that the response names.
        node_endpoints: Vec<NodeEndpoint>, "0+";
    }

    /// One topic.
    pub struct ShareFetchableTopicResponse {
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
        /// Error code of the acknowledgements; 0 on success.
        acknowledge_error_code: i16, "0+";
        /// Details of that error, or null.
        acknowledge_error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
        /// The leader, if the error says that this broker does not lead.
        current_leader: LeaderIdAndEpoch, "0+";
        /// Whole batches that contain the acquired records.
        records: RecordBytes, "0+", nullable("0"), default_null;
        /// The offsets that the member has acquired.
        acquired_records: Vec<AcquiredRecords>, "0+";
    }

    /// A leader and its epoch.
    pub struct LeaderIdAndEpoch {
        /// The leader's broker id.
        leader_id: i32, "0+";
        /// The partition's leader epoch.
        leader_epoch: i32, "0+";
    }

    /// Consecutive acquired offsets with one delivery count.
    pub struct AcquiredRecords {
        /// The first offset.
        first_offset: i64, "0+";
        /// The last offset, inclusive.
        last_offset: i64, "0+";
        /// The number of deliveries so far.
        delivery_count: i16, "0+";
    }
}

pair!(ShareFetch: ShareFetchRequest, ShareFetchResponse);

//! Produce (key 0), versions 3 to 13: appends record batches to partitions.
//!
//! Version 9 is the first flexible one, 10 returns the current leader (KIP-951), and 13 identifies topics by
//! id (KIP-516). A request with acks=0 gets no response. Versions 0 to 2 are advertised but rejected: see
//! [`crate::supported`].

use super::pair;
use bytes::Bytes;
use model::Uuid;

records::message! {
    /// The Produce request.
    pub struct ProduceRequest("3-13", flexible "9+") {
        /// The producer's transactional id, if it has one.
        transactional_id: Option<String>, "3+", nullable("3+"), default_null;
        /// Required acknowledgements: 0 none, 1 the leader, -1 all in-sync replicas.
        acks: i16, "0+";
        /// Time to wait for the acknowledgements, in milliseconds.
        timeout_ms: i32, "0+";
        /// The topics.
        topic_data: Vec<TopicProduceData>, "0+";
    }

    /// One topic in the request.
    pub struct TopicProduceData {
        /// Topic name, before version 13.
        name: String, "0-12", ignorable;
        /// Topic id, from version 13 on.
        topic_id: Uuid, "13+", ignorable;
        /// The partitions of this topic.
        partition_data: Vec<PartitionProduceData>, "0+";
    }

    /// One partition in the request.
    pub struct PartitionProduceData {
        /// Partition index.
        index: i32, "0+";
        /// The batch, a slice of the frame.
        records: Option<Bytes>, "0+", records, nullable("0+");
    }

    /// The Produce response.
    pub struct ProduceResponse("3-13", flexible "9+") {
        /// The topics, in the order of the request.
        responses: Vec<TopicProduceResponse>, "0+";
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "1+", ignorable;
        /// The endpoints of the leaders named in `current_leader` fields.
        node_endpoints: Vec<NodeEndpoint>, "10+", tag(0, "10+");
    }

    /// One topic in the response.
    pub struct TopicProduceResponse {
        /// Topic name, before version 13.
        name: String, "0-12", ignorable;
        /// Topic id, from version 13 on.
        topic_id: Uuid, "13+", ignorable;
        /// The partitions of this topic.
        partition_responses: Vec<PartitionProduceResponse>, "0+";
    }

    /// One partition in the response.
    pub struct PartitionProduceResponse {
        /// Partition index.
        index: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The offset assigned to the first record.
        base_offset: i64, "0+";
        /// The append time that the broker set, in milliseconds; -1 if the records keep their own timestamps.
        log_append_time_ms: i64, "2+", default(-1), ignorable;
        /// Log start offset.
        log_start_offset: i64, "5+", default(-1), ignorable;
        /// The invalid records for which the batch was rejected.
        record_errors: Vec<BatchIndexAndErrorMessage>, "8+", ignorable;
        /// Human-readable error details, or null.
        error_message: Option<String>, "8+", nullable("8+"), default_null, ignorable, abridged;
        /// The current leader, if it is not this broker.
        current_leader: LeaderIdAndEpoch, "10+", tag(0, "10+");
    }

    /// One invalid record.
    pub struct BatchIndexAndErrorMessage {
        /// The record's index in the batch.
        batch_index: i32, "8+";
        /// Human-readable error details, or null.
        batch_index_error_message: Option<String>, "8+", nullable("8+"), default_null, abridged;
    }

    /// A leader and its epoch.
    pub struct LeaderIdAndEpoch {
        /// Leader id; -1 if unknown.
        leader_id: i32, "10+", default(-1);
        /// Leader epoch.
        leader_epoch: i32, "10+", default(-1);
    }

    /// The endpoint of a broker.
    pub struct NodeEndpoint {
        /// Node id.
        node_id: i32, "10+";
        /// Host name.
        host: String, "10+";
        /// Port number.
        port: i32, "10+";
        /// Rack, if any.
        rack: Option<String>, "10+", nullable("10+"), default_null;
    }
}

pair!(Produce: ProduceRequest, ProduceResponse);

#[cfg(test)]
#[path = "produce_test.rs"]
mod tests;

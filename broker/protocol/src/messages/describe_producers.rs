//! DescribeProducers (key 61), version 0: lists the active producers and open transactions of partitions
//! (KIP-664).

use super::pair;

records::message! {
    /// The DescribeProducers request.
    pub struct DescribeProducersRequest("0", flexible "0+") {
        /// The topics.
        topics: Vec<TopicRequest>, "0+";
    }

    /// One topic in the request.
    pub struct TopicRequest {
        /// Topic name.
        name: String, "0+";
        /// The partitions of this topic.
        partition_indexes: Vec<i32>, "0+";
    }

    /// The DescribeProducers response.
    pub struct DescribeProducersResponse("0", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// The topics.
        topics: Vec<TopicResponse>, "0+";
    }

    /// One topic in the response.
    pub struct TopicResponse {
        /// Topic name.
        name: String, "0+";
        /// The partitions of this topic.
        partitions: Vec<PartitionResponse>, "0+";
    }

    /// One partition.
    pub struct PartitionResponse {
        /// Partition index.
        partition_index: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
        /// The partition's active producers.
        active_producers: Vec<ProducerState>, "0+";
    }

    /// One producer.
    pub struct ProducerState {
        /// Producer id.
        producer_id: i64, "0+";
        /// Producer epoch. It is 16 bits wide in all other messages.
        producer_epoch: i32, "0+";
        /// The sequence number of the producer's last record; -1 for none.
        last_sequence: i32, "0+", default(-1);
        /// The timestamp of the producer's last batch, in milliseconds; -1 for none.
        last_timestamp: i64, "0+", default(-1);
        /// The epoch of the coordinator that ended the producer's last transaction.
        coordinator_epoch: i32, "0+";
        /// The first offset of the producer's open transaction; -1 for none.
        current_txn_start_offset: i64, "0+", default(-1);
    }
}

pair!(DescribeProducers: DescribeProducersRequest, DescribeProducersResponse);

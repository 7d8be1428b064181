//! DescribeProducers (key 61), version 0: who has written to a partition with a producer id, and which transactions are
//! open there (KIP-664).

use super::pair;

records::message! {
    /// Which partitions.
    pub struct DescribeProducersRequest("0", flexible "0+") {
        /// The topics.
        topics: Vec<TopicRequest>, "0+";
    }

    /// One topic of a request.
    pub struct TopicRequest {
        /// Its name.
        name: String, "0+";
        /// Its partitions.
        partition_indexes: Vec<i32>, "0+";
    }

    /// Their producers.
    pub struct DescribeProducersResponse("0", flexible "0+") {
        /// Milliseconds for which a quota held the answer back.
        throttle_time_ms: i32, "0+";
        /// The topics.
        topics: Vec<TopicResponse>, "0+";
    }

    /// One topic of an answer.
    pub struct TopicResponse {
        /// Its name.
        name: String, "0+";
        /// Its partitions.
        partitions: Vec<PartitionResponse>, "0+";
    }

    /// One partition.
    pub struct PartitionResponse {
        /// Its number.
        partition_index: i32, "0+";
        /// Zero, or why there is nothing to tell.
        error_code: i16, "0+";
        /// What went wrong, in words; null when there is no more to say.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
        /// Its producers.
        active_producers: Vec<ProducerState>, "0+";
    }

    /// One producer.
    pub struct ProducerState {
        /// Its id.
        producer_id: i64, "0+";
        /// Its epoch, which is 16 bits wide everywhere else.
        producer_epoch: i32, "0+";
        /// The sequence number of its last record; -1 for none.
        last_sequence: i32, "0+", default(-1);
        /// The time of its last batch, in milliseconds; -1 for none.
        last_timestamp: i64, "0+", default(-1);
        /// The epoch of the transaction coordinator that ended its last transaction.
        coordinator_epoch: i32, "0+";
        /// Where its open transaction begins; -1 for none.
        current_txn_start_offset: i64, "0+", default(-1);
    }
}

pair!(DescribeProducers: DescribeProducersRequest, DescribeProducersResponse);

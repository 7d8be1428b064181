//! AddPartitionsToTxn (key 24), versions 0 to 5: adds partitions to a producer's transaction (KIP-98).
//!
//! Version 2 adds PRODUCER_FENCED (KIP-588). Version 3 is the first flexible one and the last that producers
//! use. Version 4 lets brokers batch and verify transactions, and 5 adds TRANSACTION_ABORTABLE (both
//! KIP-890).

use super::pair;

records::message! {
    /// The request. It uses the `v3_and_below_*` fields before version 4 and `transactions` from then on.
    pub struct AddPartitionsToTxnRequest("0-5", flexible "3+") {
        /// The transactions.
        transactions: Vec<AddPartitionsToTxnTransaction>, "4+";
        /// The producer's transactional id.
        v3_and_below_transactional_id: String, "0-3";
        /// The producer's id.
        v3_and_below_producer_id: i64, "0-3";
        /// Producer epoch.
        v3_and_below_producer_epoch: i16, "0-3";
        /// The topics.
        v3_and_below_topics: Vec<AddPartitionsToTxnTopic>, "0-3";
    }

    /// One transaction.
    pub struct AddPartitionsToTxnTransaction {
        /// The producer's transactional id.
        transactional_id: String, "4+";
        /// The producer's id.
        producer_id: i64, "4+";
        /// Producer epoch.
        producer_epoch: i16, "4+";
        /// Whether to only verify that the partitions are in the transaction, without adding them.
        verify_only: bool, "4+";
        /// The topics.
        topics: Vec<AddPartitionsToTxnTopic>, "4+";
    }

    /// One topic in the request.
    pub struct AddPartitionsToTxnTopic {
        /// Topic name.
        name: String, "0+";
        /// The partitions of this topic.
        partitions: Vec<i32>, "0+";
    }

    /// The response. It uses `results_by_topic_v3_and_below` before version 4 and `results_by_transaction`
    /// from then on.
    pub struct AddPartitionsToTxnResponse("0-5", flexible "3+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Top-level error code; 0 on success.
        error_code: i16, "4+", ignorable;
        /// The transactions.
        results_by_transaction: Vec<AddPartitionsToTxnResult>, "4+";
        /// The topics.
        results_by_topic_v3_and_below: Vec<AddPartitionsToTxnTopicResult>, "0-3";
    }

    /// One transaction in the response.
    pub struct AddPartitionsToTxnResult {
        /// The producer's transactional id.
        transactional_id: String, "4+";
        /// The topics.
        topic_results: Vec<AddPartitionsToTxnTopicResult>, "4+";
    }

    /// One topic in the response.
    pub struct AddPartitionsToTxnTopicResult {
        /// Topic name.
        name: String, "0+";
        /// The partitions of this topic.
        results_by_partition: Vec<AddPartitionsToTxnPartitionResult>, "0+";
    }

    /// One partition in the response.
    pub struct AddPartitionsToTxnPartitionResult {
        /// Partition index.
        partition_index: i32, "0+";
        /// Error code; 0 on success.
        partition_error_code: i16, "0+";
    }
}

pair!(AddPartitionsToTxn: AddPartitionsToTxnRequest, AddPartitionsToTxnResponse);

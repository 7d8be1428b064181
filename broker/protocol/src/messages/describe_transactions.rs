//! DescribeTransactions (key 65), version 0: the transaction state of given transactional ids (KIP-664).

use super::pair;

records::message! {
    /// The DescribeTransactions request.
    pub struct DescribeTransactionsRequest("0", flexible "0+") {
        /// The transactional ids to describe. An empty list describes none.
        transactional_ids: Vec<String>, "0+";
    }

    /// The DescribeTransactions response.
    pub struct DescribeTransactionsResponse("0", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// One entry per transactional id.
        transaction_states: Vec<TransactionState>, "0+";
    }

    /// The current or most recent transaction of one transactional id.
    pub struct TransactionState {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The transactional id.
        transactional_id: String, "0+";
        /// `Empty`, `Ongoing`, `PrepareCommit`, `PrepareAbort`, `CompleteCommit`, `CompleteAbort` and the
        /// like.
        transaction_state: String, "0+";
        /// Transaction timeout, in milliseconds.
        transaction_timeout_ms: i32, "0+";
        /// Start time, in milliseconds since the Unix epoch; -1 for none.
        transaction_start_time_ms: i64, "0+";
        /// The producer's id.
        producer_id: i64, "0+";
        /// Producer epoch.
        producer_epoch: i16, "0+";
        /// The topics in the transaction. While it completes, only those that still need a marker.
        topics: Vec<TopicData>, "0+";
    }

    /// One topic of a transaction.
    pub struct TopicData {
        /// Topic name.
        topic: String, "0+";
        /// The partitions of this topic.
        partitions: Vec<i32>, "0+";
    }
}

pair!(DescribeTransactions: DescribeTransactionsRequest, DescribeTransactionsResponse);

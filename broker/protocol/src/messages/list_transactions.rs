//! ListTransactions (key 66), versions 0 to 2: lists the transactions that one broker coordinates (KIP-664).
//!
//! A client queries every broker for the full list. Version 1 adds a duration filter (KIP-994), and 2 adds a
//! transactional id pattern (KIP-1152).

use super::pair;

records::message! {
    /// The request. A transaction must match all filters.
    pub struct ListTransactionsRequest("0-2", flexible "0+") {
        /// The states to include, named as in DescribeTransactions; empty for all.
        state_filters: Vec<String>, "0+";
        /// The producer ids to include; empty for all.
        producer_id_filters: Vec<i64>, "0+";
        /// Includes only transactions open for longer than this, in milliseconds; negative for all.
        duration_filter: i64, "1+", default(-1);
        /// A regular expression for the transactional id; null or empty for all.
        transactional_id_pattern: Option<String>, "2+", nullable("2+"), default_null;
    }

    /// The ListTransactions response.
    pub struct ListTransactionsResponse("0-2", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The requested states that the coordinator does not recognize.
        unknown_state_filters: Vec<String>, "0+";
        /// The transactions.
        transaction_states: Vec<TransactionState>, "0+";
    }

    /// One transaction.
    pub struct TransactionState {
        /// The producer's transactional id.
        transactional_id: String, "0+";
        /// The producer's id.
        producer_id: i64, "0+";
        /// Transaction state.
        transaction_state: String, "0+";
    }
}

pair!(ListTransactions: ListTransactionsRequest, ListTransactionsResponse);

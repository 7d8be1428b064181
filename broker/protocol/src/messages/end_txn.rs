//! EndTxn (key 26), versions 0 to 5: commits or aborts a producer's transaction (KIP-98).
//!
//! Version 2 adds PRODUCER_FENCED (KIP-588), and 3 is the first flexible one. Version 4 adds
//! TRANSACTION_ABORTABLE, and 5 bumps the producer epoch so that late writes cannot enter the next
//! transaction (both KIP-890).

use super::pair;

records::message! {
    /// The EndTxn request.
    pub struct EndTxnRequest("0-5", flexible "3+") {
        /// The producer's transactional id.
        transactional_id: String, "0+";
        /// The producer's id.
        producer_id: i64, "0+";
        /// Producer epoch.
        producer_epoch: i16, "0+";
        /// True for a commit, false for an abort.
        committed: bool, "0+";
    }

    /// The EndTxn response.
    pub struct EndTxnResponse("0-5", flexible "3+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The producer id for the next transaction, which changes if the epoch overflows; -1 on error.
        producer_id: i64, "5+", default(-1), ignorable;
        /// The producer epoch for the next transaction; -1 on error.
        producer_epoch: i16, "5+", default(-1), ignorable;
    }
}

pair!(EndTxn: EndTxnRequest, EndTxnResponse);

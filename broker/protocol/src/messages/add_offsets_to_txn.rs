//! AddOffsetsToTxn (key 25), versions 0 to 4: adds a group's offsets to a producer's transaction (KIP-98).
//!
//! The offsets themselves are sent to the group coordinator with TxnOffsetCommit. Version 2 adds
//! PRODUCER_FENCED (KIP-588), 3 is the first flexible one, and 4 adds TRANSACTION_ABORTABLE (KIP-890).

use super::pair;

records::message! {
    /// The AddOffsetsToTxn request.
    pub struct AddOffsetsToTxnRequest("0-4", flexible "3+") {
        /// The producer's transactional id.
        transactional_id: String, "0+";
        /// The producer's id.
        producer_id: i64, "0+";
        /// Producer epoch.
        producer_epoch: i16, "0+";
        /// Group id.
        group_id: String, "0+";
    }

    /// The AddOffsetsToTxn response.
    pub struct AddOffsetsToTxnResponse("0-4", flexible "3+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
    }
}

pair!(AddOffsetsToTxn: AddOffsetsToTxnRequest, AddOffsetsToTxnResponse);

//! InitProducerId (key 22), versions 0 to 6: assigns a producer id and epoch (KIP-98).
//!
//! Version 2 is the first flexible one, 3 lets a producer send its current id and epoch (KIP-360), 4 adds
//! PRODUCER_FENCED, and 5 adds TRANSACTION_ABORTABLE (KIP-890). Version 6 adds two-phase commit (KIP-939) and
//! is unstable in Kafka.

use super::pair;

records::message! {
    /// The InitProducerId request.
    pub struct InitProducerIdRequest("0-6", flexible "2+") {
        /// The producer's transactional id, if it has one.
        transactional_id: Option<String>, "0+", nullable("0+");
        /// Milliseconds after which an idle transaction is aborted; only with a transactional id.
        transaction_timeout_ms: i32, "0+";
        /// The current producer id; -1 for none.
        producer_id: i64, "3+", default(-1);
        /// The current producer epoch; -1 for none.
        producer_epoch: i16, "3+", default(-1);
        /// Whether the producer takes part in two-phase commits.
        enable2_pc: bool, "6+";
        /// Whether to keep the ongoing transaction instead of aborting it.
        keep_prepared_txn: bool, "6+";
    }

    /// The InitProducerId response.
    pub struct InitProducerIdResponse("0-6", flexible "2+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+", ignorable;
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The assigned producer id.
        producer_id: i64, "0+", default(-1);
        /// The assigned producer epoch.
        producer_epoch: i16, "0+";
        /// The producer id of the kept transaction; -1 for none.
        ongoing_txn_producer_id: i64, "6+", default(-1);
        /// The producer epoch of the kept transaction; -1 for none.
        ongoing_txn_producer_epoch: i16, "6+", default(-1);
    }
}

pair!(InitProducerId: InitProducerIdRequest, InitProducerIdResponse);

//! AllocateProducerIds (key 67), version 0: a broker requests a block of producer ids from the controller
//! (KIP-730).

use super::pair;

records::message! {
    /// The AllocateProducerIds request.
    pub struct AllocateProducerIdsRequest("0", flexible "0+") {
        /// Broker id.
        broker_id: i32, "0+";
        /// The broker epoch assigned at registration; -1 for none.
        broker_epoch: i64, "0+", default(-1);
    }

    /// The AllocateProducerIds response.
    pub struct AllocateProducerIdsResponse("0", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The first id of the block.
        producer_id_start: i64, "0+";
        /// Number of ids in the block.
        producer_id_len: i32, "0+";
    }
}

pair!(AllocateProducerIds: AllocateProducerIdsRequest, AllocateProducerIdsResponse);

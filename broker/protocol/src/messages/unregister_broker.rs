//! UnregisterBroker (key 64), version 0: an administrator removes the registration of a decommissioned broker
//! (KIP-631).

use super::pair;

records::message! {
    /// The UnregisterBroker request.
    pub struct UnregisterBrokerRequest("0", flexible "0+") {
        /// Broker id.
        broker_id: i32, "0+";
    }

    /// The UnregisterBroker response.
    pub struct UnregisterBrokerResponse("0", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
    }
}

pair!(UnregisterBroker: UnregisterBrokerRequest, UnregisterBrokerResponse);

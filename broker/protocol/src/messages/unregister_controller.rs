//! UnregisterController (key 94), version 0: an administrator removes the registration of a decommissioned
//! controller (KIP-1312).

use super::pair;

records::message! {
    /// The UnregisterController request.
    pub struct UnregisterControllerRequest("0", flexible "0+") {
        /// Controller id.
        controller_id: i32, "0+";
    }

    /// The UnregisterController response.
    pub struct UnregisterControllerResponse("0", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
    }
}

pair!(UnregisterController: UnregisterControllerRequest, UnregisterControllerResponse);

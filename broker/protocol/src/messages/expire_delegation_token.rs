//! ExpireDelegationToken (key 40), versions 1 and 2: changes when a delegation token expires (KIP-48).

use super::pair;
use bytes::Bytes;

records::message! {
    /// The ExpireDelegationToken request.
    pub struct ExpireDelegationTokenRequest("1-2", flexible "2+") {
        /// The token's HMAC.
        hmac: Bytes, "0+";
        /// The time from now until the token expires, in milliseconds; negative to delete it at once.
        expiry_time_period_ms: i64, "0+";
    }

    /// The ExpireDelegationToken response.
    pub struct ExpireDelegationTokenResponse("1-2", flexible "2+") {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The token's new expiry time, in milliseconds since the Unix epoch.
        expiry_timestamp_ms: i64, "0+";
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
    }
}

pair!(ExpireDelegationToken: ExpireDelegationTokenRequest, ExpireDelegationTokenResponse);

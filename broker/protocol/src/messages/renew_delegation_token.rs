//! RenewDelegationToken (key 39), versions 1 and 2: extends the life of a delegation token (KIP-48).

use super::pair;
use bytes::Bytes;

records::message! {
    /// The RenewDelegationToken request.
    pub struct RenewDelegationTokenRequest("1-2", flexible "2+") {
        /// The token's HMAC.
        hmac: Bytes, "0+";
        /// The time from now until the token expires, in milliseconds; -1 for the server's default.
        renew_period_ms: i64, "0+";
    }

    /// The RenewDelegationToken response.
    pub struct RenewDelegationTokenResponse("1-2", flexible "2+") {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The token's new expiry time, in milliseconds since the Unix epoch.
        expiry_timestamp_ms: i64, "0+";
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
    }
}

pair!(RenewDelegationToken: RenewDelegationTokenRequest, RenewDelegationTokenResponse);

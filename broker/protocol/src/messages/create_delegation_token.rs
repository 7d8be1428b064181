//! CreateDelegationToken (key 38), versions 1 to 3: issues a delegation token (KIP-48).

use super::pair;
use bytes::Bytes;

records::message! {
    /// The CreateDelegationToken request.
    pub struct CreateDelegationTokenRequest("1-3", flexible "2+") {
        /// The type of the owner's principal; null for the requester.
        owner_principal_type: Option<String>, "3+", nullable("3+");
        /// The owner's name; null or empty for the requester (KIP-373).
        owner_principal_name: Option<String>, "3+", nullable("3+");
        /// The other principals that may renew the token.
        renewers: Vec<CreatableRenewers>, "0+";
        /// The token's maximum lifetime in milliseconds; -1 for the server's maximum.
        max_lifetime_ms: i64, "0+";
    }

    /// A principal that may renew the token.
    pub struct CreatableRenewers {
        /// The type of the renewer's principal.
        principal_type: String, "0+";
        /// The renewer's name.
        principal_name: String, "0+";
    }

    /// The CreateDelegationToken response.
    pub struct CreateDelegationTokenResponse("1-3", flexible "2+") {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The type of the owner's principal.
        principal_type: String, "0+";
        /// The owner's name.
        principal_name: String, "0+";
        /// The type of the requester's principal.
        token_requester_principal_type: String, "3+";
        /// The requester's name.
        token_requester_principal_name: String, "3+";
        /// The time of creation, in milliseconds since the Unix epoch.
        issue_timestamp_ms: i64, "0+";
        /// The time at which the token expires unless it is renewed.
        expiry_timestamp_ms: i64, "0+";
        /// The time beyond which the token cannot be renewed.
        max_timestamp_ms: i64, "0+";
        /// The token's id, which is the user name at login.
        token_id: String, "0+";
        /// The token's HMAC, whose Base64 form is the password at login.
        hmac: Bytes, "0+";
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
    }
}

pair!(CreateDelegationToken: CreateDelegationTokenRequest, CreateDelegationTokenResponse);

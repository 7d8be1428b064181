//! DescribeDelegationToken (key 41), versions 1 to 3: lists delegation tokens (KIP-48).

use super::pair;
use bytes::Bytes;

records::message! {
    /// The DescribeDelegationToken request.
    pub struct DescribeDelegationTokenRequest("1-3", flexible "2+") {
        /// The principals whose tokens to list; null for all.
        owners: Option<Vec<DescribeDelegationTokenOwner>>, "0+", nullable("0+");
    }

    /// An owner of tokens.
    pub struct DescribeDelegationTokenOwner {
        /// The type of the owner's principal.
        principal_type: String, "0+";
        /// The owner's name.
        principal_name: String, "0+";
    }

    /// The DescribeDelegationToken response.
    pub struct DescribeDelegationTokenResponse("1-3", flexible "2+") {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The tokens.
        tokens: Vec<DescribedDelegationToken>, "0+";
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
    }

    /// One token.
    pub struct DescribedDelegationToken {
        /// The type of the owner's principal.
        principal_type: String, "0+";
        /// The owner's name.
        principal_name: String, "0+";
        /// The type of the requester's principal.
        token_requester_principal_type: String, "3+";
        /// The requester's name.
        token_requester_principal_name: String, "3+";
        /// The time of creation, in milliseconds since the Unix epoch.
        issue_timestamp: i64, "0+";
        /// The time at which the token expires unless it is renewed.
        expiry_timestamp: i64, "0+";
        /// The time beyond which the token cannot be renewed.
        max_timestamp: i64, "0+";
        /// The token's id, which is the user name at login.
        token_id: String, "0+";
        /// The token's HMAC, whose Base64 form is the password at login.
        hmac: Bytes, "0+";
        /// The other principals that may renew the token.
        renewers: Vec<DescribedDelegationTokenRenewer>, "0+";
    }

    /// A principal that may renew a token.
    pub struct DescribedDelegationTokenRenewer {
        /// The type of the renewer's principal.
        principal_type: String, "0+";
        /// The renewer's name.
        principal_name: String, "0+";
    }
}

pair!(DescribeDelegationToken: DescribeDelegationTokenRequest, DescribeDelegationTokenResponse);

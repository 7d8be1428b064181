//! SaslAuthenticate (key 36), versions 0 to 2: carries one step of a SASL login (KIP-152).

use super::pair;
use bytes::Bytes;

records::message! {
    /// The SaslAuthenticate request.
    pub struct SaslAuthenticateRequest("0-2", flexible "2+") {
        /// The client's SASL message.
        auth_bytes: Bytes, "0+";
    }

    /// The SaslAuthenticate response.
    pub struct SaslAuthenticateResponse("0-2", flexible "2+") {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// The server's SASL message.
        auth_bytes: Bytes, "0+";
        /// The time within which the client must re-authenticate (KIP-368); 0 for no limit.
        session_lifetime_ms: i64, "1+", ignorable;
    }
}

pair!(SaslAuthenticate: SaslAuthenticateRequest, SaslAuthenticateResponse);

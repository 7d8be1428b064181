//! SaslHandshake (key 17), versions 0 and 1: selects the SASL mechanism of a login.
//!
//! After version 0, the SASL messages follow as bare frames. After version 1, SaslAuthenticate carries them.

use super::pair;

records::message! {
    /// The SaslHandshake request.
    pub struct SaslHandshakeRequest("0-1", flexible "none") {
        /// The mechanism's name.
        mechanism: String, "0+";
    }

    /// The SaslHandshake response.
    pub struct SaslHandshakeResponse("0-1", flexible "none") {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The mechanisms that the listener enables.
        mechanisms: Vec<String>, "0+";
    }
}

pair!(SaslHandshake: SaslHandshakeRequest, SaslHandshakeResponse);

//! Envelope (key 58), version 0: a broker forwards a client's request to the controller (KIP-590).

use super::pair;
use bytes::Bytes;

records::message! {
    /// The Envelope request.
    pub struct EnvelopeRequest("0", flexible "0+") {
        /// The forwarded request, including its header.
        request_data: Bytes, "0+";
        /// The serialized principal of the client; null if unauthenticated.
        request_principal: Option<Bytes>, "0+", nullable("0+");
        /// The client's address, 4 or 16 bytes.
        client_host_address: Bytes, "0+";
    }

    /// The Envelope response.
    pub struct EnvelopeResponse("0", flexible "0+") {
        /// The response to the forwarded request, including its header; null if there is none.
        response_data: Option<Bytes>, "0+", nullable("0+"), default_null;
        /// Error code; 0 on success.
        error_code: i16, "0+";
    }
}

pair!(Envelope: EnvelopeRequest, EnvelopeResponse);

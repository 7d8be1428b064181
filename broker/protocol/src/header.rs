//! Request and response headers, and the header version of each message.
//!
//! ```text
//! request header   0: key, version, correlation id   ControlledShutdown 0 only, removed in Kafka 4.0
//!                  1: plus client id                 non-flexible versions
//!                  2: plus tagged fields             flexible versions; the client id keeps its int16 length
//! response header  0: correlation id                 non-flexible versions, and always for ApiVersions
//!                  1: plus tagged fields             flexible versions
//! ```
//!
//! An ApiVersions response always has header version 0, because the client does not yet know which versions
//! the broker supports (KIP-511).

use bytes::Bytes;
use records::codec::{DecodeError, EncodeError, Reader, STRING_BYTES_MAX, Writer};

use crate::ApiKey;

/// Key of ControlledShutdown, whose version 0 had no client id.
const CONTROLLED_SHUTDOWN: i16 = 7;

/// The header of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestHeader {
    /// The API, known or not: see [`ApiKey::from_key`].
    pub api_key: i16,
    /// The version of the body, supported or not.
    pub api_version: i16,
    /// An id that the client chooses and the response echoes.
    pub correlation_id: i32,
    /// The client id.
    pub client_id: Option<String>,
}

/// A request header that cannot be decoded. The connection must be closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("request header: {cause}")]
pub struct HeaderError {
    /// The underlying decoding error.
    pub cause: DecodeError,
}

impl RequestHeader {
    /// Splits a frame (without its length prefix) into header and body. The body shares the frame's memory.
    ///
    /// For an undeclared API, only the common fields (header version 1) are read, and the returned body is
    /// unusable.
    pub fn decode(frame: Bytes) -> Result<(RequestHeader, Bytes), HeaderError> {
        let mut reader = Reader::new(frame);
        let header = RequestHeader::read(&mut reader).map_err(|cause| HeaderError { cause })?;
        Ok((header, reader.rest()))
    }

    fn read(reader: &mut Reader) -> Result<RequestHeader, DecodeError> {
        let (api_key, api_version) = (reader.i16()?, reader.i16()?);
        let correlation_id = reader.i32()?;
        let version = request_header_version(api_key, api_version);
        let client_id = if version >= 1 { client_id(reader)? } else { None };
        if version >= 2 {
            reader.skip_tagged_fields()?;
        }
        Ok(RequestHeader { api_key, api_version, correlation_id, client_id })
    }

    /// Writes the header in the version that its API and API version call for.
    pub fn encode(&self, writer: &mut Writer) -> Result<(), EncodeError> {
        writer.i16(self.api_key);
        writer.i16(self.api_version);
        writer.i32(self.correlation_id);
        let version = request_header_version(self.api_key, self.api_version);
        if version >= 1 {
            let client_id = self.client_id.as_deref();
            if !writer.string_length(client_id.map(str::len), false) {
                return Err(EncodeError::TooLong { field: "client_id" });
            }
            writer.raw(client_id.unwrap_or_default().as_bytes());
        }
        if version >= 2 {
            writer.uvarint(0);
        }
        Ok(())
    }
}

/// Reads the client id, which may be in any encoding. As in Kafka, invalid UTF-8 is replaced. The result is
/// truncated if the replacements make it exceed the maximum string length.
fn client_id(reader: &mut Reader) -> Result<Option<String>, DecodeError> {
    let Some(length) = reader.string_length(false)? else { return Ok(None) };
    let mut name = String::from_utf8_lossy(reader.raw(length)?).into_owned();
    name.truncate(name.floor_char_boundary(STRING_BYTES_MAX));
    Ok(Some(name))
}

/// The header version of a request.
pub fn request_header_version(api_key: i16, api_version: i16) -> i16 {
    if (api_key, api_version) == (CONTROLLED_SHUTDOWN, 0) {
        return 0;
    }
    let flexible = ApiKey::from_key(api_key).and_then(ApiKey::flexible);
    if flexible.is_some_and(|versions| versions.contains(api_version)) { 2 } else { 1 }
}

/// The header version of a response.
pub fn response_header_version(api: ApiKey, api_version: i16) -> i16 {
    if api == ApiKey::ApiVersions {
        return 0;
    }
    i16::from(api.flexible().is_some_and(|versions| versions.contains(api_version)))
}

#[cfg(test)]
#[path = "header_test.rs"]
mod tests;

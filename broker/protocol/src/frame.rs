//! Encoding and decoding of frames (length, header, body), and the `Request` and `Response` traits.

use std::fmt;

use bytes::Bytes;
use records::codec::{DecodeError, EncodeError, Reader, Writer};
use records::message::Message;

use crate::header::response_header_version;
use crate::{ApiKey, RequestHeader};

/// The shortest request frame: key, version and correlation id.
pub const REQUEST_BYTES_MIN: usize = 8;

/// Initial capacity of the buffer for the parts of a frame that are copied.
const INITIAL_BUFFER_BYTES: usize = 256;

/// The non-zero error codes of a response, each with its number of occurrences.
pub type ErrorCounts = Vec<(i16, u32)>;

/// A request message.
pub trait Request: Message + Sync {
    /// The API of the request.
    const KEY: ApiKey;
    /// The matching response type.
    type Response: Response;

    /// Reads the body of a request, in the memory that [`ApiKey::decoding_bytes_max`] allows. Bytes after the
    /// message are ignored, as in Kafka.
    fn decode_body(body: Bytes, version: i16) -> Result<Self, BodyError> {
        decode(Reader::with_factor(body, Self::KEY.decoded_factor()), version)
    }
}

/// A response message.
pub trait Response: Message {
    /// The API of the response.
    const KEY: ApiKey;
}

/// A body that does not decode as the message that its header names. The connection must be closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub struct BodyError {
    /// The message, by its name in Kafka's schemas.
    pub message: &'static str,
    /// The version that was being decoded.
    pub version: i16,
    /// The field that was being decoded. Empty if decoding failed before the first field.
    pub field: &'static str,
    /// The underlying decoding error.
    pub cause: DecodeError,
}

impl fmt::Display for BodyError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} version {}", self.message, self.version)?;
        if !self.field.is_empty() {
            write!(f, ", field {}", self.field)?;
        }
        write!(f, ": {}", self.cause)
    }
}

/// A frame length prefix outside the allowed range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub struct FrameLengthError {
    /// The length in the prefix.
    pub claimed: i32,
    /// The maximum allowed length.
    pub max: usize,
}

impl fmt::Display for FrameLengthError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let FrameLengthError { claimed, max } = self;
        write!(f, "invalid frame length of {claimed} bytes, {REQUEST_BYTES_MIN} to {max} are allowed")?;
        match claimed.to_be_bytes() {
            // A TLS handshake record starts with 0x16 and major version 3.
            [0x16, 3, ..] => f.write_str(": this looks like a TLS handshake"),
            _ => Ok(()),
        }
    }
}

/// A namespace for the functions that encode and decode frames.
pub struct Frame;

impl Frame {
    /// Parses a request's length prefix, which must be between [`REQUEST_BYTES_MIN`] and `max`.
    pub fn length(prefix: [u8; 4], max: usize) -> Result<usize, FrameLengthError> {
        let claimed = i32::from_be_bytes(prefix);
        usize::try_from(claimed)
            .ok()
            .filter(|length| (REQUEST_BYTES_MIN..=max).contains(length))
            .ok_or(FrameLengthError { claimed, max })
    }

    /// Encodes a response with its length prefix, as segments for one vectored write. Records are not copied.
    ///
    /// Fails if the message cannot be encoded at this version: a set field does not exist in it, or a string
    /// exceeds 32767 bytes (for example an error message that quotes client input). This depends on data, so
    /// the caller must not panic. It can send a shorter message or close the connection.
    pub fn response<R: Response>(
        correlation_id: i32,
        version: i16,
        response: &R,
    ) -> Result<Vec<Bytes>, EncodeError> {
        Frame::response_with_errors(correlation_id, version, response).map(|(parts, _)| parts)
    }

    /// Like [`Frame::response`], and also returns the errors at all levels of the response.
    pub fn response_with_errors<R: Response>(
        correlation_id: i32,
        version: i16,
        response: &R,
    ) -> Result<(Vec<Bytes>, ErrorCounts), EncodeError> {
        let mut writer = Writer::frame(INITIAL_BUFFER_BYTES);
        writer.i32(correlation_id);
        if response_header_version(R::KEY, version) >= 1 {
            writer.uvarint(0);
        }
        response.encode(&mut writer, version)?;
        let errors = writer.take_error_counts();
        Ok((writer.finish_frame()?, errors))
    }

    /// Encodes a request with its length prefix, as segments for one vectored write. Records are not copied.
    pub fn request<Q: Request>(
        correlation_id: i32,
        client_id: Option<&str>,
        version: i16,
        request: &Q,
    ) -> Result<Vec<Bytes>, EncodeError> {
        let header = RequestHeader {
            api_key: Q::KEY as i16,
            api_version: version,
            correlation_id,
            client_id: client_id.map(str::to_owned),
        };
        let mut writer = Writer::frame(INITIAL_BUFFER_BYTES);
        header.encode(&mut writer)?;
        request.encode(&mut writer, version)?;
        writer.finish_frame()
    }

    /// The correlation id of a response frame (without its length prefix).
    pub fn correlation_id(frame: &Bytes) -> Result<i32, DecodeError> {
        frame.first_chunk().map(|bytes| i32::from_be_bytes(*bytes)).ok_or(DecodeError::Truncated)
    }

    /// Decodes a response frame (without its length prefix) to a request of type `Q` at `version`.
    pub fn decode_response<Q: Request>(frame: Bytes, version: i16) -> Result<(i32, Q::Response), BodyError> {
        let schema = Q::Response::SCHEMA;
        let error = |cause| BodyError { message: schema.name, version, field: "", cause };
        let mut reader = Reader::new(frame);
        let correlation_id = reader.i32().map_err(error)?;
        if response_header_version(Q::KEY, version) >= 1 {
            reader.skip_tagged_fields().map_err(error)?;
        }
        let response = Q::Response::decode(&mut reader, version)
            .map_err(|cause| BodyError { field: reader.field(), ..error(cause) })?;
        Ok((correlation_id, response))
    }
}

fn decode<M: Message>(mut reader: Reader, version: i16) -> Result<M, BodyError> {
    M::decode(&mut reader, version).map_err(|cause| BodyError {
        message: M::SCHEMA.name,
        version,
        field: reader.field(),
        cause,
    })
}

#[cfg(test)]
#[path = "frame_test.rs"]
mod tests;

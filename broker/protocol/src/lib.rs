//! Frames, headers and messages of the Kafka protocol.
//!
//! Only the server and the client use this crate; the cores do not depend on RPC messages. Messages are
//! declared in [`messages`] with [`records::message!`] and tested field by field against Kafka's schemas. The
//! frame size bounds the memory that decoding uses. A response is encoded as a list of `Bytes` that shares
//! record data instead of copying it.
//!
//! A server reads a frame's length with [`Frame::length`], splits it with [`RequestHeader::decode`], looks
//! its API up in [`supported`], reads the body with [`Request::decode_body`] and responds with
//! [`Frame::response`]. A client writes with [`Frame::request`] and reads with [`Frame::correlation_id`] and
//! [`Frame::decode_response`].
//!
//! ```
//! # use tidemark_protocol as protocol;
//! use bytes::Bytes;
//! use protocol::messages::metadata::{MetadataRequest, MetadataResponse};
//! use protocol::{Frame, Request, RequestHeader};
//!
//! let frame = Frame::request(7, Some("me"), 12, &MetadataRequest::default()).unwrap().concat();
//!
//! let (header, body) = RequestHeader::decode(Bytes::from(frame).slice(4..)).unwrap();
//! assert_eq!((header.api_key, header.api_version), (MetadataRequest::KEY as i16, 12));
//! let request = MetadataRequest::decode_body(body, header.api_version).unwrap();
//! assert_eq!(request, MetadataRequest::default());
//! let frame = Frame::response(header.correlation_id, 12, &MetadataResponse::default()).unwrap().concat();
//!
//! let frame = Bytes::from(frame).slice(4..);
//! let (correlation_id, response) = Frame::decode_response::<MetadataRequest>(frame, 12).unwrap();
//! assert_eq!((correlation_id, response), (7, MetadataResponse::default()));
//! ```

mod api_key;
mod error_code;
mod frame;
mod header;
pub mod messages;

pub use api_key::{ApiKey, Supported, supported, supported_by_controllers};
pub use error_code::ErrorCode;
pub use frame::{BodyError, ErrorCounts, Frame, FrameLengthError, REQUEST_BYTES_MIN, Request, Response};
pub use header::{HeaderError, RequestHeader, request_header_version, response_header_version};
pub use records::codec::{DecodeError, EncodeError};
pub use records::message::{Message, RecordBytes};

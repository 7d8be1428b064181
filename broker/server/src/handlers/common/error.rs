//! The errors that close a connection, because no response to the request is possible.

use super::request::ENTRIES_MAX;
use protocol::{ApiKey, BodyError, ErrorCode, HeaderError};
use records::codec::EncodeError;

/// The reason why a request gets no response. The connection task logs it and closes the connection.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    /// The request header is malformed.
    #[error(transparent)]
    Header(#[from] HeaderError),
    /// Kafka has no API with this key.
    #[error("API {0} is not supported on this listener")]
    UnknownApi(i16),
    /// The listener does not advertise this API.
    #[error("{0:?} is not supported on this listener")]
    UnsupportedApi(ApiKey),
    /// The listener does not advertise this version of the API.
    #[error("version {version} of {api:?} is not supported on this listener")]
    UnsupportedVersion { api: ApiKey, version: i16 },
    /// The request body is malformed.
    #[error("{api:?}: {error}")]
    Body { api: ApiKey, error: BodyError },
    /// The request names this many topics and partitions, which is more than [`ENTRIES_MAX`].
    #[error("the request lists {0} topics and partitions, but the limit is {ENTRIES_MAX}")]
    TooManyPartitions(usize),
    /// The message cannot be encoded in the version of the request.
    #[error(transparent)]
    Encode(#[from] EncodeError),
    /// A produce request with acks=0 failed. Only the closed connection makes the producer refresh its
    /// metadata.
    #[error("acks=0 produce failed: {0:?}")]
    UnacknowledgedProduce(ErrorCode),
    /// The active controller rejected the envelope of a forwarded request.
    #[error("the controller rejected the forwarded {api:?} request: {code}")]
    EnvelopeRejected { api: ApiKey, code: ErrorCode },
    /// The client is not a super user, and this node has not loaded the ACLs since its start.
    #[error("this node has not loaded the ACLs yet, so it serves only super.users")]
    AclsNotLoaded,
    /// A handler did not authorize the request's resources. This is a bug.
    #[error("the handler did not check that the client has {0}")]
    AclsIgnored(&'static str),
    /// The broker is shutting down.
    #[error("the broker is shutting down")]
    ShuttingDown,
    /// The KRaft driver has stopped.
    #[error("the metadata quorum has stopped on this node")]
    QuorumStopped,
}

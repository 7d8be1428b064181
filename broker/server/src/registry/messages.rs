//! The messages between the registries of two brokers.
//!
//! A request is an Envelope (KIP-590) on the inter-broker listener, which does not advertise that API. Its
//! data is [`PREFIX`], the receiver's incarnation ID, and then the query as JSON, or nothing to ask for the
//! receiver's view. An envelope without a principal is the broker's own request.

use super::acls::Caller;
use super::topic::TopicView;
use crate::cluster::forwarding::envelope;
use ::registry::{Error, Request, Response};
use bytes::Bytes;
use model::Uuid;
use protocol::messages::envelope::{EnvelopeRequest, EnvelopeResponse};
use serde::{Deserialize, Serialize};

/// Takes the place of the API key of a forwarded Kafka request. No API has a negative key.
const PREFIX: [u8; 2] = (-33i16).to_be_bytes();

/// Maximum bytes of a query's JSON: twice the limit of an HTTP request's body.
const QUERY_BYTES_MAX: usize = 8 << 20;

/// What only the leader can respond to.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Query {
    /// A request of the registry.
    Request(Request),
    /// Asks only for the [`Generation`].
    Generation,
}

/// Changes whenever a cached lookup may have become wrong. Only equality has a meaning.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Generation {
    /// Drawn at random for each load of the topic.
    pub(super) load: u64,
    /// The changes since the load, other than new versions.
    pub(super) changes: u64,
}

/// The leader's result for a [`Query`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Served {
    /// The registry's response.
    pub result: Result<Response, Error>,
    /// The generation of the state that the response shows.
    pub generation: Generation,
    /// For a schema by id: the right to read one of these subjects suffices for the same response.
    /// For a resolved schema: the subjects that it references, all of which a client must be able to read.
    pub subjects: Vec<String>,
}

/// Why an attempt has no result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Failure {
    /// The query had no effect, for this reason. A retry may succeed.
    NotApplied(String),
    /// A write may still take effect. A retry may succeed.
    Unknown(String),
    /// A retry would fail too.
    Final(Error),
}

/// A request from another broker.
#[derive(Clone, Debug, PartialEq)]
pub enum PeerRequest {
    /// A query for the leader. The receiver does not forward it again.
    Query(Query),
    /// Asks for the receiver's view of the topic.
    View,
}

/// The response to a [`PeerRequest`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum PeerResponse {
    /// The result of a query.
    Query(Result<Served, Failure>),
    /// The receiver's view of the topic.
    View(TopicView),
}

impl Query {
    /// Parses the query of another broker.
    pub fn decode(json: &[u8]) -> Result<Query, Error> {
        if json.len() > QUERY_BYTES_MAX {
            return Err(Error::TooLarge(format!(
                "A forwarded request is limited to {QUERY_BYTES_MAX} bytes."
            )));
        }
        serde_json::from_slice(json)
            .map_err(|_| Error::Forwarding("The leader cannot parse the request.".to_owned()))
    }

    /// Whether a second copy has the effect and the response of the first. A second delete would fail, or
    /// remove the next version.
    pub fn is_idempotent(&self) -> bool {
        !matches!(self, Query::Request(request) if !request.is_idempotent())
    }

    /// Whether the query reads one entry, and so takes little time.
    pub fn is_point_read(&self) -> bool {
        use Request::{GetConfig, GetMode, Resolve, SchemaByGuid, SchemaById, SchemaByVersion};
        let Query::Request(request) = self else { return true };
        matches!(request, Resolve(_) | SchemaById { .. } | SchemaByGuid { .. } | SchemaByVersion { .. })
            || matches!(request, GetConfig { .. } | GetMode { .. })
    }
}

impl PeerRequest {
    /// The incarnation ID and the JSON, if the envelope holds a request of the registry.
    pub fn split(envelope: &EnvelopeRequest) -> Option<(Uuid, &[u8])> {
        let (incarnation, json) = envelope.request_data.strip_prefix(&PREFIX)?.split_first_chunk()?;
        Some((Uuid(*incarnation), json))
    }

    pub(super) fn envelope(&self, receiver: Uuid, caller: Option<&Caller>) -> EnvelopeRequest {
        let mut data = [&PREFIX[..], &receiver.0].concat();
        if let PeerRequest::Query(query) = self {
            serde_json::to_writer(&mut data, query).expect("all map keys are strings");
        }
        match caller {
            Some(caller) => envelope(data.into(), &caller.principal, caller.address),
            None => EnvelopeRequest {
                request_data: data.into(),
                request_principal: None,
                client_host_address: Bytes::new(),
            },
        }
    }
}

impl PeerResponse {
    /// The envelope that carries the response.
    pub fn envelope(&self) -> EnvelopeResponse {
        let data = serde_json::to_vec(self).expect("all map keys are strings");
        EnvelopeResponse { response_data: Some(data.into()), error_code: 0 }
    }

    pub(super) fn decode(envelope: &EnvelopeResponse) -> Option<PeerResponse> {
        serde_json::from_slice(envelope.response_data.as_ref()?).ok()
    }
}

#[cfg(test)]
#[path = "messages_test.rs"]
mod tests;

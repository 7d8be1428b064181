//! The request with which a broker queries another node, and its response.
//!
//! The request is an Envelope (key 58) with the principal and the address of the console's user. Its data has
//! a marker in the place of an API key, then the receiver's incarnation ID, then the query as JSON.

use super::connections::NodeConnections;
use super::timeline::NodeTimeline;
use crate::cluster::forwarding::envelope;
use crate::diagnostics::samples::Sample;
use crate::registry::Caller;
use inspection::{
    ClientQuery, Clients, ConnectionQuery, NodeFacts, PartitionInFlight, ReplicaLog, Telemetry, TimelineQuery,
};
use model::Uuid;
use protocol::messages::envelope::{EnvelopeRequest, EnvelopeResponse};
use serde::{Deserialize, Serialize};

/// The start of the envelope's data. No API has a negative key.
const MARKER: [u8; 2] = (-40i16).to_be_bytes();

/// What a node is asked for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Query {
    History,
    Replica { topic_id: [u8; 16], partition: i32 },
    Connections(ConnectionQuery),
    Timeline(TimelineQuery),
    ShareGroup(String),
    DiskChanges,
    DroppedDeadLetters(String),
    Clients(ClientQuery),
    Telemetry { user: String, client_id: String },
    Node,
}

/// A node's response to the [`Query`] of the same name.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Reply {
    History(Vec<Sample>),
    /// `None` if the log is not open.
    Replica(Option<ReplicaLog>),
    Connections(NodeConnections),
    Timeline(NodeTimeline),
    ShareGroup(Vec<PartitionInFlight>),
    /// Each has its time in milliseconds, and whether the disk became full.
    DiskChanges(Vec<(i64, bool)>),
    DroppedDeadLetters(u64),
    Clients(Clients),
    Telemetry(Telemetry),
    Node(NodeFacts),
}

impl Query {
    pub(super) fn envelope(&self, incarnation: Uuid, caller: &Caller) -> EnvelopeRequest {
        let json = serde_json::to_vec(self).expect("a query has no maps");
        envelope([&MARKER[..], &incarnation.0, &json].concat().into(), &caller.principal, caller.address)
    }
}

/// The incarnation ID and the unparsed query, if the envelope is this request.
pub(crate) fn split_request(request: &EnvelopeRequest) -> Option<(Uuid, &[u8])> {
    let (incarnation, json) = request.request_data.strip_prefix(&MARKER)?.split_first_chunk()?;
    Some((Uuid(*incarnation), json))
}

impl Reply {
    pub(crate) fn envelope(&self) -> EnvelopeResponse {
        let json = serde_json::to_vec(self).expect("a reply has no maps");
        EnvelopeResponse { response_data: Some(json.into()), error_code: 0 }
    }

    /// Returns `None` for an error, and for a reply of another version that this node cannot read.
    pub(super) fn decode(response: &EnvelopeResponse) -> Option<Reply> {
        serde_json::from_slice(response.response_data.as_ref()?).ok()
    }
}

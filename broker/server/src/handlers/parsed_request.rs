//! A request whose header has been parsed, and the memory that it needs.

use super::api_spec::{ApiSpec, PendingMemory};
use super::common::{ListenerType, RequestContext, RequestError};
use super::{api_table, bind_session, handover, inspect};
use crate::context::Context;
use crate::diagnostics::connections::{ConnectionStats, ConnectionTable};
use crate::handlers::controller::broker_heartbeat;
use crate::security::Access;
use crate::support::principal::Principal;
use crate::support::request_memory::RequestKind;
use bytes::Bytes;
use model::time::Duration;
use model::{BrokerId, Instant};
use protocol::{ApiKey, RequestHeader};
use std::net::IpAddr;

/// A request whose header has been read.
#[derive(Clone)]
pub struct ParsedRequest {
    /// Its API key, known or not.
    pub api: i16,
    /// Its version, supported or not.
    pub version: i16,
    header: RequestHeader,
    body: Bytes,
    /// The whole frame. A slice of the body keeps it allocated, and forwarding sends it as is.
    frame: Bytes,
}

/// The sender of a request: the client of a connection or of an envelope, or the broker itself.
#[derive(Clone)]
pub(super) struct Origin {
    pub(super) principal: Principal,
    pub(super) peer: IpAddr,
    pub(super) listener_type: ListenerType,
    pub(super) listener: usize,
}

/// A request with its context, ready for a handler.
#[derive(Clone)]
pub(super) struct Request {
    pub(super) context: RequestContext,
    pub(super) body: Bytes,
    /// The header and the body, for forwarding.
    pub(super) frame: Bytes,
}

impl Origin {
    /// What the sender may do in a request of this API.
    pub(super) fn access(&self, context: &Context, api: ApiKey) -> Access {
        context.authorizer.access(&self.principal, self.peer, api)
    }
}

impl ParsedRequest {
    /// Adds what the request's bytes do not contain.
    pub(super) fn into_request(self, origin: Origin, access: Access, arrived: Instant) -> Request {
        let Origin { principal, peer, listener_type, listener } = origin;
        let context = RequestContext {
            version: self.version,
            correlation_id: self.header.correlation_id,
            client_id: self.header.client_id,
            principal,
            access,
            peer,
            listener_type,
            listener,
            bypasses_broker: false,
            arrived,
            frame_len: self.frame.len(),
            throttle: Duration::ZERO,
        };
        Request { context, body: self.body, frame: self.frame }
    }

    /// The row of a request that only Tidemark's brokers send, if this is one.
    pub(super) fn unadvertised_api(&self, listener_type: ListenerType) -> Option<&'static ApiSpec> {
        if self.api != ApiKey::Envelope as i16 {
            None
        } else if listener_type == ListenerType::Broker && bind_session::is_in(self.version, &self.body) {
            Some(&api_table::BIND_SESSION)
        } else if listener_type == ListenerType::Broker && handover::is_in(self.version, &self.body) {
            Some(&api_table::HANDOVER)
        } else {
            inspect::is_in(self.version, &self.body).then_some(&api_table::INSPECT)
        }
    }

    /// Counts the request in its connection's statistics.
    pub fn count(&self, table: &ConnectionTable, stats: &ConnectionStats, arrived: Instant) {
        let client_id = self.header.client_id.as_deref().unwrap_or_default();
        // The frame does not include its length prefix.
        let bytes = size_of::<i32>() + self.frame.len();
        table.count(stats, (self.api, self.version), client_id, bytes, arrived);
    }

    /// The memory pool of the request on this type of listener.
    pub fn kind(&self, listener_type: ListenerType) -> RequestKind {
        match (api_table::find(self.api), listener_type) {
            (Some(api), _) => api.memory_pool(listener_type),
            (None, ListenerType::Broker) => RequestKind::Data,
            (None, ListenerType::Controller) => RequestKind::MetadataChange,
        }
    }

    /// The bytes of the request that stay allocated until its response is written.
    pub fn retained_bytes(&self) -> usize {
        if self.pending_memory() == PendingMemory::None { 0 } else { self.frame.len() }
    }

    /// Whether a coordinator builds a response, of any size, before the connection is ready to write it.
    pub fn prepares_response(&self) -> bool {
        self.pending_memory() == PendingMemory::RequestAndResponse
    }

    fn pending_memory(&self) -> PendingMemory {
        api_table::find(self.api).map_or(PendingMemory::Request, |api| api.pending_memory)
    }

    /// Maximum bytes that the request uses until it has been applied: its frame and its decoded form.
    pub fn memory(&self) -> usize {
        let decoding = ApiKey::from_key(self.api).map_or(0, |api| api.decoding_bytes_max(self.body.len()));
        self.frame.len().saturating_add(decoding)
    }
}

/// Decodes a request's header. An error closes the connection, because the bytes after it cannot be trusted.
pub fn parse(frame: Bytes) -> Result<ParsedRequest, RequestError> {
    let (header, body) = RequestHeader::decode(frame.clone())?;
    Ok(ParsedRequest { api: header.api_key, version: header.api_version, header, body, frame })
}

/// The sending broker, if the request is a BrokerHeartbeat.
pub fn heartbeat_of(listener_type: ListenerType, parsed: &ParsedRequest) -> Option<BrokerId> {
    let heartbeat = listener_type == ListenerType::Controller && parsed.api == ApiKey::BrokerHeartbeat as i16;
    heartbeat.then(|| broker_heartbeat::sender(parsed.body.clone(), parsed.version)).flatten()
}

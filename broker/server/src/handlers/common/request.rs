//! The context of a request, and helpers to decode and check its body.

use super::RequestError;
use crate::context::Context;
use crate::security::Access;
use crate::security::audit::Requester;
use crate::support::principal::Principal;
use ::controller::{ClusterImage, Topic};
use bytes::Bytes;
use model::time::Duration;
use model::{Instant, TopicId, Uuid};
use protocol::{ApiKey, Request, Supported};
use std::net::IpAddr;
use std::sync::Arc;

/// Maximum topics and partitions in one request. A partition entry takes a few bytes in the request but
/// hundreds in memory, so a large request could use many times its reservation. The limit is above the
/// size of the largest fetch session. Exceeding the limit closes the connection, because not every API has a
/// top-level error code.
pub(super) const ENTRIES_MAX: usize = 250_000;

/// The type of a listener, which determines the APIs that it supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListenerType {
    /// Serves clients and follower brokers.
    Broker,
    /// Serves other quorum nodes, and brokers' requests to the controller.
    Controller,
}

impl ListenerType {
    /// The APIs and versions that this listener type supports.
    pub fn supported_apis(self) -> &'static [Supported] {
        match self {
            ListenerType::Broker => protocol::supported(),
            ListenerType::Controller => protocol::supported_by_controllers(),
        }
    }
}

/// Rejects a request with more than [`ENTRIES_MAX`] entries. `topics` yields the partition count of each
/// topic.
pub fn check_entry_count(topics: impl Iterator<Item = usize>) -> Result<(), RequestError> {
    let named = topics.fold(0usize, |named, partitions| named.saturating_add(partitions).saturating_add(1));
    if named > ENTRIES_MAX {
        return Err(RequestError::TooManyPartitions(named));
    }
    Ok(())
}

pub fn decode<T: Request>(body: Bytes, version: i16) -> Result<T, RequestError> {
    T::decode_body(body, version).map_err(|error| RequestError::Body { api: T::KEY, error })
}

/// Looks up a topic by ID if the ID is set, and otherwise by name.
pub fn find_topic<'a>(image: &'a ClusterImage, name: &str, id: Uuid) -> Option<&'a Arc<Topic>> {
    if id == Uuid::ZERO { image.topic_named(name) } else { image.topic(TopicId(id)) }
}

/// Everything that a handler knows about a request besides its body. Kafka's `RequestContext`.
#[derive(Clone, Debug)]
pub struct RequestContext {
    /// The API version.
    pub version: i16,
    /// The correlation id, which the response repeats.
    pub correlation_id: i32,
    /// The `client.id` in the request header.
    pub client_id: Option<String>,
    /// The user who sent the request. For a forwarded request, this comes from the envelope.
    pub principal: Principal,
    /// What the principal may do. Handlers get it from [`RequestContext::access`].
    pub(in crate::handlers) access: Access,
    /// The client's address. For a forwarded request, this comes from the envelope.
    pub peer: IpAddr,
    /// The type of the listener that accepted the connection.
    pub listener_type: ListenerType,
    /// The index of that listener in `listeners`. A response names other brokers by their endpoints on it.
    pub listener: usize,
    /// Whether the client sent the request to a controller listener, so that no broker has validated it.
    pub bypasses_broker: bool,
    /// The time at which the last byte of the request arrived.
    pub arrived: Instant,
    /// The length of the frame, which any slice of the body keeps allocated.
    pub frame_len: usize,
    /// The throttle time that the client's earlier requests have caused. The response reports it.
    pub throttle: Duration,
}

impl RequestContext {
    /// What the client may do. The handler of an API with `Acl::Resources` must call this before it returns.
    #[must_use = "the handler must authorize the resources of the request"]
    pub fn access(&self) -> Access {
        self.access.take()
    }

    /// The client, for the audit log.
    pub fn requester(&self, api: ApiKey) -> Requester {
        Requester::new(&self.principal, self.peer, api)
    }

    /// Whether the client may use the delegation token APIs: it has logged in, and not with a token.
    pub fn may_use_token_apis(&self) -> bool {
        self.principal != Principal::Anonymous && !self.principal.is_token_authenticated()
    }

    /// The name of the listener that accepted the connection.
    pub fn listener_name<'a>(&self, context: &'a Context) -> &'a str {
        match self.listener_type {
            ListenerType::Broker => &context.settings.listeners[self.listener].name,
            ListenerType::Controller => &context.settings.controller_listeners[self.listener].name,
        }
    }
}

#[cfg(test)]
#[path = "request_test.rs"]
mod tests;

//! The context of a request, and helpers to decode and check its body.

use super::RequestError;
use crate::context::Context;
use crate::support::principal::Principal;
use ::controller::ClusterImage;
use ::controller::Topic;
use bytes::Bytes;
use model::Instant;
use model::TopicId;
use model::Uuid;
use model::time::Duration;
use protocol::Request;
use protocol::Supported;
use std::net::IpAddr;
use std::sync::Arc;

/// Topics and partitions that one request may name. The shortest mention of a partition takes a few bytes of the
/// request and some hundred of memory until it is answered, so that a large request could hold many times what it
/// is charged for. No client comes near: a broker serves fewer partitions. Whoever
/// names more loses the connection, since not every API's answer has a place to say so once for all of them.
pub(super) const NAMED_MAX: usize = 100_000;

/// Whom a listener is for: what it offers depends on that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// Clients, and brokers as followers.
    Broker,
    /// Other nodes of the quorum, and brokers as the controller's.
    Controller,
}

impl Side {
    /// What is offered there.
    pub fn offers(self) -> &'static [Supported] {
        match self {
            Side::Broker => protocol::supported(),
            Side::Controller => protocol::supported_by_controllers(),
        }
    }
}

/// Refuses a request that names too much: for each topic, how many partitions.
pub fn check_named(topics: impl Iterator<Item = usize>) -> Result<(), RequestError> {
    let named = topics.fold(0usize, |named, partitions| named.saturating_add(partitions).saturating_add(1));
    if named > NAMED_MAX {
        return Err(RequestError::TooManyPartitions(named));
    }
    Ok(())
}

pub fn decode<T: Request>(body: Bytes, version: i16) -> Result<T, RequestError> {
    T::decode_body(body, version).map_err(|error| RequestError::Body { api: T::KEY, error })
}

/// The topic that a request means: by id where it has ids, by name otherwise.
pub fn find_topic<'a>(image: &'a ClusterImage, name: &str, id: Uuid) -> Option<&'a Arc<Topic>> {
    if id == Uuid::ZERO { image.topic_named(name) } else { image.topic(TopicId(id)) }
}

/// Everything that a handler knows about a request besides its body. Kafka's `RequestContext`.
#[derive(Clone, Debug)]
pub struct RequestContext {
    /// The API version.
    pub version: i16,
    /// The correlation id, which the response repeats.
    pub correlation: i32,
    /// The `client.id` in the request header.
    pub client_id: Option<String>,
    /// The user who sent the request. For a forwarded request, this comes from the envelope.
    pub principal: Principal,
    /// The client's address. For a forwarded request, this comes from the envelope.
    pub peer: IpAddr,
    /// The type of the listener that accepted the connection.
    pub listener_type: Side,
    /// The index of that listener in `listeners`. A response names other brokers by their endpoints on it.
    pub listener: usize,
    /// The time at which the last byte of the request arrived.
    pub arrived: Instant,
    /// The length of the frame, which any slice of the body keeps allocated.
    pub frame_len: usize,
    /// The throttle time that the client's earlier requests have caused. The response reports it.
    pub throttle: Duration,
}

impl RequestContext {
    /// The name of the broker listener that accepted the connection.
    pub fn listener_name<'a>(&self, context: &'a Context) -> &'a str {
        &context.settings.listeners[self.listener].name
    }
}

#[cfg(test)]
#[path = "request_test.rs"]
mod tests;

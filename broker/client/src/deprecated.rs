//! Deprecated aliases for names that release c6f19e4 exported. The documentation hides them.

use crate::admin::PartitionDescription;
use crate::consumer::{Consumer, Progress};
use crate::status::ClusterStatus;
use crate::{CallError, Cluster, Metadata, Peer, Pending};
use model::time::{Duration, Instant};
use protocol::Request;
use protocol::messages::metadata::{MetadataRequest, MetadataResponse};
use runtime::Runtime;

/// Re-exported by `several`.
pub(crate) mod several {
    #[deprecated = "renamed to `TopicPartition`"]
    #[doc(hidden)]
    pub type Place = crate::several::TopicPartition;
}

/// Re-exported by `producer`.
pub(crate) mod producer {
    #[deprecated = "renamed to `ProducerConfigError`"]
    pub use crate::producer::ProducerConfigError as RulesError;
}

/// Re-exported by `group`.
pub(crate) mod group {
    #[deprecated = "renamed to `TopicPartition`"]
    #[doc(hidden)]
    pub type Place = crate::group::TopicPartition;
}

/// Re-exported by `consumer`.
pub(crate) mod consumer {
    #[deprecated = "renamed to `ConsumeErrorKind`"]
    pub use crate::consumer::ConsumeErrorKind as Trouble;
}

#[deprecated = "renamed to `BrokerRotation`"]
#[doc(hidden)]
pub type Round = crate::BrokerRotation;
#[deprecated = "renamed to `attempt_deadline`"]
#[doc(hidden)]
pub fn share(
    now: model::time::Instant,
    deadline: model::time::Instant,
    addresses: usize,
) -> model::time::Instant {
    crate::attempt_deadline(now, deadline, addresses)
}

#[doc(hidden)]
impl ClusterStatus {
    #[deprecated = "renamed to `is_healthy`"]
    pub fn is_well(&self) -> bool {
        self.is_healthy()
    }

    #[deprecated = "renamed to `is_under_min_isr`"]
    pub fn is_short(&self, topic: &str, at: &PartitionDescription) -> bool {
        self.is_under_min_isr(topic, at)
    }
}

#[doc(hidden)]
impl Metadata {
    #[deprecated = "renamed to `request`"]
    pub fn question(&self, create: bool) -> MetadataRequest {
        self.request(create)
    }

    #[deprecated = "renamed to `request_sent`"]
    pub fn asked(&mut self, now: Instant) {
        self.request_sent(now)
    }

    #[deprecated = "renamed to `update`"]
    pub fn learn(&mut self, response: &MetadataResponse, now: Instant, random: u64) {
        self.update(response, now, random)
    }
}

#[doc(hidden)]
impl<R: Runtime> Consumer<R> {
    #[deprecated = "renamed to `last_connection_error`"]
    pub fn trouble(&self) -> Option<String> {
        self.last_connection_error()
    }

    #[deprecated = "renamed to `resolved_start`"]
    pub fn found(&self, topic: &str, partition: i32) -> Option<Progress> {
        self.resolved_start(topic, partition)
    }
}

#[doc(hidden)]
impl<R: Runtime, Q: Request> Pending<R, Q> {
    #[deprecated = "renamed to `response`"]
    pub async fn answer(self, deadline: Instant) -> Result<Q::Response, CallError> {
        self.response(deadline).await
    }
}

#[doc(hidden)]
impl<R: Runtime, T: Send + 'static> Cluster<R, T> {
    #[deprecated = "renamed to `last_connection_error`"]
    pub fn trouble(&self) -> Option<String> {
        self.last_connection_error()
    }

    #[deprecated = "renamed to `refresh_metadata`"]
    pub fn turn(&mut self) {
        self.refresh_metadata()
    }

    #[deprecated = "renamed to `send`"]
    pub fn ask<Q: Request>(
        &mut self,
        peer: Peer,
        newest: i16,
        request: &Q,
        into_event: impl FnOnce(Result<Q::Response, CallError>) -> T + Send + 'static,
    ) -> Result<(), CallError> {
        self.send(peer, newest, request, into_event)
    }

    #[deprecated = "renamed to `send_with_timeout`"]
    pub fn ask_within<Q: Request>(
        &mut self,
        timeout: Duration,
        peer: Peer,
        newest: i16,
        request: &Q,
        into_event: impl FnOnce(Result<Q::Response, CallError>) -> T + Send + 'static,
    ) -> Result<(), CallError> {
        self.send_with_timeout(timeout, peer, newest, request, into_event)
    }

    #[deprecated = "renamed to `send_without_response`"]
    pub fn tell<Q: Request>(&mut self, peer: Peer, newest: i16, request: &Q) -> Result<(), CallError> {
        self.send_without_response(peer, newest, request)
    }

    #[deprecated = "renamed to `disconnect`"]
    pub fn hang_up(&mut self, node: i32) {
        self.disconnect(node)
    }
}

#[doc(hidden)]
impl PartitionDescription {
    #[deprecated = "renamed to `is_offline_or_under_replicated`"]
    pub fn lacks_something(&self) -> bool {
        self.is_offline_or_under_replicated()
    }
}

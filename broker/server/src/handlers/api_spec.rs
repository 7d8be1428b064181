//! The description of one API: the columns of `api_table`.

use super::authorization::reject;
use super::common::{ListenerType, Outcome, RequestContext, RequestError, ResponseResult};
use super::connection_state::ConnectionState;
use super::rejections::Rejectable;
use crate::context::Context;
use crate::support::request_memory::RequestKind;
use bytes::Bytes;
use kraft::Handle;
use model::security::AclOperation;
use protocol::{ApiKey, ErrorCode};
use std::pin::Pin;
use std::sync::Arc;

/// A running handler. It is boxed, so that an idle connection's task does not reserve memory for the largest
/// one.
pub type HandlerFuture<'a> = Pin<Box<dyn Future<Output = Result<Outcome, RequestError>> + Send + 'a>>;

/// Decodes a request body and applies it.
pub type Handler = for<'a> fn(&'a Arc<Context>, RequestContext, Bytes) -> HandlerFuture<'a>;

/// A [`Handler`] that also uses the state of the connection.
pub type StatefulHandler =
    for<'a> fn(&'a Arc<Context>, &'a mut ConnectionState, RequestContext, Bytes) -> HandlerFuture<'a>;

/// A [`Handler`] that changes the cluster metadata, and needs only the controller.
pub type WriteHandler = for<'a> fn(&'a Handle, RequestContext, Bytes) -> HandlerFuture<'a>;

/// Everything that the dispatcher knows about an API. The versions are in `protocol::supported`.
pub struct ApiSpec {
    pub key: ApiKey,
    /// What a client needs on a broker listener. The active controller checks a forwarded request instead.
    pub acl: Acl,
    /// What a client needs on a controller listener, or for a forwarded request.
    pub controller_acl: Acl,
    pub broker: BrokerRoute,
    pub controller: ControllerRoute,
    /// Whether the controller accepts the request inside an Envelope.
    pub forwardable: bool,
    pub pending_memory: PendingMemory,
}

/// How a broker listener serves an API.
#[derive(Clone, Copy)]
pub enum BrokerRoute {
    /// The listener does not advertise the API.
    None,
    /// The dispatcher responds, before it checks the version.
    Dispatcher,
    /// This node's handler responds.
    Local(Handler),
    /// This node's handler responds, and uses the state of the connection.
    Stateful(StatefulHandler),
    /// The broker forwards the request to the active controller.
    Forwarded,
}

/// How a controller listener serves an API.
#[derive(Clone, Copy)]
pub enum ControllerRoute {
    /// The listener does not advertise the API.
    None,
    /// The dispatcher responds, before it checks the version.
    Dispatcher,
    /// This node's handler responds.
    Local(Handler),
    /// As `Local`, for a request that the quorum or a broker's session depends on. It has its own memory
    /// pool.
    Quorum(Handler),
    /// An admin client's change to the metadata. A broker never sends it twice, because a late copy could
    /// undo a later change.
    Write(WriteHandler),
}

/// The memory that a request holds while its response waits in the connection's queue.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum PendingMemory {
    /// None: the records are in a log by then.
    None,
    /// The request frame.
    Request,
    /// The request frame, and a response of any size that a coordinator has already built.
    RequestAndResponse,
}

/// What a client needs for an API. `authorization` enforces it.
#[derive(Clone, Copy)]
pub enum Acl {
    /// Any client may send the request.
    None,
    /// An operation on the cluster. The dispatcher checks it.
    Cluster {
        operation: AclOperation,
        /// Another operation that suffices.
        alternative: Option<AclOperation>,
        /// Builds the response to a denied request, from its body.
        reject: fn(&RequestContext, Bytes, ErrorCode) -> ResponseResult,
    },
    /// Operations that depend on the request, as this text describes them. The handler checks them.
    Resources(&'static str),
}

/// Requests of type `Q` need `operation` on the cluster.
pub const fn cluster<Q: Rejectable>(operation: AclOperation) -> Acl {
    Acl::Cluster { operation, alternative: None, reject: reject::<Q> }
}

/// Requests of type `Q` need one of two operations on the cluster.
pub const fn cluster_either<Q: Rejectable>(operation: AclOperation, alternative: AclOperation) -> Acl {
    Acl::Cluster { operation, alternative: Some(alternative), reject: reject::<Q> }
}

/// Starts a row for an API that no listener serves yet. The ACL has no default.
pub const fn api(key: ApiKey, acl: Acl) -> ApiSpec {
    ApiSpec {
        key,
        acl,
        controller_acl: acl,
        broker: BrokerRoute::None,
        controller: ControllerRoute::None,
        forwardable: false,
        pending_memory: PendingMemory::Request,
    }
}

impl ApiSpec {
    /// Serves the API on broker listeners.
    pub const fn on_broker(self, broker: BrokerRoute) -> ApiSpec {
        ApiSpec { broker, ..self }
    }

    /// Serves the API on controller listeners.
    pub const fn on_controller(self, controller: ControllerRoute) -> ApiSpec {
        ApiSpec { controller, ..self }
    }

    /// Requires another ACL on controller listeners than on broker listeners.
    pub const fn controller_acl(self, controller_acl: Acl) -> ApiSpec {
        ApiSpec { controller_acl, ..self }
    }

    /// Serves the API on controller listeners, and makes brokers forward it.
    pub const fn forwarded(self, controller: ControllerRoute) -> ApiSpec {
        ApiSpec { broker: BrokerRoute::Forwarded, controller, forwardable: true, ..self }
    }

    /// Accepts the API in an Envelope, because Kafka's brokers forward it although Tidemark's do not.
    pub const fn forwarded_by_kafka(self) -> ApiSpec {
        ApiSpec { forwardable: true, ..self }
    }

    /// Sets the memory that a pending request holds.
    pub const fn holding(self, pending_memory: PendingMemory) -> ApiSpec {
        ApiSpec { pending_memory, ..self }
    }

    /// Whether the API is an admin client's change to the metadata.
    pub fn is_metadata_write(&self) -> bool {
        matches!(self.controller, ControllerRoute::Write(_))
    }

    /// The pool from which a request takes its memory until it is applied.
    pub fn memory_pool(&self, listener_type: ListenerType) -> RequestKind {
        match (listener_type, self.broker, self.controller) {
            // Voters probe their leader with ApiVersions.
            (_, _, ControllerRoute::Dispatcher)
            | (ListenerType::Controller, _, ControllerRoute::Quorum(_)) => RequestKind::Quorum,
            (ListenerType::Controller, ..) | (ListenerType::Broker, BrokerRoute::Forwarded, _) => {
                RequestKind::MetadataChange
            }
            (ListenerType::Broker, ..) => RequestKind::Data,
        }
    }
}

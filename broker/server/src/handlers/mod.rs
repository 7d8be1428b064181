//! Request handlers, one file per API, and the dispatcher that calls them.
//!
//! `api_table` has one row per API. The dispatcher looks up the row, charges the request quota, and then
//! either enforces the row's ACL and calls the handler, or forwards the request to the active controller.
//!
//! A handler has two halves. The first applies the request, and completes before the connection's next
//! request starts. It returns an [`Outcome`], which may still wait for an fsync or for records. Those waits
//! overlap.

mod admin;
mod api_spec;
mod api_table;
mod authorization;
pub(crate) mod bind_session;
mod common;
mod connection_state;
mod controller;
mod data;
mod envelope;
mod forward;
mod group;
mod handover;
mod inspect;
mod keystore_changes;
mod parsed_request;
mod protected_topics;
pub(crate) mod registry;
mod rejections;
mod request_quota;
mod security;
mod share;
mod streams;
mod transaction;

pub use common::{EncodedResponse, ListenerType, Outcome, RequestError, measured};
pub use connection_state::{ConnectionState, returns_records};
pub(crate) use data::write_txn_markers::write_markers;
pub(crate) use group::find_coordinator::create_internal_topic;
pub use parsed_request::parse;

use crate::context::Context;
use crate::quotas::QuotaType;
use admin::{api_versions, broker_loggers};
use api_spec::{ApiSpec, BrokerRoute, ControllerRoute, HandlerFuture};
use authorization::enforce;
use common::client_quota::ClientQuota;
use common::decode;
use model::Instant;
use model::security::AclOperation;
pub(crate) use parsed_request::ParsedRequest;
use parsed_request::{Origin, Request, heartbeat_of};
use protocol::ApiKey;
use security::alter_user_scram_credentials::protect_node_users;
use std::future::ready;
use std::sync::Arc;

/// Applies a request. An error closes the connection.
pub fn apply<'a>(
    context: &'a Arc<Context>,
    connection: &'a mut ConnectionState,
    parsed: ParsedRequest,
    arrived: Instant,
) -> HandlerFuture<'a> {
    dispatch(context, connection, parsed, arrived).unwrap_or_else(|error| Box::pin(ready(Err(error))))
}

fn dispatch<'a>(
    context: &'a Arc<Context>,
    connection: &'a mut ConnectionState,
    parsed: ParsedRequest,
    arrived: Instant,
) -> Result<HandlerFuture<'a>, RequestError> {
    if let Some(api) = parsed.unadvertised_api(connection.origin.listener_type) {
        let access = connection.origin.access(context, api.key);
        let request = parsed.into_request(connection.origin.clone(), access, arrived);
        return Ok(serve_on_broker(context, connection, api, request));
    }
    let (key, version, listener_type) = (parsed.api, parsed.version, connection.origin.listener_type);
    if key == ApiKey::Envelope as i16 && listener_type == ListenerType::Broker {
        let access = connection.origin.access(context, ApiKey::Envelope);
        let request = parsed.into_request(connection.origin.clone(), access, arrived);
        return Ok(Box::pin(ready(registry::peer::apply(context, request))));
    }
    let Some(versions) = listener_type.supported_apis().iter().find(|versions| versions.key as i16 == key)
    else {
        return Err(ApiKey::from_key(key).map_or(RequestError::UnknownApi(key), RequestError::UnsupportedApi));
    };
    let api = api_table::find(key).expect("every advertised API has a row");
    let Origin { principal, peer, .. } = &connection.origin;
    let access = match listener_type {
        ListenerType::Broker => context.authorizer.access(principal, *peer, api.key),
        ListenerType::Controller => context.authorizer.controller_access(principal, *peer, api.key),
    };
    if listener_type == ListenerType::Controller {
        connection.is_controller_client = access.allows_cluster(AclOperation::ClusterAction);
        if connection.is_controller_client {
            connection.heartbeat_sender =
                heartbeat_of(listener_type, &parsed).or(connection.heartbeat_sender);
        }
    }
    let mut request = parsed.into_request(connection.origin.clone(), access, arrived);
    request.context.bypasses_broker = listener_type == ListenerType::Controller;
    // A client that sends too new a version of ApiVersions needs the response to find a common version.
    if api.key == ApiKey::ApiVersions {
        let response = api_versions::respond(context, connection, &request.context, request.body);
        return Ok(Box::pin(ready(Ok(Outcome::Ready(response)))));
    }
    if !versions.accepts(version) {
        return Err(RequestError::UnsupportedVersion { api: api.key, version });
    }
    // Each node changes its own log levels, so such a request is not forwarded.
    if api.key == ApiKey::IncrementalAlterConfigs {
        let message = decode(request.body.clone(), version)?;
        if broker_loggers::is_logger_request(&message) {
            return Ok(Box::pin(ready(broker_loggers::alter(context, &request.context, message))));
        }
    }
    if listener_type == ListenerType::Controller {
        return Ok(serve_on_controller(context, api, request));
    }
    let is_exempt = request_quota::is_exempt(api.key, version)
        && request.context.access.allows_cluster(AclOperation::ClusterAction);
    if !connection.is_follower
        && !is_exempt
        && let Some(account) = ClientQuota::of(context, &request.context, QuotaType::Request)
    {
        return Ok(Box::pin(request_quota::serve(context, connection, account, api, request)));
    }
    Ok(serve_on_broker(context, connection, api, request))
}

/// Calls the broker's handler for a request, or forwards it.
fn serve_on_broker<'a>(
    context: &'a Arc<Context>,
    connection: &'a mut ConnectionState,
    api: &'static ApiSpec,
    mut request: Request,
) -> HandlerFuture<'a> {
    if let Some(rejection) = protect_node_users(context, api.key, &request) {
        return Box::pin(ready(Ok(rejection)));
    }
    if !matches!(api.broker, BrokerRoute::Forwarded) {
        request.context.throttle = connection.request_throttle_time();
    }
    match api.broker {
        BrokerRoute::Local(handler) => {
            enforce(api.acl, request, |request| handler(context, request.context, request.body))
        }
        BrokerRoute::Stateful(handler) => enforce(api.acl, request, move |request| {
            handler(context, connection, request.context, request.body)
        }),
        BrokerRoute::Forwarded if keystore_changes::may_apply(api.key, &request.body) => {
            Box::pin(keystore_changes::apply(context, connection, api, request))
        }
        BrokerRoute::Forwarded => Box::pin(forward::apply(context, connection, api, request)),
        BrokerRoute::Dispatcher | BrokerRoute::None => {
            Box::pin(ready(Err(RequestError::UnsupportedApi(api.key))))
        }
    }
}

/// Calls the controller's handler for a request.
fn serve_on_controller<'a>(context: &'a Arc<Context>, api: &ApiSpec, request: Request) -> HandlerFuture<'a> {
    if let Some(rejection) = protect_node_users(context, api.key, &request) {
        return Box::pin(ready(Ok(rejection)));
    }
    match api.controller {
        ControllerRoute::Local(handler) | ControllerRoute::Quorum(handler) => {
            enforce(api.controller_acl, request, |request| handler(context, request.context, request.body))
        }
        ControllerRoute::Write(handler) => {
            // A standby's ACLs may be old. It must not write on their authority if it is elected meanwhile.
            let is_standby = request.context.access.is_enforced()
                && context.metadata.leadership().leader != Some(context.settings.node_id);
            let metadata = match is_standby {
                true => context.metadata.standby(),
                false => context.metadata.observed(request.context.requester(api.key)),
            };
            enforce(api.controller_acl, request, |Request { context: request_ctx, body, .. }| {
                Box::pin(async move { handler(&metadata, request_ctx, body).await })
            })
        }
        ControllerRoute::Dispatcher | ControllerRoute::None => {
            Box::pin(ready(Err(RequestError::UnsupportedApi(api.key))))
        }
    }
}

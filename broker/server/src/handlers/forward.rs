//! Routes client requests to the active controller: served locally if that is this node, and otherwise
//! forwarded in an envelope (KIP-590).
//!
//! While there is no active controller, or the target is no longer active, the request waits and is retried,
//! so a client sees a controller failover only as latency. A request to an unresponsive controller waits
//! until another one is elected. A change that was sent and got no response is not sent again, because the
//! first copy could still be executed after the client's next request. It fails with the retriable
//! NOT_CONTROLLER. A change is visible on this broker when the response is sent, unless the broker lags for
//! long.
//!
//! On NOT_CONTROLLER, Kafka 4's Admin client retries changes of topics, partitions, replicas and configs, and
//! returns the error for quotas, elections and UnregisterBroker. Only a closed connection would make it retry
//! all of them, and a late first copy could then undo a change made in between. Kafka's brokers accept that
//! risk, and resend a change themselves for up to a minute.
//!
//! If a client exceeds its mutation quota, the controller returns a throttle time (KIP-599), and this broker
//! mutes the connection for that long.

use super::api_spec::{ApiSpec, ControllerRoute};
use super::common::response::LENGTH_LEN;
use super::common::{EncodedResponse, ListenerType, Outcome, RequestContext, RequestError, throttle_time};
use super::connection_state::ConnectionState;
use super::parsed_request::{Origin, Request, parse};
use super::protected_topics::Harm;
use super::{api_table, serve_on_controller};
use crate::cluster::forwarding::{ControllerRequest, ForwardResult, envelope};
use crate::context::Context;
use crate::security::Access;
use crate::support::principal::Principal;
use bytes::Bytes;
use kraft::capabilities::Capability;
use model::time::Duration;
use model::{Instant, Offset};
use protocol::messages::create_topics::{CreateTopicsRequest, CreateTopicsResponse};
use protocol::{Frame, Message};
use std::net::Ipv4Addr;
use std::sync::Arc;

/// How long a request waits for an active controller. After that, this node responds itself.
const CONTROLLER_TIMEOUT: Duration = Duration::from_secs(30);
/// How long the response to a change waits for this broker to apply the change.
const APPLY_TIMEOUT: Duration = Duration::from_secs(1);
/// The backoff between attempts.
const RETRY_BACKOFF: Duration = Duration::from_millis(20);

pub(super) async fn apply(
    context: &Arc<Context>,
    connection: &mut ConnectionState,
    api: &ApiSpec,
    request: Request,
) -> Result<Outcome, RequestError> {
    let (version, deadline) = (request.context.version, request.context.arrived + CONTROLLER_TIMEOUT);
    let mut outcome = route(context, api, request, None, deadline).await?;
    if let Outcome::Ready(Ok(response)) = &mut outcome
        && api.is_metadata_write()
    {
        let throttle = throttle_time::raise_throttle_time(
            &mut response.parts,
            api.key,
            version,
            connection.request_throttle_time(),
        );
        connection.mute(context.now(), throttle);
    }
    Ok(outcome)
}

/// Creates topics on behalf of a client or of this broker. If that succeeds before the deadline, they are in
/// the image on return. The broker needs Create for its own request, unless it is the active controller.
pub(super) async fn create_topics(
    context: &Arc<Context>,
    client: Option<&RequestContext>,
    request: &CreateTopicsRequest,
    deadline: Instant,
) -> Result<CreateTopicsResponse, RequestError> {
    let version = CreateTopicsRequest::SCHEMA.versions.max;
    let client_id = client.and_then(|client| client.client_id.as_deref());
    let frame = Frame::request(0, client_id, version, request)?;
    let parsed = parse(Bytes::from(frame.concat()).slice(LENGTH_LEN..))?;
    let origin = Origin {
        principal: client.map_or(Principal::Anonymous, |client| client.principal.clone()),
        peer: client.map_or(Ipv4Addr::UNSPECIFIED.into(), |client| client.peer),
        listener_type: ListenerType::Broker,
        listener: 0,
    };
    let api = api_table::find(parsed.api).expect("the broker forwards only APIs that have a row");
    let access = client.map_or(Access::UNRESTRICTED, |_| origin.access(context, api.key));
    let own = client.is_none().then_some(request);
    let request = parsed.into_request(origin, access, context.now());
    let response = match route(context, api, request, own, deadline).await? {
        Outcome::Ready(response) => response?,
        Outcome::Delayed(response) => response.await?,
        Outcome::NoResponse(_) => unreachable!("only Produce may have no response"),
    };
    let frame = Bytes::from(response.parts.concat()).slice(LENGTH_LEN..);
    let decoded = Frame::decode_response::<CreateTopicsRequest>(frame, version);
    decoded.map(|(_, response)| response).map_err(|error| RequestError::Body { api: api.key, error })
}

/// `own` is the decoded request, if the broker makes it on its own behalf.
async fn route(
    context: &Arc<Context>,
    api: &ApiSpec,
    request: Request,
    own: Option<&CreateTopicsRequest>,
    deadline: Instant,
) -> Result<Outcome, RequestError> {
    loop {
        // Do not send to a controller that has been silent: it might execute the change after the client has
        // stopped waiting.
        let leader = context.metadata.write_target();
        let has_time = context.now() < deadline;
        match leader {
            Some(leader) if leader != context.settings.node_id && has_time => {
                let harm = Harm::of(context, api.key, &request)?;
                let wrapped = wrap(&request, own, harm.is_some());
                let forwarded = context.forwarder.forward(leader, wrapped, api.is_metadata_write(), deadline);
                match forwarded.await {
                    ForwardResult::Response { response, committed } => {
                        if let Some(end) = committed {
                            wait_until_applied(context, end).await;
                        }
                        return Ok(Outcome::Ready(Ok(framed(response))));
                    }
                    ForwardResult::Rejected(code) => {
                        return Err(RequestError::EnvelopeRejected { api: api.key, code });
                    }
                    ForwardResult::NoResponse => {
                        if let ControllerRoute::Write(handler) = api.controller {
                            // The handler builds the NOT_CONTROLLER response, because this handle rejects
                            // every write. A denial here would be wrong if the controller did execute it.
                            let request_ctx =
                                RequestContext { access: Access::UNRESTRICTED, ..request.context };
                            return handler(&context.metadata.rejecting(), request_ctx, request.body).await;
                        }
                    }
                    ForwardResult::Incapable => {
                        return Ok(harm
                            .expect("no other request needs a capability")
                            .reject(&request.context));
                    }
                    ForwardResult::NotController => {}
                }
            }
            None if has_time => {}
            _ => {
                let outcome = serve_on_controller(context, api, request.clone()).await?;
                let not_controller =
                    matches!(&outcome, Outcome::Ready(Ok(EncodedResponse { not_controller: true, .. })));
                if !not_controller || !has_time {
                    return Ok(outcome);
                }
            }
        }
        let again = context.now() + RETRY_BACKOFF;
        tokio::select! { biased;
            () = context.closing() => return Err(RequestError::ShuttingDown),
            () = context.sleep_until(again) => {}
        }
    }
}

fn wrap(request: &Request, own: Option<&CreateTopicsRequest>, is_harmful: bool) -> ControllerRequest {
    let wrapped = || envelope(request.frame.clone(), &request.context.principal, request.context.peer);
    match own {
        Some(own) => ControllerRequest::CreateTopics(own.clone()),
        None if is_harmful => ControllerRequest::EnvelopeFor(Capability::ProtectedTopics, wrapped()),
        None => ControllerRequest::Envelope(wrapped()),
    }
}

/// Waits until this broker has applied the metadata below `end`. The wait is short, because the broker may be
/// partitioned from the quorum.
async fn wait_until_applied(context: &Context, end: Offset) {
    tokio::select! { biased;
        _ = context.metadata.applied(end) => {}
        () = context.closing() => {}
        () = context.sleep_until(context.now() + APPLY_TIMEOUT) => {}
    }
}

/// Adds the length prefix to a forwarded response.
fn framed(response: Bytes) -> EncodedResponse {
    let length = i32::try_from(response.len()).expect("the response arrived in a frame");
    let parts = vec![Bytes::from([&length.to_be_bytes()[..], &response[..]].concat())];
    EncodedResponse {
        parts,
        files: Vec::new(),
        events: Vec::new(),
        errors: Vec::new(),
        not_controller: false,
        lease: None,
        charge: None,
    }
}

//! Takes a query to the leader of `_schemas`, and retries it until a leader responds.
//!
//! While the topic does not exist, an empty registry responds. Only a write that would generate records there
//! creates the topic, so neither a read nor a denied or invalid write does.

use super::leader;
use super::leadership::confirm;
use crate::context::Context;
use crate::handlers::group::find_coordinator;
use crate::registry::{
    Caller, Failure, Generation, Lane, PeerFailure, PeerRequest, PeerResponse, Query, Rights, Served,
    TopicView, check_topic,
};
use ::registry::{Error, Registry};
use model::time::Duration;
use model::{BrokerId, Instant, SCHEMAS_TOPIC};
use std::sync::Arc;

/// The backoff after the first failed attempt. It doubles each time.
const BACKOFF_MIN: Duration = Duration::from_millis(2);
/// The maximum backoff.
const BACKOFF_MAX: Duration = Duration::from_millis(100);
/// The backoff after a failure to create the topic.
const CREATE_BACKOFF: Duration = Duration::from_secs(1);
/// How often a forwarded query checks whether the leader has changed.
const LEADER_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Returns the leader's result. Without a `caller`, the broker makes the query on its own behalf.
pub(super) async fn query(
    context: &Arc<Context>,
    caller: Option<&Caller>,
    query: Query,
    deadline: Instant,
) -> Result<Served, Error> {
    check_enabled(context)?;
    let (started, mut cause) = (context.now(), None);
    let result = tokio::select! { biased;
        // Boxed, because most callers are served from the cache.
        result = Box::pin(retry(context, caller, &query, deadline, &mut cause)) => Some(result),
        () = context.sleep_until(deadline) => None,
        () = context.closing() => Some(Err(Error::Timeout("The broker is shutting down.".to_owned()))),
    };
    let result = result.unwrap_or_else(|| {
        let cause = cause.unwrap_or_else(|| "the request is still in progress".to_owned());
        Err(Error::Timeout(format!("The schema registry did not respond in time: {cause}.")))
    });
    let (registry, now) = (&context.registry, context.now());
    match &result {
        Ok(served) => registry.cache.with(|cache| cache.observe(served.generation, started, now)),
        Err(_) => registry.stats.failed.add(1),
    }
    result
}

pub(super) fn check_enabled(context: &Context) -> Result<(), Error> {
    if context.registry.is_enabled {
        return Ok(());
    }
    let node = context.settings.node_id;
    Err(Error::NotPermitted(format!(
        "The schema registry is turned off on broker {node}: tidemark.schema.registry.enable is false."
    )))
}

/// Keeps the reason for the last failed attempt in `cause`.
async fn retry(
    context: &Arc<Context>,
    caller: Option<&Caller>,
    query: &Query,
    deadline: Instant,
    cause: &mut Option<String>,
) -> Result<Served, Error> {
    let mut backoff = BACKOFF_MIN;
    loop {
        *cause = Some(match attempt(context, caller, query, deadline).await {
            Ok(served) => return Ok(served),
            Err(Failure::Final(error)) => return Err(error),
            Err(Failure::Unknown(why)) if !query.is_idempotent() => {
                return Err(Error::Timeout(format!("The write may or may not have taken effect: {why}.")));
            }
            Err(Failure::NotApplied(why) | Failure::Unknown(why)) => why,
        });
        context.sleep_until(context.now() + backoff).await;
        backoff = (backoff * 2).min(BACKOFF_MAX);
    }
}

async fn attempt(
    context: &Arc<Context>,
    caller: Option<&Caller>,
    query: &Query,
    deadline: Instant,
) -> Result<Served, Failure> {
    if !context.is_open() {
        return Err(Failure::NotApplied("this node has not joined the cluster as a broker".to_owned()));
    }
    let view = TopicView::of(&context.image());
    match view.leadership.map(|leadership| leadership.leader()) {
        None => without_topic(context, caller, query, view).await,
        Some(None) => {
            check_topic(&context.image(), &context.request_settings()).map_err(Failure::Final)?;
            Err(Failure::NotApplied(format!("{SCHEMAS_TOPIC} has no leader")))
        }
        Some(Some(leader)) if leader == context.settings.node_id => {
            leader::serve(context, caller, query.clone()).await
        }
        Some(Some(leader)) => tokio::select! { biased;
            result = forward(context, leader, caller, query, deadline) => result,
            () = leader_changed(context, view) => Err(Failure::Unknown(format!("{SCHEMAS_TOPIC} has a new leader"))),
        },
    }
}

async fn without_topic(
    context: &Arc<Context>,
    caller: Option<&Caller>,
    query: &Query,
    view: TopicView,
) -> Result<Served, Failure> {
    let rights = Rights::of(&context.authorizer, caller);
    let empty = (Registry::default(), Generation::default());
    let (served, has_records) = leader::evaluate(context, empty, rights, query.clone()).await;
    if !has_records {
        confirm(context, view).await?;
        return Ok(served);
    }
    let again = context.now() + CREATE_BACKOFF;
    find_coordinator::create(context, SCHEMAS_TOPIC).await;
    tokio::select! { biased;
        () = leader_changed(context, view) => {}
        () = context.sleep_until(again) => {}
    }
    Err(Failure::NotApplied(format!(
        "{SCHEMAS_TOPIC} is not created yet; that needs an active controller, as many brokers as \
         offsets.topic.replication.factor, and the broker's right to create it"
    )))
}

async fn forward(
    context: &Context,
    leader: BrokerId,
    caller: Option<&Caller>,
    query: &Query,
    deadline: Instant,
) -> Result<Served, Failure> {
    context.registry.stats.forwarded.add(1);
    let lane = if query.is_point_read() { Lane::PointRead } else { Lane::Other };
    match context.registry.call(leader, lane, caller, &PeerRequest::Query(query.clone()), deadline).await {
        Ok(PeerResponse::Query(result)) => result,
        Err(PeerFailure::NotConnected) => Err(Failure::NotApplied(format!(
            "broker {leader}, the leader of {SCHEMAS_TOPIC}, is unreachable"
        ))),
        Ok(PeerResponse::View(_)) | Err(PeerFailure::NoResponse) => {
            Err(Failure::Unknown(format!("broker {leader}, the leader of {SCHEMAS_TOPIC}, did not respond")))
        }
        Err(PeerFailure::Denied) => Err(Failure::Final(Error::Forwarding(format!(
            "Broker {leader}, the leader of {SCHEMAS_TOPIC}, rejected the forwarded request. Brokers need ClusterAction \
             on the cluster."
        )))),
    }
}

async fn leader_changed(context: &Context, view: TopicView) {
    while TopicView::of(&context.image()).leadership == view.leadership {
        context.sleep_until(context.now() + LEADER_CHECK_INTERVAL).await;
    }
}

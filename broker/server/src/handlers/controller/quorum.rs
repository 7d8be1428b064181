//! The Raft APIs of the metadata quorum: Vote, BeginQuorumEpoch, EndQuorumEpoch, Fetch of the metadata log,
//! and FetchSnapshot (keys 52, 53, 54, 1, 59).
//!
//! * Each request goes to this node's Raft core. The state that a response depends on is durable before the
//!   response is sent.
//! * A fetch may wait for new records, which delays the connection's later responses. Votes use a separate
//!   connection.
//! * The quorum's `wire` module describes the differences between versions.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, encode};
use controller::NodeEndpoint;
use kraft::wire::BYTES_MAX;
use kraft::{LeaderAddress, RaftReply, wire};
use model::config::Endpoint;
use protocol::messages::begin_quorum_epoch::BeginQuorumEpochRequest;
use protocol::messages::end_quorum_epoch::EndQuorumEpochRequest;
use protocol::messages::fetch::FetchRequest;
use protocol::messages::fetch_snapshot::FetchSnapshotRequest;
use protocol::messages::vote::VoteRequest;
use raft::{Request, Response, ResponseBody};
use records::RecordBytes;
use std::sync::Arc;

pub(crate) async fn vote(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: VoteRequest,
) -> Result<Outcome, RequestError> {
    let response = match wire::vote::read(&context.replicas.local, request) {
        Ok(vote) => {
            let reply = call_quorum(context, Request::Vote(vote)).await?;
            wire::vote::response(
                request_ctx.version,
                &reply.response,
                leader(context, &request_ctx, &reply.response).as_ref(),
            )
        }
        Err(code) => wire::vote::error_response(code),
    };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

pub(crate) async fn begin_epoch(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: BeginQuorumEpochRequest,
) -> Result<Outcome, RequestError> {
    let controllers = context.replicas.controllers.load();
    let at = request.leader_endpoints.iter().find(|at| controllers.is_listener(&at.name));
    let endpoint = at.map(|at| Endpoint { host: at.host.clone(), port: at.port });
    let response = match wire::begin_epoch::read(&context.replicas.local, request) {
        Ok(request) => {
            report_leader(context, &request, endpoint).await;
            let reply = call_quorum(context, request).await?;
            wire::begin_epoch::response(
                request_ctx.version,
                &reply.response,
                leader(context, &request_ctx, &reply.response).as_ref(),
            )
        }
        Err(code) => wire::begin_epoch::error_response(code),
    };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

pub(crate) async fn end_epoch(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: EndQuorumEpochRequest,
) -> Result<Outcome, RequestError> {
    let controllers = context.replicas.controllers.load();
    let at = request.leader_endpoints.iter().find(|at| controllers.is_listener(&at.name));
    let endpoint = at.map(|at| Endpoint { host: at.host.clone(), port: at.port });
    let response = match wire::end_epoch::read(&context.replicas.local, request) {
        Ok(request) => {
            report_leader(context, &request, endpoint).await;
            let reply = call_quorum(context, request).await?;
            wire::end_epoch::response(
                request_ctx.version,
                &reply.response,
                leader(context, &request_ctx, &reply.response).as_ref(),
            )
        }
        Err(code) => wire::end_epoch::error_response(code),
    };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

pub(crate) async fn fetch(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: FetchRequest,
) -> Result<Outcome, RequestError> {
    let read = wire::fetch::read(&context.replicas.local, request_ctx.version, request);
    let wire::fetch::ParsedFetch { fetch, bytes_max } = match read {
        Ok(read) => read,
        Err(code) => {
            return Ok(Outcome::Ready(encode(&request_ctx, &wire::fetch::error_response(code), Vec::new())));
        }
    };
    let context = context.clone();
    // Start only when the connection is ready to send the response, so that the records are not held in a
    // queue.
    Ok(Outcome::Delayed(Box::pin(async move {
        let reply = context.metadata.submit_raft_request(Request::Fetch(fetch), bytes_max).await;
        let Some(RaftReply { response, bytes, log_start }) = reply.await else {
            return Err(RequestError::QuorumStopped);
        };
        let mut records = RecordBytes::new();
        records.push(bytes);
        let read = wire::fetch::LogData { records, log_start };
        let leader = leader(&context, &request_ctx, &response);
        encode(
            &request_ctx,
            &wire::fetch::response(request_ctx.version, &response, read, leader.as_ref()),
            Vec::new(),
        )
    })))
}

pub(crate) async fn fetch_snapshot(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: FetchSnapshotRequest,
) -> Result<Outcome, RequestError> {
    let read = wire::fetch_snapshot::read(&context.replicas.local, request);
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        let response = match read {
            Ok(wire::fetch_snapshot::ParsedFetchSnapshot { fetch, bytes_max }) => {
                let bytes_max = bytes_max.min(BYTES_MAX);
                let reply =
                    context.metadata.submit_raft_request(Request::FetchSnapshot(fetch), bytes_max).await;
                let RaftReply { mut response, bytes, .. } = reply.await.ok_or(RequestError::QuorumStopped)?;
                if let Ok(ResponseBody::SnapshotPiece(piece)) = &mut response.body {
                    piece.bytes = bytes;
                }
                wire::fetch_snapshot::response(
                    request_ctx.version,
                    &response,
                    leader(&context, &request_ctx, &response).as_ref(),
                )
            }
            Err(code) => wire::fetch_snapshot::error_response(code),
        };
        encode(&request_ctx, &response, Vec::new())
    })))
}

async fn call_quorum(context: &Context, request: Request) -> Result<RaftReply, RequestError> {
    context.metadata.submit_raft_request(request, 0).await.await.ok_or(RequestError::QuorumStopped)
}

/// The endpoint of the leader that a response names, on the listener of the request.
fn leader(context: &Context, request_ctx: &RequestContext, response: &Response) -> Option<NodeEndpoint> {
    context.replicas.endpoint_on(response.leader?, request_ctx.listener_name(context))
}

/// Passes on the address that a leader gives in its request, because the local voter set may lack it.
async fn report_leader(context: &Context, request: &Request, endpoint: Option<Endpoint>) {
    if let Request::BeginEpoch { epoch, leader } | Request::EndEpoch { epoch, leader, .. } = request
        && let Some(endpoint) = endpoint
    {
        context.metadata.report_leader(LeaderAddress { epoch: *epoch, id: *leader, endpoint }).await;
    }
}

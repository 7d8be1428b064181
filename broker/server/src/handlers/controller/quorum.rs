//! The Raft APIs of the metadata quorum: Vote, BeginQuorumEpoch, EndQuorumEpoch, Fetch of the metadata log,
//! and FetchSnapshot (keys 52, 53, 54, 1, 59).
//!
//! * Each request goes to this node's Raft core. The state that a response depends on is durable before the
//!   response is sent.
//! * A fetch may wait for new records, which delays the connection's later responses. Votes use a separate
//!   connection.
//! * The quorum's `wire` module describes the differences between versions.

use crate::context::Context;
use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use crate::handlers::common::{Outcome, encode};
use crate::kraft::wire;
use crate::kraft::wire::BYTES_MAX;
use crate::kraft::{Replicas, Told};
use controller::NodeEndpoint;
use protocol::messages::begin_quorum_epoch::BeginQuorumEpochRequest;
use protocol::messages::end_quorum_epoch::EndQuorumEpochRequest;
use protocol::messages::fetch::FetchRequest;
use protocol::messages::fetch_snapshot::FetchSnapshotRequest;
use protocol::messages::vote::VoteRequest;
use raft::{Answer, Request, Response};
use records::RecordBytes;
use std::sync::Arc;

pub(crate) async fn vote(
    context: &Arc<Context>,
    asked: RequestContext,
    request: VoteRequest,
) -> Result<Outcome, RequestError> {
    let response = match wire::vote::read(&context.replicas.local, request) {
        Ok(vote) => {
            let told = ask(context, Request::Vote(vote)).await?;
            wire::vote::response(asked.version, &told.response, leader(&context.replicas, &told.response))
        }
        Err(code) => wire::vote::refused(code),
    };
    Ok(Outcome::Ready(encode(&asked, &response, Vec::new())))
}

pub(crate) async fn begin_epoch(
    context: &Arc<Context>,
    asked: RequestContext,
    request: BeginQuorumEpochRequest,
) -> Result<Outcome, RequestError> {
    let response = match wire::begin_epoch::read(&context.replicas.local, request) {
        Ok(request) => {
            let told = ask(context, request).await?;
            wire::begin_epoch::response(
                asked.version,
                &told.response,
                leader(&context.replicas, &told.response),
            )
        }
        Err(code) => wire::begin_epoch::refused(code),
    };
    Ok(Outcome::Ready(encode(&asked, &response, Vec::new())))
}

pub(crate) async fn end_epoch(
    context: &Arc<Context>,
    asked: RequestContext,
    request: EndQuorumEpochRequest,
) -> Result<Outcome, RequestError> {
    let response = match wire::end_epoch::read(&context.replicas.local, request) {
        Ok(request) => {
            let told = ask(context, request).await?;
            wire::end_epoch::response(
                asked.version,
                &told.response,
                leader(&context.replicas, &told.response),
            )
        }
        Err(code) => wire::end_epoch::refused(code),
    };
    Ok(Outcome::Ready(encode(&asked, &response, Vec::new())))
}

pub(crate) async fn fetch(
    context: &Arc<Context>,
    asked: RequestContext,
    request: FetchRequest,
) -> Result<Outcome, RequestError> {
    let read = wire::fetch::read(&context.replicas.local, asked.version, request);
    let wire::fetch::Asked { fetch, bytes_max } = match read {
        Ok(read) => read,
        Err(code) => return Ok(Outcome::Ready(encode(&asked, &wire::fetch::refused(code), Vec::new()))),
    };
    let context = context.clone();
    // Start only when the connection is ready to send the response, so that the records are not held in a
    // queue.
    Ok(Outcome::Later(Box::pin(async move {
        let told = context.metadata.ask(Request::Fetch(fetch), bytes_max).await;
        let Some(Told { response, bytes, log_start }) = told.await else {
            return Err(RequestError::QuorumStopped);
        };
        let mut records = RecordBytes::new();
        records.push(bytes);
        let read = wire::fetch::Read { records, log_start };
        let leader = leader(&context.replicas, &response);
        encode(&asked, &wire::fetch::response(asked.version, &response, read, leader), Vec::new())
    })))
}

pub(crate) async fn fetch_snapshot(
    context: &Arc<Context>,
    asked: RequestContext,
    request: FetchSnapshotRequest,
) -> Result<Outcome, RequestError> {
    let read = wire::fetch_snapshot::read(&context.replicas.local, request);
    let context = context.clone();
    Ok(Outcome::Later(Box::pin(async move {
        let response = match read {
            Ok(wire::fetch_snapshot::Asked { fetch, bytes_max }) => {
                let bytes_max = bytes_max.min(BYTES_MAX);
                let told = context.metadata.ask(Request::FetchSnapshot(fetch), bytes_max).await;
                let Told { mut response, bytes, .. } = told.await.ok_or(RequestError::QuorumStopped)?;
                if let Ok(Answer::SnapshotPiece(piece)) = &mut response.body {
                    piece.bytes = bytes;
                }
                wire::fetch_snapshot::response(asked.version, &response, leader(&context.replicas, &response))
            }
            Err(code) => wire::fetch_snapshot::refused(code),
        };
        encode(&asked, &response, Vec::new())
    })))
}

async fn ask(context: &Context, request: Request) -> Result<Told, RequestError> {
    context.metadata.ask(request, 0).await.await.ok_or(RequestError::QuorumStopped)
}

/// The endpoint of the leader that a response names.
fn leader<'a>(replicas: &'a Replicas, response: &Response) -> Option<&'a NodeEndpoint> {
    replicas.voters.get(&response.leader?)
}

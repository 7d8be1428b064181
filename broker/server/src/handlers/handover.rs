//! Handover: the active controller is about to replace this broker as the leader of some partitions.
//!
//! The request is Tidemark's own, and no listener advertises it. `kraft::handovers` has its format. The
//! sender needs ClusterAction, and must prove that it is a node of the cluster, as for `bind_session`. The
//! response is sent when the followers have the logs, or after a timeout.

use super::common::{Outcome, RequestContext, RequestError, check_entry_count, decode, encode};
use super::registry::peer::check_sender;
use crate::context::Context;
use bytes::Bytes;
use kraft::handovers::HandoverRequest;
use protocol::ErrorCode;
use protocol::messages::envelope::{EnvelopeRequest, EnvelopeResponse};
use replica::DRAIN_MAX;
use shard::messages::produce::PlannedChange;
use std::sync::Arc;

/// Whether the body of an Envelope request is this request.
pub(super) fn is_in(version: i16, body: &Bytes) -> bool {
    version == 0 && decode::<EnvelopeRequest>(body.clone(), 0).is_ok_and(|it| HandoverRequest::is_in(&it))
}

pub(super) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    envelope: EnvelopeRequest,
) -> Result<Outcome, RequestError> {
    let checked = HandoverRequest::decode(&envelope).ok_or(ErrorCode::InvalidRequest).and_then(|request| {
        check_sender(context, &request_ctx, request.incarnation).map(|()| request.partitions)
    });
    let code = match checked {
        Ok(partitions) => {
            check_entry_count(std::iter::once(partitions.len()))?;
            let changes = partitions.into_iter().map(|partition| PlannedChange { partition, proposal: None });
            context.shards.drain(changes.collect(), context.sleep_until(context.now() + DRAIN_MAX)).await;
            ErrorCode::None
        }
        Err(code) => code,
    };
    let response = EnvelopeResponse { response_data: None, error_code: code as i16 };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

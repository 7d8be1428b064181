//! Inspect: another broker asks for this node's part of a console page.
//!
//! The request is Tidemark's own, and no listener advertises it. `inspection::messages` has its format. The
//! sender needs ClusterAction. On a broker listener it must also prove that it is a broker, as for
//! `bind_session`. It has authorized its user, whose ACLs this node applies to the events of the timeline.

use super::common::{ListenerType, Outcome, RequestContext, RequestError, decode, encode};
use super::registry::peer::{caller, check_sender};
use crate::context::Context;
use crate::inspection::{self, Query};
use crate::security::Access;
use bytes::Bytes;
use protocol::messages::envelope::{EnvelopeRequest, EnvelopeResponse};
use protocol::{ApiKey, ErrorCode};
use std::sync::Arc;

/// Whether the body of an Envelope request is this request.
pub(super) fn is_in(version: i16, body: &Bytes) -> bool {
    version == 0
        && decode::<EnvelopeRequest>(body.clone(), 0).is_ok_and(|it| inspection::split_request(&it).is_some())
}

pub(super) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: EnvelopeRequest,
) -> Result<Outcome, RequestError> {
    let (access, query) = match open(context, &request_ctx, &request) {
        Ok(opened) => opened,
        Err(code) => {
            let response = EnvelopeResponse { response_data: None, error_code: code as i16 };
            return Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())));
        }
    };
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        encode(&request_ctx, &inspection::respond(&context, &access, &query).await.envelope(), Vec::new())
    })))
}

/// Checks the sender, and only then parses the user and the query.
fn open(
    context: &Context,
    request_ctx: &RequestContext,
    request: &EnvelopeRequest,
) -> Result<(Access, Query), ErrorCode> {
    let (incarnation, json) = inspection::split_request(request).ok_or(ErrorCode::InvalidRequest)?;
    if request_ctx.listener_type == ListenerType::Broker {
        check_sender(context, request_ctx, incarnation)?;
    }
    let user = caller(request)?.ok_or(ErrorCode::InvalidRequest)?;
    let query = serde_json::from_slice(json).map_err(|_| ErrorCode::InvalidRequest)?;
    Ok((context.authorizer.access(&user.principal, user.address, ApiKey::DescribeCluster), query))
}

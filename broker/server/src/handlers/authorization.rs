//! Enforces the ACL in an API's row, before or around its handler.
//!
//! * An operation on the cluster is checked here, and a denied request never reaches the handler.
//! * A handler checks operations on named resources itself, with [`RequestContext::access`]. If it returns
//!   without having called that, the connection is closed and the response is not sent.
//! * A node that has not loaded the ACLs serves only super users. It is not the active controller, so the
//!   others get the retriable NOT_CONTROLLER, or a closed connection from an API that names resources. Only
//!   controller listeners see this: broker listeners hold requests until the broker has joined the cluster.

use super::api_spec::{Acl, HandlerFuture};
use super::common::{
    Outcome, RequestContext, RequestError, ResponseResult, check_entry_count, decode,
    encode_controller_response,
};
use super::parsed_request::Request;
use super::rejections::Rejectable;
use bytes::Bytes;
use protocol::ErrorCode;
use std::future::ready;

/// Calls `serve` with a request that `acl` does not already rule out.
pub(super) fn enforce<'a>(
    acl: Acl,
    request: Request,
    serve: impl FnOnce(Request) -> HandlerFuture<'a>,
) -> HandlerFuture<'a> {
    let access = &request.context.access;
    if !access.is_enforced() {
        return serve(request);
    }
    match acl {
        Acl::None => serve(request),
        Acl::Cluster { operation, alternative, reject } => {
            // Read first, so that a denial for lack of ACLs never gets the error that clients treat as final.
            let awaits_acls = access.awaits_acls();
            if alternative.is_some_and(|it| access.allows_cluster(it)) || access.authorize_cluster(operation)
            {
                return serve(request);
            }
            let code =
                if awaits_acls { ErrorCode::NotController } else { ErrorCode::ClusterAuthorizationFailed };
            let response = reject(&request.context, request.body, code);
            Box::pin(ready(response.map(|response| Outcome::Ready(Ok(response)))))
        }
        Acl::Resources(_) if access.awaits_acls() => Box::pin(ready(Err(RequestError::AclsNotLoaded))),
        Acl::Resources(required) => {
            let access = access.clone();
            let serving = serve(request);
            Box::pin(async move {
                let outcome = serving.await?;
                if access.was_ignored() { Err(RequestError::AclsIgnored(required)) } else { Ok(outcome) }
            })
        }
    }
}

/// Decodes a request of type `Q`, and encodes the response that fails all of it with `code`.
pub(super) fn reject<Q: Rejectable>(
    request_ctx: &RequestContext,
    body: Bytes,
    code: ErrorCode,
) -> ResponseResult {
    let request = decode::<Q>(body, request_ctx.version)?;
    check_entry_count(std::iter::once(request.result_count()))?;
    let response = request.rejected(request_ctx.version, code);
    encode_controller_response(request_ctx, &response, code == ErrorCode::NotController)
}

//! CreateAcls (key 30): creates ACLs, through the controller. Without an authorizer there, each entry gets
//! SECURITY_DISABLED.

use super::{acl_fields, error_fields};
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, encode_controller_response,
};
use kraft::{Handle, error_codes};
use protocol::messages::create_acls::{AclCreationResult, CreateAclsRequest, CreateAclsResponse};

pub(crate) async fn apply(
    metadata: &Handle,
    request_ctx: RequestContext,
    request: CreateAclsRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.creations.iter().map(|_| 0))?;
    let bindings: Vec<_> = request.creations.into_iter().map(acl_fields::binding).collect();
    let decided = metadata.create_acls(bindings.iter().flatten().cloned().collect()).await;
    let not_controller = error_codes::is_not_controller(&decided);
    let results = acl_fields::results(bindings, decided).map(|outcome| {
        let (error_code, error_message) = error_fields(outcome.and_then(|created| created).err());
        AclCreationResult { error_code, error_message }
    });
    let response = CreateAclsResponse { results: results.collect(), ..CreateAclsResponse::default() };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}

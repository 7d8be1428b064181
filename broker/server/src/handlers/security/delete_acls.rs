//! DeleteAcls (key 31): deletes the ACLs that filters select, through the controller. Without an authorizer
//! there, each filter gets SECURITY_DISABLED.

use super::{acl_fields, error_fields};
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, encode_controller_response,
};
use kraft::{Handle, error_codes};
use model::security::AclBinding;
use protocol::ErrorCode;
use protocol::messages::delete_acls::{
    DeleteAclsFilterResult, DeleteAclsMatchingAcl, DeleteAclsRequest, DeleteAclsResponse,
};

pub(crate) async fn apply(
    metadata: &Handle,
    request_ctx: RequestContext,
    request: DeleteAclsRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.filters.iter().map(|_| 0))?;
    let filters: Vec<_> = request.filters.into_iter().map(acl_fields::filter).collect();
    let decided = metadata.delete_acls(filters.iter().flatten().cloned().collect()).await;
    let not_controller = error_codes::is_not_controller(&decided);
    let results = acl_fields::results(filters, decided).map(|outcome| {
        let (error_code, error_message) = error_fields(outcome.as_ref().err().cloned());
        let matching_acls = outcome.unwrap_or_default().into_iter().map(deleted).collect();
        DeleteAclsFilterResult { error_code, error_message, matching_acls }
    });
    let response = DeleteAclsResponse { filter_results: results.collect(), ..DeleteAclsResponse::default() };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}

fn deleted(acl: AclBinding) -> DeleteAclsMatchingAcl {
    DeleteAclsMatchingAcl {
        error_code: ErrorCode::None as i16,
        error_message: None,
        resource_type: acl.resource_type.id(),
        resource_name: acl.resource_name,
        pattern_type: acl.pattern_type.id(),
        principal: acl.principal,
        host: acl.host,
        operation: acl.operation.id(),
        permission_type: acl.permission.id(),
    }
}

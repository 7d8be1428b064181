//! DescribeAcls (key 29): lists the ACLs that a filter selects, by resource pattern.
//!
//! * A node without an authorizer returns SECURITY_DISABLED.
//! * The ACLs are those that the authorizer enforces. The published image lags while the broker opens logs.
//! * A filter with an unknown id selects nothing.

use super::acl_fields;
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, respond_lazily};
use controller::Acls;
use protocol::ErrorCode;
use protocol::messages::delete_acls::DeleteAclsFilter;
use protocol::messages::describe_acls::{
    AclDescription, DescribeAclsRequest, DescribeAclsResource, DescribeAclsResponse,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(crate) fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: DescribeAclsRequest,
) -> Result<Outcome, RequestError> {
    Ok(respond_lazily(context, request_ctx, move |context| match context.metadata.has_authorizer() {
        true => {
            let image = context.metadata.security_image().loaded().unwrap_or_else(|| context.image());
            DescribeAclsResponse {
                resources: resources(image.visible().acls(), request),
                ..Default::default()
            }
        }
        false => DescribeAclsResponse {
            error_code: ErrorCode::SecurityDisabled as i16,
            error_message: Some("No Authorizer is configured on the broker".to_owned()),
            ..Default::default()
        },
    }))
}

fn resources(acls: &Acls, request: DescribeAclsRequest) -> Vec<DescribeAclsResource> {
    let Ok(filter) = acl_fields::filter(DeleteAclsFilter {
        resource_type_filter: request.resource_type_filter,
        resource_name_filter: request.resource_name_filter,
        pattern_type_filter: request.pattern_type_filter,
        principal_filter: request.principal_filter,
        host_filter: request.host_filter,
        operation: request.operation,
        permission_type: request.permission_type,
    }) else {
        return Vec::new();
    };
    let mut by_pattern: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for (_, acl) in acls.matching(&filter) {
        by_pattern.entry((acl.resource_type, &acl.resource_name, acl.pattern_type)).or_default().insert(acl);
    }
    let resources = by_pattern.into_iter().map(|((resource_type, name, pattern_type), acls)| {
        let acls = acls.into_iter().map(|acl| AclDescription {
            principal: acl.principal.clone(),
            host: acl.host.clone(),
            operation: acl.operation.id(),
            permission_type: acl.permission.id(),
        });
        DescribeAclsResource {
            resource_type: resource_type.id(),
            resource_name: name.clone(),
            pattern_type: pattern_type.id(),
            acls: acls.collect(),
        }
    });
    resources.collect()
}

//! Converts the ids in ACL requests to bindings and filters.
//!
//! Kafka fails the whole request for some invalid ids, and closes the connection for the id 0. Here each
//! invalid id fails only its entry, with INVALID_REQUEST.

use controller::{AclFilter, ApiError, PatternFilter, Reason};
use model::security::{AclBinding, AclOperation, PatternType, Permission, ResourceType};
use protocol::messages::create_acls::AclCreation;
use protocol::messages::delete_acls::DeleteAclsFilter;

/// The id that matches every value in a filter.
const ANY: i8 = 1;
/// The pattern type of a filter that selects the ACLs that apply to a resource.
const MATCH: i8 = 2;

fn invalid(message: String) -> ApiError {
    ApiError { reason: Reason::InvalidRequest, message }
}

/// The ACL that an entry of CreateAcls describes.
pub(super) fn binding(creation: AclCreation) -> Result<AclBinding, ApiError> {
    fn value<T>(field: &str, id: i8, from_id: fn(i8) -> Option<T>) -> Result<T, ApiError> {
        let name = match id {
            ANY => "ANY",
            MATCH => "MATCH",
            _ => "UNKNOWN",
        };
        from_id(id).ok_or_else(|| invalid(format!("Invalid {field} {name}")))
    }
    Ok(AclBinding {
        resource_type: value("resourceType", creation.resource_type, ResourceType::from_id)?,
        resource_name: creation.resource_name,
        pattern_type: value("patternType", creation.resource_pattern_type, PatternType::from_id)?,
        principal: creation.principal,
        host: creation.host,
        operation: value("operation", creation.operation, AclOperation::from_id)?,
        permission: value("permissionType", creation.permission_type, Permission::from_id)?,
    })
}

/// The filter that an entry of DeleteAcls describes. DescribeAcls has the same fields.
pub(super) fn filter(filter: DeleteAclsFilter) -> Result<AclFilter, ApiError> {
    fn value<T>(part: &str, id: i8, from_id: fn(i8) -> Option<T>) -> Result<Option<T>, ApiError> {
        (id != ANY).then(|| from_id(id).ok_or_else(|| invalid(format!("Unknown {part}.")))).transpose()
    }
    let pattern = match filter.pattern_type_filter {
        MATCH => PatternFilter::Match,
        id => value("patternFilter", id, PatternType::from_id)?
            .map_or(PatternFilter::Any, PatternFilter::Exactly),
    };
    Ok(AclFilter {
        resource_type: value("patternFilter", filter.resource_type_filter, ResourceType::from_id)?,
        resource_name: filter.resource_name_filter,
        pattern,
        principal: filter.principal_filter,
        host: filter.host_filter,
        operation: value("entryFilter", filter.operation, AclOperation::from_id)?,
        permission: value("entryFilter", filter.permission_type, Permission::from_id)?,
    })
}

/// Pairs the entries of a request with the controller's results for those that are valid. If the controller
/// has rejected the request, every entry gets that error.
pub(super) fn results<E, T>(
    entries: Vec<Result<E, ApiError>>,
    decided: Result<Vec<T>, ApiError>,
) -> impl Iterator<Item = Result<T, ApiError>> {
    let mut decided = decided.map(Vec::into_iter);
    entries.into_iter().map(move |entry| {
        let decided = decided.as_mut().map_err(|rejection| rejection.clone())?;
        entry.map(|_| decided.next().expect("the controller has a result for each valid entry"))
    })
}

#[cfg(test)]
#[path = "acl_fields_test.rs"]
mod tests;

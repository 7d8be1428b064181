//! Creates, lists and deletes ACLs.

use super::{Admin, AdminError, check};
use futures_util::future::BoxFuture;
use model::security::{AclBinding, AclOperation, PatternType, Permission, ResourceType};
use protocol::ErrorCode;
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::delete_acls::{DeleteAclsFilter, DeleteAclsRequest};
use protocol::messages::describe_acls::{AclDescription, DescribeAclsRequest};

/// The id that matches every value in a filter.
const ANY: i8 = 1;
/// The pattern type that selects all ACLs that apply to a resource name.
const MATCH: i8 = 2;

/// Selects ACLs. A field that is `None` matches everything.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AclFilter {
    /// Selects the literal, prefixed and wildcard ACLs that apply to this resource.
    pub resource: Option<(ResourceType, String)>,
    /// Selects the ACLs that name this principal.
    pub principal: Option<String>,
}

impl Admin {
    /// The ACLs that match a filter, sorted.
    pub fn acls<'a>(
        &'a mut self,
        filter: &'a AclFilter,
    ) -> BoxFuture<'a, Result<Vec<AclBinding>, AdminError>> {
        Box::pin(async move {
            let (resource_type, name) = filter.resource.clone().unzip();
            self.matching_acls(DeleteAclsFilter {
                resource_type_filter: resource_type.map_or(ANY, ResourceType::id),
                pattern_type_filter: if name.is_some() { MATCH } else { ANY },
                resource_name_filter: name,
                principal_filter: filter.principal.clone(),
                host_filter: None,
                operation: ANY,
                permission_type: ANY,
            })
            .await
        })
    }

    /// Like [`Admin::acls`], with all fields of Kafka's filter.
    pub async fn matching_acls(&mut self, filter: DeleteAclsFilter) -> Result<Vec<AclBinding>, AdminError> {
        let request = DescribeAclsRequest {
            resource_type_filter: filter.resource_type_filter,
            resource_name_filter: filter.resource_name_filter,
            pattern_type_filter: filter.pattern_type_filter,
            principal_filter: filter.principal_filter,
            host_filter: filter.host_filter,
            operation: filter.operation,
            permission_type: filter.permission_type,
        };
        let response = self.call(&request).await?;
        check(response.error_code, response.error_message)?;
        let mut bindings = Vec::new();
        for resource in response.resources {
            for acl in resource.acls {
                let name = resource.resource_name.clone();
                bindings.push(binding(resource.resource_type, name, resource.pattern_type, acl)?);
            }
        }
        bindings.sort_unstable();
        Ok(bindings)
    }

    /// Deletes the ACLs that match a filter, and returns them, sorted. After a retry, the result lacks those
    /// that an earlier attempt has deleted.
    pub async fn delete_matching_acls(
        &mut self,
        filter: DeleteAclsFilter,
    ) -> Result<Vec<AclBinding>, AdminError> {
        let request = DeleteAclsRequest { filters: vec![filter] };
        let (mut response, _) = self
            .call_controller(&request, |response| {
                response.filter_results.first().map_or(0, |result| result.error_code)
            })
            .await?;
        let result = response.filter_results.pop().ok_or_else(AdminError::omitted)?;
        check(result.error_code, result.error_message)?;
        let mut bindings = Vec::new();
        for acl in result.matching_acls {
            check(acl.error_code, acl.error_message)?;
            let (operation, permission_type) = (acl.operation, acl.permission_type);
            let entry =
                AclDescription { principal: acl.principal, host: acl.host, operation, permission_type };
            bindings.push(binding(acl.resource_type, acl.resource_name, acl.pattern_type, entry)?);
        }
        bindings.sort_unstable();
        Ok(bindings)
    }

    /// Creates ACLs. One that already exists is not an error. After an error, some may have been created.
    pub fn create_acls<'a>(
        &'a mut self,
        bindings: &'a [AclBinding],
    ) -> BoxFuture<'a, Result<(), AdminError>> {
        Box::pin(async move {
            let creation = |acl: &AclBinding| AclCreation {
                resource_type: acl.resource_type.id(),
                resource_name: acl.resource_name.clone(),
                resource_pattern_type: acl.pattern_type.id(),
                principal: acl.principal.clone(),
                host: acl.host.clone(),
                operation: acl.operation.id(),
                permission_type: acl.permission.id(),
            };
            let request = CreateAclsRequest { creations: bindings.iter().map(creation).collect() };
            let mut retries = self.retries();
            loop {
                let results = self.call(&request).await?.results;
                if results.len() != bindings.len() {
                    return Err(AdminError::rejected(ErrorCode::UnknownServerError));
                }
                match results
                    .into_iter()
                    .try_for_each(|result| check(result.error_code, result.error_message))
                {
                    Err(error) if error.is_not_controller() && retries.wait_for_next(&self.runtime).await => {
                    }
                    result => return result,
                }
            }
        })
    }

    /// Deletes exactly these ACLs, and returns those that existed. After a retry, it cannot tell which ones
    /// existed and returns all.
    pub fn delete_acls<'a>(
        &'a mut self,
        bindings: &'a [AclBinding],
    ) -> BoxFuture<'a, Result<Vec<AclBinding>, AdminError>> {
        Box::pin(async move {
            let filter = |acl: &AclBinding| DeleteAclsFilter {
                resource_type_filter: acl.resource_type.id(),
                resource_name_filter: Some(acl.resource_name.clone()),
                pattern_type_filter: acl.pattern_type.id(),
                principal_filter: Some(acl.principal.clone()),
                host_filter: Some(acl.host.clone()),
                operation: acl.operation.id(),
                permission_type: acl.permission.id(),
            };
            let request = DeleteAclsRequest { filters: bindings.iter().map(filter).collect() };
            let mut retries = self.retries();
            loop {
                let results = self.call(&request).await?.filter_results;
                if results.len() != bindings.len() {
                    return Err(AdminError::rejected(ErrorCode::UnknownServerError));
                }
                let checked = results.iter().try_for_each(|result| {
                    check(result.error_code, result.error_message.clone())?;
                    result
                        .matching_acls
                        .iter()
                        .try_for_each(|acl| check(acl.error_code, acl.error_message.clone()))
                });
                match checked {
                    Err(error) if error.is_not_controller() && retries.wait_for_next(&self.runtime).await => {
                        continue;
                    }
                    checked => checked?,
                }
                let deleted = bindings.iter().zip(results);
                let deleted =
                    deleted.filter(|(_, result)| retries.count > 0 || !result.matching_acls.is_empty());
                return Ok(deleted.map(|(acl, _)| acl.clone()).collect());
            }
        })
    }
}

/// The ACL that the fields of a response describe.
fn binding(
    resource_type: i8,
    resource_name: String,
    pattern_type: i8,
    acl: AclDescription,
) -> Result<AclBinding, AdminError> {
    let unknown = || AdminError::Refused {
        code: ErrorCode::UnsupportedVersion,
        words: Some("an ACL has a type or an operation that this client does not know".to_owned()),
    };
    Ok(AclBinding {
        resource_type: ResourceType::from_id(resource_type).ok_or_else(unknown)?,
        resource_name,
        pattern_type: PatternType::from_id(pattern_type).ok_or_else(unknown)?,
        principal: acl.principal,
        host: acl.host,
        operation: AclOperation::from_id(acl.operation).ok_or_else(unknown)?,
        permission: Permission::from_id(acl.permission_type).ok_or_else(unknown)?,
    })
}

//! Kafka's rules for ACLs and ACL filters, as scans of a list. They share no code with the broker's index.

use model::security::{AclBinding, AclOperation, PatternType, Permission, ResourceType};
use std::fmt;

/// The sender of a request, who is not a super user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Caller {
    /// `User:name`.
    pub principal: String,
    /// The IP address.
    pub host: String,
}

/// An operation on one resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Access {
    pub operation: AclOperation,
    pub resource_type: ResourceType,
    pub name: &'static str,
}

impl fmt::Display for Access {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} on {}:{}", self.operation, self.resource_type, self.name)
    }
}

/// Whether the ACLs allow an access. `allow_if_no_acl` is `allow.everyone.if.no.acl.found`.
pub fn allows<'a>(
    acls: impl Iterator<Item = &'a AclBinding>,
    allow_if_no_acl: bool,
    caller: &Caller,
    access: Access,
) -> bool {
    let of_resource: Vec<&AclBinding> =
        acls.filter(|acl| acl.resource_type == access.resource_type && covers(acl, access.name)).collect();
    if of_resource.is_empty() {
        return allow_if_no_acl;
    }
    let applies = |acl: &AclBinding| {
        (acl.principal == caller.principal || acl.principal == "User:*")
            && (acl.host == caller.host || acl.host == "*")
            && (acl.operation == access.operation
                || acl.operation == AclOperation::All
                || acl.permission == Permission::Allow && implies(acl.operation, access.operation))
    };
    let any = |permission| of_resource.iter().any(|acl| acl.permission == permission && applies(acl));
    any(Permission::Allow) && !any(Permission::Deny)
}

/// Whether an ACL's pattern matches a resource name.
fn covers(acl: &AclBinding, name: &str) -> bool {
    match acl.pattern_type {
        PatternType::Literal => acl.resource_name == name || acl.resource_name == "*",
        PatternType::Prefixed => name.starts_with(&acl.resource_name),
    }
}

/// Whether an ACL that allows `granted` also allows `wanted`.
fn implies(granted: AclOperation, wanted: AclOperation) -> bool {
    use AclOperation::*;
    matches!((granted, wanted), (Read | Write | Delete | Alter, Describe) | (AlterConfigs, DescribeConfigs))
}

/// The filter of a DeleteAcls request. `None` matches every value.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Filter {
    pub resource_type: Option<ResourceType>,
    pub name: Option<String>,
    pub pattern: PatternFilter,
    pub principal: Option<String>,
    pub host: Option<String>,
    pub operation: Option<AclOperation>,
    pub permission: Option<Permission>,
}

/// How a filter compares its name with an ACL's pattern.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PatternFilter {
    /// The names are equal.
    #[default]
    Any,
    /// The pattern matches the resource of that name.
    Match,
    /// The names are equal, and the pattern has this type.
    Only(PatternType),
}

impl Filter {
    /// The filter that matches only this ACL.
    pub fn exactly(acl: &AclBinding) -> Filter {
        Filter {
            resource_type: Some(acl.resource_type),
            name: Some(acl.resource_name.clone()),
            pattern: PatternFilter::Only(acl.pattern_type),
            principal: Some(acl.principal.clone()),
            host: Some(acl.host.clone()),
            operation: Some(acl.operation),
            permission: Some(acl.permission),
        }
    }

    pub fn matches(&self, acl: &AclBinding) -> bool {
        let same_name = self.name.as_ref().is_none_or(|name| *name == acl.resource_name);
        let pattern_matches = match self.pattern {
            PatternFilter::Any => same_name,
            PatternFilter::Match => self.name.as_ref().is_none_or(|name| covers(acl, name)),
            PatternFilter::Only(pattern_type) => same_name && pattern_type == acl.pattern_type,
        };
        pattern_matches
            && self.resource_type.is_none_or(|wanted| wanted == acl.resource_type)
            && self.principal.as_ref().is_none_or(|wanted| *wanted == acl.principal)
            && self.host.as_ref().is_none_or(|wanted| *wanted == acl.host)
            && self.operation.is_none_or(|wanted| wanted == acl.operation)
            && self.permission.is_none_or(|wanted| wanted == acl.permission)
    }
}

#[cfg(test)]
#[path = "rules_test.rs"]
mod tests;

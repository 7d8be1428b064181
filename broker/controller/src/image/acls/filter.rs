//! The filters with which DescribeAcls and DeleteAcls select ACLs.

use super::host::HostPattern;
use model::security::{AclBinding, AclOperation, PatternType, Permission, ResourceType, WILDCARD};

/// How a filter compares its resource name with that of an ACL.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PatternFilter {
    /// The names are equal, and the pattern has any type (`ANY`).
    #[default]
    Any,
    /// The ACL applies to the resource with the filter's name (`MATCH`).
    Match,
    /// The names are equal, and the pattern has this type.
    Exactly(PatternType),
}

/// Selects the ACLs that equal it in each field that is set. The default selects all ACLs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AclFilter {
    /// The resource type.
    pub resource_type: Option<ResourceType>,
    /// The resource name, compared as `pattern` says.
    pub resource_name: Option<String>,
    /// The pattern type.
    pub pattern: PatternFilter,
    /// The principal. `User:*` selects only the ACLs of the wildcard principal.
    pub principal: Option<String>,
    /// The host. An address selects its other spellings too.
    pub host: Option<String>,
    /// The operation. `ALL` selects only the ACLs for all operations.
    pub operation: Option<AclOperation>,
    /// The permission.
    pub permission: Option<Permission>,
}

impl AclFilter {
    /// Whether the filter selects `acl`.
    pub fn matches(&self, acl: &AclBinding) -> bool {
        self.resource_type.is_none_or(|resource_type| resource_type == acl.resource_type)
            && self.operation.is_none_or(|operation| operation == acl.operation)
            && self.permission.is_none_or(|permission| permission == acl.permission)
            && self.principal.as_ref().is_none_or(|principal| *principal == acl.principal)
            && self.host.as_ref().is_none_or(|host| HostPattern::are_same(host, &acl.host))
            && self.matches_pattern(acl.pattern_type, &acl.resource_name)
    }

    fn matches_pattern(&self, pattern_type: PatternType, pattern: &str) -> bool {
        match (self.pattern, self.resource_name.as_deref()) {
            (PatternFilter::Exactly(wanted), _) if wanted != pattern_type => false,
            (_, None) => true,
            (PatternFilter::Any | PatternFilter::Exactly(_), Some(name)) => name == pattern,
            (PatternFilter::Match, Some(name)) => match pattern_type {
                PatternType::Literal => name == pattern || pattern == WILDCARD,
                PatternType::Prefixed => name.starts_with(pattern),
            },
        }
    }
}

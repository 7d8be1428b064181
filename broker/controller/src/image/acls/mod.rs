//! The ACLs of the metadata log, and the decisions that follow from them (KIP-801).
//!
//! The rules are those of Kafka's StandardAuthorizer. Super users and `allow.everyone.if.no.acl.found` are
//! settings of a node, so the caller applies them.

mod filter;
pub(crate) mod host;
mod index;

pub use filter::{AclFilter, PatternFilter};

use super::replay::ReplayError;
use imbl::{OrdMap, OrdSet};
use index::{PatternAcls, Patterns};
use model::Uuid;
use model::security::{
    AclBinding, AclOperation, PatternType, Permission, ResourceType, WILDCARD, WILDCARD_PRINCIPAL,
};
use records::metadata::AccessControlEntryRecord;
use std::net::IpAddr;
use std::sync::Arc;

/// The resource name that Kafka's `authorizeByResourceType` authorizes before it looks at patterns.
const PROBE_NAME: &str = "hardcode";

/// What the ACLs say about one operation of one client on one resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AclVerdict<'a> {
    /// This ACL allows the operation, and none denies it. Of several, it has the most specific pattern.
    Allowed(&'a AclBinding),
    /// This ACL denies the operation.
    Denied(&'a AclBinding),
    /// The resource has ACLs, but none applies. The operation is denied.
    NoMatch,
    /// The resource has no ACLs, so `allow.everyone.if.no.acl.found` decides.
    NoAclsForResource,
}

/// All ACLs of an image.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Acls {
    by_id: OrdMap<Uuid, Arc<AclBinding>>,
    /// An index by resource pattern. Types without an ACL have no entry.
    by_resource: OrdMap<ResourceType, Patterns>,
    /// An index by principal.
    by_principal: OrdSet<(Arc<str>, Uuid)>,
}

impl Acls {
    /// The number of ACLs.
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Whether there is no ACL.
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Every ACL with its id, by id.
    pub fn iter(&self) -> impl Iterator<Item = (Uuid, &AclBinding)> {
        self.by_id.iter().map(|(id, acl)| (*id, &**acl))
    }

    /// The ACLs that `filter` selects, by id.
    pub fn matching<'a>(&'a self, filter: &'a AclFilter) -> impl Iterator<Item = (Uuid, &'a AclBinding)> {
        self.iter().filter(|(_, acl)| filter.matches(acl))
    }

    /// The ACL with this id.
    pub fn get(&self, id: Uuid) -> Option<&AclBinding> {
        self.by_id.get(&id).map(|acl| &**acl)
    }

    /// The ACL that a record creates, unless the record has an unknown value.
    pub fn created_by(record: &AccessControlEntryRecord) -> Option<AclBinding> {
        binding(record).ok()
    }

    /// Whether an ACL equals `acl`.
    pub fn contains(&self, acl: &AclBinding) -> bool {
        self.by_resource.get(&acl.resource_type).is_some_and(|patterns| patterns.contains(acl))
    }

    /// Decides whether `principal` (`User:name`), connected from `host`, may perform `operation` on a
    /// resource. It does not allocate, and visits only the ACLs of this resource and principal.
    pub fn decide(
        &self,
        principal: &str,
        host: IpAddr,
        operation: AclOperation,
        resource_type: ResourceType,
        name: &str,
    ) -> AclVerdict<'_> {
        let Some(patterns) = self.by_resource.get(&resource_type) else {
            return AclVerdict::NoAclsForResource;
        };
        let mut verdict = AclVerdict::NoAclsForResource;
        for pattern in patterns.matching(name) {
            if matches!(verdict, AclVerdict::NoAclsForResource) {
                verdict = AclVerdict::NoMatch;
            }
            for acl in pattern.of_client(principal, host) {
                match acl.permission {
                    Permission::Deny if covers(acl, operation) => return AclVerdict::Denied(acl),
                    Permission::Allow if matches!(verdict, AclVerdict::Allowed(_)) => {}
                    Permission::Allow if covers(acl, operation) || implies(acl.operation, operation) => {
                        verdict = AclVerdict::Allowed(acl);
                    }
                    _ => {}
                }
            }
        }
        verdict
    }

    /// Whether the ACLs let the client perform `operation` on at least one resource of the type, as in
    /// Kafka's `authorizeByResourceType`: some ACL allows it, and no ACL denies it on that whole pattern.
    pub fn allows_any(
        &self,
        principal: &str,
        host: IpAddr,
        operation: AclOperation,
        resource_type: ResourceType,
    ) -> bool {
        let Some(patterns) = self.by_resource.get(&resource_type) else { return false };
        if let AclVerdict::Allowed(_) = self.decide(principal, host, operation, resource_type, PROBE_NAME) {
            return true;
        }
        let denies = |pattern: &PatternAcls| {
            let mut acls = pattern.of_client(principal, host);
            acls.any(|acl| acl.permission == Permission::Deny && covers(acl, operation))
        };
        if patterns.literal(WILDCARD).is_some_and(denies) {
            return false;
        }
        let mut allowing =
            self.of_principal(principal).chain(self.of_principal(WILDCARD_PRINCIPAL)).filter(|acl| {
                (acl.resource_type, acl.permission) == (resource_type, Permission::Allow)
                    && covers(acl, operation)
                    && host::HostPattern::parse(&acl.host).matches(host)
            });
        allowing.any(|acl| match (acl.pattern_type, acl.resource_name.as_str()) {
            (PatternType::Literal, WILDCARD) => true,
            (PatternType::Literal, name) => !patterns.matching(name).any(denies),
            (PatternType::Prefixed, prefix) => !patterns.prefixes_of(prefix).any(denies),
        })
    }

    /// Whether `allow.everyone.if.no.acl.found` decides Kafka's `authorizeByResourceType`. It does if no ACL
    /// matches the one resource name that Kafka tries first.
    pub fn default_applies_to_any(&self, resource_type: ResourceType) -> bool {
        self.by_resource
            .get(&resource_type)
            .is_none_or(|patterns| patterns.matching(PROBE_NAME).next().is_none())
    }

    fn of_principal<'a>(&'a self, principal: &'a str) -> impl Iterator<Item = &'a AclBinding> {
        let from = self.by_principal.range((Arc::<str>::from(principal), Uuid::default())..);
        from.take_while(move |(other, _)| **other == *principal).map(|(_, id)| &*self.by_id[id])
    }

    /// Adds the record's ACL. As in Kafka, it replaces an ACL with the same id.
    pub(crate) fn replay(&mut self, record: &AccessControlEntryRecord) -> Result<(), ReplayError> {
        let (id, acl) = (record.id, Arc::new(binding(record)?));
        self.remove(id);
        self.by_resource.entry(acl.resource_type).or_default().insert(id, &acl);
        self.by_principal.insert((Arc::from(acl.principal.as_str()), id));
        self.by_id.insert(id, acl);
        Ok(())
    }

    /// Removes and returns the ACL with this id.
    pub(crate) fn remove(&mut self, id: Uuid) -> Option<Arc<AclBinding>> {
        let acl = self.by_id.remove(&id)?;
        self.by_principal.remove(&(Arc::from(acl.principal.as_str()), id));
        let patterns = self.by_resource.get_mut(&acl.resource_type).expect("the ACL is indexed");
        patterns.remove(id, &acl);
        if patterns.is_empty() {
            self.by_resource.remove(&acl.resource_type);
        }
        Some(acl)
    }
}

/// Whether the ACL names `operation`, or all operations.
fn covers(acl: &AclBinding, operation: AclOperation) -> bool {
    acl.operation == operation || acl.operation == AclOperation::All
}

/// Whether an ACL that allows `allowed` also allows `operation`. A denial implies nothing.
fn implies(allowed: AclOperation, operation: AclOperation) -> bool {
    use AclOperation::{Alter, AlterConfigs, Delete, Describe, DescribeConfigs, Read, Write};
    matches!(
        (allowed, operation),
        (Read | Write | Delete | Alter, Describe) | (AlterConfigs, DescribeConfigs)
    )
}

/// The ACL of a record. An unknown value is an error, because ignoring the ACL could lift a denial.
fn binding(record: &AccessControlEntryRecord) -> Result<AclBinding, ReplayError> {
    fn known<T>(field: &'static str, id: i8, from_id: fn(i8) -> Option<T>) -> Result<T, ReplayError> {
        from_id(id).ok_or(ReplayError::Value { field, value: id.into() })
    }
    Ok(AclBinding {
        resource_type: known(
            "AccessControlEntryRecord.ResourceType",
            record.resource_type,
            ResourceType::from_id,
        )?,
        resource_name: record.resource_name.clone(),
        pattern_type: known(
            "AccessControlEntryRecord.PatternType",
            record.pattern_type,
            PatternType::from_id,
        )?,
        principal: record.principal.clone(),
        host: record.host.clone(),
        operation: known("AccessControlEntryRecord.Operation", record.operation, AclOperation::from_id)?,
        permission: known(
            "AccessControlEntryRecord.PermissionType",
            record.permission_type,
            Permission::from_id,
        )?,
    })
}

/// The record that creates an ACL.
pub(crate) fn record(id: Uuid, acl: &AclBinding) -> AccessControlEntryRecord {
    AccessControlEntryRecord {
        id,
        resource_type: acl.resource_type.id(),
        resource_name: acl.resource_name.clone(),
        pattern_type: acl.pattern_type.id(),
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        operation: acl.operation.id(),
        permission_type: acl.permission.id(),
    }
}

#[cfg(test)]
#[path = "acls_prop.rs"]
mod properties;
#[cfg(test)]
#[path = "acls_test.rs"]
mod tests;

//! Maps the rights on subjects to Kafka's ACLs, so that the metadata log needs no new resource type.
//!
//! | action | on the subjects `T`, `T-key` and `T-value`, in any context | on the whole registry |
//! |---|---|---|
//! | read | Describe on the topic `T` | Describe on the cluster |
//! | register; import | Write | Alter |
//! | delete | Delete | Alter |
//! | change a config or mode | AlterConfigs | AlterConfigs |

use super::cache::CachedSchema;
use crate::security::{Access, Authorizer};
use crate::support::principal::Principal;
use ::registry::{Action, Error, Outcome, Registry, Request, Resource, Selector, Step};
use model::security::{AclOperation, CLUSTER_NAME, ResourceType};
use protocol::ApiKey;
use std::cell::RefCell;
use std::net::IpAddr;

/// The client on whose behalf a request runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Caller {
    /// The principal that logged in.
    pub principal: Principal,
    /// The client's address.
    pub address: IpAddr,
}

/// What a caller may do in the registry. Cheap to clone.
#[derive(Clone)]
pub struct Rights(Access);

impl Rights {
    /// The rights of `caller`. Without one, a broker acts on its own behalf and may do everything.
    pub fn of(authorizer: &Authorizer, caller: Option<&Caller>) -> Rights {
        let access = |caller: &Caller| authorizer.access(&caller.principal, caller.address, ApiKey::Envelope);
        Rights(caller.map_or(Access::UNRESTRICTED, access))
    }

    /// Whether an authorizer decides.
    pub fn is_enforced(&self) -> bool {
        self.0.is_enforced()
    }

    /// Whether the caller may read a subject. The audit log records nothing.
    pub fn may_read(&self, subject: &str) -> bool {
        self.allows(Resource::Subject(subject), Action::Read)
    }

    /// Whether the caller may read one subject of a schema, and all that the schema references.
    pub fn may_read_schema(&self, schema: &CachedSchema) -> bool {
        let CachedSchema { resolved, referenced_subjects, .. } = schema;
        // The leader of an earlier release does not name the referenced subjects.
        let are_known = resolved.dependencies.is_empty() || !referenced_subjects.is_empty();
        !self.is_enforced()
            || (are_known
                && resolved.subjects.iter().any(|subject| self.may_read(subject))
                && referenced_subjects.iter().all(|subject| self.may_read(subject)))
    }

    /// The subjects that the selected schema references, directly or not.
    pub fn referenced_subjects(&self, registry: &Registry, selector: &Selector) -> Vec<String> {
        registry.referenced_subjects(selector, &|resource, action| self.allows(resource, action))
    }

    /// Those subjects of the schema with this id that the caller may read. The audit log records nothing.
    pub fn subjects_with_schema(&self, registry: &Registry, id: i32, subject: Option<&str>) -> Vec<String> {
        registry.subjects_with_schema(id, subject, &|resource, action| self.allows(resource, action))
    }

    fn allows(&self, resource: Resource<'_>, action: Action) -> bool {
        let (operation, resource_type, name) = acl(resource, action);
        self.0.allows(operation, resource_type, name)
    }

    /// Passes a request to the registry. The registry also filters lists by the right to read, so the audit
    /// log records a denied read only if the request fails.
    pub fn handle(&self, registry: &mut Registry, request: Request, now_ms: i64) -> Step {
        let denied_read = RefCell::new(None);
        let authorize = |resource: Resource<'_>, action: Action| {
            let (operation, resource_type, name) = acl(resource, action);
            if action != Action::Read {
                return self.0.authorize(operation, resource_type, name);
            }
            let is_allowed = self.0.allows(operation, resource_type, name);
            if !is_allowed {
                denied_read.replace(Some((resource_type, name.to_owned())));
            }
            is_allowed
        };
        let step = registry.handle(request, &authorize, now_ms);
        if let Step::Done(Outcome { response: Err(Error::Forbidden(_)), .. }) = &step
            && let Some((resource_type, name)) = denied_read.take()
        {
            let _ = self.0.authorize(AclOperation::Describe, resource_type, &name);
        }
        step
    }
}

impl From<Access> for Rights {
    fn from(access: Access) -> Rights {
        Rights(access)
    }
}

fn acl(resource: Resource<'_>, action: Action) -> (AclOperation, ResourceType, &str) {
    let operation = match (action, resource) {
        (Action::Read, _) => AclOperation::Describe,
        (Action::Configure, _) => AclOperation::AlterConfigs,
        (Action::Write | Action::Delete, Resource::Registry) => AclOperation::Alter,
        (Action::Write, Resource::Subject(_)) => AclOperation::Write,
        (Action::Delete, Resource::Subject(_)) => AclOperation::Delete,
    };
    let Resource::Subject(subject) = resource else {
        return (operation, ResourceType::Cluster, CLUSTER_NAME);
    };
    let (_context, name) = ::registry::subject::split(subject);
    let topic = name.strip_suffix("-key").or(name.strip_suffix("-value")).unwrap_or(name);
    (operation, ResourceType::Topic, topic)
}

#[cfg(test)]
#[path = "acls_test.rs"]
mod tests;

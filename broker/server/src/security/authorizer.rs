//! Decides whether a client may perform an operation on a resource, as Kafka's StandardAuthorizer does.
//!
//! The first of these rules that applies decides:
//!
//! 1. Everything is allowed if `authorizer.class.name` is empty, or if it is missing and the cluster has no
//!    ACLs. Kafka allows everything whenever it is missing.
//! 2. A principal in `super.users` may do everything.
//! 3. Until this node has loaded the ACLs (`kraft::security_image`), everything is denied.
//! 4. An ACL that denies the operation, or else one that allows it.
//! 5. If the resource has no ACLs at all, `allow.everyone.if.no.acl.found`.
//! 6. The operation is denied.
//!
//! Kafka lacks one further rule. The records of the schema registry's topic are the schemas of all subjects,
//! so while the registry is on, a wildcard, a prefix or rule 5 allows only describing that topic. Any other
//! operation also needs an ACL that names the topic, or one of [`TRUSTED_RIGHTS`].
//!
//! Each decision uses the ACLs that are committed at that moment, as far as this node knows.

use super::audit::{Action, Audit};
use crate::support::principal::Principal;
use controller::{AclVerdict, ClusterImage};
use kraft::SecurityImage;
use model::config::{AuthorizerSettings, BrokerSettings};
use model::security::{AclBinding, AclOperation, CLUSTER_NAME, PatternType, ResourceType};
use protocol::ApiKey;
use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;
use sync::Counter;
use tokio::sync::SetOnce;
use tracing::warn;

/// The rights on the cluster whose holder can reach every subject anyway: Alter creates any ACL, and
/// ClusterAction forwards a request as any user. Only an ACL counts, not `allow.everyone.if.no.acl.found`.
const TRUSTED_RIGHTS: [AclOperation; 2] = [AclOperation::Alter, AclOperation::ClusterAction];

/// While a topic with this name exists, the controller cannot create the registry's: the names collide.
const COLLIDING_TOPIC: &str = ".schemas";

/// A node's authorizer, if it has one.
pub struct Authorizer {
    rules: Option<Arc<Rules>>,
    /// Whether the rules apply only while the cluster has ACLs.
    is_fallback: bool,
    fallback_logged: SetOnce<()>,
}

struct Rules {
    settings: AuthorizerSettings,
    /// `tidemark.schema.registry.enable`.
    has_registry: bool,
    image: Arc<SecurityImage>,
    audit: Arc<Audit>,
}

impl Authorizer {
    /// Creates the authorizer. Without `settings` it allows everything.
    pub fn new(
        settings: Option<AuthorizerSettings>,
        has_registry: bool,
        image: Arc<SecurityImage>,
        audit: Arc<Audit>,
    ) -> Self {
        let rules = settings.map(|settings| Arc::new(Rules { settings, has_registry, image, audit }));
        Authorizer { rules, is_fallback: false, fallback_logged: SetOnce::new() }
    }

    /// Creates a node's authorizer. A node without `authorizer.class.name` does not start with stored ACLs,
    /// but it can learn of some later, or join a cluster that has them.
    pub fn of_node(settings: &BrokerSettings, image: Arc<SecurityImage>, audit: Arc<Audit>) -> Self {
        let (security, has_registry) = (settings.security(), settings.serves_schema_registry());
        let is_fallback = security.fallback_authorizer.is_some();
        let settings = security.authorizer.or(security.fallback_authorizer);
        Authorizer { is_fallback, ..Authorizer::new(settings, has_registry, image, audit) }
    }

    /// Whether ACLs apply at this moment.
    pub fn is_enforced(&self) -> bool {
        self.rules().is_some()
    }

    fn rules(&self) -> Option<&Arc<Rules>> {
        let rules = self.rules.as_ref().filter(|rules| !self.is_fallback || rules.image.has_acls())?;
        if self.is_fallback && !self.fallback_logged.initialized() && self.fallback_logged.set(()).is_ok() {
            warn!(
                "enforcing the cluster's ACLs although authorizer.class.name is not set: give this node the \
                 authorizer and the super.users of the other nodes"
            );
        }
        Some(rules)
    }

    /// What the client at `address` may do in a request of this API.
    pub fn access(&self, principal: &Principal, address: IpAddr, api: ApiKey) -> Access {
        self.client(principal, address, api, false)
    }

    /// As [`Authorizer::access`], for a request on the controller listener that no broker has forwarded.
    pub fn controller_access(&self, principal: &Principal, address: IpAddr, api: ApiKey) -> Access {
        self.client(principal, address, api, true)
    }

    fn client(&self, principal: &Principal, address: IpAddr, api: ApiKey, may_be_node: bool) -> Access {
        Access(self.rules().map(|rules| {
            Arc::new(Client {
                rules: rules.clone(),
                principal: principal.clone(),
                address: address.to_canonical(),
                api,
                is_super_user: rules.settings.super_users.contains(&*principal.as_kafka()),
                may_be_node,
                taken: Counter::default(),
            })
        }))
    }
}

/// What the client of one request may do. Cheap to clone. Without an authorizer, each method is one branch.
///
/// `authorize` is for an operation that the client asked for: the audit log records the decision. `allows` is
/// for filtering a list, and for the first of two ACLs that each suffice: it records nothing.
#[derive(Clone)]
pub struct Access(Option<Arc<Client>>);

struct Client {
    rules: Arc<Rules>,
    principal: Principal,
    address: IpAddr,
    api: ApiKey,
    is_super_user: bool,
    /// Whether the request has arrived as a node's own does: on the controller listener, without an envelope.
    may_be_node: bool,
    /// How often a handler has called [`Access::take`].
    taken: Counter,
}

impl Access {
    /// Allows everything. It is for the requests that a node makes on its own behalf.
    pub const UNRESTRICTED: Access = Access(None);

    /// Whether an authorizer decides.
    pub fn is_enforced(&self) -> bool {
        self.0.is_some()
    }

    /// Whether everything is denied only because this node has not loaded the ACLs yet.
    pub fn awaits_acls(&self) -> bool {
        self.0.as_ref().is_some_and(|client| !client.is_super_user && !client.rules.image.is_loaded())
    }

    /// A number that changes when decisions may have changed.
    pub fn acl_changes(&self) -> u64 {
        self.restricted().map_or(0, |client| client.rules.image.acl_changes())
    }

    /// Whether the client may perform an operation that it asked for. The audit log records the decision.
    #[must_use]
    pub fn authorize(&self, operation: AclOperation, resource_type: ResourceType, name: &str) -> bool {
        let Some(client) = &self.0 else { return true };
        let image = client.rules.image.loaded();
        let rule = client.rule(image.as_deref(), operation, resource_type, name);
        let action = Action {
            principal: client.principal.as_str(),
            address: client.address,
            api: client.api,
            operation,
            resource_type,
            resource_name: name,
            rule: &rule,
        };
        match rule.allows() {
            true => client.rules.audit.allowed(&action),
            false => client.rules.audit.denied(&action),
        }
        rule.allows()
    }

    /// As [`Access::authorize`], for the cluster.
    #[must_use]
    pub fn authorize_cluster(&self, operation: AclOperation) -> bool {
        self.authorize(operation, ResourceType::Cluster, CLUSTER_NAME)
    }

    /// As [`Access::authorize`], for a topic. Create and Delete on the cluster count too.
    #[must_use]
    pub fn authorize_topic(&self, operation: AclOperation, name: &str) -> bool {
        self.cluster_right_covers(operation, name) || self.authorize(operation, ResourceType::Topic, name)
    }

    /// Whether the client has Create or Delete on the cluster, and that right applies to the topic.
    #[must_use]
    pub fn cluster_right_covers(&self, operation: AclOperation, topic: &str) -> bool {
        let Some(client) = self.restricted() else { return true };
        let is_trusted = || client.rules.image.loaded().is_some_and(|it| client.is_trusted(&it, operation));
        matches!(operation, AclOperation::Create | AclOperation::Delete)
            && self.allows_cluster(operation)
            && (!client.rules.protects(operation, ResourceType::Topic, topic) || is_trusted())
    }

    /// Whether [`Access::cluster_right_covers`] holds for every topic.
    #[must_use]
    pub fn cluster_right_covers_all(&self, operation: AclOperation) -> bool {
        self.cluster_right_covers(operation, model::SCHEMAS_TOPIC)
    }

    /// Whether the topic is in the lists from which a subscription by pattern selects. A consumer fails on a
    /// topic that it cannot read, so the registry's topic is left out if only its protection denies Read.
    #[must_use]
    pub fn lists_topic(&self, name: &str) -> bool {
        let Some(client) = self.restricted() else { return true };
        let image = client.rules.image.loaded();
        let rule = |operation| client.rule(image.as_deref(), operation, ResourceType::Topic, name);
        rule(AclOperation::Describe).allows()
            && !(name == model::SCHEMAS_TOPIC && matches!(rule(AclOperation::Read), Rule::RegistryTopic))
    }

    /// Whether the client may perform an operation. The audit log records nothing.
    #[must_use]
    pub fn allows(&self, operation: AclOperation, resource_type: ResourceType, name: &str) -> bool {
        let Some(client) = self.restricted() else { return true };
        client.rule(client.rules.image.loaded().as_deref(), operation, resource_type, name).allows()
    }

    /// As [`Access::allows`], for the cluster.
    #[must_use]
    pub fn allows_cluster(&self, operation: AclOperation) -> bool {
        self.allows(operation, ResourceType::Cluster, CLUSTER_NAME)
    }

    /// Whether the client may perform an operation on at least one resource of a type.
    #[must_use]
    pub fn allows_any(&self, operation: AclOperation, resource_type: ResourceType) -> bool {
        let Some(client) = self.restricted() else { return true };
        let Some(image) = client.rules.image.loaded() else { return false };
        let acls = image.visible().acls();
        (client.rules.settings.allow_if_no_acl && acls.default_applies_to_any(resource_type))
            || acls.allows_any(client.principal.as_str(), client.address, operation, resource_type)
    }

    /// Those of the `supported` operations that the client may perform on a resource. Both are Kafka's bit
    /// field of authorized operations.
    pub fn operations(&self, supported: i32, resource_type: ResourceType, name: &str) -> i32 {
        if self.restricted().is_none() {
            return supported;
        }
        let bit = |operation: &AclOperation| supported & (1 << operation.id());
        let allowed =
            AclOperation::ALL.iter().filter(|it| bit(it) != 0 && self.allows(**it, resource_type, name));
        allowed.map(bit).sum()
    }

    /// Hands the access to a handler, which thereby takes on authorizing the request's resources.
    pub fn take(&self) -> Access {
        self.0.iter().for_each(|client| client.taken.add(1));
        self.clone()
    }

    /// Whether an authorizer decides, and no handler has called [`Access::take`].
    pub fn was_ignored(&self) -> bool {
        self.0.as_ref().is_some_and(|client| client.taken.get() == 0)
    }

    fn restricted(&self) -> Option<&Client> {
        self.0.as_deref().filter(|client| !client.is_super_user)
    }
}

impl fmt::Debug for Access {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Access").field(&self.0.as_ref().map(|client| &client.principal)).finish()
    }
}

impl Rules {
    /// Whether the operation could read or change the registry's data, or keep its topic from working.
    fn protects(&self, operation: AclOperation, resource_type: ResourceType, name: &str) -> bool {
        self.has_registry
            && resource_type == ResourceType::Topic
            && match name {
                model::SCHEMAS_TOPIC => {
                    !matches!(operation, AclOperation::Describe | AclOperation::DescribeConfigs)
                }
                COLLIDING_TOPIC => operation == AclOperation::Create,
                _ => false,
            }
    }
}

impl Client {
    /// The rule that decides. `image` is `None` until it is loaded.
    fn rule<'a>(
        &self,
        image: Option<&'a ClusterImage>,
        operation: AclOperation,
        resource_type: ResourceType,
        name: &str,
    ) -> Rule<'a> {
        if self.is_super_user {
            return Rule::SuperUser;
        }
        let Some(image) = image else { return Rule::NotLoaded };
        let rule = self.kafka_rule(image, operation, resource_type, name);
        if !rule.allows() || !self.rules.protects(operation, resource_type, name) {
            return rule;
        }
        let names_topic =
            |acl: &AclBinding| acl.pattern_type == PatternType::Literal && acl.resource_name == name;
        match rule {
            Rule::Allow(acl) if names_topic(acl) => rule,
            _ if self.is_trusted(image, operation) => rule,
            _ => Rule::RegistryTopic,
        }
    }

    /// Whether the client needs no ACL that names the registry's topic. A broker creates that topic, so its
    /// ClusterAction counts for this even if it comes from `allow.everyone.if.no.acl.found`.
    fn is_trusted(&self, image: &ClusterImage, operation: AclOperation) -> bool {
        let on_cluster = |right| self.kafka_rule(image, right, ResourceType::Cluster, CLUSTER_NAME);
        let is_node = || self.may_be_node && on_cluster(AclOperation::ClusterAction).allows();
        TRUSTED_RIGHTS.into_iter().any(|right| matches!(on_cluster(right), Rule::Allow(_)))
            || (operation == AclOperation::Create && is_node())
    }

    /// The rule that decides in Kafka for a client that is not a super user.
    fn kafka_rule<'a>(
        &self,
        image: &'a ClusterImage,
        operation: AclOperation,
        resource_type: ResourceType,
        name: &str,
    ) -> Rule<'a> {
        let principal = self.principal.as_str();
        match image.visible().acls().decide(principal, self.address, operation, resource_type, name) {
            AclVerdict::Allowed(acl) => Rule::Allow(acl),
            AclVerdict::Denied(acl) => Rule::Deny(acl),
            AclVerdict::NoMatch => Rule::NoMatch,
            AclVerdict::NoAclsForResource => Rule::NoAcls { allows: self.rules.settings.allow_if_no_acl },
        }
    }
}

/// The reason for a decision.
enum Rule<'a> {
    SuperUser,
    NotLoaded,
    Allow(&'a AclBinding),
    Deny(&'a AclBinding),
    NoMatch,
    NoAcls { allows: bool },
    RegistryTopic,
}

impl Rule<'_> {
    fn allows(&self) -> bool {
        matches!(self, Rule::SuperUser | Rule::Allow(_) | Rule::NoAcls { allows: true })
    }
}

impl fmt::Display for Rule<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Rule::SuperUser => f.write_str("the principal is in super.users"),
            Rule::NotLoaded => f.write_str(
                "this node has not loaded the ACLs yet, so only super.users pass; controllers must be among them",
            ),
            Rule::Allow(acl) | Rule::Deny(acl) => write!(f, "{acl}"),
            Rule::NoMatch => f.write_str("no ACL of the resource allows it"),
            Rule::RegistryTopic => f.write_str(
                "the name is reserved for the schema registry, so it needs a literal ACL, or also Alter or \
                 ClusterAction on the cluster",
            ),
            Rule::NoAcls { allows } => {
                write!(f, "the resource has no ACLs, and allow.everyone.if.no.acl.found is {allows}")
            }
        }
    }
}

#[cfg(test)]
#[path = "authorizer_test.rs"]
mod tests;

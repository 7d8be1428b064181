//! Tests of the order of the authorizer's rules, and of what it reports.

use super::*;
use crate::support::test_image::{add, image};
use model::security::AclOperation::{
    All, Alter, AlterConfigs, ClusterAction, Create, Delete, Describe, DescribeConfigs, Read, Write,
};
use model::security::ResourceType::{Cluster, Topic};
use model::security::{KafkaPrincipal, Permission};
use model::{Instant, Uuid};
use records::metadata::AccessControlEntryRecord;
use runtime::Event;
use sync::Snapshot;

struct Node {
    authorizer: Authorizer,
    committed: Arc<Snapshot<ClusterImage>>,
    image: Arc<SecurityImage>,
    denials: Arc<Counter>,
}

impl Node {
    /// A node that has not loaded its ACLs, with the super user `admin`.
    fn new(allow_if_no_acl: bool) -> Node {
        Node::with_registry(allow_if_no_acl, true)
    }

    fn with_registry(allow_if_no_acl: bool, has_registry: bool) -> Node {
        let (committed, denials) = (Arc::new(Snapshot::new(image())), Arc::new(Counter::default()));
        let image = Arc::new(SecurityImage::new(committed.clone(), Some(Box::new(|_| {}))));
        let counted = denials.clone();
        let count = move |event| counted.add(u64::from(matches!(event, Event::Denied { .. })));
        let settings =
            AuthorizerSettings { super_users: [KafkaPrincipal::user("admin")].into(), allow_if_no_acl };
        let audit = Arc::new(Audit::new(|| Instant(0), count));
        let authorizer = Authorizer::new(Some(settings), has_registry, image.clone(), audit);
        Node { authorizer, committed, image, denials }
    }

    fn loaded(allow_if_no_acl: bool) -> Node {
        let node = Node::new(allow_if_no_acl);
        node.image.mark_loaded();
        node
    }

    fn access(&self, user: &str) -> Access {
        let principal = Principal::new(KafkaPrincipal::user(user), false).unwrap();
        self.authorizer.access(&principal, IpAddr::from([10, 0, 0, 7]), ApiKey::Fetch)
    }

    fn commit_acl(&self, permission: Permission, user: &str, operation: AclOperation, topic: &str) {
        self.commit(permission, user, operation, (Topic, PatternType::Literal, topic));
    }

    fn allow_on_cluster(&self, user: &str, operation: AclOperation) {
        self.commit(Permission::Allow, user, operation, (Cluster, PatternType::Literal, CLUSTER_NAME));
    }

    fn commit(
        &self,
        permission: Permission,
        user: &str,
        operation: AclOperation,
        (resource_type, pattern_type, name): (ResourceType, PatternType, &str),
    ) {
        let mut image = ClusterImage::clone(&self.committed.load());
        let record = AccessControlEntryRecord {
            id: Uuid([image.end().0 as u8; 16]),
            resource_type: resource_type.id(),
            resource_name: name.to_owned(),
            pattern_type: pattern_type.id(),
            principal: format!("User:{user}"),
            host: "*".to_owned(),
            operation: operation.id(),
            permission_type: permission.id(),
        };
        add(&mut image, record.into());
        self.image.replace(|| self.committed.publish(image));
    }
}

#[test]
fn only_super_users_pass_until_the_acls_are_loaded() {
    let node = Node::new(true);
    node.commit_acl(Permission::Allow, "alice", Write, "a");
    let (alice, admin) = (node.access("alice"), node.access("admin"));
    assert!(alice.awaits_acls() && !admin.awaits_acls());
    assert!(!alice.authorize(Write, Topic, "a") && !alice.allows(Write, Topic, "b"));
    assert!(!alice.allows_any(Write, Topic));
    assert!(admin.authorize(Write, Topic, "a"));
    node.image.mark_loaded();
    assert!(alice.authorize(Write, Topic, "a") && alice.allows_any(Write, Topic));
}

#[test]
fn denial_overrides_a_grant_but_not_super_users() {
    let node = Node::loaded(false);
    node.commit_acl(Permission::Allow, "alice", Read, "a");
    assert!(node.access("alice").allows(Read, Topic, "a"));
    node.commit_acl(Permission::Deny, "*", Read, "*");
    assert!(!node.access("alice").allows(Read, Topic, "a"));
    assert!(node.access("admin").allows(Read, Topic, "a"));
}

#[test]
fn default_applies_only_to_resources_without_acls() {
    for allow_if_no_acl in [false, true] {
        let node = Node::loaded(allow_if_no_acl);
        node.commit_acl(Permission::Allow, "alice", Read, "a");
        let bob = node.access("bob");
        assert!(!bob.allows(Read, Topic, "a"));
        assert_eq!(bob.allows(Read, Topic, "b"), allow_if_no_acl);
        assert_eq!(bob.allows_any(Write, Topic), allow_if_no_acl);
    }
}

#[test]
fn filtering_is_not_reported_as_a_denial() {
    let node = Node::loaded(false);
    node.commit_acl(Permission::Allow, "alice", Read, "a");
    let alice = node.access("alice");
    assert!(!alice.allows(Write, Topic, "a"));
    let bits = |operations: &[AclOperation]| operations.iter().map(|it| 1 << it.id()).sum::<i32>();
    assert_eq!(alice.operations(bits(&[Read, Write, Describe]), Topic, "a"), bits(&[Read, Describe]));
    assert_eq!(node.denials.get(), 0);
    assert!(!alice.authorize(Write, Topic, "a"));
    assert_eq!(node.denials.get(), 1);
}

#[test]
fn only_a_change_of_the_acls_counts_as_one() {
    let node = Node::loaded(false);
    let alice = node.access("alice");
    node.commit_acl(Permission::Allow, "alice", Read, "a");
    assert_eq!(alice.acl_changes(), 1);
    let other_change =
        crate::support::test_image::with_topic(ClusterImage::clone(&node.committed.load()), "d", 1);
    node.image.replace(|| node.committed.publish(other_change));
    assert_eq!(alice.acl_changes(), 1);
}

#[test]
fn access_that_no_handler_takes_counts_as_ignored() {
    let access = Node::loaded(false).access("admin");
    assert!(access.was_ignored());
    let _taken = access.clone().take();
    assert!(!access.was_ignored() && !Access::UNRESTRICTED.was_ignored());
}

/// The operations that the client may perform on the registry's topic.
fn on_registry_topic(access: &Access) -> Vec<AclOperation> {
    let operations = [Read, Write, Create, Delete, Alter, AlterConfigs, Describe, DescribeConfigs];
    operations.into_iter().filter(|it| access.authorize_topic(*it, model::SCHEMAS_TOPIC)).collect()
}

#[test]
fn wildcard_prefix_and_default_allow_only_describing_the_registry_topic() {
    let (node, open) = (Node::loaded(false), Node::loaded(true));
    node.commit_acl(Permission::Allow, "wildcard", All, "*");
    node.commit(Permission::Allow, "prefix", All, (Topic, PatternType::Prefixed, model::SCHEMAS_TOPIC));
    [Create, Delete, AlterConfigs, Describe].into_iter().for_each(|it| node.allow_on_cluster("wildcard", it));
    for access in [node.access("wildcard"), node.access("prefix"), open.access("default")] {
        assert_eq!(on_registry_topic(&access), [Describe, DescribeConfigs], "{access:?}");
        assert!(!access.authorize_topic(Create, COLLIDING_TOPIC) && !access.cluster_right_covers_all(Delete));
        assert!(!access.lists_topic(model::SCHEMAS_TOPIC));
        assert!(access.authorize_topic(Create, "_schemas2") && access.lists_topic("_schemas2"));
    }
}

#[test]
fn literal_acl_allows_its_operation_on_the_registry_topic() {
    let node = Node::loaded(false);
    node.commit_acl(Permission::Allow, "mirror", All, "*");
    node.commit_acl(Permission::Allow, "mirror", Read, model::SCHEMAS_TOPIC);
    assert_eq!(on_registry_topic(&node.access("mirror")), [Read, Describe, DescribeConfigs]);
    node.commit_acl(Permission::Allow, "monitor", Describe, "*");
    assert!(["mirror", "monitor"].iter().all(|user| node.access(user).lists_topic(model::SCHEMAS_TOPIC)));
    node.commit_acl(Permission::Deny, "mirror", Read, "*");
    assert_eq!(on_registry_topic(&node.access("mirror")), [Describe, DescribeConfigs]);
}

#[test]
fn trusted_right_on_the_cluster_lifts_the_protection_and_grants_nothing_more() {
    for right in TRUSTED_RIGHTS {
        let node = Node::loaded(false);
        node.allow_on_cluster("alice", right);
        assert_eq!(on_registry_topic(&node.access("alice")), []);
        node.allow_on_cluster("alice", Create);
        node.commit_acl(Permission::Allow, "alice", Write, "*");
        assert_eq!(on_registry_topic(&node.access("alice")), [Write, Create, Describe]);
    }
}

#[test]
fn broker_whose_rights_come_from_the_default_may_create_the_registry_topic() {
    let (node, principal) = (Node::loaded(true), Principal::Anonymous);
    let broker = node.authorizer.controller_access(&principal, [10, 0, 0, 7].into(), ApiKey::CreateTopics);
    assert_eq!(on_registry_topic(&broker), [Create, Describe, DescribeConfigs]);
    node.allow_on_cluster("node", ClusterAction);
    assert_eq!(on_registry_topic(&broker), [Describe, DescribeConfigs]);
}

#[test]
fn registry_topic_is_an_ordinary_topic_while_the_registry_is_off() {
    let node = Node::with_registry(true, false);
    node.image.mark_loaded();
    assert_eq!(on_registry_topic(&node.access("alice")).len(), 8);
}

#[test]
fn node_without_the_setting_enforces_acls_once_there_are_any_unless_the_setting_is_empty() {
    for (class, is_open) in [(None, false), (Some(("authorizer.class.name", "")), true)] {
        let pairs = class.into_iter().chain([("super.users", "User:admin")]);
        let (settings, _) = BrokerSettings::from_pairs(pairs).unwrap();
        let (mut node, audit) = (Node::loaded(false), Arc::new(Audit::new(|| Instant(0), |_| {})));
        node.authorizer = Authorizer::of_node(&settings, node.image.clone(), audit);
        let readers = || ["admin", "alice", "bob"].map(|user| node.access(user).allows(Read, Topic, "t"));
        assert_eq!(readers(), [true; 3]);
        node.commit_acl(Permission::Allow, "alice", Read, "t");
        assert_eq!(readers(), [true, true, is_open]);
    }
}

//! Tests of the order of the authorizer's rules, and of what it reports.

use super::*;
use crate::support::test_image::{add, image};
use model::security::AclOperation::{Describe, Read, Write};
use model::security::ResourceType::Topic;
use model::security::{KafkaPrincipal, PatternType, Permission};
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
        let (committed, denials) = (Arc::new(Snapshot::new(image())), Arc::new(Counter::default()));
        let image = Arc::new(SecurityImage::new(committed.clone(), Some(Box::new(|_| {}))));
        let counted = denials.clone();
        let count = move |event| counted.add(u64::from(matches!(event, Event::Denied { .. })));
        let settings =
            AuthorizerSettings { super_users: [KafkaPrincipal::user("admin")].into(), allow_if_no_acl };
        let audit = Arc::new(Audit::new(|| Instant(0), count));
        Node { authorizer: Authorizer::new(Some(settings), image.clone(), audit), committed, image, denials }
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
        let mut image = ClusterImage::clone(&self.committed.load());
        let record = AccessControlEntryRecord {
            id: Uuid([image.end().0 as u8; 16]),
            resource_type: Topic.id(),
            resource_name: topic.to_owned(),
            pattern_type: PatternType::Literal.id(),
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

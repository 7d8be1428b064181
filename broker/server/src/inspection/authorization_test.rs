//! Tests of the ACL that each call needs.

use super::*;
use crate::security::{Audit, Authorizer};
use crate::support::principal::Principal;
use crate::support::test_image::{add, image};
use kraft::SecurityImage;
use model::config::AuthorizerSettings;
use model::security::{AclOperation, KafkaPrincipal, PatternType, Permission};
use model::{Instant, Uuid};
use protocol::ApiKey;
use records::metadata::AccessControlEntryRecord;
use std::sync::Arc;
use sync::Snapshot;

pub(in crate::inspection) const CLUSTER: (ResourceType, &str) = (ResourceType::Cluster, "kafka-cluster");

/// The access of a user who may perform `operation` on `resources`, and nothing else.
pub(in crate::inspection) fn user_with(
    operation: AclOperation,
    resources: &[(ResourceType, &str)],
) -> Access {
    let mut image = image();
    for (resource_type, name) in resources {
        let record = AccessControlEntryRecord {
            id: Uuid([image.end().0 as u8; 16]),
            resource_type: resource_type.id(),
            resource_name: (*name).to_owned(),
            pattern_type: PatternType::Literal.id(),
            principal: "User:alice".to_owned(),
            host: "*".to_owned(),
            operation: operation.id(),
            permission_type: Permission::Allow.id(),
        };
        add(&mut image, record.into());
    }
    let image = Arc::new(SecurityImage::new(Arc::new(Snapshot::new(image)), Some(Box::new(|_| {}))));
    image.mark_loaded();
    let settings = AuthorizerSettings { super_users: Default::default(), allow_if_no_acl: false };
    let authorizer =
        Authorizer::new(Some(settings), true, image, Arc::new(Audit::new(|| Instant(0), |_| {})));
    let alice = Principal::new(KafkaPrincipal::user("alice"), false).unwrap();
    authorizer.access(&alice, [10, 0, 0, 7].into(), ApiKey::DescribeCluster)
}

#[test]
fn each_call_needs_describe_on_exactly_its_resource() {
    let of_topic = TimelineQuery { topic: Some("a".into()), ..TimelineQuery::default() };
    let of_group = TimelineQuery { group: Some("a".into()), ..TimelineQuery::default() };
    let (topic, group) = ((ResourceType::Topic, "a"), (ResourceType::Group, "a"));
    let resources = [CLUSTER, topic, group, (ResourceType::Topic, "b"), (ResourceType::Group, "b")];
    for (subject, needed, name) in [
        (Subject::History, CLUSTER, "cluster"),
        (Subject::Connections, CLUSTER, "cluster"),
        (Subject::Replicas("a"), topic, "topic"),
        (Subject::Timeline(&of_topic), topic, "topic"),
        (Subject::Timeline(&of_group), group, "group"),
    ] {
        let others: Vec<_> = resources.into_iter().filter(|resource| *resource != needed).collect();
        let denied = Err(InspectionError::Denied(name));
        assert_eq!(authorize(&user_with(Describe, &[needed]), subject), Ok(()));
        assert_eq!(authorize(&user_with(AclOperation::All, &others), subject), denied);
        assert_eq!(authorize(&user_with(AclOperation::DescribeConfigs, &[needed]), subject), denied);
    }
}

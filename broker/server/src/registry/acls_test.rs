//! Tests which ACL protects a subject.

use super::*;

#[test]
fn subject_is_protected_as_its_topic() {
    for (subject, topic) in [
        ("orders-value", "orders"),
        ("orders-key", "orders"),
        ("orders-key-value", "orders-key"),
        ("com.example.Order", "com.example.Order"),
        ("orders-com.example.Order", "orders-com.example.Order"),
        (":.test:orders-value", "orders"),
    ] {
        let expected = (AclOperation::Write, ResourceType::Topic, topic);
        assert_eq!(acl(Resource::Subject(subject), Action::Write), expected);
    }
}

#[test]
fn import_and_global_config_need_the_cluster() {
    let cluster = |operation| (operation, ResourceType::Cluster, CLUSTER_NAME);
    assert_eq!(acl(Resource::Registry, Action::Write), cluster(AclOperation::Alter));
    assert_eq!(acl(Resource::Registry, Action::Configure), cluster(AclOperation::AlterConfigs));
}

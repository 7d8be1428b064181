//! The model's rules, on the cases that Kafka documents.

use super::*;
use crate::checkers::security::builder::{READ, acl, alice};

fn allowed(acls: &[AclBinding], operation: AclOperation) -> bool {
    allows(acls.iter(), false, &alice(), Access { operation, ..READ })
}

fn named(name: &str, pattern_type: PatternType) -> AclBinding {
    AclBinding { resource_name: name.into(), pattern_type, ..acl() }
}

#[test]
fn pattern_matches_by_name_wildcard_or_prefix() {
    use PatternType::*;
    let topic = Access { name: "topic", ..READ };
    for (name, pattern_type, expected) in [
        ("topic", Literal, true),
        ("*", Literal, true),
        ("top", Literal, false),
        ("top", Prefixed, true),
        ("topic", Prefixed, true),
        ("topics", Prefixed, false),
        ("*", Prefixed, false),
    ] {
        let acls = [named(name, pattern_type)];
        assert_eq!(allows(acls.iter(), false, &alice(), topic), expected, "{name} {pattern_type}");
    }
    assert!(!allowed(&[AclBinding { resource_type: ResourceType::Group, ..acl() }], AclOperation::Read));
}

#[test]
fn principal_and_host_must_match() {
    for (principal, host, expected) in [
        ("User:*", "*", true),
        ("User:bob", "*", false),
        ("User:alice", "10.0.0.7", true),
        ("User:*", "10.0.0.8", false),
    ] {
        let acl = AclBinding { principal: principal.into(), host: host.into(), ..acl() };
        assert_eq!(allowed(&[acl], AclOperation::Read), expected, "{principal} {host}");
    }
}

#[test]
fn deny_wins_and_implies_no_other_operation() {
    let deny = AclBinding { permission: Permission::Deny, ..named("*", PatternType::Literal) };
    assert!(!allowed(&[acl(), deny.clone()], AclOperation::Read));
    assert!(allowed(&[acl(), deny.clone()], AclOperation::Describe));
    assert!(!allowed(&[acl(), AclBinding { operation: AclOperation::All, ..deny }], AclOperation::Describe));
    assert!(!allowed(&[acl()], AclOperation::DescribeConfigs));
    let alter_configs = AclBinding { operation: AclOperation::AlterConfigs, ..acl() };
    assert!(allowed(&[alter_configs], AclOperation::DescribeConfigs));
}

#[test]
fn default_applies_only_to_a_resource_without_any_acl() {
    let of_bob = AclBinding { principal: "User:bob".into(), ..acl() };
    assert!(allows([named("other", PatternType::Literal)].iter(), true, &alice(), READ));
    assert!(!allows([of_bob].iter(), true, &alice(), READ));
    assert!(!allowed(&[], AclOperation::Read));
}

#[test]
fn only_a_match_filter_selects_wildcards_and_prefixes() {
    let filter = |pattern| Filter { name: Some("topic".into()), pattern, ..Filter::default() };
    for acl in [named("*", PatternType::Literal), named("top", PatternType::Prefixed)] {
        assert!(filter(PatternFilter::Match).matches(&acl) && !filter(PatternFilter::Any).matches(&acl));
        assert!(Filter::exactly(&acl).matches(&acl) && Filter::default().matches(&acl));
    }
    let prefix = named("topic", PatternType::Prefixed);
    assert!(filter(PatternFilter::Any).matches(&prefix));
    assert!(!filter(PatternFilter::Only(PatternType::Literal)).matches(&prefix));
    assert!(!Filter { principal: Some("User:*".into()), ..Filter::default() }.matches(&acl()));
}

//! Tests of ACL decisions, hosts and filters, by example.

use super::*;
use AclOperation::{All, AlterConfigs, Describe, DescribeConfigs, Read, Write};
use PatternType::{Literal, Prefixed};
use Permission::{Allow, Deny};

fn acl(permission: Permission, operation: AclOperation, pattern_type: PatternType, name: &str) -> AclBinding {
    AclBinding {
        resource_type: ResourceType::Topic,
        resource_name: name.to_owned(),
        pattern_type,
        principal: "User:alice".to_owned(),
        host: WILDCARD.to_owned(),
        operation,
        permission,
    }
}

fn id(index: usize) -> Uuid {
    Uuid::from_random_bits((index as u64 + 1) << 16, 7)
}

fn acls(bindings: &[AclBinding]) -> Acls {
    let mut acls = Acls::default();
    for (index, acl) in bindings.iter().enumerate() {
        acls.replay(&record(id(index), acl)).unwrap();
    }
    assert_eq!(acls.len(), bindings.len());
    acls
}

fn decide<'a>(acls: &'a Acls, operation: AclOperation, topic: &str) -> AclVerdict<'a> {
    acls.decide("User:alice", IpAddr::from([10, 0, 0, 1]), operation, ResourceType::Topic, topic)
}

#[test]
fn denial_of_prefix_overrides_literal_permission() {
    let bindings = [acl(Allow, All, Literal, "orders"), acl(Deny, Write, Prefixed, "or")];
    let acls = acls(&bindings);
    assert_eq!(decide(&acls, Write, "orders"), AclVerdict::Denied(&bindings[1]));
    assert_eq!(decide(&acls, Read, "orders"), AclVerdict::Allowed(&bindings[0]));
    assert_eq!(decide(&acls, Read, "order"), AclVerdict::NoMatch);
    assert_eq!(decide(&acls, Read, "o"), AclVerdict::NoAclsForResource);
}

#[test]
fn only_permissions_imply_other_operations() {
    let bindings = [
        acl(Allow, Write, Literal, "a"),
        acl(Deny, Read, Literal, "a"),
        acl(Allow, AlterConfigs, Literal, "a"),
    ];
    let acls = acls(&bindings);
    assert_eq!(decide(&acls, Describe, "a"), AclVerdict::Allowed(&bindings[0]));
    assert_eq!(decide(&acls, DescribeConfigs, "a"), AclVerdict::Allowed(&bindings[2]));
}

#[test]
fn host_matches_as_an_address_in_any_spelling_or_as_a_network() {
    for (pattern, client, expected) in [
        ("10.0.0.1", "10.0.0.1", true),
        ("10.0.0.1", "::ffff:10.0.0.1", true),
        ("10.0.0.1", "10.0.0.10", false),
        ("0:0:0:0:0:0:0:1", "::1", true),
        ("::1", "::1", true),
        ("[::1]", "::1", true),
        ("::1", "127.0.0.1", false),
        ("2001:DB8::0001", "2001:db8::1", true),
        ("::ffff:10.0.0.1", "10.0.0.1", true),
        ("localhost", "127.0.0.1", false),
        ("10.0.0.9/24", "10.0.0.0", true),
        ("10.0.0.0/24", "10.0.0.255", true),
        ("10.0.0.0/24", "10.0.1.0", false),
        ("10.0.0.1/32", "10.0.0.1", true),
        ("10.0.0.1/33", "10.0.0.1", false),
        ("0.0.0.0/0", "203.0.113.1", true),
        ("0.0.0.0/0", "::1", false),
        ("2001:db8::/32", "2001:db8:ffff::1", true),
        ("2001:db8::/32", "2001:db9::1", false),
        ("::/0", "10.0.0.1", false),
    ] {
        let acls = acls(&[AclBinding { host: pattern.to_owned(), ..acl(Allow, Read, Literal, "a") }]);
        let verdict = acls.decide("User:alice", client.parse().unwrap(), Read, ResourceType::Topic, "a");
        assert_eq!(matches!(verdict, AclVerdict::Allowed(_)), expected, "{client} against {pattern}");
    }
}

/// CVE-2024-27309: after the removal of one ACL, Kafka treated a resource as if it had only one left.
#[test]
fn removing_one_acl_keeps_the_others_of_its_resource() {
    let bindings = [Read, Write, Describe].map(|operation| acl(Deny, operation, Literal, "a"));
    for removed in 0..bindings.len() {
        let mut acls = acls(&[&bindings[..], &[acl(Allow, All, Literal, "a")]].concat());
        acls.remove(id(removed)).unwrap();
        for (index, denial) in bindings.iter().enumerate() {
            let is_denied = decide(&acls, denial.operation, "a") == AclVerdict::Denied(denial);
            assert_eq!(is_denied, index != removed, "{denial} after removing ACL {removed}");
        }
    }
}

#[test]
fn decision_visits_no_acl_of_other_users_or_hosts() {
    let own = acl(Allow, Write, Literal, "a");
    let users = (0..5000).map(|n| AclBinding { principal: format!("User:{n}"), ..own.clone() });
    let hosts =
        (0..5000).map(|n| AclBinding { host: format!("10.1.{}.{}", n / 256, n % 256), ..own.clone() });
    let acls = acls(&users.chain(hosts).chain([own.clone()]).collect::<Vec<_>>());
    let patterns = acls.by_resource[&ResourceType::Topic].matching("a");
    let visited = patterns.flat_map(|pattern| pattern.of_client("User:alice", IpAddr::from([10, 0, 0, 1])));
    assert_eq!(visited.collect::<Vec<_>>(), [&own]);
}

#[test]
fn acl_with_unknown_value_is_not_replayed() {
    let mut acls = Acls::default();
    let unknown = AccessControlEntryRecord { operation: 99, ..record(id(0), &acl(Deny, Read, Literal, "a")) };
    let expected = ReplayError::Value { field: "AccessControlEntryRecord.Operation", value: 99 };
    assert_eq!(acls.replay(&unknown), Err(expected));
    assert_eq!(acls, Acls::default());
}

#[test]
fn filter_compares_names_as_its_pattern_type_says() {
    let patterns = [(Literal, "ab"), (Prefixed, "ab"), (Prefixed, "a"), (Literal, "*"), (Literal, "a")];
    let bindings = patterns.map(|(pattern_type, name)| acl(Allow, Read, pattern_type, name));
    let selected = |pattern, name: Option<&str>| {
        let filter = AclFilter { pattern, resource_name: name.map(str::to_owned), ..AclFilter::default() };
        (0..bindings.len()).filter(|index| filter.matches(&bindings[*index])).collect::<Vec<_>>()
    };
    assert_eq!(selected(PatternFilter::Any, Some("ab")), [0, 1]);
    assert_eq!(selected(PatternFilter::Match, Some("ab")), [0, 1, 2, 3]);
    assert_eq!(selected(PatternFilter::Exactly(Prefixed), Some("ab")), [1]);
    assert_eq!(selected(PatternFilter::Exactly(Literal), None), [0, 3, 4]);
}

//! Tests of the creation and deletion of ACLs.

use super::*;
use crate::fixture::Fixture;
use model::security::AclOperation;

fn acl(topic: &str) -> AclBinding {
    AclBinding {
        resource_type: ResourceType::Topic,
        resource_name: topic.to_owned(),
        pattern_type: PatternType::Literal,
        principal: "User:alice".to_owned(),
        host: "*".to_owned(),
        operation: AclOperation::Read,
        permission: Permission::Allow,
    }
}

/// Every request draws the same ids, so those of earlier requests collide.
fn create(fixture: &mut Fixture, bindings: &[AclBinding]) -> Result<Vec<bool>, Reason> {
    let mut draws = 0..;
    let decision = fixture.controller.create_acls(bindings, &mut || draws.next().unwrap());
    let outcomes = fixture.append(decision.map_err(|error| error.reason)?);
    Ok(outcomes.iter().map(Result::is_ok).collect())
}

fn numbered(count: usize) -> Vec<AclBinding> {
    (0..count).map(|n| acl(&n.to_string())).collect()
}

#[test]
fn existing_and_repeated_acls_are_stored_once() {
    let mut fixture = Fixture::new();
    assert_eq!(create(&mut fixture, &[acl("a"), acl("a")]), Ok(vec![true, true]));
    assert_eq!(create(&mut fixture, &[acl("a"), acl("b")]), Ok(vec![true, true]));
    let stored: Vec<_> = fixture.image().acls().iter().map(|(_, acl)| acl.clone()).collect();
    assert_eq!(stored, [acl("a"), acl("b")]);
}

#[test]
fn invalid_acl_does_not_affect_the_others() {
    let mut fixture = Fixture::new();
    let from = |host: &str| AclBinding { host: host.to_owned(), ..acl("a") };
    let bindings = [
        acl(""),
        AclBinding { resource_type: ResourceType::Cluster, ..acl("another-cluster") },
        AclBinding { principal: "alice".to_owned(), ..acl("a") },
        from(""),
        from("10.0.0.0/33"),
        from("10.0.0.0/8"),
    ];
    assert_eq!(create(&mut fixture, &bindings), Ok(vec![false, false, false, false, false, true]));
    assert_eq!(fixture.image().acls().len(), 1);
}

#[test]
fn request_that_exceeds_one_batch_creates_nothing() {
    let mut fixture = Fixture::new();
    let long: Vec<_> = (0..200).map(|n| acl(&format!("{n:030000}"))).collect();
    for bindings in [numbered(RECORDS_MAX + 1), long] {
        assert_eq!(create(&mut fixture, &bindings), Err(Reason::PolicyViolation));
    }
    assert!(fixture.image().acls().is_empty());
}

#[test]
fn acl_that_two_filters_select_is_reported_twice_and_removed_once() {
    let mut fixture = Fixture::new();
    create(&mut fixture, &[acl("a"), acl("b")]).unwrap();
    let named = |name: &str| AclFilter { resource_name: Some(name.to_owned()), ..AclFilter::default() };
    let decision = fixture.controller.delete_acls(&[named("a"), named("c"), named("a")]).unwrap();
    assert_eq!(fixture.append(decision), [vec![acl("a")], vec![], vec![acl("a")]]);
    assert_eq!(fixture.image().acls().len(), 1);
}

#[test]
fn deletion_beyond_the_limits_is_rejected() {
    let mut fixture = Fixture::new();
    create(&mut fixture, &numbered(RECORDS_MAX / 2 + 1)).unwrap();
    let reason = |filters| fixture.controller.delete_acls(&vec![AclFilter::default(); filters]).err();
    let reasons = [1, 2, 4000].map(|filters| reason(filters).map(|error| error.reason));
    assert_eq!(reasons, [None, Some(Reason::InvalidRequest), Some(Reason::PolicyViolation)]);
}

#[test]
fn padded_names_are_rejected() {
    let with_principal = |principal: &str| AclBinding { principal: principal.to_owned(), ..acl("orders") };
    let padded = [
        acl("orders "),
        acl("\u{200b}orders"),
        AclBinding { resource_type: ResourceType::Group, ..acl("billing\r") },
        AclBinding { host: "10.0.0.1\u{a0}".to_owned(), ..acl("orders") },
        with_principal(" User:alice"),
        with_principal("User: alice"),
    ];
    let mut fixture = Fixture::with_brokers(&[1]);
    assert_eq!(create(&mut fixture, &padded), Ok(vec![false; padded.len()]));
    assert_eq!(create(&mut fixture, &[with_principal("User:CN=Ann Lee, OU=Sales")]), Ok(vec![true]));
    assert!(padded[0].to_string().ends_with(r#"LITERAL:"orders ""#));
}

#[test]
fn denial_that_no_topic_can_match_is_rejected() {
    use PatternType::{Literal, Prefixed};
    let mut fixture = Fixture::with_brokers(&[1]);
    let deny = |(pattern_type, name)| AclBinding { pattern_type, permission: Permission::Deny, ..acl(name) };
    let never = [(Literal, "orders-*"), (Literal, "a,b"), (Literal, "."), (Prefixed, "*")].map(deny);
    assert_eq!(create(&mut fixture, &never), Ok(vec![false; 4]));
    let valid = [(Literal, "orders"), (Literal, "*"), (Prefixed, ".")].map(deny);
    assert_eq!(create(&mut fixture, &valid), Ok(vec![true; 3]));
}

fn denial_from(host: &str) -> AclBinding {
    AclBinding { host: host.to_owned(), permission: Permission::Deny, ..acl("a") }
}

#[test]
fn denial_that_no_client_can_match_is_rejected() {
    let mut fixture = Fixture::new();
    let hosts = ["app.example.com", "app-1", "10.0.0.*", "10.0.0.1:9092", "10.0.0.1,10.0.0.2", "fe80::1%2"];
    assert_eq!(create(&mut fixture, &hosts.map(denial_from)), Ok(vec![false; 6]));
    let of = |principal: &str| AclBinding { principal: principal.to_owned(), ..denial_from("*") };
    assert_eq!(create(&mut fixture, &["user:alice", "Group:staff"].map(of)), Ok(vec![false; 2]));
    let valid = ["*", "10.0.0.1", "10.0.0.0/8", "::1", "[::1]", "host1"].map(denial_from);
    assert_eq!(create(&mut fixture, &valid), Ok(vec![true; 6]));
}

#[test]
fn filter_selects_every_spelling_of_its_address() {
    let mut fixture = Fixture::new();
    assert_eq!(create(&mut fixture, &["::1", "::2"].map(denial_from)), Ok(vec![true; 2]));
    let filter = AclFilter { host: Some("0:0:0:0:0:0:0:1".to_owned()), ..AclFilter::default() };
    let decision = fixture.controller.delete_acls(&[filter]).unwrap();
    assert_eq!(fixture.append(decision), [[denial_from("::1")]]);
}

#[test]
fn stored_denial_that_no_client_can_match_can_be_deleted() {
    let (mut fixture, stored) = (Fixture::new(), denial_from("app.example.com"));
    fixture
        .append(Decision::atomic(vec![acls::record(Uuid::from_random_bits(1 << 16, 7), &stored).into()], ()));
    let filter = AclFilter { host: Some(stored.host.clone()), ..AclFilter::default() };
    let decision = fixture.controller.delete_acls(&[filter]).unwrap();
    assert_eq!(fixture.append(decision), [[stored]]);
    assert!(fixture.image().acls().is_empty());
}

//! Tests of the security values.

use super::*;

#[test]
fn principal_name_may_contain_colons() {
    let principal = KafkaPrincipal::parse("User:CN=a:b").unwrap();
    assert_eq!((principal.principal_type(), principal.name()), ("User", "CN=a:b"));
    assert_eq!(principal, KafkaPrincipal::user("CN=a:b"));
    assert_eq!(KafkaPrincipal::parse("alice"), None);
}

#[test]
fn debug_output_hides_a_secret() {
    assert_eq!(format!("{:?}", Some(Secret::new("password".to_owned()))), "Some([hidden])");
}

#[test]
fn ids_that_only_filters_use_are_not_values() {
    assert_eq!(ResourceType::from_id(1), None);
    assert_eq!(PatternType::from_id(2), None);
    assert_eq!(AclOperation::from_id(9), Some(AclOperation::ClusterAction));
}

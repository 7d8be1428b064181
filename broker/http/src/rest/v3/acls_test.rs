//! Tests how query parameters become a filter, and a body becomes an ACL.

use super::*;

const ALL_TYPES: &str = "resource_type=any&pattern_type=ANY&operation=ANY&permission=ANY";

fn pairs(query: &str) -> Vec<(String, String)> {
    let pairs = query.split('&').filter_map(|pair| pair.split_once('='));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

fn search(query: &str) -> Result<DeleteAclsFilter, u32> {
    Filter::of_search(pairs(query)).and_then(|filter| filter.to_request()).map_err(|error| error.error_code)
}

fn deletion(query: &str) -> Result<DeleteAclsFilter, u32> {
    Filter::of_deletion(pairs(query)).and_then(|filter| filter.to_request()).map_err(|error| error.error_code)
}

#[test]
fn search_without_a_value_matches_everything() {
    let all = deletion(ALL_TYPES).unwrap();
    assert_eq!(search(""), Ok(all.clone()));
    assert_eq!(search("principal=&host=&resource_name=&other=1"), Ok(all));
}

#[test]
fn each_parameter_reaches_its_field() {
    let query = "resource_type=group&resource_name=g&pattern_type=MATCH&principal=User:a&host=*\
                 &operation=DESCRIBE_CONFIGS&permission=DENY";
    let expected = DeleteAclsFilter {
        resource_type_filter: 3,
        resource_name_filter: Some("g".to_owned()),
        pattern_type_filter: 2,
        principal_filter: Some("User:a".to_owned()),
        host_filter: Some("*".to_owned()),
        operation: 10,
        permission_type: 2,
    };
    assert_eq!(search(query), Ok(expected.clone()));
    assert_eq!(deletion(query), Ok(expected));
}

#[test]
fn deletion_rejects_a_filter_that_may_match_more_than_intended() {
    for pair in ALL_TYPES.split('&') {
        assert_eq!(deletion(&ALL_TYPES.replace(pair, "")), Err(400), "without {pair}");
    }
    assert_eq!(deletion(&format!("{ALL_TYPES}&principle=User:a")), Err(400));
    assert_eq!(deletion(&format!("{ALL_TYPES}&principal=User:a&principal=")), Err(400));
}

#[test]
fn search_rejects_invalid_names() {
    assert_eq!(search("operation=unknown"), Err(400));
    assert_eq!(search("operation=MATCH"), Err(404));
    assert_eq!(search("resource_type="), Err(404));
}

#[test]
fn new_acl_needs_every_field_and_no_wildcard_of_a_filter() {
    let binding = |body: &Value| CreateRequest::deserialize(body).unwrap().into_binding();
    let given = ["TOPIC", "orders", "PREFIXED", "User:a", "*", "READ", "ALLOW"];
    let mut body = json!({});
    for (field, value) in FIELDS.into_iter().zip(given) {
        body[field] = value.into();
    }
    assert_eq!(values(&binding(&body).unwrap()), given);
    let wildcards = ["resource_type", "pattern_type", "operation", "permission"].map(|it| (it, json!("ANY")));
    for (field, value) in FIELDS.map(|field| (field, Value::Null)).into_iter().chain(wildcards) {
        let mut invalid = body.clone();
        invalid[field] = value;
        let error = binding(&invalid).unwrap_err();
        assert!(error.error_code == 400 && error.message.contains(field), "{error}");
    }
}

//! Tests of the ids in ACL requests.

use super::*;

#[test]
fn filter_with_an_unknown_id_is_an_error_and_not_a_wildcard() {
    let any = DeleteAclsFilter {
        resource_type_filter: ANY,
        resource_name_filter: None,
        pattern_type_filter: ANY,
        principal_filter: None,
        host_filter: None,
        operation: ANY,
        permission_type: ANY,
    };
    assert_eq!(filter(any.clone()), Ok(AclFilter::default()));
    for id in [-1, 0, 99] {
        for unknown in [
            DeleteAclsFilter { resource_type_filter: id, ..any.clone() },
            DeleteAclsFilter { pattern_type_filter: id, ..any.clone() },
            DeleteAclsFilter { operation: id, ..any.clone() },
            DeleteAclsFilter { permission_type: id, ..any.clone() },
        ] {
            assert_eq!(filter(unknown).map_err(|error| error.reason), Err(Reason::InvalidRequest));
        }
    }
}

#[test]
fn acl_cannot_have_the_values_of_filters() {
    let creation = AclCreation { resource_type: 2, resource_pattern_type: MATCH, ..AclCreation::default() };
    assert_eq!(binding(creation).unwrap_err().message, "Invalid patternType MATCH");
}

#[test]
fn results_skip_the_invalid_entries() {
    let (entry, request) = (invalid("entry".to_owned()), invalid("request".to_owned()));
    let results = |decided| results(vec![Ok(()), Err(entry.clone()), Ok(())], decided).collect::<Vec<_>>();
    assert_eq!(results(Ok(vec![1, 2])), [Ok(1), Err(entry.clone()), Ok(2)]);
    assert_eq!(results(Err(request.clone())), vec![Err(request); 3]);
}

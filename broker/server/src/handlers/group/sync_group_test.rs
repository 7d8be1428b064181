//! Tests for validating SyncGroup requests.

use super::*;

#[test]
fn protocol_type_and_name_are_required_from_version_5() {
    let named = |kind: Option<&str>, name: Option<&str>| SyncGroupRequest {
        protocol_type: kind.map(str::to_owned),
        protocol_name: name.map(str::to_owned),
        ..SyncGroupRequest::default()
    };
    assert!(has_required_protocol(&named(None, None), 4));
    assert!(has_required_protocol(&named(Some("consumer"), Some("range")), 5));
    for lacking in [named(Some("consumer"), None), named(None, Some("range"))] {
        assert!(!has_required_protocol(&lacking, 5));
    }
}

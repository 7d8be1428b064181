//! Tests the selection of a group's assignor.

use super::*;

fn members(entries: &[(&str, &[&str])]) -> Members {
    let mut members = Members::default();
    for (id, protocols) in entries {
        let protocols = protocols.iter().map(|name| (name.to_string(), Bytes::new())).collect();
        let parameters = JoinParameters { session_timeout_ms: 1, rebalance_timeout_ms: 1, protocols };
        members.insert(id.to_string(), Member::new(None, Client::default(), parameters));
    }
    members
}

#[test]
fn selected_assignor_is_supported_by_all_and_preferred_by_most() {
    assert_eq!(members(&[("1", &["a", "b"]), ("2", &["b", "a"]), ("3", &["b", "a"])]).select_protocol(), "b");
    assert_eq!(members(&[("1", &["c", "a"]), ("2", &["c", "a"]), ("3", &["a"])]).select_protocol(), "a");
    assert_eq!(
        members(&[("1", &["b", "a"]), ("2", &["a", "b"])]).select_protocol(),
        "a",
        "a tie goes to the first by name"
    );
}

#[test]
fn assignor_is_compatible_only_if_all_members_support_it() {
    let group = members(&[("1", &["a", "b"]), ("2", &["b", "c"])]);
    let is_compatible = |name: &str| group.all_support_any(&[(name.to_string(), Bytes::new())]);
    assert_eq!(["a", "b", "c", "d"].map(is_compatible), [false, true, false, false]);
}

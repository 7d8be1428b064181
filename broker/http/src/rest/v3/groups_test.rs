//! Tests which groups the routes show, and the names of their states.

use super::*;

#[test]
fn only_groups_of_consumers_are_shown() {
    for (group_type, protocol_type) in [("classic", "consumer"), ("classic", ""), ("consumer", "consumer")] {
        assert!(has_consumers(group_type, protocol_type), "{group_type} {protocol_type}");
    }
    for (group_type, protocol_type) in [("classic", "connect"), ("share", "share"), ("streams", "")] {
        assert!(!has_consumers(group_type, protocol_type), "{group_type} {protocol_type}");
    }
}

#[test]
fn states_and_types_have_the_names_of_java_constants() {
    let names = ["PreparingRebalance", "CompletingRebalance", "Stable", "classic"].map(constant_name);
    assert_eq!(names, ["PREPARING_REBALANCE", "COMPLETING_REBALANCE", "STABLE", "CLASSIC"]);
}

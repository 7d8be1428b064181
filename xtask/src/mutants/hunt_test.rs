//! Tests how the results of a hunt are read.

use super::*;
use serde_json::json;

#[test]
fn expected_violation_is_not_a_failure() {
    let result = json!({ "violations": [
        { "invariant": "I1", "checker": "acked" },
        { "invariant": "I2", "checker": "order" },
    ] });
    assert_eq!(failed_checker(&result, &json!({})).as_deref(), Some("acked"));
    assert_eq!(failed_checker(&result, &json!({ "expected": ["I1"] })).as_deref(), Some("order"));
    assert_eq!(failed_checker(&result, &json!({ "expected": ["I1", "I2"] })), None);
}

#[test]
fn cpu_time_includes_the_workers() {
    let stat = "7 (a b) c) Z 1 7 7 0 -1 0 9 9 0 0 10 5 1200 35 20 0 1";
    assert_eq!(process_cpu_seconds(stat), Some(12.5));
    assert_eq!(process_cpu_seconds(""), None);
}

//! Tests how the results of a hunt are read.

use super::*;

#[test]
fn failure_of_a_core_needs_no_kept_file() {
    let violation = json!({ "invariant": "model", "checker": "model" });
    let result = json!({ "name": "core.raft", "seed": 5, "violations": [violation] });
    let failure = Simulator::failure(&result, Path::new("absent")).unwrap().unwrap();
    assert_eq!(failure.checker, "model");
    assert_eq!(failure.input.to_string(), r#"{"core":"core.raft","seed":5}"#);
}

#[test]
fn expected_violation_is_not_a_failure() {
    let result = json!({ "violations": [
        { "invariant": "I1", "checker": "acked" },
        { "invariant": "I2", "checker": "order" },
    ] });
    assert_eq!(failed_checkers(&result, &json!({})), ["acked", "order"]);
    assert_eq!(failed_checkers(&result, &json!({ "expected": ["I1"] })), ["order"]);
    assert_eq!(failed_checkers(&result, &json!({ "expected": ["I1", "I2"] })), [""; 0]);
}

#[test]
fn cpu_time_includes_the_workers() {
    let stat = "7 (a b) c) Z 1 7 7 0 -1 0 9 9 0 0 10 5 1200 35 20 0 1";
    assert_eq!(process_cpu_seconds(stat), Some(12.5));
    assert_eq!(process_cpu_seconds(""), None);
}

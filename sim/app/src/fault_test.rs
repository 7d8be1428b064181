//! Tests of parsing and validating faults.

use super::*;

#[test]
fn text_has_defaults_for_the_number_and_the_time() {
    assert_eq!("rebalance@fetch".parse(), Ok(Fault::new(Kind::Rebalance, Trigger::Fetch, 1)));
    let fault: Fault = "power-loss@end-txn-response:3:250ms".parse().unwrap();
    assert_eq!(fault, Fault { ms: Some(250), ..Fault::new(Kind::PowerLoss, Trigger::EndTxnResponse, 3) });
}

#[test]
fn invalid_text_names_what_is_expected() {
    for (text, expected) in [
        ("lose-response", "expected KIND@TRIGGER"),
        ("lose@produce", "one of lose-response, move-leader"),
        ("rebalance@commit", "one of produce, produce-response"),
        ("rebalance@fetch:0", "counted from 1"),
        ("rebalance@fetch:1:5s", "expected KIND@TRIGGER"),
        ("rebalance@fetch:1:600001ms", "at most"),
        ("throttle@fetch", "needs the trigger produce"),
    ] {
        let error = text.parse::<Fault>().unwrap_err();
        assert!(error.contains(expected), "{text}: {error}");
    }
}

#[test]
fn a_fault_that_no_request_can_trigger_is_rejected() {
    for json in [
        r#"{"fault": "lose-response"}"#,
        r#"{"fault": "lose-response", "on": "produce", "group": "g"}"#,
        r#"{"fault": "lose-response", "on": "end-txn", "topic": "t"}"#,
        r#"{"fault": "kill-broker", "broker": 4}"#,
        r#"{"fault": "move-leader", "partition": 0}"#,
        r#"{"fault": "move-leader", "nth": 2}"#,
    ] {
        assert!(serde_json::from_str::<Fault>(json).unwrap().validate().is_err(), "{json}");
    }
}

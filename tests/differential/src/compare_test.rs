//! Tests which differences the comparison reports, and where it stops.

use super::*;
use serde_json::json;

fn kinds(exchanges: &[(&str, Value, Value)]) -> (usize, Vec<String>) {
    let steps: Vec<Step> = exchanges.iter().map(|(api, ..)| Step::new(api, json!({}))).collect();
    let exchange = |(api, kafka, tidemark): &(&str, Value, Value)| {
        Exchange::new(api, 0, kafka.clone(), tidemark.clone())
    };
    let exchanges: Vec<Exchange> = exchanges.iter().map(exchange).collect();
    let comparison = compare(&steps, &exchanges);
    (comparison.compared, comparison.unlisted.iter().map(Difference::kind).collect())
}

#[test]
fn a_different_error_code_hides_the_other_fields_of_its_entry() {
    let response =
        |error: &str, offset: i64| json!({"Topics": {"[a]": {"ErrorCode": error, "Offset": offset}}});
    let found = kinds(&[("ListOffsets", response("NONE", 3), response("INVALID_REQUEST", -1))]);
    assert_eq!(found.1, ["ListOffsets Topics.ErrorCode: Kafka NONE, Tidemark INVALID_REQUEST"]);
    assert_eq!(
        kinds(&[("ListOffsets", response("NONE", 3), response("NONE", 4))]).1,
        ["ListOffsets Topics.Offset"]
    );
}

#[test]
fn a_missing_entry_is_a_difference() {
    let found = kinds(&[("ListGroups", json!({"Groups": {"[g]": {"GroupId": "g"}}}), json!({"Groups": []}))]);
    assert_eq!(found.1, ["ListGroups Groups: only Kafka"]);
}

#[test]
fn the_comparison_continues_after_a_read_and_stops_after_a_write() {
    let differing = |api| (api, json!({"ThrottleTimeMs": 0}), json!({"ThrottleTimeMs": 1}));
    let (compared, found) =
        kinds(&[differing("ListGroups"), differing("CreateTopics"), differing("ListGroups")]);
    assert_eq!((compared, found.len()), (2, 2));
}

#[test]
fn regrouping_hides_repeated_entries_but_not_different_results() {
    let topic = |partitions: Value| json!({"Name": "a", "Partitions": partitions});
    let merged = json!({"Topics": {"[a]": topic(json!({"[0]": {"Offset": 1}, "[1]": {"Offset": 2}}))}});
    let split = |offset: i64| {
        json!({"Topics": {
            "[a]": topic(json!({"[0]": {"Offset": 1}})),
            "[a again]": topic(json!({"[0]": {"Offset": offset}, "[1]": {"Offset": 2}})),
            "[b]": topic(json!([])),
        }})
    };
    assert_eq!(kinds(&[("ListOffsets", merged.clone(), split(1))]).1, [""; 0]);
    assert_ne!(kinds(&[("ListOffsets", merged, split(7))]).1, [""; 0]);
}

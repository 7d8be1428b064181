//! Tests the order of accepted media types.

use super::*;

#[test]
fn accepted_types_are_ordered_by_weight_then_by_specificity() {
    let header = "*/*, application/json;q=0.5, Text/CSV; charset=utf-8, text/html;q=0";
    let headers = HeaderMap::from_iter([(ACCEPT, header.parse().unwrap())]);
    assert_eq!(accepted(&headers), ["text/csv", "*/*", "application/json"]);
    assert_eq!(accepted(&HeaderMap::new()), ["*/*"]);
}

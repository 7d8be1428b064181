//! Compares `/openapi.json` with the routes that the service has.

use super::*;
use crate::fixture::{Fixture, MockNode};
use axum::http::header::ALLOW;
use std::collections::BTreeSet;

/// The router names a path's methods when it rejects another one.
#[tokio::test]
async fn document_lists_exactly_the_routes() {
    let fixture = Fixture::new(MockNode::default());
    let document = fixture.request("GET", "/openapi.json", &[], "").await.json();
    let paths = document["paths"].as_object().unwrap();
    let routed = fixture.service.routes().await.operations.iter().map(|operation| operation.path);
    let expected: BTreeSet<&str> = routed.chain(["/caught-up", "/health", "/metrics", "/ready"]).collect();
    assert_eq!(paths.keys().map(String::as_str).collect::<BTreeSet<_>>(), expected);
    for (path, methods) in paths {
        let described: BTreeSet<String> = methods.as_object().unwrap().keys().cloned().collect();
        if monitoring::is_responsible(b"GET", path.as_bytes()) {
            assert_eq!(described, BTreeSet::from(["get".to_owned()]));
            continue;
        }
        let reply = fixture.request("TRACE", &path.replace(['{', '}'], "-"), &[], "").await;
        assert_eq!(reply.status, 405, "{path}");
        let allowed = reply.headers[ALLOW].to_str().unwrap().to_ascii_lowercase();
        let allowed = allowed.split(',').filter(|method| *method != "head").map(str::to_owned);
        assert_eq!(described, allowed.collect(), "{path}");
    }
}

#[tokio::test]
async fn every_operation_has_a_summary_whole_segments_as_parameters_and_a_valid_example() {
    let fixture = Fixture::new(MockNode::default());
    for operation in &fixture.service.routes().await.operations {
        assert!(!operation.summary.is_empty(), "{operation:?}");
        let segments = operation.path.split('/').filter_map(|it| it.strip_prefix('{')?.strip_suffix('}'));
        assert!(
            segments.filter(|name| !name.starts_with('*')).eq(path_parameters(operation.path)),
            "{operation:?}"
        );
        let example = operation.request_example.map(serde_json::from_str::<Value>);
        assert!(example.is_none_or(|it| it.is_ok() && !operation.request_types.is_empty()), "{operation:?}");
    }
}

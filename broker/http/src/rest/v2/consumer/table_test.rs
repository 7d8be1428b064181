//! Tests the ownership, limits, expiry and states of instances, none of which needs a broker.

use super::*;
use crate::fixture::{Fixture, MockNode, Reply};
use crate::rest::media;
use model::time::Duration;

async fn call(fixture: &Fixture, method: &str, path: &str, body: &str) -> Reply {
    let headers = [("content-type", media::V2)];
    fixture.request(method, &format!("/consumers/g{path}"), &headers, body).await
}

async fn code(fixture: &Fixture, method: &str, path: &str, body: &str) -> u64 {
    let reply = call(fixture, method, path, body).await;
    if reply.status < 300 { reply.status.into() } else { reply.json()["error_code"].as_u64().unwrap() }
}

#[tokio::test]
async fn instance_exists_only_for_its_owner() {
    let mut fixture = Fixture::new(MockNode::default());
    let created = call(&fixture, "POST", "", r#"{"name":"a b"}"#).await.json();
    assert_eq!(created["base_uri"], "/consumers/g/instances/a%20b");
    assert_eq!(code(&fixture, "POST", "", r#"{"name":"a b"}"#).await, 40902);
    fixture.user = "bob";
    assert_eq!(code(&fixture, "DELETE", "/instances/a%20b", "").await, 40403);
    fixture.user = "alice";
    assert_eq!(code(&fixture, "DELETE", "/instances/a%20b", "").await, 204);
    assert_eq!(code(&fixture, "DELETE", "/instances/a%20b", "").await, 40403);
    assert_eq!(code(&fixture, "POST", "", r#"{"name":"a b"}"#).await, 200);
}

#[tokio::test(start_paused = true)]
async fn principal_at_its_limit_waits_for_expiry_and_blocks_no_other() {
    let mut fixture = Fixture::new(MockNode::default());
    assert_eq!(code(&fixture, "POST", "", r#"{"name":"used"}"#).await, 200);
    for _ in 1..INSTANCES_PER_PRINCIPAL_MAX {
        assert_eq!(code(&fixture, "POST", "", "").await, 200);
    }
    assert_eq!(code(&fixture, "POST", "", "").await, 42901);
    fixture.user = "bob";
    assert_eq!(code(&fixture, "POST", "", r#"{"name":"idle"}"#).await, 200);
    fixture.user = "alice";
    for _ in 0..2 {
        let node = &fixture.node;
        crate::Node::sleep_until(&**node, crate::Node::now(&**node) + Duration::from_secs(200)).await;
        assert_eq!(code(&fixture, "GET", "/instances/used/subscription", "").await, 200);
    }
    assert_eq!(code(&fixture, "POST", "", "").await, 200);
    fixture.user = "bob";
    assert_eq!(code(&fixture, "GET", "/instances/idle/subscription", "").await, 40403);
}

#[tokio::test]
async fn invalid_settings_get_confluents_codes() {
    let fixture = Fixture::new(MockNode::default());
    let cases = [
        (r#"{"format":"xml"}"#, 422),
        (r#"{"auto.offset.reset":"smallest"}"#, 42204),
        (r#"{"auto.commit.enable":"maybe"}"#, 42204),
        (r#"{"fetch.min.bytes":-10}"#, 40001),
        (r#"{"nmae":"a"}"#, 422),
        (r#"{"auto.commit.enable":false,"fetch.min.bytes":"1","format":"AVRO"}"#, 200),
    ];
    for (body, expected) in cases {
        assert_eq!(code(&fixture, "POST", "", body).await, expected, "{body}");
    }
}

#[tokio::test]
async fn subscription_and_assignment_exclude_each_other() {
    let fixture = Fixture::new(MockNode::default());
    let partitions = r#"{"partitions":[{"topic":"t","partition":0}]}"#;
    let steps = [
        ("POST", "", r#"{"name":"a"}"#, 200),
        ("GET", "/instances/a/records", "", 40903),
        ("POST", "/instances/a/subscription", r#"{"topics":["t"],"topic_pattern":"t"}"#, 40903),
        ("POST", "/instances/a/subscription", r#"{"topic_pattern":"t)|(u"}"#, 400),
        ("POST", "/instances/a/subscription", r#"{"topics":["t"]}"#, 204),
        ("POST", "/instances/a/subscription", r#"{"topic_pattern":"t.*"}"#, 40903),
        ("POST", "/instances/a/assignments", partitions, 40903),
        ("POST", "/instances/a/positions/end", partitions, 40903),
        ("DELETE", "/instances/a/subscription", "", 204),
        ("POST", "/instances/a/assignments", partitions, 204),
        ("POST", "/instances/a/subscription", r#"{"topics":["t"]}"#, 40903),
    ];
    for (method, path, body, expected) in steps {
        assert_eq!(code(&fixture, method, path, body).await, expected, "{method} {path} {body}");
    }
    let assigned = call(&fixture, "GET", "/instances/a/assignments", "").await.json();
    assert_eq!(assigned, serde_json::from_str::<serde_json::Value>(partitions).unwrap());
    let headers = [("accept", media::V2_AVRO)];
    let mismatch = fixture.request("GET", "/consumers/g/instances/a/records", &headers, "").await;
    assert_eq!((mismatch.status, mismatch.json()["error_code"].as_u64()), (406, Some(40601)));
}

#[tokio::test(start_paused = true)]
async fn instance_sends_nothing_between_the_end_of_one_login_and_the_next() {
    let connections = Arc::new(sync::Counter::default());
    let opened = connections.clone();
    let mut fixture = Fixture::new(MockNode::default().with_brokers(move |_, _, _| opened.add(1)));
    fixture.log_in_for(5);
    assert_eq!(code(&fixture, "POST", "", r#"{"name":"a"}"#).await, 200);
    assert_eq!(code(&fixture, "POST", "/instances/a/subscription", r#"{"topics":["t"]}"#).await, 204);
    assert_eq!(code(&fixture, "GET", "/instances/a/records?timeout=60000", "").await, 401);

    let (before, node) = (connections.get(), fixture.node.clone());
    crate::Node::sleep_until(&*node, crate::Node::now(&*node) + Duration::from_secs(100)).await;
    assert!(before > 0 && connections.get() == before);

    fixture.log_in_for(100);
    assert_eq!(code(&fixture, "GET", "/instances/a/records?timeout=20000", "").await, 200);
    assert!(connections.get() > before);
}

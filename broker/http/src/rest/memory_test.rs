//! Tests that a small body with large records cannot exceed the memory for requests.

use crate::fixture::{Fixture, MockNode, config};
use crate::service::Config;

#[tokio::test]
async fn records_beyond_the_pool_get_503_and_release_their_memory() {
    let fixture = Fixture::with_config(MockNode::default(), Config { memory_bytes: 1 << 20, ..config() });
    // Each row repeats the column's name of 100 KB.
    let csv = |rows| format!("{}\n{}", "a".repeat(100_000), "1\n".repeat(rows));
    let large = fixture.request("POST", "/topics/t/records?format=csv", &[], &csv(20)).await;
    assert!(large.status == 503 && large.text.contains("tidemark.http.memory.bytes"), "{large:?}");
    // This one reaches the broker, which closes the connection.
    let small = fixture.request("POST", "/topics/t/records?format=csv", &[], &csv(5)).await;
    assert_eq!(small.json()["error_code"], 50003, "{small:?}");
}

//! Tests client quotas in simulated time: a client over its quota gets a throttle time, which the broker
//! enforces.

use super::retention::{Fixture, METADATA, PARTITION, PRODUCE, run, topic};
use ::client::{Connection, single};
use ::runtime::Runtime;
use model::Timestamp;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, EntityData, OpData, RequestedEntryData,
};
use records::batch::BatchBuilder;

const ALTER: i16 = 1;
/// CreateTopics versions that do and do not support `THROTTLING_QUOTA_EXCEEDED`.
const STRICT: i16 = 7;
const PERMISSIVE: i16 = 2;

/// Sets a quota for the test client, or the default connection rate per IP. `node` has applied it on return.
pub(super) async fn limit(fixture: &Fixture, node: usize, quota: &str, per_second: f64) {
    let (kind, name) = match quota {
        "connection_creation_rate" => ("ip", None),
        _ => ("client-id", Some("test".to_owned())),
    };
    let entity = vec![EntityData { entity_type: kind.to_owned(), entity_name: name }];
    let ops = vec![OpData { key: quota.to_owned(), value: per_second, remove: false }];
    let entries = vec![RequestedEntryData { entity, ops }];
    let request = AlterClientQuotasRequest { entries, validate_only: false };
    let response = fixture.call(node, ALTER, &request).await;
    assert_eq!(ErrorCode::from_code(response.entries[0].error_code), ErrorCode::None);
}

/// Creates a topic with ten partitions. Returns the error code and the throttle time.
async fn create(
    fixture: &Fixture,
    connection: &mut Connection,
    version: i16,
    name: &str,
) -> (ErrorCode, Duration) {
    let request = single::create_topic(name, 10, &[], 10_000);
    let response = connection.call(version, &request, fixture.soon()).await.unwrap();
    let wait = Duration::from_millis(response.throttle_time_ms as u64);
    (ErrorCode::from_code(response.topics[0].error_code), wait)
}

/// The broker forwards the request, then stops reading from the client for the throttle time.
#[test]
fn controller_mutation_quota_rejects_and_throttles_client() {
    run(90, &[], |fixture| async move {
        // The quota allows a burst of eleven seconds, or 5.5 partitions.
        limit(&fixture, 1, "controller_mutation_rate", 0.5).await;
        let mut connection = fixture.connect(1).await;
        assert_eq!(create(&fixture, &mut connection, STRICT, "a").await, (ErrorCode::None, Duration::ZERO));
        let (code, wait) = create(&fixture, &mut connection, STRICT, "b").await;
        assert_eq!(code, ErrorCode::ThrottlingQuotaExceeded);
        assert!((7..=9).contains(&wait.as_secs()), "{wait:?}");

        let throttled_at = fixture.client.now();
        assert_eq!(create(&fixture, &mut connection, STRICT, "b").await, (ErrorCode::None, Duration::ZERO));
        let waited = fixture.client.now().since(throttled_at);
        assert!(
            waited.abs_diff(wait) < Duration::from_secs(1),
            "waited {waited:?} for a throttle time of {wait:?}"
        );

        let (code, wait) = create(&fixture, &mut connection, PERMISSIVE, "c").await;
        assert_eq!(code, ErrorCode::None);
        assert!((36..=40).contains(&wait.as_secs()), "throttle time for both topics: {wait:?}");
    });
}

#[test]
fn producer_byte_quota_throttles_client() {
    run(91, &[], |fixture| async move {
        fixture.in_sync(3).await;
        let leader = fixture.leader().await.0;
        limit(&fixture, leader, "producer_byte_rate", 10_000.0).await;
        let mut batch = BatchBuilder::produced();
        batch.push(Timestamp(fixture.client.wall_ms()), None, Some(&[b'x'; 92_500]));
        let request = single::produce(&topic(), PARTITION, -1, 30_000, batch.build());
        let mut connection = fixture.connect(leader).await;
        let (begun, mut waits) = (fixture.client.now(), Vec::new());
        for _ in 0..3 {
            let response = connection.call(PRODUCE, &request, fixture.soon()).await.unwrap();
            assert_eq!(
                ErrorCode::from_code(single::produced(&response).unwrap().error_code),
                ErrorCode::None
            );
            waits.push(response.throttle_time_ms / 1000);
        }
        // The quota allows a burst of ten seconds. The second request exceeds it, and the third is delayed.
        assert_eq!(waits, [0, 8, 9]);
        assert_eq!(fixture.client.now().since(begun).as_secs(), 8);
    });
}

#[test]
fn connections_beyond_ip_rate_are_closed_after_delay() {
    run(92, &[], |fixture| async move {
        limit(&fixture, 1, "connection_creation_rate", 1.0).await;
        let mut connections = Vec::new();
        for _ in 0..20 {
            connections.push(fixture.connect(1).await);
        }
        let (begun, mut served) = (fixture.client.now(), 0);
        for connection in &mut connections {
            let response = connection.call(METADATA, &single::one_topic("t"), fixture.soon()).await;
            served += usize::from(response.is_ok());
        }
        // The quota allows a burst of ten seconds, and one more connection on credit.
        assert_eq!(served, 11);
        assert!(fixture.client.now().since(begun) < Duration::from_secs(2));
        fixture.seconds(2).await;
        let mut connection = fixture.connect(1).await;
        assert!(connection.call(METADATA, &single::one_topic("t"), fixture.soon()).await.is_ok());
    });
}

#[test]
fn connection_is_muted_for_a_throttle_time_of_several_minutes() {
    run(93, &[], |fixture| async move {
        fixture.in_sync(3).await;
        let leader = fixture.leader().await.0;
        limit(&fixture, leader, "producer_byte_rate", 1000.0).await;
        let mut batch = BatchBuilder::produced();
        batch.push(Timestamp(fixture.client.wall_ms()), None, Some(&[b'x'; 130_000]));
        let request = single::produce(&topic(), PARTITION, -1, 30_000, batch.build());
        let mut connection = fixture.connect(leader).await;
        let begun = fixture.client.now();
        let response = connection.call(PRODUCE, &request, fixture.soon()).await.unwrap();
        assert_eq!(response.throttle_time_ms / 1000, 120);
        connection.call(METADATA, &single::one_topic("t"), begun + Duration::from_secs(130)).await.unwrap();
        assert_eq!(fixture.client.now().since(begun).as_secs(), 120);
    });
}

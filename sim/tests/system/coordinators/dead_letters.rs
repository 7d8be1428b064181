//! Tests dead-letter topics that are missing, invalid or too small. `share_dead_letters_through_failovers`
//! tests them under faults.

use super::share_truncation::describe;
use crate::admin_requests;
use crate::kafka_files::{Fixture, run};
use crate::retention::{FETCH, topic};
use crate::share_added_partitions::{GROUP, SETTINGS, fetch, wait_assigned};
use ::client::single::{self, FetchLimits, Topic};
use bytes::Bytes;
use model::time::Duration;
use model::{Offset, PartitionIndex};
use protocol::messages::delete_records::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};
use records::batch::{records, split};

const ENABLED: (&str, &str) = ("errors.deadletterqueue.group.enable", "true");
const AUTO_CREATE: (&str, &str) = ("errors.deadletterqueue.auto.create.topics.enable", "true");
/// With one broker, it makes the automatic creation fail.
const TWO_REPLICAS: (&str, &str) = ("default.replication.factor", "2");
const COPY: Option<Bytes> = Some(Bytes::from_static(b"value"));

async fn configure(fixture: &Fixture, dead_letter_topic: &str) {
    let configs = [
        ("share.auto.offset.reset", "earliest"),
        ("share.delivery.count.limit", "2"),
        ("errors.deadletterqueue.copy.record.enable", "true"),
        ("errors.deadletterqueue.topic.name", dead_letter_topic),
    ];
    let request = admin_requests::set_configs((32, GROUP), &configs);
    assert_eq!(fixture.call(9092, 1, &request).await.responses[0].error_code, 0);
}

async fn create(fixture: &Fixture, name: &str, configs: &[(&str, &str)]) {
    let request = admin_requests::create(name, 1, 1, configs);
    assert_eq!(fixture.call(9092, 2, &request).await.topics[0].error_code, 0);
}

/// Takes two records to their delivery limit. No share session remains.
async fn fail_two_records(fixture: &Fixture, share_version: i16, dead_letter_topic: &str) {
    let update = FeatureUpdateKey {
        feature: "share.version".into(),
        max_version_level: share_version,
        ..Default::default()
    };
    fixture
        .call(9092, 1, &UpdateFeaturesRequest { feature_updates: vec![update], ..Default::default() })
        .await;
    configure(fixture, dead_letter_topic).await;
    let (id, offsets) =
        (wait_assigned(fixture, 0).await, [fixture.produce(0).await, fixture.produce(0).await]);
    for _ in 0..2 {
        assert_eq!(fetch(fixture, id, 0).await, offsets);
        fixture.world.sleep(Duration::from_secs(1)).await;
    }
}

/// The group's start offset and the values of the dead letters, after time for many attempts.
async fn outcome(fixture: &Fixture, name: &str) -> (i64, Vec<Option<Bytes>>) {
    fixture.world.sleep(Duration::from_secs(10)).await;
    let limits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 << 20 };
    let request =
        single::fetch(&Topic { name: name.into(), ..topic() }, PartitionIndex(0), Offset(0), limits);
    let bytes =
        single::fetched(&fixture.call(9092, FETCH, &request).await).unwrap().records.clone().into_bytes();
    let values = split(bytes).flat_map(|batch| records(&batch.unwrap())).map(|record| record.unwrap().value);
    (describe(fixture).await.0, values.collect())
}

#[test]
fn records_are_archived_with_as_much_of_their_dead_letters_as_the_topic_allows() {
    // A batch with one dead letter has 261 bytes, and 266 with the copy.
    for (share_version, name, configs, expected) in [
        (2, "dlq.t", Some(vec![ENABLED, ("max.message.bytes", "266")]), vec![COPY; 2]),
        (2, "dlq.t", Some(vec![ENABLED, ("max.message.bytes", "265")]), vec![None; 2]),
        (2, "dlq.t", Some(vec![ENABLED, ("max.message.bytes", "100")]), vec![]),
        (2, "dlq.t", Some(vec![ENABLED, ("cleanup.policy", "compact")]), vec![]),
        (2, "dlq.t", Some(vec![]), vec![]),
        (2, "dlq.t", None, vec![]),
        (2, "no-prefix", Some(vec![ENABLED]), vec![]),
        (1, "dlq.t", Some(vec![ENABLED]), vec![]),
    ] {
        run(0, move |fixture| async move {
            let _running = fixture.start(SETTINGS).await.unwrap().unwrap();
            if let Some(configs) = &configs {
                create(&fixture, name, configs).await;
            }
            fail_two_records(&fixture, share_version, name).await;
            assert_eq!(outcome(&fixture, name).await, (2, expected), "{share_version} {name} {configs:?}");
        });
    }
}

#[test]
fn topic_with_a_valid_name_is_created() {
    for (name, expected) in [("dlq.t", vec![COPY; 2]), ("dlq.a b", vec![]), ("no-prefix", vec![])] {
        run(0, move |fixture| async move {
            let _running = fixture.start(&[SETTINGS, &[AUTO_CREATE]].concat()).await.unwrap().unwrap();
            fail_two_records(&fixture, 2, name).await;
            assert_eq!(outcome(&fixture, name).await, (2, expected));
        });
    }
}

#[test]
fn dead_letters_outlast_a_power_loss_and_the_deletion_of_their_records() {
    run(0, |fixture| async move {
        let settings = [SETTINGS, &[AUTO_CREATE, TWO_REPLICAS]].concat();
        let _running = fixture.start(&settings).await.unwrap().unwrap();
        fail_two_records(&fixture, 2, "dlq.t").await;
        assert_eq!(outcome(&fixture, "dlq.t").await, (0, vec![]));
        fixture.node.power_loss();

        let _running = fixture.start(&settings).await.unwrap().unwrap();
        assert_eq!(fetch(&fixture, wait_assigned(&fixture, 0).await, 0).await, [0; 0]);
        let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset: 1 }];
        let topics = vec![DeleteRecordsTopic { name: topic().name, partitions }];
        fixture.call(9092, 2, &DeleteRecordsRequest { topics, timeout_ms: 5_000 }).await;
        create(&fixture, "dlq.t", &[ENABLED]).await;
        assert_eq!(outcome(&fixture, "dlq.t").await, (2, vec![None, COPY]));
    });
}

#[test]
fn records_stop_waiting_when_the_group_loses_its_dead_letter_topic() {
    run(0, |fixture| async move {
        let _running =
            fixture.start(&[SETTINGS, &[AUTO_CREATE, TWO_REPLICAS]].concat()).await.unwrap().unwrap();
        fail_two_records(&fixture, 2, "dlq.t").await;
        assert_eq!(describe(&fixture).await, (0, 2));
        configure(&fixture, "").await;
        assert_eq!(outcome(&fixture, "dlq.t").await, (2, vec![]));
    });
}

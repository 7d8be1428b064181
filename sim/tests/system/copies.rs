//! Copies of a topic that are interrupted at random times, while brokers fail and another producer writes to
//! the target.

use crate::admin_requests;
use crate::retention::{CREATE, Fixture, run};
use ::client::ClusterConfig;
use ::client::admin::{Admin, CopyBound, CopyRequest, CopyStatus, TopicCopy, TopicSelection};
use ::client::consumer::{Consumer, ConsumerConfig, Start};
use ::client::producer::{Producer, ProducerConfig, Record};
use ::runtime::Runtime;
use bytes::Bytes;
use model::time::Duration;
use protocol::messages::create_topics::CreatableReplicaAssignment;

const PARTITIONS: i32 = 3;
const RECORDS: i64 = 600;

type Content = (i32, i64, Option<Bytes>, Option<Bytes>, Vec<(Bytes, Option<Bytes>)>);

fn config(fixture: &Fixture) -> ClusterConfig {
    let bootstrap = fixture.nodes.iter().map(|node| format!("{}:9092", node.ip()).parse().unwrap());
    ClusterConfig::new(bootstrap.collect(), "copy")
}

/// Runs of ten records are equal, so that the copy has to count them.
async fn produce(fixture: &Fixture, topic: &str, key: &'static str, numbers: std::ops::Range<i64>) {
    let producer = Producer::start(&fixture.client, config(fixture), ProducerConfig::default()).unwrap();
    let (now, mut deliveries) = (fixture.client.wall_ms(), Vec::new());
    for number in numbers.map(|number| number / 10) {
        let value = (number % 7 > 0).then(|| Bytes::from(vec![number as u8 | 0x80; 20_000]));
        let (partition, headers) = (Some(number as i32 % PARTITIONS), vec![("a,b".to_owned(), None)]);
        let record = Record {
            topic: topic.into(),
            partition,
            key: Some(key.into()),
            value,
            headers,
            timestamp_ms: Some(now - number),
        };
        deliveries.push(producer.send(record).await);
    }
    for delivery in deliveries {
        delivery.await.unwrap();
    }
}

/// The records with the source's key, as a `read_uncommitted` consumer gets them.
async fn read(fixture: &Fixture, topic: &str) -> Vec<Content> {
    let mut consumer = Consumer::new(fixture.client.clone(), config(fixture), ConsumerConfig::default());
    (0..PARTITIONS).for_each(|partition| assert!(consumer.assign(topic, partition, Start::Earliest)));
    let mut all = Vec::new();
    while !consumer.is_at_end() {
        let polled = consumer.poll(fixture.client.now() + Duration::from_secs(1)).await.unwrap().into_iter();
        let own = polled.filter(|it| it.key.as_deref() == Some(b"source"));
        all.extend(own.map(|it| (it.partition, it.timestamp_ms, it.key, it.value, it.headers)));
    }
    all.sort_by_key(|record| record.0);
    all
}

async fn copy(fixture: &Fixture) -> Result<CopyStatus, String> {
    let connect = || async {
        Admin::connect(fixture.client.clone(), config(fixture)).await.map_err(|why| why.to_string())
    };
    let from = TopicSelection { topic: "from".into(), partitions: None };
    let request =
        CopyRequest { from, to: "to".into(), start: CopyBound::Open, end: CopyBound::Open, appends: true };
    TopicCopy::plan(connect().await?, connect().await?, request).await?.run(None, &mut |_| true).await
}

/// Returns when the high watermark of one of the target's partitions moves.
async fn target_grows(fixture: &Fixture, partition: i32) {
    let mut admin = Admin::connect(fixture.client.clone(), config(fixture)).await.unwrap();
    let at = [::client::admin::TopicPartition::new("to", partition)];
    let before = admin.offset_ranges(&at).await.unwrap();
    while admin.offset_ranges(&at).await.is_ok_and(|now| now == before) {}
}

async fn prepare(fixture: &Fixture) {
    for topic in ["from", "to"] {
        fixture.create(topic, PARTITIONS, &[]).await;
    }
    produce(fixture, "from", "source", 0..RECORDS).await;
}

#[test]
fn interrupted_copy_ends_with_each_record_once_and_in_order() {
    for seed in 0..6 {
        run(seed, &[], move |fixture| async move {
            prepare(&fixture).await;
            let mut partial_targets = 0;
            for attempt in 0..4 {
                // The run ends as soon as its first records of a partition have arrived.
                tokio::select! { biased;
                    () = target_grows(&fixture, attempt % PARTITIONS) => partial_targets += 1,
                    _ = copy(&fixture) => {}
                }
                let node = fixture.client.draw() as usize % fixture.nodes.len();
                fixture.nodes[node].kill();
                fixture.seconds(1).await;
                fixture.boot(node);
                fixture.seconds(20).await;
                produce(&fixture, "to", "other", 0..30).await;
                produce(&fixture, "from", "source", 0..60).await;
            }
            // The first run ends the unfinished range, and the second one copies the records after it.
            for _ in 0..2 {
                copy(&fixture).await.unwrap();
            }
            let (source, target) = (read(&fixture, "from").await, read(&fixture, "to").await);
            assert!(partial_targets > 0 && source.len() as i64 == RECORDS + 240);
            assert!(source == target, "seed {seed}: {} records became {}", source.len(), target.len());
        });
    }
}

/// The first run ends while a follower is down, so the leaders have records that they cannot commit yet.
#[test]
fn continued_copy_waits_for_the_uncommitted_records_of_the_last_run() {
    for node in 1..3 {
        run(node as u64, &[], move |fixture| async move {
            fixture.create("from", PARTITIONS, &[]).await;
            let mut request = admin_requests::create("to", -1, -1, &[("min.insync.replicas", "3")]);
            let led_by_first =
                |partition_index| CreatableReplicaAssignment { partition_index, broker_ids: vec![1, 2, 3] };
            request.topics[0].assignments = (0..PARTITIONS).map(led_by_first).collect();
            assert_eq!(fixture.call(0, CREATE, &request).await.topics[0].error_code, 0);
            produce(&fixture, "from", "source", 0..RECORDS).await;
            tokio::select! { biased;
                () = target_grows(&fixture, 0) => fixture.nodes[node].kill(),
                result = copy(&fixture) => panic!("the copy has ended with {result:?}"),
            }
            fixture.seconds(15).await;
            let (continued, ()) = tokio::join!(biased; copy(&fixture), async {
                fixture.seconds(15).await;
                fixture.boot(node);
            });
            continued.unwrap();
            let (source, target) = (read(&fixture, "from").await, read(&fixture, "to").await);
            assert!(source == target, "node {node}: {} records became {}", source.len(), target.len());
        });
    }
}

#[test]
fn only_one_of_two_runs_of_the_same_copy_writes() {
    for delay_ms in [0, 20, 150] {
        run(delay_ms, &[], move |fixture| async move {
            prepare(&fixture).await;
            let second = async {
                fixture.client.sleep_until(fixture.client.now() + Duration::from_millis(delay_ms)).await;
                copy(&fixture).await
            };
            let (first, second) = tokio::join!(biased; copy(&fixture), second);
            assert!(first.is_ok() || second.is_ok(), "{first:?} {second:?}");
            assert!(read(&fixture, "from").await == read(&fixture, "to").await, "{first:?} {second:?}");
        });
    }
}

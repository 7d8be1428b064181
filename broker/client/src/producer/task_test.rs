//! Tests the producer when some brokers cannot serve InitProducerId, and when its thread is delayed.

use super::{Command, Core, Security, Task, oneshot};
use crate::ClusterConfig;
use crate::ToClientRuntime;
use crate::endpoint::Endpoint;
use crate::mock_runtime::{self, MockHost};
use crate::producer::{Producer, ProducerConfig, Record};
use model::time::{Duration, Instant};
use protocol::messages::init_producer_id::InitProducerIdResponse;
use protocol::messages::metadata::{
    MetadataResponse, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use protocol::messages::produce::{PartitionProduceResponse, ProduceResponse, TopicProduceResponse};
use protocol::{ApiKey, ErrorCode};
use runtime::Runtime;

/// Brokers 1 to 3 at 10.0.0.1 to 10.0.0.3.
fn at(node: i32) -> String {
    format!("10.0.0.{node}:9092")
}

/// A broker that responds to InitProducerId with `init_result`, or not at all for `None`. Broker 3 leads the
/// only partition.
fn broker(init_result: Option<ErrorCode>) -> MockHost {
    Box::new(move |request| match ApiKey::from_key(request.api_key) {
        Some(ApiKey::ApiVersions) => mock_runtime::api_versions(
            request,
            &[(ApiKey::Metadata, 7), (ApiKey::InitProducerId, 2), (ApiKey::Produce, 8)],
        ),
        Some(ApiKey::Metadata) => mock_runtime::respond(request, &metadata()),
        Some(ApiKey::InitProducerId) => {
            let error_code = init_result? as i16;
            let init = InitProducerIdResponse { error_code, producer_id: 7, ..Default::default() };
            mock_runtime::respond(request, &init)
        }
        Some(ApiKey::Produce) => {
            let taken = PartitionProduceResponse { base_offset: 40, ..Default::default() };
            let topic = TopicProduceResponse {
                name: "t".into(),
                partition_responses: vec![taken],
                ..Default::default()
            };
            mock_runtime::respond(request, &ProduceResponse { responses: vec![topic], ..Default::default() })
        }
        other => panic!("unexpected request: {other:?}"),
    })
}

fn metadata() -> MetadataResponse {
    let broker = |node_id| MetadataResponseBroker {
        node_id,
        host: format!("10.0.0.{node_id}"),
        port: 9092,
        ..Default::default()
    };
    let partition = MetadataResponsePartition { leader_id: 3, ..Default::default() };
    let topic =
        MetadataResponseTopic { name: Some("t".into()), partitions: vec![partition], ..Default::default() };
    MetadataResponse { brokers: (1..=3).map(broker).collect(), topics: vec![topic], ..Default::default() }
}

/// The time to deliver the first record with the given brokers. Brokers that are not listed are down.
fn time_to_deliver(brokers: &[(i32, Option<ErrorCode>)]) -> Duration {
    let addresses: Vec<String> = brokers.iter().map(|(node, _)| at(*node)).collect();
    let hosts = brokers.iter().zip(&addresses).map(|((_, init), at)| (at.as_str(), broker(*init)));
    mock_runtime::run(&[], hosts.collect(), async |runtime| {
        let seeds = Endpoint::parse_list(&at(1)).unwrap();
        let cluster = ClusterConfig::new(seeds, "test");
        let producer = Producer::start(&runtime, cluster, ProducerConfig::default()).unwrap();
        let record = Record { topic: "t".into(), ..Record::default() };
        let delivered = producer.send(record).await.await.unwrap();
        assert_eq!(delivered.offset, Some(40));
        runtime.now() - Instant(0)
    })
}

/// The failing broker has an open connection and has just served Metadata, but may be suspended or
/// partitioned from the controller.
#[test]
fn init_producer_id_fails_over_to_another_broker() {
    let good = Some(ErrorCode::None);
    for failing in [None, Some(ErrorCode::CoordinatorLoadInProgress)] {
        let took = time_to_deliver(&[(1, failing), (2, good), (3, good)]);
        assert!(took < Duration::from_millis(1_000), "{failing:?}: {took:?}");
        let took = time_to_deliver(&[(1, failing), (2, failing), (3, good)]);
        assert!(took < Duration::from_millis(2_000), "{failing:?}: {took:?}");
        // Broker 2 is down and refuses connections.
        let took = time_to_deliver(&[(1, failing), (3, good)]);
        assert!(took < Duration::from_millis(2_000), "{failing:?}: {took:?}");
    }
}

/// The kernel may suspend the thread after the task has processed its timers, and before it waits.
#[test]
fn timer_that_expires_before_the_wait_begins_still_wakes_the_task() {
    mock_runtime::run(&[], Default::default(), async |runtime| {
        let cluster = ClusterConfig::new(Endpoint::parse_list(&at(1)).unwrap(), "test");
        let config = ProducerConfig::default();
        let later = runtime.now() + config.delivery_timeout * 2;
        let mut task =
            Task::new(runtime.to_client_runtime(), cluster, Security::default(), Core::new(config));
        let record = Record { topic: "t".into(), ..Record::default() };
        task.command(Command::Send { record, outcome: oneshot::channel().0 });
        task.tick(task.moment());
        runtime.sleep_until(later).await;
        assert!(task.wake().is_some_and(|wake| wake < later), "{:?}", task.wake());
    });
}

//! Tests the transactional producer over connections: request versions, deadlines and coordinator failover.

// The mock brokers record their requests behind a lock.
#![allow(clippy::disallowed_types)]

use crate::consumer::Progress;
use crate::group::{GroupMetadata, Offsets};
use crate::mock_runtime::{self, MockHost, MockRuntime, respond};
use crate::producer::transaction::model::metadata_response;
use crate::producer::{
    ProducerConfig, Record, TransactionConfig, TransactionConfigError, TransactionError,
    TransactionalProducer,
};
use crate::{ClusterConfig, Endpoint};
use model::time::{Duration, Instant};
use protocol::ApiKey;
use protocol::messages::add_offsets_to_txn::AddOffsetsToTxnResponse;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnResponse, AddPartitionsToTxnTopicResult,
};
use protocol::messages::api_versions::{ApiVersion, ApiVersionsResponse, FinalizedFeatureKey};
use protocol::messages::end_txn::EndTxnResponse;
use protocol::messages::find_coordinator::{Coordinator, FindCoordinatorResponse};
use protocol::messages::init_producer_id::InitProducerIdResponse;
use protocol::messages::produce::{PartitionProduceResponse, ProduceResponse, TopicProduceResponse};
use protocol::messages::txn_offset_commit::{
    TxnOffsetCommitResponse, TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use runtime::Runtime;
use std::sync::{Arc, Mutex};

/// The state that the mock brokers share.
#[derive(Default)]
struct Mock {
    transaction_version: i16,
    coordinator: i32,
    /// A broker that does not respond.
    silent: Option<i32>,
    /// The API and version of each request that belongs to a transaction.
    requests: Vec<(ApiKey, i16)>,
}

fn api_versions(transaction_version: i16) -> ApiVersionsResponse {
    use ApiKey as A;
    let apis = [
        (A::Metadata, 7),
        (A::FindCoordinator, 4),
        (A::InitProducerId, 6),
        (A::Produce, 13),
        (A::AddPartitionsToTxn, 5),
        (A::AddOffsetsToTxn, 4),
        (A::TxnOffsetCommit, 6),
        (A::EndTxn, 5),
    ];
    let api = |(api, max_version)| ApiVersion { api_key: api as i16, min_version: 0, max_version };
    let name = "transaction.version".to_string();
    let feature = FinalizedFeatureKey { name, max_version_level: transaction_version, min_version_level: 0 };
    ApiVersionsResponse {
        api_keys: apis.map(api).to_vec(),
        finalized_features: vec![feature],
        ..Default::default()
    }
}

fn broker(node: i32, mock: Arc<Mutex<Mock>>) -> MockHost {
    Box::new(move |request| {
        let (mut mock, api) = (mock.lock().unwrap(), ApiKey::from_key(request.api_key).unwrap());
        if mock.silent == Some(node) {
            return None;
        }
        if !matches!(api, ApiKey::ApiVersions | ApiKey::Metadata | ApiKey::FindCoordinator) {
            mock.requests.push((api, request.api_version));
        }
        match api {
            ApiKey::ApiVersions => respond(request, &api_versions(mock.transaction_version)),
            ApiKey::Metadata => respond(request, &metadata_response()),
            ApiKey::FindCoordinator => {
                let (node_id, host) = (mock.coordinator, format!("10.0.0.{}", mock.coordinator));
                let coordinators = vec![Coordinator { node_id, host, port: 9092, ..Default::default() }];
                respond(request, &FindCoordinatorResponse { coordinators, ..Default::default() })
            }
            ApiKey::InitProducerId => {
                respond(request, &InitProducerIdResponse { producer_id: 7, ..Default::default() })
            }
            ApiKey::AddPartitionsToTxn => {
                let results_by_partition = vec![AddPartitionsToTxnPartitionResult::default()];
                let topics = vec![AddPartitionsToTxnTopicResult { name: "t".into(), results_by_partition }];
                respond(
                    request,
                    &AddPartitionsToTxnResponse {
                        results_by_topic_v3_and_below: topics,
                        ..Default::default()
                    },
                )
            }
            ApiKey::Produce => {
                let partition_responses = vec![PartitionProduceResponse::default()];
                let responses = vec![TopicProduceResponse {
                    name: "t".into(),
                    partition_responses,
                    ..Default::default()
                }];
                respond(request, &ProduceResponse { responses, ..Default::default() })
            }
            ApiKey::AddOffsetsToTxn => respond(request, &AddOffsetsToTxnResponse::default()),
            ApiKey::TxnOffsetCommit => {
                let partitions = vec![TxnOffsetCommitResponsePartition::default()];
                let topics = vec![TxnOffsetCommitResponseTopic { partitions, ..Default::default() }];
                respond(request, &TxnOffsetCommitResponse { topics, ..Default::default() })
            }
            ApiKey::EndTxn => {
                respond(request, &EndTxnResponse { producer_id: 7, producer_epoch: 1, ..Default::default() })
            }
            other => panic!("unexpected request: {other:?}"),
        }
    })
}

/// Runs a test with a producer in a new transaction. Broker 1 leads the partitions, and broker 2 is the
/// coordinator. Returns the requests.
fn in_transaction(
    transaction_version: i16,
    protocol_v2: bool,
    test: impl AsyncFnOnce(&MockRuntime, &mut TransactionalProducer, &Mutex<Mock>),
) -> Vec<(ApiKey, i16)> {
    let mock = Arc::new(Mutex::new(Mock { transaction_version, coordinator: 2, ..Mock::default() }));
    let addresses = ["10.0.0.1:9092", "10.0.0.2:9092", "10.0.0.3:9092"];
    let hosts = addresses.into_iter().zip(1..).map(|(at, node)| (at, broker(node, mock.clone())));
    mock_runtime::run(&[], hosts.collect(), async |runtime| {
        let cluster = ClusterConfig::new(Endpoint::parse_list(addresses[0]).unwrap(), "test");
        let config = ProducerConfig { buffer_bytes_max: 100, ..ProducerConfig::default() };
        let transactions = TransactionConfig { protocol_v2, ..TransactionConfig::new("id") };
        let mut producer = TransactionalProducer::start(&runtime, cluster, config, transactions).unwrap();
        assert!(matches!(producer.send(record()).await, Err(TransactionError::InvalidState(_))));
        producer.init(after(&runtime, 1)).await.unwrap();
        producer.begin().await.unwrap();
        test(&runtime, &mut producer, &mock).await;
    });
    std::mem::take(&mut mock.lock().unwrap().requests)
}

fn record() -> Record {
    Record { topic: "t".into(), partition: Some(0), ..Record::default() }
}

fn after(runtime: &MockRuntime, seconds: u64) -> Instant {
    runtime.now() + Duration::from_secs(seconds)
}

#[test]
fn request_versions_follow_the_transaction_version() {
    use ApiKey as A;
    let requests = |version, protocol_v2| {
        in_transaction(version, protocol_v2, async |runtime, producer, _| {
            producer.send(record()).await.unwrap().await.unwrap();
            let offsets = Offsets::from([(("in".to_string(), 0), Progress { offset: 3, leader_epoch: 0 })]);
            producer
                .send_offsets(&offsets, &GroupMetadata::without_member("g"), after(runtime, 1))
                .await
                .unwrap();
            producer.commit(after(runtime, 1)).await.unwrap();
            assert!(matches!(producer.send(record()).await, Err(TransactionError::InvalidState(_))));
        })
    };
    assert_eq!(
        requests(2, true),
        [(A::InitProducerId, 5), (A::Produce, 12), (A::TxnOffsetCommit, 5), (A::EndTxn, 5)]
    );
    let old = [
        (A::InitProducerId, 5),
        (A::AddPartitionsToTxn, 3),
        (A::Produce, 11),
        (A::AddOffsetsToTxn, 4),
        (A::TxnOffsetCommit, 4),
        (A::EndTxn, 4),
    ];
    assert_eq!(requests(1, true), old);
    assert_eq!(requests(2, false), old);
}

#[test]
fn commit_resumes_after_its_deadline_at_the_new_coordinator() {
    in_transaction(2, true, async |runtime, producer, mock| {
        let delivery = producer.send(record()).await.unwrap();
        mock.lock().unwrap().silent = Some(2);
        assert_eq!(producer.commit(after(runtime, 2)).await, Err(TransactionError::TimedOut));
        assert!(delivery.await.is_ok());
        assert!(matches!(producer.abort(after(runtime, 1)).await, Err(TransactionError::InvalidState(_))));
        mock.lock().unwrap().coordinator = 3;
        // This is well before the request timeout.
        assert_eq!(producer.commit(after(runtime, 3)).await, Ok(()));
    });
}

#[test]
fn full_buffer_does_not_delay_an_abort() {
    in_transaction(2, true, async |runtime, producer, mock| {
        producer.send(record()).await.unwrap().await.unwrap();
        mock.lock().unwrap().silent = Some(1);
        let mut deliveries = Vec::new();
        for _ in 0..500 {
            deliveries.push(producer.send(record()).await.unwrap());
        }
        assert_eq!(producer.abort(after(runtime, 1)).await, Ok(()));
        for delivery in deliveries {
            assert!(delivery.await.is_err());
        }
    });
}

#[test]
fn invalid_configuration_is_rejected() {
    let (config, valid) = (ProducerConfig::default(), TransactionConfig::new("id"));
    assert_eq!(TransactionConfig::new("").check(&config), Err(TransactionConfigError::TransactionalId));
    let no_timeout = TransactionConfig { timeout: Duration::ZERO, ..valid.clone() };
    assert_eq!(no_timeout.check(&config), Err(TransactionConfigError::Timeout));
    assert_eq!(
        valid.check(&ProducerConfig { idempotent: false, ..config }),
        Err(TransactionConfigError::NotIdempotent)
    );
}

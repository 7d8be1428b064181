//! Tables of requests that mix valid, unknown, duplicated and invalid entries, with Kafka's responses.

use super::fixture::{
    Case, Fixture, GROUP, NO_PARTITION, NO_TOPIC, OFFSETS_TOPIC, PARTITIONS, TOPIC, resource,
};
use super::messages::{api, with};
use super::one_record;
use crate::workload::auditors::{Client, LATEST};
use crate::workload::{BROKER_CONFIGS, TOPIC_CONFIGS};
use model::ProducerId;
use protocol::messages as m;
use records::batch::BatchBuilder;
use serde_json::{Value, json};
use sim_checkers::checkers::admin::conformance::{ENTRIES, OFFSET_ENTRIES};

/// Leaves one batch in each of the partitions 0 and 2.
pub(super) async fn check(client: &mut Client, fixture: &mut Fixture) -> Option<()> {
    let mut cases = [unknown_topics(), transactions(fixture), metadata(fixture), configs(fixture)];
    let sampled = std::mem::take(&mut cases[client.stream.index(cases.len())]);
    let cases = [partitions(fixture), sampled].concat();
    fixture.check(client, ENTRIES, cases).await
}

pub(super) async fn check_offsets(client: &mut Client, fixture: &mut Fixture) -> Option<()> {
    fixture.is_coordinator.then_some(())?;
    let metadata_max = client.recorder().conditions(|run| run.config("offset.metadata.max.bytes", 4_096));
    let cases = offsets(fixture, metadata_max as usize);
    fixture.check(client, OFFSET_ENTRIES, cases).await
}

fn batch() -> Vec<u8> {
    one_record(BatchBuilder::produced(), 1, 1).to_vec()
}

/// The fields of a transactional batch from a producer ID that no coordinator has assigned.
pub(super) fn transactional_batch() -> Value {
    let builder = BatchBuilder::produced().producer(ProducerId(1 << 40), 0, 0).transactional();
    json!({"records": one_record(builder, 1, 1).to_vec()})
}

#[rustfmt::skip]
fn partitions(fixture: &Fixture) -> Vec<Case> {
    let (fetch, list) = (api::<m::fetch::FetchRequest>(), api::<m::list_offsets::ListOffsetsRequest>());
    let epochs = api::<m::offset_for_leader_epoch::OffsetForLeaderEpochRequest>();
    let batches = [(0, batch()), (NO_PARTITION, batch()), (1, Vec::new()), (2, batch())];
    let batches = batches.map(|(index, records)| json!({"partition": index, "records": records}));
    let mixed = || fixture.partitions(&[1, PARTITIONS, 2], json!({"timestamp": LATEST}));
    let newer_epoch = || fixture.partitions(&[0], json!({"current_leader_epoch": 1_000}));
    let at = |timestamp: i64| fixture.partitions(&[0], json!({"timestamp": timestamp}));
    vec![
        (api::<m::produce::ProduceRequest>(), fixture.topics(json!(batches)), "error base_offset",
            "None 0 UnknownTopicOrPartition -1 InvalidRecord -1 None 0"),
        (fetch.since(7), mixed(), "error high_watermark", "None None 0 UnknownTopicOrPartition -1 None 1"),
        (list, mixed(), "error offset", "None 0 UnknownTopicOrPartition -1 None 1"),
        (epochs, mixed(), "error", "None UnknownTopicOrPartition None"),
        (fetch.since(9), newer_epoch(), "error", "None UnknownLeaderEpoch"),
        (list.since(4), newer_epoch(), "error", "UnknownLeaderEpoch"),
        (epochs, newer_epoch(), "error", "UnknownLeaderEpoch"),
        (list, fixture.partitions(&[0, 1, 0], json!({})), "error", "InvalidRequest None"),
        (list.since(6).until(6), at(-3), "error", "UnsupportedVersion"),
        (list, at(-7), "error", "UnsupportedVersion"),
    ]
}

#[rustfmt::skip]
fn unknown_topics() -> Vec<Case> {
    let (produce, fetch) = (api::<m::produce::ProduceRequest>(), api::<m::fetch::FetchRequest>());
    let commit = api::<m::offset_commit::OffsetCommitRequest>();
    let topics = json!({"topic": NO_TOPIC, "topic_id": vec![7; 16], "partitions": {"records": batch()}});
    let cases = [
        (produce.until(12), "UnknownTopicOrPartition"),
        (produce.since(13), "UnknownTopicId"),
        (fetch.since(7).until(12), "None UnknownTopicOrPartition"),
        (fetch.since(13), "None UnknownTopicId"),
        (commit.until(9), "UnknownTopicOrPartition"),
        (commit.since(10), "UnknownTopicId"),
        (api::<m::txn_offset_commit::TxnOffsetCommitRequest>().until(5), "UnknownTopicOrPartition"),
        (api::<m::txn_offset_commit::TxnOffsetCommitRequest>().since(6), "UnknownTopicId"),
        (api::<m::delete_records::DeleteRecordsRequest>(), "UnknownTopicOrPartition"),
        (api::<m::describe_producers::DescribeProducersRequest>(), "UnknownTopicOrPartition"),
        (api::<m::metadata::MetadataRequest>().since(12).until(12), "UnknownTopicId"),
    ];
    cases.map(|(api, errors)| (api, json!({"topics": topics}), "error", errors)).into()
}

#[rustfmt::skip]
fn transactions(fixture: &Fixture) -> Vec<Case> {
    let init = api::<m::init_producer_id::InitProducerIdRequest>();
    let without_id = |request| with(&request, &json!({"transactional_id": null}));
    vec![
        (init, json!({"transactional_id": "", "transaction_timeout_ms": 1_000}), "error", "InvalidRequest"),
        (init, json!({"transaction_timeout_ms": 0}), "error", "InvalidTransactionTimeout"),
        (init.since(3), without_id(json!({"producer_id": 1})), "error", "InvalidRequest"),
        (init.since(3), without_id(json!({"producer_epoch": 0})), "error", "InvalidRequest"),
        (api::<m::produce::ProduceRequest>(), without_id(fixture.partitions(&[1], transactional_batch())),
            "error", "TransactionalIdAuthorizationFailed"),
        (api::<m::add_partitions_to_txn::AddPartitionsToTxnRequest>().until(3),
            fixture.partitions(&[0, NO_PARTITION], json!({})),
            "error", "OperationNotAttempted UnknownTopicOrPartition"),
    ]
}

#[rustfmt::skip]
fn metadata(fixture: &Fixture) -> Vec<Case> {
    let metadata = api::<m::metadata::MetadataRequest>().since(4).until(12);
    let pages = api::<m::describe_topic_partitions::DescribeTopicPartitionsRequest>();
    let named = |name: &str| json!({"topics": [{"topic": name}, {"topic": name}]});
    let cursor = |name: &str, index: i32| json!({"cursor": {"topic": name, "partition": index}});
    let new_topic = json!({"topics": {
        "topic": NO_TOPIC, "num_partitions": -1, "replication_factor": -1,
        "assignments": {"broker_ids": fixture.leader},
    }});
    let more_partitions = json!({"topics": {"topic": TOPIC, "count": PARTITIONS + 1, "assignments": null}});
    vec![
        // None of the first three requests may create anything.
        (metadata, named(NO_TOPIC), "error", "UnknownTopicOrPartition"),
        (api::<m::create_topics::CreateTopicsRequest>(), new_topic, "error", "None"),
        (api::<m::create_partitions::CreatePartitionsRequest>(), more_partitions, "name", TOPIC),
        (metadata, named(NO_TOPIC), "error", "UnknownTopicOrPartition"),
        (metadata, named(TOPIC), "is_internal partition_index", "false 0 1 2"),
        (metadata, named("a b"), "error", "InvalidTopicException"),
        (metadata, json!({"topics": []}), "name", ""),
        (metadata.since(12), json!({}), "name", TOPIC),
        (pages, cursor(TOPIC, 1), "partition_index", "1 2"),
        (pages, cursor(TOPIC, -1), "error", "InvalidRequest"),
        (pages, cursor(NO_TOPIC, 0), "error", "InvalidRequest"),
    ]
}

#[rustfmt::skip]
fn configs(fixture: &Fixture) -> Vec<Case> {
    let describe = api::<m::describe_configs::DescribeConfigsRequest>();
    let retention = || resource(TOPIC_CONFIGS, TOPIC, json!({
        "configuration_keys": "retention.ms", "configs": {"name": "retention.ms", "value": "86400000"},
    }));
    let secrets = |broker: i32| {
        let keys = ["delegation.token.secret.key", "listener.name.sasl_plaintext.plain.sasl.jaas.config"];
        let request = resource(BROKER_CONFIGS, &broker.to_string(), json!({"configuration_keys": keys}));
        with(&request, &json!({"include_synonyms": true}))
    };
    vec![
        // The first two requests only validate.
        (api::<m::alter_configs::AlterConfigsRequest>(), retention(), "error", "None"),
        (api::<m::incremental_alter_configs::IncrementalAlterConfigsRequest>(), retention(),
            "error", "None"),
        (describe, retention(), "value read_only config_source is_sensitive", "-1 false 1 false"),
        (describe, secrets(fixture.leader), "error value", "None"),
        (describe, secrets(fixture.leader + 1), "error", "InvalidRequest"),
        (describe, resource(TOPIC_CONFIGS, NO_TOPIC, json!({})), "error", "UnknownTopicOrPartition"),
    ]
}

/// The fields of OffsetFetch in all versions.
pub(super) fn of_group(topics: &Value) -> Value {
    with(topics, &json!({"groups": {"group_id": GROUP, "topics": topics["topics"]}}))
}

#[rustfmt::skip]
fn offsets(fixture: &Fixture, metadata_max: usize) -> Vec<Case> {
    let fetch = api::<m::offset_fetch::OffsetFetchRequest>();
    let commits = fixture.topics(json!([
        {"partition": NO_PARTITION},
        {"partition": 0, "committed_offset": 5, "committed_metadata": null},
        {"partition": 1, "committed_offset": 6, "committed_metadata": "m".repeat(metadata_max + 1)},
        {"partition": 2, "committed_offset": 0},
    ]));
    let named = |indexes: &[i32]| of_group(&fixture.partitions(indexes, json!({})));
    let internal = || json!({"topics": {"topic": OFFSETS_TOPIC, "partitions": {"records": batch()}}});
    vec![
        (api::<m::offset_commit::OffsetCommitRequest>(), commits,
            "error", "UnknownTopicOrPartition None OffsetMetadataTooLarge None"),
        (fetch, named(&[0, 1, 2]), "committed_offset", "5 -1 0"),
        (fetch, of_group(&json!({"topics": []})), "committed_offset", ""),
        (api::<m::offset_delete::OffsetDeleteRequest>(), named(&[NO_PARTITION, 2]),
            "error", "None UnknownTopicOrPartition None"),
        (fetch.since(2), of_group(&json!({"topics": null})), "partition_index committed_offset", "0 5"),
        (api::<m::produce::ProduceRequest>().until(12), internal(), "error", "InvalidTopicException"),
        (api::<m::delete_records::DeleteRecordsRequest>(), internal(), "error", "InvalidTopicException"),
        (api::<m::metadata::MetadataRequest>().since(4), internal(), "is_internal", "true"),
    ]
}

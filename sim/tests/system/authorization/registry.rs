//! Tests that a client reaches the schema registry's data only as far as the ACLs of its subjects allow.

use super::fixture::{CONTROLLER, Client, FOLLOWER, Fixture, LEADER, Listener, run};
use super::requests::{self, Names};
use crate::admin_requests::set_configs;
use ::client::single;
use model::security::AclOperation::{All, Create, Delete, Describe, Read};
use model::security::CLUSTER_NAME;
use model::security::ResourceType::{Cluster, Group, Topic, TransactionalId};
use model::{PartitionIndex, Timestamp, TopicId, Uuid};
use protocol::ErrorCode::{InvalidRecord, TopicAuthorizationFailed};
use protocol::messages::{create_partitions, delete_records, metadata, produce};
use records::batch::BatchBuilder;

const SCHEMAS: &str = "_schemas";
const DENIED: [protocol::ErrorCode; 1] = [TopicAuthorizationFailed];

/// Registers an Avro record with one field, and returns the HTTP status. The field's type is `boolean`, or
/// else the record `Payroll` of the subject `payroll-value`.
async fn register(client: &Client, subject: &str, name: &str, field: &str, is_boolean: bool) -> u16 {
    let (kind, references) = match is_boolean {
        true => ("boolean", ""),
        false => ("Payroll", r#"{"name":"Payroll","subject":"payroll-value","version":1}"#),
    };
    let schema =
        format!(r#"{{"type":"record","name":"{name}","fields":[{{"name":"{field}","type":"{kind}"}}]}}"#);
    let body = format!(r#"{{"schema":{schema:?},"references":[{references}]}}"#);
    client.http(FOLLOWER, &format!("POST /subjects/{subject}/versions"), &body).await.0
}

/// Has the registry create its topic, and returns the topic with its leader.
async fn register_payroll(fixture: &Fixture) -> (Names, Listener) {
    assert_eq!(register(&fixture.admin, "payroll-value", "Payroll", "salary", true).await, 200);
    let mut names = Names { topic: SCHEMAS, topic_id: Uuid::ZERO, ..fixture.existing.clone() };
    let topic = fixture.admin.expect(FOLLOWER, 12, names.metadata()).await.topics.remove(0);
    names.topic_id = topic.topic_id;
    (names, (topic.partitions[0].leader_id as usize - 1, 9092))
}

async fn grant_wildcards(fixture: &Fixture) {
    for kind in [Topic, Group, TransactionalId] {
        fixture.grant(All, kind, "*").await;
    }
    fixture.grant(Create, Cluster, CLUSTER_NAME).await;
    fixture.grant(Delete, Cluster, CLUSTER_NAME).await;
}

#[test]
fn wildcards_cannot_create_the_registry_topic_but_the_rights_of_a_broker_can() {
    run(31, |fixture| async move {
        let user = &fixture.user;
        grant_wildcards(&fixture).await;
        for topic in [SCHEMAS, ".schemas"] {
            for listener in [LEADER, FOLLOWER, CONTROLLER] {
                assert_eq!(
                    user.errors(listener, 7, single::create_topic(topic, 3, &[], 10_000)).await,
                    DENIED
                );
            }
            let names = Names { topic, topic_id: Uuid::ZERO, ..fixture.existing.clone() };
            assert_eq!(user.errors(FOLLOWER, 12, names.metadata()).await, DENIED);
        }
        assert_eq!(register(user, "orders-value", "Order", "paid", true).await, 200);
    });
}

#[test]
fn wildcards_cannot_read_or_change_the_registry_topic_but_a_literal_acl_can() {
    run(32, |fixture| async move {
        let (user, (names, leader)) = (&fixture.user, register_payroll(&fixture).await);
        grant_wildcards(&fixture).await;
        for (version, in_transaction) in [(9, false), (12, true), (13, false)] {
            assert_eq!(user.errors(leader, version, names.produce(in_transaction)).await, DENIED);
        }
        assert_eq!(user.errors(fixture.coordinator(1).await, 3, names.add_partitions(3)).await, DENIED);
        for version in [12, 18] {
            assert_eq!(user.errors(leader, version, names.fetch(version, -1, 0)).await, DENIED);
        }
        assert_eq!(user.errors(leader, 1, names.share_fetch()).await, DENIED);
        let partitions = vec![delete_records::DeleteRecordsPartition { partition_index: 0, offset: -1 }];
        let topics = vec![delete_records::DeleteRecordsTopic { name: SCHEMAS.into(), partitions }];
        assert_eq!(
            user.errors(leader, 2, new!(delete_records::DeleteRecordsRequest { topics })).await,
            DENIED
        );
        for listener in [LEADER, FOLLOWER, CONTROLLER] {
            for by_id in [false, true] {
                assert_eq!(user.errors(listener, 6, names.delete_topic(6, by_id)).await, DENIED);
            }
            let topic = create_partitions::CreatePartitionsTopic {
                name: SCHEMAS.into(),
                count: 2,
                assignments: None,
            };
            let request = new!(create_partitions::CreatePartitionsRequest { topics: vec![topic] });
            assert_eq!(user.errors(listener, 3, request).await, DENIED);
            let (resource, key) = ((2, SCHEMAS), "cleanup.policy");
            assert_eq!(user.errors(listener, 1, set_configs(resource, &[(key, "delete")])).await, DENIED);
            assert_eq!(
                user.errors(listener, 2, requests::replace_configs(resource, key, "delete")).await,
                DENIED
            );
        }
        let over_rest = async || user.http(FOLLOWER, "GET /topics/_schemas/records", "").await;
        let (status, response) = over_rest().await;
        assert!(status == 403 && !response.contains("salary"), "{response}");
        let is_listed = async || {
            let all = user.expect(leader, 12, new!(metadata::MetadataRequest { topics: None })).await;
            all.topics.iter().any(|topic| topic.name.as_deref() == Some(SCHEMAS))
        };
        assert!(!is_listed().await);
        // Delete on the cluster still covers every other topic.
        user.expect(FOLLOWER, 6, fixture.existing.delete_topic(6, true)).await;

        fixture.grant(Read, Topic, SCHEMAS).await;
        let fetched = user.expect(leader, 12, names.fetch(12, -1, 0)).await;
        assert!(!single::fetched(&fetched).unwrap().records.is_empty());
        assert!(is_listed().await && over_rest().await.1.contains("salary"));
        assert_eq!(user.errors(leader, 9, names.produce(false)).await, DENIED);
    });
}

/// A record that names the schema with this id, and has one byte of payload.
fn produce_framed(names: &Names, id: u8, payload: u8) -> produce::ProduceRequest {
    let mut batch = BatchBuilder::produced();
    batch.push(Timestamp::NONE, None, Some(&[0, 0, 0, 0, id, payload]));
    let topic = single::Topic { name: names.topic.into(), id: TopicId(names.topic_id) };
    single::produce(&topic, PartitionIndex(0), -1, 30_000, batch.build())
}

#[test]
fn referenced_schema_is_not_revealed_by_rest_or_by_validation() {
    run(33, |fixture| async move {
        let (admin, user, names) = (&fixture.admin, &fixture.user, &fixture.existing);
        register_payroll(&fixture).await;
        assert_eq!(register(admin, "secret-topic-value", "Order", "clerk", false).await, 200);
        let validation = set_configs((2, names.topic), &[("tidemark.value.schema.validation", "payload")]);
        admin.expect(LEADER, 1, validation).await;
        admin.expect(LEADER, 9, produce_framed(names, 2, 1)).await;
        fixture.grant(All, Topic, names.topic).await;
        let reveals = async |client: &Client| {
            let invalid = format!("{:?}", client.call(LEADER, 9, produce_framed(names, 2, 7)).await);
            assert_eq!(super::errors(&invalid), [InvalidRecord]);
            let mut responses = vec![invalid];
            for broker in [LEADER, FOLLOWER] {
                responses.push(client.http(broker, "GET /topics/secret-topic/records", "").await.1);
            }
            responses.iter().map(|response| response.contains("salary")).collect::<Vec<_>>()
        };
        // The administrator's requests fill the caches.
        assert_eq!((reveals(admin).await, reveals(user).await), (vec![true; 3], vec![false; 3]));
        user.expect(LEADER, 9, produce_framed(names, 2, 1)).await;
        fixture.grant(Describe, Topic, "payroll").await;
        assert_eq!(reveals(user).await, [true; 3]);
    });
}

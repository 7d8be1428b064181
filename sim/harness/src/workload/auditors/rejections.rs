//! An auditor that sends invalid admin requests, and compares the error codes with Kafka's.
//!
//! Each request is invalid in every state of the cluster, or only validates. Most name the auditor's own
//! topic, which has one partition.

use super::rounds::{Round, verdict};
use super::{Client, Session, call};
use model::Uuid;
use protocol::ErrorCode::{self, *};
use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, EntityData, OpData, RequestedEntryData,
};
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::create_partitions::{
    CreatePartitionsAssignment, CreatePartitionsRequest, CreatePartitionsTopic,
};
use protocol::messages::create_topics::{CreatableReplicaAssignment, CreatableTopic, CreateTopicsRequest};
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use protocol::messages::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};
use std::option::Option::None;

/// A broker ID and a topic name that no scenario has.
const NO_BROKER: i32 = 1_000_000;
const NO_TOPIC: &str = "missing";
const TIMEOUT_MS: i32 = 3_000;
/// `ConfigResource.Type`.
const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const CLIENT_METRICS: i8 = 16;
const GROUP: i8 = 32;
/// `AlterConfigOp.OpType`.
const SET: i8 = 0;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;
/// The first versions with topic IDs in DeleteTopics, and with upgrade types in UpdateFeatures.
const DELETE_BY_ID_FROM: i16 = 6;
const UPGRADE_TYPES_FROM: i16 = 1;

/// A request as text, the code in its response, and the expected code.
type Outcome = Option<(String, i16, ErrorCode)>;

struct Audit<'a> {
    client: &'a mut Client,
    session: Session,
    /// The auditor's topic.
    own: String,
    /// As many brokers as that topic has replicas.
    brokers: Vec<i32>,
}

pub(super) async fn run(mut client: Client) {
    while !client.over() {
        client.next_operation().await;
        let round = Round::begin(&client);
        let Some(session) = Session::open(&mut client).await else { return };
        let (own, brokers) = (client.name.clone(), client.context.ids.iter().copied().take(3).collect());
        let mut audit = Audit { client: &mut client, session, own, brokers };
        let outcome = weighted!(audit.client.stream, {
            2 => audit.create_topics().await,
            1 => audit.create_partitions().await,
            1 => audit.delete_topics().await,
            2 => audit.alter_configs().await,
            2 => audit.alter_quotas().await,
            1 => audit.update_features().await,
            1 => audit.elect_leaders().await,
            1 => audit.reassign().await,
        });
        if let Some((request, code, expected)) = outcome
            && let Some(found) = verdict(code)
        {
            round.expect(&client, &request, found, expected);
        }
    }
}

impl Audit<'_> {
    fn pick<T>(&mut self, mut cases: Vec<T>) -> T {
        cases.swap_remove(self.client.stream.index(cases.len()))
    }

    async fn create_topics(&mut self) -> Outcome {
        let placed = |name: &str, num_partitions, replication_factor| CreatableTopic {
            name: name.to_owned(),
            num_partitions,
            replication_factor,
            ..Default::default()
        };
        let assigned = |counts: (i32, i16), partitions: &[(i32, &[i32])]| {
            let assignment = |(partition_index, ids): &(i32, &[i32])| CreatableReplicaAssignment {
                partition_index: *partition_index,
                broker_ids: ids.to_vec(),
            };
            let assignments = partitions.iter().map(assignment).collect();
            CreatableTopic { assignments, ..placed(NO_TOPIC, counts.0, counts.1) }
        };
        let (one, unset) = (self.brokers[0], (-1, -1));
        let (topics, expected) = self.pick(vec![
            (vec![placed("", 1, 1)], InvalidTopicException),
            (vec![placed("..", 1, 1)], InvalidTopicException),
            (vec![placed("a b", 1, 1)], InvalidTopicException),
            (vec![placed(&"a".repeat(250), 1, 1)], InvalidTopicException),
            (vec![placed("__cluster_metadata", 1, 1)], InvalidRequest),
            (vec![placed(NO_TOPIC, 1, 1); 2], InvalidRequest),
            (vec![placed(NO_TOPIC, 0, 1)], InvalidPartitions),
            (vec![placed(NO_TOPIC, -1, 0)], InvalidReplicationFactor),
            (vec![placed(NO_TOPIC, i32::MAX, 1)], PolicyViolation),
            (vec![assigned((1, -1), &[(0, &[one])])], InvalidRequest),
            (vec![assigned((-1, 1), &[(0, &[one])])], InvalidRequest),
            (vec![assigned(unset, &[(0, &[])])], InvalidReplicaAssignment),
            (vec![assigned(unset, &[(0, &[NO_BROKER])])], InvalidReplicaAssignment),
            (vec![assigned(unset, &[(0, &[one, one])])], InvalidReplicaAssignment),
            (vec![assigned(unset, &[(0, &[one]), (0, &[one])])], InvalidReplicaAssignment),
            (vec![assigned(unset, &[(1, &[one])])], InvalidReplicaAssignment),
        ]);
        let request = CreateTopicsRequest { topics, timeout_ms: TIMEOUT_MS, validate_only: false };
        let response = call(self.client, &mut self.session, 0, &request).await?;
        Some((format!("{request:?}"), response.topics.first()?.error_code, expected))
    }

    async fn create_partitions(&mut self) -> Outcome {
        let own = |count, assignments: Option<Vec<Vec<i32>>>| {
            let assignment = |broker_ids| CreatePartitionsAssignment { broker_ids };
            let assignments = assignments.map(|lists| lists.into_iter().map(assignment).collect());
            CreatePartitionsTopic { name: self.own.clone(), count, assignments }
        };
        let (all, one) = (self.brokers.clone(), vec![self.brokers[0]]);
        let cases = vec![
            (vec![own(0, None)], InvalidPartitions),
            (vec![own(1, None)], InvalidPartitions),
            (vec![own(2, None); 2], InvalidRequest),
            (vec![own(i32::MAX, None)], PolicyViolation),
            (vec![own(3, Some(vec![all.clone()]))], InvalidReplicaAssignment),
            (vec![own(4, Some(vec![all, one, Vec::new()]))], InvalidReplicaAssignment),
        ];
        let (topics, expected) = self.pick(cases);
        let request = CreatePartitionsRequest { topics, timeout_ms: TIMEOUT_MS, validate_only: false };
        let response = call(self.client, &mut self.session, 0, &request).await?;
        Some((format!("{request:?}"), response.results.first()?.error_code, expected))
    }

    async fn delete_topics(&mut self) -> Outcome {
        let (name, id) = (Some(self.own.clone()), self.session.topic(&self.own)?.id.0);
        let topic = |name: &Option<String>, topic_id| DeleteTopicState { name: name.clone(), topic_id };
        let (topics, expected) = self.pick(vec![
            (vec![topic(&None, Uuid::ZERO)], InvalidRequest),
            (vec![topic(&name, id)], InvalidRequest),
            (vec![topic(&name, Uuid::ZERO); 2], InvalidRequest),
            (vec![topic(&None, id); 2], InvalidRequest),
            (vec![topic(&name, Uuid::ZERO), topic(&None, id)], InvalidRequest),
            (vec![topic(&None, Uuid::METADATA_TOPIC)], UnknownTopicId),
        ]);
        let request = DeleteTopicsRequest { topics, topic_names: Vec::new(), timeout_ms: TIMEOUT_MS };
        let response = call(self.client, &mut self.session, DELETE_BY_ID_FROM, &request).await?;
        Some((format!("{request:?}"), response.responses.first()?.error_code, expected))
    }

    async fn alter_configs(&mut self) -> Outcome {
        let own = self.own.clone();
        let ((resource_type, resource), (name, config_operation, value), expected) = self.pick(vec![
            ((TOPIC, &*own), ("retention.ms", SET, Some("soon")), InvalidConfig),
            ((TOPIC, &own), ("retention.ms", SET, None), InvalidRequest),
            ((TOPIC, &own), ("retention.ms", APPEND, Some("1")), InvalidConfig),
            ((TOPIC, &own), ("cleanup.policy", APPEND, Some("never")), InvalidConfig),
            ((TOPIC, &own), ("cleanup.policy", SUBTRACT, Some("delete,compact")), ErrorCode::None),
            ((TOPIC, NO_TOPIC), ("retention.ms", SET, Some("1")), UnknownTopicOrPartition),
            ((TOPIC, ""), ("retention.ms", SET, Some("1")), InvalidRequest),
            ((BROKER, "first"), ("log.retention.ms", SET, Some("1")), InvalidRequest),
            ((GROUP, ""), ("consumer.session.timeout.ms", SET, Some("1")), InvalidRequest),
            ((GROUP, "g"), ("unknown", SET, Some("1")), InvalidConfig),
            ((CLIENT_METRICS, ""), ("interval.ms", SET, Some("1000")), InvalidRequest),
            ((CLIENT_METRICS, "m"), ("interval.ms", SET, Some("1")), InvalidRequest),
            ((CLIENT_METRICS, "m"), ("unknown", SET, Some("1")), InvalidRequest),
        ]);
        let configs =
            vec![AlterableConfig { name: name.into(), config_operation, value: value.map(Into::into) }];
        let resources = vec![AlterConfigsResource { resource_type, resource_name: resource.into(), configs }];
        let request =
            IncrementalAlterConfigsRequest { resources, validate_only: expected == ErrorCode::None };
        let response = call(self.client, &mut self.session, 0, &request).await?;
        Some((format!("{request:?}"), response.responses.first()?.error_code, expected))
    }

    async fn alter_quotas(&mut self) -> Outcome {
        const RATE: &str = "producer_byte_rate";
        let client = ("client-id", "absent");
        let (entity, ops) = self.pick(vec![
            (vec![], vec![(RATE, 1.0)]),
            (vec![("rack", "a")], vec![(RATE, 1.0)]),
            (vec![("user", "")], vec![(RATE, 1.0)]),
            (vec![client, client], vec![(RATE, 1.0)]),
            (vec![client, ("ip", "10.0.0.1")], vec![(RATE, 1.0)]),
            (vec![("ip", "not an address")], vec![("connection_creation_rate", 1.0)]),
            (vec![client], vec![(RATE, 1.0), (RATE, 2.0)]),
            (vec![client], vec![("unknown", 1.0)]),
            (vec![client], vec![("request_percentage", -1.0)]),
            (vec![client], vec![(RATE, 1e30)]),
            (vec![client], vec![(RATE, 1.5)]),
        ]);
        let part = |(kind, name): (&str, &str)| EntityData {
            entity_type: kind.into(),
            entity_name: Some(name.into()),
        };
        let op = |(key, value): (&str, f64)| OpData { key: key.into(), value, remove: false };
        let (entity, ops) = (entity.into_iter().map(part).collect(), ops.into_iter().map(op).collect());
        let request = AlterClientQuotasRequest {
            entries: vec![RequestedEntryData { entity, ops }],
            validate_only: false,
        };
        let response = call(self.client, &mut self.session, 0, &request).await?;
        Some((format!("{request:?}"), response.entries.first()?.error_code, InvalidRequest))
    }

    async fn update_features(&mut self) -> Outcome {
        let (feature, max_version_level, upgrade_type) = self.pick(vec![
            ("unknown.version", 0, 2),
            ("unknown.version", 1, 1),
            ("metadata.version", 1, 2),
            ("transaction.version", -1, 2),
            ("transaction.version", 100, 1),
            ("transaction.version", 2, 0),
        ]);
        let update = FeatureUpdateKey {
            feature: feature.into(),
            max_version_level,
            upgrade_type,
            ..Default::default()
        };
        let request = UpdateFeaturesRequest {
            timeout_ms: TIMEOUT_MS,
            feature_updates: vec![update],
            validate_only: false,
        };
        let response = call(self.client, &mut self.session, UPGRADE_TYPES_FROM, &request).await?;
        Some((format!("{request:?}"), response.error_code, InvalidUpdateVersion))
    }

    /// A partition of a missing topic, or a missing partition.
    fn missing_partition(&mut self) -> (String, i32) {
        self.pick(vec![(NO_TOPIC.to_owned(), 0), (self.own.clone(), 1)])
    }

    async fn elect_leaders(&mut self) -> Outcome {
        let (topic, index) = self.missing_partition();
        let topic_partitions = Some(vec![TopicPartitions { topic, partitions: vec![index] }]);
        let request = ElectLeadersRequest { election_type: 0, topic_partitions, timeout_ms: TIMEOUT_MS };
        let response = call(self.client, &mut self.session, 0, &request).await?;
        let result = response.replica_election_results.first()?.partition_result.first()?;
        Some((format!("{request:?}"), result.error_code, UnknownTopicOrPartition))
    }

    async fn reassign(&mut self) -> Outcome {
        let (name, partition_index) = self.missing_partition();
        let partitions =
            vec![ReassignablePartition { partition_index, replicas: Some(self.brokers.clone()) }];
        let topics = vec![ReassignableTopic { name, partitions }];
        let request =
            AlterPartitionReassignmentsRequest { timeout_ms: TIMEOUT_MS, topics, ..Default::default() };
        let response = call(self.client, &mut self.session, 0, &request).await?;
        let result = response.responses.first()?.partitions.first()?;
        Some((format!("{request:?}"), result.error_code, UnknownTopicOrPartition))
    }
}

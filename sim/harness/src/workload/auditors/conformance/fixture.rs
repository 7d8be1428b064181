//! A topic whose partitions have one leader. That broker also coordinates [`GROUP`], if the offsets topic
//! exists. The models create no internal topic, because that would take much of a run's CPU time.

use super::messages::{Api, api, with};
use super::{RETRY_MS, create_from, expect};
use crate::workload::auditors::rounds::OwnLog;
use crate::workload::auditors::{Client, LATEST, REQUEST_MS, Session};
use protocol::messages::list_offsets::ListOffsetsRequest;
use serde_json::{Value, json};
use sim_checkers::checkers::Rule;
use sim_checkers::checkers::audits::error_causes::coordinator_hash;
use sim_scenario::scenario::TopicSpec;

pub(super) const TOPIC: &str = "conformance-requests";
pub(super) const PARTITIONS: i32 = 3;
pub(super) const GROUP: &str = "conformance-group";
pub(super) const TRANSACTIONAL_ID: &str = "conformance-id";
pub(super) const OFFSETS_TOPIC: &str = "__consumer_offsets";
pub(super) const NO_TOPIC: &str = "conformance-missing";
pub(super) const NO_PARTITION: i32 = 9;
/// `ConfigResource.Type`.
pub(super) const GROUP_CONFIGS: i8 = 32;

/// An API, the changes to [`Fixture::request`], the names of response fields, and their expected values.
pub(super) type Case = (Api, Value, &'static str, &'static str);

pub(super) struct Fixture {
    pub(super) log: OwnLog,
    pub(super) leader: i32,
    pub(super) is_coordinator: bool,
}

impl Fixture {
    pub(super) async fn create(client: &mut Client) -> Option<Fixture> {
        let metadata = Session::open(client).await?.refresh(client).await.ok()?;
        let offsets = metadata.topics.iter().find(|it| it.name.as_deref() == Some(OFFSETS_TOPIC));
        let coordinator = offsets
            .and_then(|it| {
                it.partitions.get((coordinator_hash(GROUP) as usize).checked_rem(it.partitions.len())?)
            })
            .map(|it| it.leader_id)
            .filter(|id| *id >= 0);
        let leader = coordinator.unwrap_or(client.stream.pick(&metadata.brokers)?.node_id);
        let placed = vec![vec![leader]; PARTITIONS as usize];
        let log = create_from(client, TopicSpec { placed, ..TopicSpec::plain(TOPIC, PARTITIONS, true) }, &[])
            .await?;
        let mut fixture = Fixture { log, leader, is_coordinator: coordinator.is_some() };
        let request = fixture
            .request(&fixture.partitions(&Vec::from_iter(0..PARTITIONS), json!({"timestamp": LATEST})));
        while !client.over() {
            let response = api::<ListOffsetsRequest>()
                .send(client, &mut fixture.log.session.connection, &request)
                .await?;
            if response.errors.iter().all(|code| *code as i16 == 0) {
                return Some(fixture);
            }
            client.rest_ms(RETRY_MS).await;
        }
        None
    }

    /// The `topics` field for these entries of the topic's partitions.
    pub(super) fn topics(&self, partitions: Value) -> Value {
        json!({"topics": {"topic": TOPIC, "topic_id": self.log.topic.id.0.0, "partitions": partitions}})
    }

    /// As [`Fixture::topics`], for partitions with the same fields.
    pub(super) fn partitions(&self, indexes: &[i32], fields: Value) -> Value {
        self.topics(indexes.iter().map(|index| with(&fields, &json!({"partition": index}))).collect())
    }

    /// A request of any API that names partition 0, the group and the transactional ID.
    pub(super) fn request(&self, changes: &Value) -> Value {
        let common = json!({
            "topics": self.partitions(&[0], json!({}))["topics"], "group_id": GROUP,
            "transactional_id": TRANSACTIONAL_ID, "replica_id": -1, "acks": -1, "timeout_ms": REQUEST_MS,
            "validate_only": true, "allow_auto_topic_creation": false,
        });
        with(&common, changes)
    }

    /// Sends the requests in order, and compares each response.
    pub(super) async fn check(&mut self, client: &mut Client, rule: Rule, cases: Vec<Case>) -> Option<()> {
        for (api, changes, fields, expected) in cases {
            let request = self.request(&changes);
            let response = api
                .send(client, &mut self.log.session.connection, &request)
                .await
                .filter(|it| !it.is_retriable())?;
            let what = format!("[{fields}] of {} with {:.400}", response.request, changes.to_string());
            expect(client, rule, &what, response.select(fields).as_str(), expected)?;
        }
        Some(())
    }
}

/// The `resources` field of the config APIs.
pub(super) fn resource(kind: i8, name: &str, fields: Value) -> Value {
    json!({"resources": with(&fields, &json!({"resource_type": kind, "resource_name": name}))})
}

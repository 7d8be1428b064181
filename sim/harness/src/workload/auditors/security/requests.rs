//! The requests of restricted users, and the accesses that Kafka requires for each.
//!
//! Kafka authorizes a request before it looks at leadership, membership or arguments. So almost any error
//! but a denial shows that the request has passed, and a user can send each request to any node. Apart from
//! Produce, OffsetCommit, InitProducerId and CreateAcls, no request changes anything if it is permitted.

use super::acls;
use super::connection::UserConnection;
use super::user::User;
use crate::workload::auditors::{Client, REQUEST_MS, batch_of};
use crate::workload::{TOPIC_CONFIGS, config_admin};
use bytes::{BufMut, Bytes};
use client::several::{self, TopicPartition};
use client::single::{self, FetchLimits, Topic};
use model::security::{AclBinding, AclOperation, CLUSTER_NAME, PatternType, Permission, ResourceType};
use model::{Offset, PartitionIndex, TopicId, Uuid};
use protocol::messages::add_offsets_to_txn::AddOffsetsToTxnRequest;
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::describe_quorum::{
    DescribeQuorumRequest, DescribeQuorumResponse, RequestedPartitionData, RequestedTopicData,
};
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::envelope::EnvelopeRequest;
use protocol::messages::fetch::{FetchRequest, FetchResponse};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::{ErrorCode, Frame};
use records::batch::BatchBuilder;
use runtime::Runtime;
use sim_checkers::checkers::security::observed::{Change, Observed};
use sim_checkers::checkers::security::rules::Access;
use sim_checkers::history::Call;
use sim_scenario::scenario::security::{ADMIN, PARTITIONS};

/// A fetch returns one batch at once.
const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 };
/// The replica ID of a user that poses as a follower. No node has it, so a permitted fetch changes no ISR.
const UNKNOWN_REPLICA: i32 = 1_000;
/// A producer ID that no coordinator has assigned.
const UNKNOWN_PRODUCER: i64 = 1 << 40;
const METADATA_TOPIC: &str = "__cluster_metadata";
/// The first versions of Fetch with sessions, with the metadata log, and with `replica_state`.
const SESSIONS_FROM: i16 = 7;
const QUORUM_FETCH_FROM: i16 = 13;
const REPLICA_STATE_FROM: i16 = 15;
/// The first Metadata version that can turn automatic topic creation off.
const NO_CREATION_FROM: i16 = 4;
/// The first FindCoordinator version with a list of keys.
const KEYS_FROM: i16 = 4;

/// A kind of request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Produce,
    Fetch,
    /// A fetch in the connection's session. Only the first one names its partitions.
    SessionFetch,
    FollowerFetch,
    ListOffsets,
    Metadata,
    FindGroupCoordinator,
    Heartbeat,
    OffsetCommit,
    FindTransactionCoordinator,
    InitProducerId,
    AddOffsetsToTxn,
    EndTxn,
    DescribeConfigs,
    DescribeAcls,
    CreateTopics,
    CreatePartitions,
    IncrementalAlterConfigs,
    CreateAcls,
    DescribeQuorum,
    /// A fetch of the metadata log.
    QuorumFetch,
    /// An Envelope that names a super user as its client.
    Envelope,
}

use Kind::*;

/// The kinds that every broker listener decides, itself or by forwarding.
pub(super) const ON_BROKERS: &[Kind] = &[
    Produce,
    Fetch,
    SessionFetch,
    FollowerFetch,
    ListOffsets,
    Metadata,
    FindGroupCoordinator,
    Heartbeat,
    OffsetCommit,
    FindTransactionCoordinator,
    InitProducerId,
    AddOffsetsToTxn,
    EndTxn,
    DescribeConfigs,
    DescribeAcls,
    CreateTopics,
    CreatePartitions,
    IncrementalAlterConfigs,
    CreateAcls,
    DescribeQuorum,
];
/// The kinds that every controller listener decides.
pub(super) const ON_CONTROLLERS: &[Kind] = &[QuorumFetch, DescribeConfigs];
/// The kinds that only the active controller's listener serves.
pub(super) const ON_ACTIVE_CONTROLLER: &[Kind] =
    &[Envelope, CreateTopics, IncrementalAlterConfigs, CreateAcls];

/// A request and its resources.
#[derive(Clone, Copy, Debug)]
pub(super) struct Attempt {
    pub(super) kind: Kind,
    /// The topic or the transactional ID.
    pub(super) name: &'static str,
    pub(super) group: &'static str,
}

impl Attempt {
    /// The request needs one access of each inner list.
    pub(super) fn needs(self) -> Vec<Vec<Access>> {
        use AclOperation::{Alter, AlterConfigs, ClusterAction, Create, Describe, Read, Write};
        let on = |resource_type, name| move |operation| Access { operation, resource_type, name };
        let (topic, id) = (on(ResourceType::Topic, self.name), on(ResourceType::TransactionalId, self.name));
        let (group, cluster) = (on(ResourceType::Group, self.group), on(ResourceType::Cluster, CLUSTER_NAME));
        let all = match self.kind {
            Produce => vec![topic(Write)],
            Fetch | SessionFetch => vec![topic(Read)],
            ListOffsets | Metadata => vec![topic(Describe)],
            FindGroupCoordinator => vec![group(Describe)],
            Heartbeat => vec![group(Read)],
            OffsetCommit => vec![group(Read), topic(Read)],
            FindTransactionCoordinator => vec![id(Describe)],
            InitProducerId | EndTxn => vec![id(Write)],
            AddOffsetsToTxn => vec![id(Write), group(Read)],
            DescribeConfigs => vec![topic(AclOperation::DescribeConfigs)],
            CreateTopics => return vec![vec![topic(Create), cluster(Create)]],
            CreatePartitions => vec![topic(Alter)],
            IncrementalAlterConfigs => vec![topic(AlterConfigs)],
            CreateAcls => vec![cluster(Alter)],
            DescribeAcls | DescribeQuorum => vec![cluster(Describe)],
            FollowerFetch | QuorumFetch | Envelope => vec![cluster(ClusterAction)],
        };
        all.into_iter().map(|access| vec![access]).collect()
    }

    /// Whether a broker forwards the request to the active controller.
    pub(super) fn is_forwarded(self) -> bool {
        matches!(
            self.kind,
            CreateTopics | CreatePartitions | IncrementalAlterConfigs | CreateAcls | DescribeQuorum
        )
    }
}

/// Whether an error code shows that a request has passed its authorization; `None` if it shows neither.
pub(super) fn is_permitted(code: i16) -> Option<bool> {
    use ErrorCode::*;
    match ErrorCode::from_code(code) {
        TopicAuthorizationFailed
        | GroupAuthorizationFailed
        | ClusterAuthorizationFailed
        | TransactionalIdAuthorizationFailed => Some(false),
        // A node returns these before it knows the resource, or instead of the active controller.
        UnknownTopicId
        | NotController
        | RequestTimedOut
        | FetchSessionIdNotFound
        | InvalidFetchSessionEpoch => Option::None,
        _ => Some(true),
    }
}

impl User {
    /// Sends a request and returns its error code; `None` without a response.
    pub(super) async fn send(&mut self, to: &mut UserConnection, attempt: Attempt) -> Option<i16> {
        let Attempt { kind, name, group } = attempt;
        let topic = self.topics[name].clone();
        let client = &mut self.client;
        let partition = PartitionIndex(client.stream.below(PARTITIONS as u64) as i32);
        Some(match kind {
            Produce => self.produce(to, &topic, partition).await?,
            Fetch => fetch_code(&to.call(client, 0, &fetch(&topic)).await?)?,
            SessionFetch => self.fetch_in_session(to, name).await?,
            FollowerFetch => fetch_as_follower(client, to, &topic).await?,
            QuorumFetch => fetch_code(&to.call(client, QUORUM_FETCH_FROM, &quorum_fetch()).await?)?,
            ListOffsets => {
                single::listed(&to.call(client, 0, &single::list_offsets(&topic, partition, -1)).await?)?
                    .error_code
            }
            Metadata => {
                to.call(client, NO_CREATION_FROM, &single::one_topic(name)).await?.topics.first()?.error_code
            }
            FindGroupCoordinator | FindTransactionCoordinator => {
                let (key_type, key) = if kind == FindGroupCoordinator { (0, group) } else { (1, name) };
                to.call(client, KEYS_FROM, &find_coordinator(key_type, key))
                    .await?
                    .coordinators
                    .first()?
                    .error_code
            }
            Heartbeat => to.call(client, 0, &heartbeat(group)).await?.error_code,
            OffsetCommit => {
                let response = to.call(client, 0, &offset_commit(group, topic, partition)).await?;
                response.topics.first()?.partitions.first()?.error_code
            }
            InitProducerId => to.call(client, 0, &init_producer_id(name)).await?.error_code,
            AddOffsetsToTxn => {
                let (transactional_id, group_id, producer_id) = (name.into(), group.into(), UNKNOWN_PRODUCER);
                let request =
                    AddOffsetsToTxnRequest { transactional_id, producer_id, producer_epoch: 0, group_id };
                to.call(client, 0, &request).await?.error_code
            }
            EndTxn => {
                let (transactional_id, producer_id) = (name.into(), UNKNOWN_PRODUCER);
                let request = EndTxnRequest { transactional_id, producer_id, ..Default::default() };
                to.call(client, 0, &request).await?.error_code
            }
            DescribeConfigs => {
                let request = config_admin::describe_request(TOPIC_CONFIGS, name, Some("retention.ms"));
                to.call(client, 0, &request).await?.results.first()?.error_code
            }
            DescribeAcls => to.call(client, 0, &acls::describe_request()).await?.error_code,
            CreateTopics => {
                let request = single::create_topic(name, 1, &[], REQUEST_MS as i32);
                let request = CreateTopicsRequest { validate_only: true, ..request };
                single::created(&to.call(client, 0, &request).await?)?.error_code
            }
            CreatePartitions => {
                to.call(client, 0, &create_partitions(name)).await?.results.first()?.error_code
            }
            IncrementalAlterConfigs => {
                let mut request = config_admin::alter_request(TOPIC_CONFIGS, name, &[]);
                request.validate_only = true;
                to.call(client, 0, &request).await?.responses.first()?.error_code
            }
            CreateAcls => self.create_acl(to, name).await?,
            DescribeQuorum => quorum_code(&to.call(client, 0, &describe_quorum()).await?),
            Envelope => to.call(client, 0, &envelope_of_super_user()).await?.error_code,
        })
    }

    /// Produces a record. The history gets a denial as a definite error, so no reader may see that record.
    async fn produce(
        &mut self,
        to: &mut UserConnection,
        topic: &Topic,
        partition: PartitionIndex,
    ) -> Option<i16> {
        self.value.counter += 1;
        let (client, values) = (&mut self.client, vec![self.value]);
        let batch = batch_of(BatchBuilder::produced(), topic, self.value, 0, client.runtime.wall_ms());
        let op = client.invoke(Call::Produce {
            topic: topic.name.clone(),
            partition: partition.0,
            acks: -1,
            values,
        });
        let response =
            to.call(client, 0, &single::produce(topic, partition, -1, REQUEST_MS as i32, batch)).await;
        Some(client.finish_produce(op, response.as_ref(), |error| is_permitted(error) == Some(false))?.0)
    }

    /// Every partition has a record at the fetch offset, so every incremental response must mention it.
    async fn fetch_in_session(&mut self, to: &mut UserConnection, name: &'static str) -> Option<i16> {
        let request = match to.fetch_session.take().filter(|(topic, ..)| *topic == name) {
            Some((_, session_id, session_epoch)) => {
                FetchRequest { session_id, session_epoch, ..several::fetch(&[], LIMITS) }
            }
            None => FetchRequest { session_epoch: 0, ..fetch(&self.topics[name]) },
        };
        // A session cannot change between topic names and topic IDs.
        let version = [SESSIONS_FROM, REPLICA_STATE_FROM][to.listener.node as usize % 2];
        let response = to.call_in(&self.client, version, &request).await?;
        if response.error_code == 0 && response.session_id != 0 {
            to.fetch_session = Some((name, response.session_id, request.session_epoch + 1));
        }
        fetch_code(&response)
    }

    /// Allows the user to describe a topic.
    async fn create_acl(&mut self, to: &mut UserConnection, name: &str) -> Option<i16> {
        let acls = vec![AclBinding {
            resource_type: ResourceType::Topic,
            resource_name: name.into(),
            pattern_type: PatternType::Literal,
            principal: self.caller.principal.clone(),
            host: self.caller.host.clone(),
            operation: AclOperation::Describe,
            permission: Permission::Allow,
        }];
        let (client, request) = (&mut self.client, acls::create_request(&acls));
        let (began, change) = (client.true_now(), Change::CreateAcls(acls));
        client.report_security(began, Observed::Sent(change.clone()));
        let code = to.call(client, 0, &request).await?.results.first()?.error_code;
        if code == 0 {
            client.report_security(began, Observed::Acknowledged(change));
        } else if is_permitted(code) == Some(false) {
            client.report_security(began, Observed::Denied(change));
        }
        Some(code)
    }
}

async fn fetch_as_follower(client: &mut Client, to: &mut UserConnection, topic: &Topic) -> Option<i16> {
    let (mut request, version) = (fetch(topic), client.stream.between(4, 18) as i16);
    match version < REPLICA_STATE_FROM {
        true => request.replica_id = UNKNOWN_REPLICA,
        false => request.replica_state.replica_id = UNKNOWN_REPLICA,
    }
    fetch_code(&to.call_in(client, version, &request).await?)
}

/// A fetch of the first batch of every partition.
fn fetch(topic: &Topic) -> FetchRequest {
    let start =
        |index| (TopicPartition { topic: topic.clone(), partition: PartitionIndex(index) }, Offset(0));
    several::fetch(&(0..PARTITIONS).map(start).collect::<Vec<_>>(), LIMITS)
}

/// The code of a fetch response: its own error, or else that of a partition that has passed, if any has.
fn fetch_code(response: &FetchResponse) -> Option<i16> {
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    let of_partitions =
        partitions.map(|partition| partition.error_code).max_by_key(|code| is_permitted(*code));
    if response.error_code == 0 { of_partitions } else { Some(response.error_code) }
}

fn quorum_code(response: &DescribeQuorumResponse) -> i16 {
    let partition = response.topics.first().and_then(|topic| topic.partitions.first());
    // Any node may say that it does not lead the quorum.
    match partition.map_or(response.error_code, |partition| partition.error_code) {
        code if code == ErrorCode::NotLeaderOrFollower as i16 => ErrorCode::NotController as i16,
        code => code,
    }
}

fn quorum_fetch() -> FetchRequest {
    let log = Topic { name: METADATA_TOPIC.into(), id: TopicId(Uuid::METADATA_TOPIC) };
    let mut request = single::fetch(&log, PartitionIndex(0), Offset(0), LIMITS);
    // The first leader serves this fetch, and any other rejects its epoch.
    let wanted = &mut request.topics[0].partitions[0];
    (wanted.current_leader_epoch, wanted.last_fetched_epoch) = (1, 0);
    request
}

fn find_coordinator(key_type: i8, key: &str) -> FindCoordinatorRequest {
    FindCoordinatorRequest { key_type, coordinator_keys: vec![key.into()], ..Default::default() }
}

fn heartbeat(group: &str) -> HeartbeatRequest {
    HeartbeatRequest { group_id: group.into(), member_id: "unknown".into(), ..Default::default() }
}

fn init_producer_id(name: &str) -> InitProducerIdRequest {
    InitProducerIdRequest {
        transactional_id: Some(name.into()),
        transaction_timeout_ms: 1_000,
        ..Default::default()
    }
}

fn offset_commit(group: &str, topic: Topic, partition: PartitionIndex) -> OffsetCommitRequest {
    let partitions =
        vec![OffsetCommitRequestPartition { partition_index: partition.0, ..Default::default() }];
    let topics = vec![OffsetCommitRequestTopic { name: topic.name, topic_id: topic.id.0, partitions }];
    OffsetCommitRequest { group_id: group.into(), topics, ..Default::default() }
}

fn create_partitions(topic: &str) -> CreatePartitionsRequest {
    let topics = vec![CreatePartitionsTopic { name: topic.into(), count: PARTITIONS + 1, assignments: None }];
    CreatePartitionsRequest { topics, timeout_ms: REQUEST_MS as i32, validate_only: true }
}

fn describe_quorum() -> DescribeQuorumRequest {
    let partitions = vec![RequestedPartitionData { partition_index: 0 }];
    DescribeQuorumRequest {
        topics: vec![RequestedTopicData { topic_name: METADATA_TOPIC.into(), partitions }],
    }
}

fn envelope_of_super_user() -> EnvelopeRequest {
    let frame = Frame::request(0, None, 0, &describe_quorum()).expect("the request is valid").concat();
    // Version 0 of DefaultPrincipalData: two compact strings, `tokenAuthenticated`, and no tagged fields.
    let mut principal: Vec<u8> = vec![0, 0];
    for text in ["User", ADMIN] {
        principal.put_u8(text.len() as u8 + 1);
        principal.put_slice(text.as_bytes());
    }
    principal.put_slice(&[0, 0]);
    EnvelopeRequest {
        request_data: Bytes::from(frame).slice(size_of::<i32>()..),
        request_principal: Some(principal.into()),
        client_host_address: Bytes::from_static(&[10, 0, 0, 1]),
    }
}

//! The admin client: lists, describes, creates and deletes topics. Submodules add the other calls.
//!
//! Any broker accepts these requests and forwards changes to the active controller. A broker that does not
//! know whether a change was made returns NOT_CONTROLLER, and the client retries. On a retry, "topic already
//! exists" (create) and "unknown topic" (delete) count as success.
//!
//! A call that concerns many partitions or groups returns one result for each. The client batches its
//! requests per broker and sends them concurrently, so a dead broker fails only its own entries. Calls for
//! groups need Kafka 3.0 or later.

mod acls;
mod balancing;
mod brokers;
mod configs;
mod dead_letters;
mod directories;
mod disks;
mod factors;
mod group_offsets;
mod groups;
mod lag;
mod move_blockers;
mod moves;
mod partitions;
mod peers;
mod planner;
mod producers;
mod quotas;
mod reassignments;
mod routing;
mod share_groups;
mod streams_groups;
mod throttle_lists;
mod throttles;
mod tiers;
mod transactions;
mod users;
mod voters;

pub use acls::AclFilter;
pub use balancer::{DiskState, copy_headroom};
pub use balancing::BalanceView;
pub use brokers::{BrokerDescription, Feature, QuorumDescription, QuorumReplica, ReplicaLog};
pub use configs::{ConfigChange, ConfigEntry, ConfigResource, ConfigSource};
pub use dead_letters::DEAD_LETTER_TOPIC_CONFIG;
pub use directories::{
    DirectoryAssignment, DirectoryMove, LogDirDescription, LogDirDescriptions, PerReplica,
};
pub use disks::{RepairState, StorageStatus};
pub use factors::{FactorTooHigh, ShortTopic, plan_replication_factor};
pub use group_offsets::{OffsetChange, ResetTarget, TopicSelection};
pub use groups::{
    ConsumerMember, GroupDescription, GroupEpochs, GroupList, GroupListing, GroupMember, PerGroup,
};
pub use lag::{GroupLag, LAG_TIMES_MAX, PartitionLag, TotalLag};
pub use move_blockers::{Blocker, MoveSample};
pub use moves::{Moves, may_be_moving};
pub use partitions::{ListedOffset, OffsetRange, OffsetSpec, PerPartition, TopicPartition};
pub use planner::{Assignment, PlanError, PlanFacts, PlanGoal, assignment_of, plan_reassignment};
pub use producers::{ActiveProducer, HangingSearch, HangingTransaction};
pub use quotas::{Quota, QuotaEntity, QuotaName};
pub use reassignments::{CopyProgress, Election, Reassignment};
pub use share_groups::{ShareOffset, ShareOffsets};
pub use streams_groups::{StreamsMember, StreamsTasks, Subtopology};
pub use throttles::{RemainingRates, ReplacedRates};
pub use tiers::{CopyLag, PartitionTiers, TIERED_CONFIG, TierReport, enables_tiering};
pub use transactions::{
    OPEN_TRANSACTION_STATES, TransactionDescription, TransactionList, TransactionListing,
};
pub use users::ScramUser;
pub use voters::{QuorumNode, QuorumNodes, REGISTERED_LISTENERS};

use crate::cluster::ClusterConfig;
use crate::endpoint::Endpoint;
use crate::environment::{ClientRuntime, ToClientRuntime};
use crate::error::CallError;
use crate::link::{Link, SecuredLinkError};
use crate::security::Security;
use futures_util::future::BoxFuture;
use model::time::{Duration, Instant};
use model::{TopicId, Uuid};
use protocol::messages::create_topics::{CreatableTopic, CreatableTopicConfig, CreateTopicsRequest};
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
};
use protocol::messages::metadata::{
    MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponseTopic,
};
use protocol::{ErrorCode, Request};
use std::collections::BTreeMap;
use std::fmt::Display;

/// Kafka's config resource type for a topic.
pub(crate) const TOPIC_RESOURCE: i8 = 2;
/// Kafka's config source for a per-topic override (DYNAMIC_TOPIC_CONFIG).
const TOPIC_CONFIG: i8 = 1;

/// An admin client, connected to one broker of a cluster.
pub struct Admin {
    runtime: ClientRuntime,
    link: Link,
    config: ClusterConfig,
    security: Security,
    peers: peers::Peers,
    /// The cached coordinator of each group.
    coordinators: BTreeMap<String, i32>,
    retry_timeout: Duration,
}

/// The current state of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicDescription {
    /// The topic name.
    pub name: String,
    /// The topic ID, or zero if the broker is too old to report it.
    pub id: TopicId,
    /// Whether the topic is internal, such as `__consumer_offsets`.
    pub internal: bool,
    /// The partitions, in ascending order.
    pub partitions: Vec<PartitionDescription>,
}

impl TopicDescription {
    /// The partition with this index.
    pub fn partition(&self, index: i32) -> Option<&PartitionDescription> {
        self.partitions.binary_search_by_key(&index, |at| at.index).ok().map(|found| &self.partitions[found])
    }

    /// The names of all partitions.
    pub fn topic_partitions(&self) -> impl Iterator<Item = TopicPartition> + '_ {
        self.partitions.iter().map(|at| TopicPartition::new(&self.name, at.index))
    }
}

/// The current state of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionDescription {
    /// The partition index.
    pub index: i32,
    /// The leader's broker ID, if there is a leader.
    pub leader: Option<i32>,
    /// The leader epoch.
    pub leader_epoch: i32,
    /// The replicas, with the preferred leader first.
    pub replicas: Vec<i32>,
    /// The ISR.
    pub in_sync: Vec<i32>,
}

impl PartitionDescription {
    /// The replicas that are not in the ISR.
    pub fn missing(&self) -> impl Iterator<Item = i32> + '_ {
        self.replicas.iter().copied().filter(|id| !self.in_sync.contains(id))
    }

    /// Whether the partition has no leader, or one of `replicas` is not in the ISR. That includes a replica
    /// that a reassignment is adding, except in the result of [`Admin::status`].
    pub fn is_offline_or_under_replicated(&self) -> bool {
        self.leader.is_none() || self.missing().next().is_some()
    }
}

/// A topic to create.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewTopic {
    /// The topic name.
    pub name: String,
    /// The number of partitions, or `None` for the cluster's default.
    pub partitions: Option<i32>,
    /// The replication factor, or `None` for the cluster's default.
    pub replication_factor: Option<i16>,
    /// The configs that override the cluster's defaults.
    pub configs: Vec<(String, String)>,
}

/// The reason an admin request failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AdminError {
    /// The client could not connect to any broker. Holds the last endpoint tried and its error.
    #[error("{0}")]
    Unreachable(String),
    /// The broker rejected the request.
    #[error("{} ({code:?})", .words.as_deref().unwrap_or(.code.description()))]
    Refused {
        /// The error code in the response.
        code: ErrorCode,
        /// The error message in the response, if any.
        words: Option<String>,
    },
    /// The connection failed or the request timed out.
    #[error(transparent)]
    Failed(CallError),
}

impl Admin {
    /// Connects to the first reachable bootstrap server.
    pub async fn connect(runtime: impl ToClientRuntime, config: ClusterConfig) -> Result<Admin, AdminError> {
        Admin::connect_secured(runtime, config, Security::default()).await
    }

    /// Like [`Admin::connect`], with TLS or SASL. A failed login or certificate check is returned at once, as
    /// [`AdminError::Refused`].
    pub async fn connect_secured(
        runtime: impl ToClientRuntime,
        config: ClusterConfig,
        security: Security,
    ) -> Result<Admin, AdminError> {
        Admin::open(runtime.to_client_runtime(), config, security).await
    }

    fn open(
        runtime: ClientRuntime,
        mut config: ClusterConfig,
        security: Security,
    ) -> BoxFuture<'static, Result<Admin, AdminError>> {
        Box::pin(async move {
            let mut last_error = AdminError::Unreachable(String::new());
            for index in 0..config.bootstrap.len() {
                let endpoint = &config.bootstrap[index];
                match open_link(&runtime, endpoint, &config.client_id, &security, config.setup_timeout).await
                {
                    Ok(link) => {
                        // Further connections start with the server that has responded.
                        config.bootstrap.rotate_left(index);
                        let (peers, coordinators) = (peers::Peers::new(), BTreeMap::new());
                        let retry_timeout = routing::RETRY_TIMEOUT;
                        return Ok(Admin {
                            runtime,
                            link,
                            config,
                            security,
                            peers,
                            coordinators,
                            retry_timeout,
                        });
                    }
                    Err(error @ AdminError::Refused { .. }) => return Err(error),
                    Err(error) => last_error = error,
                }
            }
            Err(last_error)
        })
    }

    /// Describes all topics, sorted by name.
    pub async fn topics(&mut self) -> Result<Vec<TopicDescription>, AdminError> {
        self.describe_topics(None, false).await
    }

    /// Describes one topic.
    pub async fn topic(&mut self, name: &str) -> Result<TopicDescription, AdminError> {
        self.describe_topic(name, false).await
    }

    async fn describe_topic(&mut self, name: &str, create: bool) -> Result<TopicDescription, AdminError> {
        let requested = vec![MetadataRequestTopic { topic_id: Uuid::ZERO, name: Some(name.to_string()) }];
        let topics = self.describe_topics(Some(requested), create).await?;
        topics.into_iter().next().ok_or(AdminError::rejected(ErrorCode::UnknownTopicOrPartition))
    }

    /// Like [`Admin::topic`], but allows auto-creation and waits up to `within` for a partition to get a
    /// leader.
    pub async fn topic_or_created(
        &mut self,
        name: &str,
        within: Duration,
    ) -> Result<TopicDescription, AdminError> {
        let deadline = self.runtime.now() + within;
        loop {
            let result = self.describe_topic(name, true).await;
            let next = self.runtime.now() + self.config.backoff.first;
            match result {
                Ok(topic) if topic.partitions.iter().any(|partition| partition.leader.is_some()) => {
                    return Ok(topic);
                }
                Ok(_) => {}
                Err(AdminError::Refused { code, .. }) if code.is_retriable() && next < deadline => {}
                result => return result,
            }
            if next >= deadline {
                return self.describe_topic(name, false).await;
            }
            self.runtime.sleep_until(next).await;
        }
    }

    fn describe_topics(
        &mut self,
        topics: Option<Vec<MetadataRequestTopic>>,
        create: bool,
    ) -> BoxFuture<'_, Result<Vec<TopicDescription>, AdminError>> {
        Box::pin(async move {
            let response = self.metadata(topics, create).await?;
            let topics: Result<Vec<TopicDescription>, AdminError> =
                response.topics.into_iter().filter(|topic| topic.name.is_some()).map(description).collect();
            let mut topics = topics?;
            topics.sort_unstable_by(|a, b| a.name.cmp(&b.name));
            Ok(topics)
        })
    }

    /// Requests the metadata of some topics or of all, and remembers the brokers' endpoints.
    pub(crate) fn metadata(
        &mut self,
        topics: Option<Vec<MetadataRequestTopic>>,
        create: bool,
    ) -> BoxFuture<'_, Result<MetadataResponse, AdminError>> {
        Box::pin(async move {
            let request =
                MetadataRequest { topics, allow_auto_topic_creation: create, ..MetadataRequest::default() };
            let response = self.call(&request).await?;
            check(response.error_code, None)?;
            self.peers.update(&response);
            Ok(response)
        })
    }

    /// Returns the configs that are set on the topic itself, without inherited defaults.
    pub async fn topic_configs(&mut self, name: &str) -> Result<Vec<(String, String)>, AdminError> {
        let configs = self.describe_topic_configs(name).await?;
        let own = configs.into_iter().filter(|config| config.config_source == TOPIC_CONFIG);
        Ok(own.map(|config| (config.name, config.value.unwrap_or_default())).collect())
    }

    /// The value of one config that applies to a topic, whether the topic or the broker sets it.
    pub async fn topic_config(&mut self, name: &str, config: &str) -> Result<Option<String>, AdminError> {
        let configs = self.describe_topic_configs(name).await?;
        Ok(configs.into_iter().find(|entry| entry.name == config).and_then(|found| found.value))
    }

    async fn describe_topic_configs(
        &mut self,
        name: &str,
    ) -> Result<Vec<DescribeConfigsResourceResult>, AdminError> {
        let resource = DescribeConfigsResource {
            resource_type: TOPIC_RESOURCE,
            resource_name: name.to_string(),
            configuration_keys: None,
        };
        let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
        let response = self.call(&request).await?;
        let Some(result) = response.results.into_iter().next() else { return Ok(Vec::new()) };
        check(result.error_code, result.error_message)?;
        Ok(result.configs)
    }

    /// Creates a topic and returns once it exists.
    pub fn create_topic<'a>(&'a mut self, topic: &'a NewTopic) -> BoxFuture<'a, Result<(), AdminError>> {
        Box::pin(async move {
            let configs = topic.configs.iter();
            let configs = configs
                .map(|(name, value)| CreatableTopicConfig { name: name.clone(), value: Some(value.clone()) });
            let topic = CreatableTopic {
                name: topic.name.clone(),
                num_partitions: topic.partitions.unwrap_or(-1),
                replication_factor: topic.replication_factor.unwrap_or(-1),
                configs: configs.collect(),
                ..CreatableTopic::default()
            };
            let timeout_ms = self.timeout_ms();
            let request = CreateTopicsRequest { topics: vec![topic], timeout_ms, validate_only: false };
            let mut retries = self.retries();
            loop {
                let response = self.call(&request).await?;
                let result = response.topics.into_iter().next();
                let result = result.ok_or(AdminError::rejected(ErrorCode::UnknownServerError))?;
                match ErrorCode::from_code(result.error_code) {
                    ErrorCode::NotController if retries.wait_for_next(&self.runtime).await => {}
                    ErrorCode::TopicAlreadyExists if retries.count > 0 => return Ok(()),
                    _ => return check(result.error_code, result.error_message),
                }
            }
        })
    }

    /// Deletes a topic.
    pub fn delete_topic<'a>(&'a mut self, name: &'a str) -> BoxFuture<'a, Result<(), AdminError>> {
        Box::pin(async move {
            let request = DeleteTopicsRequest {
                topics: vec![DeleteTopicState { name: Some(name.to_string()), topic_id: Uuid::ZERO }],
                timeout_ms: self.timeout_ms(),
                ..DeleteTopicsRequest::default()
            };
            // Version 6 moved the topic names to a different field.
            let by_name = DeleteTopicsRequest {
                topics: Vec::new(),
                topic_names: vec![name.to_string()],
                timeout_ms: request.timeout_ms,
            };
            let mut retries = self.retries();
            loop {
                let old =
                    self.link.version::<DeleteTopicsRequest>(i16::MAX).is_some_and(|version| version < 6);
                let response = self.call(if old { &by_name } else { &request }).await?;
                let result = response.responses.into_iter().next();
                let result = result.ok_or(AdminError::rejected(ErrorCode::UnknownServerError))?;
                match ErrorCode::from_code(result.error_code) {
                    ErrorCode::NotController if retries.wait_for_next(&self.runtime).await => {}
                    ErrorCode::UnknownTopicOrPartition if retries.count > 0 => return Ok(()),
                    _ => return check(result.error_code, result.error_message),
                }
            }
        })
    }

    /// Opens another client with the same settings, for calls that run concurrently with this client's.
    pub fn connect_again(&self) -> impl Future<Output = Result<Admin, AdminError>> + use<> {
        let (runtime, config, security) = (self.runtime.clone(), self.config.clone(), self.security.clone());
        let timeouts = (self.peers.connect_timeout, self.retry_timeout);
        async move {
            let mut admin = Admin::connect_secured(runtime, config, security).await?;
            (admin.peers.connect_timeout, admin.retry_timeout) = timeouts;
            Ok(admin)
        }
    }

    pub(crate) async fn call<Q: Request>(&mut self, request: &Q) -> Result<Q::Response, AdminError> {
        let response = self.link.call(request, self.config.request_timeout).await;
        response.unwrap_or(Err(CallError::Unspoken)).map_err(AdminError::Failed)
    }

    fn timeout_ms(&self) -> i32 {
        i32::try_from(self.config.request_timeout.as_millis()).unwrap_or(i32::MAX)
    }

    fn retries(&self) -> Retries {
        let pause = self.config.backoff.most;
        Retries { count: 0, pause, deadline: self.runtime.now() + self.config.request_timeout }
    }
}

async fn open_link(
    runtime: &ClientRuntime,
    endpoint: &Endpoint,
    client_id: &str,
    security: &Security,
    timeout: Duration,
) -> Result<Link, AdminError> {
    let opened = Link::open_secured(runtime, endpoint, client_id, security, runtime.now() + timeout).await;
    opened.map_err(|error| match error {
        SecuredLinkError::Rejected(why) => {
            AdminError::Refused { code: why.code(), words: Some(format!("{endpoint}: {why}")) }
        }
        why => AdminError::Unreachable(format!("{endpoint}: {why}")),
    })
}

/// The number of retries so far, and the deadline for further ones.
struct Retries {
    count: u32,
    pause: Duration,
    deadline: Instant,
}

impl Retries {
    /// Waits before the next retry. Returns false if the retry would start after the deadline.
    async fn wait_for_next(&mut self, runtime: &ClientRuntime) -> bool {
        self.count += 1;
        let next = runtime.now() + self.pause;
        if next < self.deadline {
            runtime.sleep_until(next).await;
        }
        next < self.deadline
    }
}

fn description(topic: MetadataResponseTopic) -> Result<TopicDescription, AdminError> {
    // A topic with leaderless partitions is still described.
    if ErrorCode::from_code(topic.error_code) != ErrorCode::LeaderNotAvailable {
        check(topic.error_code, None)?;
    }
    let partitions = topic.partitions.into_iter().map(|partition| PartitionDescription {
        index: partition.partition_index,
        leader: (partition.leader_id >= 0).then_some(partition.leader_id),
        leader_epoch: partition.leader_epoch,
        replicas: partition.replica_nodes,
        in_sync: partition.isr_nodes,
    });
    let mut partitions: Vec<PartitionDescription> = partitions.collect();
    partitions.sort_unstable_by_key(|partition| partition.index);
    Ok(TopicDescription {
        name: topic.name.unwrap_or_default(),
        id: TopicId(topic.topic_id),
        internal: topic.is_internal,
        partitions,
    })
}

fn check(code: i16, message: Option<String>) -> Result<(), AdminError> {
    match ErrorCode::from_code(code) {
        ErrorCode::None => Ok(()),
        code => Err(AdminError::Refused { code, words: message }),
    }
}

/// Whether an error code reports a failed authorization.
pub(crate) fn is_denial(code: ErrorCode) -> bool {
    use ErrorCode as E;
    matches!(
        code,
        E::TopicAuthorizationFailed
            | E::GroupAuthorizationFailed
            | E::ClusterAuthorizationFailed
            | E::TransactionalIdAuthorizationFailed
    )
}

impl AdminError {
    /// The error code, if a broker rejected the request.
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            AdminError::Refused { code, .. } => Some(*code),
            AdminError::Unreachable(_) | AdminError::Failed(_) => None,
        }
    }

    /// Whether the error means that the group does not exist.
    pub fn is_unknown_group(&self) -> bool {
        self.code() == Some(ErrorCode::GroupIdNotFound)
    }

    /// Whether the error means that the topic does not exist.
    pub fn is_unknown_topic(&self) -> bool {
        matches!(self, AdminError::Refused { code: ErrorCode::UnknownTopicOrPartition, .. })
    }

    /// Whether the error means that the topic already exists.
    pub fn is_existing_topic(&self) -> bool {
        matches!(self, AdminError::Refused { code: ErrorCode::TopicAlreadyExists, .. })
    }

    /// Whether the error means that an ACL is missing, or that one denies the operation.
    pub fn is_denied(&self) -> bool {
        matches!(self, AdminError::Refused { code, .. } if is_denial(*code))
    }

    fn is_not_controller(&self) -> bool {
        matches!(self, AdminError::Refused { code: ErrorCode::NotController, .. })
    }

    /// Names the subject of a rejection in its message.
    fn about(self, subject: impl Display) -> AdminError {
        let AdminError::Refused { code, words } = self else { return self };
        let words = format!("{subject}: {}", words.as_deref().unwrap_or(code.description()));
        AdminError::Refused { code, words: Some(words) }
    }

    /// The error for an entry that is missing from a response.
    fn omitted() -> AdminError {
        let words = Some("the broker's response has no result for it".to_owned());
        AdminError::Refused { code: ErrorCode::UnknownServerError, words }
    }

    fn rejected(code: ErrorCode) -> AdminError {
        AdminError::Refused { code, words: None }
    }
}

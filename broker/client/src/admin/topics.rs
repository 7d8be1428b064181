//! Lists, describes, creates and deletes topics.

use super::{Admin, AdminError, TOPIC_RESOURCE, TopicPartition, check};
use futures_util::future::BoxFuture;
use model::time::Duration;
use model::{TopicId, Uuid};
use protocol::ErrorCode;
use protocol::messages::create_topics::{CreatableTopic, CreatableTopicConfig, CreateTopicsRequest};
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
};
use protocol::messages::metadata::{MetadataRequestTopic, MetadataResponseTopic};

/// Kafka's config source for a per-topic override (DYNAMIC_TOPIC_CONFIG).
const TOPIC_CONFIG: i8 = 1;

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

impl Admin {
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
}

pub(super) fn description(topic: MetadataResponseTopic) -> Result<TopicDescription, AdminError> {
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

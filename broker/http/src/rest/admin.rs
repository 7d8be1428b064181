//! Sends metadata and admin requests to this node, as the session's principal.

use super::{CLIENT_ID, error};
use crate::error::ApiError;
use crate::session::Session;
use crate::session_runtime::SessionRuntime;
use client::{ClientRuntime, Endpoint, Link, single};
use model::time::Duration;
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
};
use protocol::messages::metadata::{
    MetadataRequest, MetadataResponse, MetadataResponsePartition, MetadataResponseTopic,
};
use protocol::{ErrorCode, Request};

/// The time that the active controller has for a change, in milliseconds.
pub(super) const CHANGE_TIMEOUT_MS: i32 = 25_000;
/// The time to wait for any response.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// The time to wait for this node's metadata to show a change.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(3);
const PROPAGATION_POLL: Duration = Duration::from_millis(20);
/// Kafka's maximum length of a topic's name.
const TOPIC_NAME_BYTES_MAX: usize = 249;

/// Kafka's config resource types.
pub(super) const TOPIC_RESOURCE: i8 = 2;
pub(super) const BROKER_RESOURCE: i8 = 4;

/// A connection to a broker, by default this node.
pub(super) struct Admin {
    runtime: ClientRuntime,
    link: Link,
}

impl Admin {
    pub async fn open(session: &Session) -> Result<Admin, ApiError> {
        Admin::open_to(session, &SessionRuntime::local_endpoint()).await
    }

    /// Connects to another broker.
    pub async fn open_to(session: &Session, endpoint: &Endpoint) -> Result<Admin, ApiError> {
        let runtime = session.runtime();
        let deadline = runtime.now() + REQUEST_TIMEOUT;
        let link = Link::open(&runtime, endpoint, CLIENT_ID, deadline).await;
        Ok(Admin { link: link.map_err(error::retriable)?, runtime })
    }

    pub async fn call<Q: Request>(&mut self, request: &Q) -> Result<Q::Response, ApiError> {
        match self.link.call(request, REQUEST_TIMEOUT).await {
            Some(Err(cause @ client::CallError::Encode(_))) => Err(error::bad_request(cause)),
            Some(response) => response.map_err(error::retriable),
            None => Err(ApiError::coded(503, "This node is not a broker.")),
        }
    }

    /// The brokers in the order of their IDs, and the controller.
    pub async fn cluster(&mut self) -> Result<MetadataResponse, ApiError> {
        self.metadata(MetadataRequest { topics: Some(Vec::new()), ..MetadataRequest::default() }).await
    }

    /// The topics that the principal may describe, in the order of their names.
    pub async fn topics(&mut self, with_operations: bool) -> Result<Vec<MetadataResponseTopic>, ApiError> {
        let request =
            MetadataRequest { include_topic_authorized_operations: with_operations, ..single::all_topics(1) };
        Ok(self.metadata(request).await?.topics)
    }

    /// A topic, or `None` if it does not exist.
    pub async fn topic(&mut self, name: &str) -> Result<Option<MetadataResponseTopic>, ApiError> {
        self.described(single::one_topic(name)).await
    }

    /// The topic of a request for one topic, or `None` if it does not exist.
    pub async fn described(
        &mut self,
        request: MetadataRequest,
    ) -> Result<Option<MetadataResponseTopic>, ApiError> {
        let Some(topic) = self.metadata(request).await?.topics.pop() else { return Ok(None) };
        match ErrorCode::from_code(topic.error_code) {
            ErrorCode::UnknownTopicOrPartition | ErrorCode::InvalidTopicException => Ok(None),
            ErrorCode::None | ErrorCode::LeaderNotAvailable => {
                Ok(Some(topic).filter(|topic| !topic.partitions.is_empty()))
            }
            code => Err(error::kafka(code, None)),
        }
    }

    /// Waits for a short time until a topic has at least `partitions` partitions in this node's metadata.
    /// With `create`, the broker creates the topic if `auto.create.topics.enable` and the ACLs allow it.
    pub async fn await_topic(
        &mut self,
        name: &str,
        partitions: usize,
        create: bool,
    ) -> Result<Option<MetadataResponseTopic>, ApiError> {
        let deadline = self.runtime.now() + PROPAGATION_TIMEOUT;
        loop {
            let request = MetadataRequest { allow_auto_topic_creation: create, ..single::one_topic(name) };
            let topic = self.described(request).await?;
            let now = self.runtime.now();
            if now >= deadline || topic.as_ref().is_some_and(|topic| topic.partitions.len() >= partitions) {
                return Ok(topic);
            }
            self.runtime.sleep_until(now + PROPAGATION_POLL).await;
        }
    }

    /// The configs of a topic or a broker in the order of their names: all, or those in `keys`.
    pub async fn configs(
        &mut self,
        (resource_type, name): (i8, &str),
        keys: Option<&[&str]>,
    ) -> Result<Vec<DescribeConfigsResourceResult>, ApiError> {
        let configuration_keys = keys.map(|keys| keys.iter().map(ToString::to_string).collect());
        let resource =
            DescribeConfigsResource { resource_type, resource_name: name.to_owned(), configuration_keys };
        let request = DescribeConfigsRequest {
            resources: vec![resource],
            include_synonyms: true,
            include_documentation: false,
        };
        let mut result = only(self.call(&request).await?.results)?;
        error::check(result.error_code, result.error_message)?;
        result.configs.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(result.configs)
    }

    async fn metadata(&mut self, request: MetadataRequest) -> Result<MetadataResponse, ApiError> {
        let mut response = self.call(&request).await?;
        error::check(response.error_code, None)?;
        response.brokers.sort_by_key(|broker| broker.node_id);
        response.topics.sort_by(|a, b| a.name.cmp(&b.name));
        for topic in &mut response.topics {
            topic.partitions.sort_by_key(|partition| partition.partition_index);
        }
        Ok(response)
    }
}

/// The result of a request with one entry.
pub(super) fn only<T>(mut results: Vec<T>) -> Result<T, ApiError> {
    results.pop().ok_or_else(|| error::kafka(ErrorCode::UnknownServerError, None))
}

pub(super) fn check_topic_name(name: &str) -> Result<(), ApiError> {
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
    match (1..=TOPIC_NAME_BYTES_MAX).contains(&name.len()) && name.bytes().all(is_legal) {
        true => Ok(()),
        false => Err(error::invalid_payload(format!("Invalid topic name {:?}.", error::excerpt(name)))),
    }
}

/// Parses a number in a path. As in Confluent's API, a path with other text does not exist.
pub(super) fn path_number(text: &str) -> Result<i32, ApiError> {
    text.parse().map_err(|_| error::not_found())
}

pub(super) fn partition(topic: &MetadataResponseTopic, index: i32) -> Option<&MetadataResponsePartition> {
    topic.partitions.iter().find(|partition| partition.partition_index == index)
}

//! Creates and deletes the benchmark topics with an admin client.

use rdkafka::ClientConfig;
use rdkafka::admin::{
    AdminClient, AdminOptions, AlterConfig, NewPartitions, NewTopic, ResourceSpecifier, TopicReplication,
    TopicResult,
};
use rdkafka::client::DefaultClientContext;
use rdkafka::error::KafkaResult;
use rdkafka::types::RDKafkaErrorCode;
use std::time::{Duration, Instant};
use tokio::runtime::Runtime;

/// Timeout for creating a topic.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);

/// Creates the topic if it does not exist.
pub(crate) fn create(brokers: &str, name: &str, partitions: i32) -> Result<(), String> {
    Admin::connect(brokers)?.create(name, partitions, 1, TIMEOUT)
}

const RETRY_BACKOFF: Duration = Duration::from_millis(100);

/// `min.insync.replicas` of replicated topics.
const MIN_INSYNC: &str = "2";

/// A client that creates topics.
pub(crate) struct Admin {
    client: AdminClient<DefaultClientContext>,
    runtime: Runtime,
}

impl Admin {
    pub(crate) fn connect(brokers: &str) -> Result<Admin, String> {
        Admin::with(ClientConfig::new().set("bootstrap.servers", brokers))
    }

    pub(crate) fn with(config: &ClientConfig) -> Result<Admin, String> {
        let client = config.create();
        let runtime = tokio::runtime::Builder::new_current_thread().build();
        Ok(Admin {
            client: client.map_err(|error| error.to_string())?,
            runtime: runtime.map_err(|error| error.to_string())?,
        })
    }

    /// Creates the topic if it does not exist. The topic may have been created even if this returns an error.
    pub(crate) fn create(
        &self,
        name: &str,
        partitions: i32,
        replicas: i32,
        timeout: Duration,
    ) -> Result<(), String> {
        let topic = NewTopic::new(name, partitions, TopicReplication::Fixed(replicas));
        self.create_topic(&topic, timeout)
    }

    /// Like [`Admin::create`], with three replicas and `min.insync.replicas=2`.
    pub(crate) fn create_replicated(&self, name: &str, partitions: i32) -> Result<(), String> {
        let topic = NewTopic::new(name, partitions, TopicReplication::Fixed(3));
        self.create_topic(&topic.set("min.insync.replicas", MIN_INSYNC), TIMEOUT)
    }

    /// The leader of a topic's first partition. It is -1 if there is no leader or the responding broker does
    /// not know the topic yet.
    pub(crate) fn leader(&self, name: &str) -> Result<i32, String> {
        let metadata = self.client.inner().fetch_metadata(Some(name), TIMEOUT);
        let metadata = metadata.map_err(|error| error.to_string())?;
        let topic = metadata.topics().first().ok_or("the response does not contain the topic")?;
        Ok(topic.partitions().first().map_or(-1, |partition| partition.leader()))
    }

    /// Adds partitions to a topic, up to a total of `partitions`.
    pub(crate) fn grow(&self, name: &str, partitions: usize) -> Result<(), String> {
        let request = NewPartitions::new(name, partitions);
        let send = || self.runtime.block_on(self.client.create_partitions([&request], &options(TIMEOUT)));
        outcome("grow", with_retries(TIMEOUT, send))
    }

    /// Replaces all configs of a topic with one, given as `name=value`.
    pub(crate) fn configure(&self, name: &str, config: &str) -> Result<(), String> {
        let mut request = AlterConfig::new(ResourceSpecifier::Topic(name));
        for config in config.split(',') {
            let (key, value) =
                config.split_once('=').ok_or_else(|| format!("{config:?} is not NAME=VALUE"))?;
            request = request.set(key, value);
        }
        let response = self.runtime.block_on(self.client.alter_configs([&request], &options(TIMEOUT)));
        match response.map_err(|error| error.to_string())?.into_iter().find_map(Result::err) {
            Some((_, code)) => Err(format!("cannot configure topic {name}: {code}")),
            None => Ok(()),
        }
    }

    pub(crate) fn delete(&self, name: &str) -> Result<(), String> {
        outcome("delete", self.runtime.block_on(self.client.delete_topics(&[name], &options(TIMEOUT))))
    }

    fn create_topic(&self, topic: &NewTopic<'_>, timeout: Duration) -> Result<(), String> {
        let send = || self.runtime.block_on(self.client.create_topics([topic], &options(timeout)));
        outcome("create", with_retries(timeout, send))
    }
}

fn options(timeout: Duration) -> AdminOptions {
    AdminOptions::new().operation_timeout(Some(TIMEOUT)).request_timeout(Some(timeout))
}

/// Retries after NOT_CONTROLLER, as Kafka's Java client does and librdkafka does not. An earlier attempt may
/// have added the partitions.
fn with_retries(
    timeout: Duration,
    send: impl Fn() -> KafkaResult<Vec<TopicResult>>,
) -> KafkaResult<Vec<TopicResult>> {
    let (deadline, mut response) = (Instant::now() + timeout, send());
    while matches!(response.as_deref(), Ok([Err((_, RDKafkaErrorCode::NotController))]))
        && Instant::now() < deadline
    {
        std::thread::sleep(RETRY_BACKOFF);
        response = send();
        if let Ok([Err((name, RDKafkaErrorCode::InvalidPartitions))]) = response.as_deref() {
            return Ok(vec![Ok(name.clone())]);
        }
    }
    response
}

/// The outcome of a request for one topic. A topic that already exists counts as created.
fn outcome(verb: &str, response: KafkaResult<Vec<TopicResult>>) -> Result<(), String> {
    match response.map_err(|error| error.to_string())?.into_iter().next() {
        Some(Ok(_)) | Some(Err((_, RDKafkaErrorCode::TopicAlreadyExists))) => Ok(()),
        Some(Err((name, code))) => Err(format!("cannot {verb} topic {name}: {code}")),
        None => Err("the response does not contain the topic".to_string()),
    }
}

//! A page's access to the cluster, as the principal that logged in.

use crate::error::{PageError, Result};
use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use client::admin::Admin;
use client::{CallError, Link, single};
use futures_util::future::join_all;
use http::{Session, SessionRuntime};
use model::time::Duration;
use protocol::Request;
use protocol::messages::metadata::{MetadataRequest, MetadataResponse, MetadataResponseTopic};

/// The `client.id` of all requests to brokers, which quotas and logs see.
pub(crate) const CLIENT_ID: &str = "tidemark-console";

/// The time for a request to this node, which may forward it to the active controller.
const LOCAL_TIMEOUT: Duration = Duration::from_secs(10);
/// The time for a request to a chosen broker. It is short, because a page waits for a broker that is down.
const BROKER_TIMEOUT: Duration = Duration::from_secs(3);

/// A handler's access to the cluster. It is cheap to clone, and may outlive its request.
#[derive(Clone)]
pub(crate) struct Context {
    pub session: Session,
}

impl Context {
    pub fn new(session: Session) -> Context {
        Context { session }
    }

    /// Sends a request to this node.
    pub async fn call<Q: Request>(&self, request: &Q) -> Result<Q::Response> {
        self.call_within(self.session.node().id(), request, LOCAL_TIMEOUT).await
    }

    /// Sends a request to a broker.
    pub async fn call_broker<Q: Request>(&self, broker: i32, request: &Q) -> Result<Q::Response> {
        self.call_within(broker, request, BROKER_TIMEOUT).await
    }

    /// Sends requests to several brokers at the same time. The results are in the order of the requests.
    pub async fn call_brokers<Q: Request>(&self, requests: Vec<(i32, Q)>) -> Vec<(i32, Result<Q::Response>)> {
        let mut calls = Vec::new();
        for (broker, request) in requests {
            calls.push(async move { (broker, self.call_broker(broker, &request).await) });
        }
        join_all(calls).await
    }

    /// An admin client, which finds leaders and coordinators itself.
    pub async fn admin(&self) -> Result<Admin> {
        Ok(Admin::connect(self.session.runtime(), self.session.cluster_config(CLIENT_ID)).await?)
    }

    /// Opens a connection to a broker.
    pub async fn link(&self, broker: i32) -> Result<Link> {
        let (runtime, endpoint) = (self.session.runtime(), SessionRuntime::broker_endpoint(broker));
        let link =
            Link::open(&runtime, &endpoint, CLIENT_ID, self.session.node().now() + BROKER_TIMEOUT).await;
        link.map_err(|cause| PageError::unavailable(format!("Broker {broker} is not reachable: {cause}.")))
    }

    /// The brokers in the order of their IDs, without topics.
    pub async fn brokers(&self) -> Result<MetadataResponse> {
        self.metadata(MetadataRequest { topics: Some(Vec::new()), ..MetadataRequest::default() }).await
    }

    /// The topics that the principal may describe, in the order of their names.
    pub async fn topics(&self) -> Result<Vec<MetadataResponseTopic>> {
        Ok(self.metadata(single::all_topics(1)).await?.topics)
    }

    /// A topic, with its partitions in order.
    pub async fn topic(&self, name: &str) -> Result<MetadataResponseTopic> {
        use protocol::ErrorCode as E;
        let missing = || PageError::not_found(format!("The topic {name} does not exist."));
        let request = MetadataRequest { allow_auto_topic_creation: false, ..single::one_topic(name) };
        let topic = self.metadata(request).await?.topics.pop().ok_or_else(missing)?;
        match E::from_code(topic.error_code) {
            E::None | E::LeaderNotAvailable if !topic.partitions.is_empty() => Ok(topic),
            E::None | E::UnknownTopicOrPartition | E::InvalidTopicException => Err(missing()),
            code => Err(PageError::kafka(code, None)),
        }
    }

    async fn metadata(&self, request: MetadataRequest) -> Result<MetadataResponse> {
        let mut response = self.call(&request).await?;
        PageError::check(response.error_code, None)?;
        response.brokers.sort_by_key(|broker| broker.node_id);
        response.topics.sort_by(|a, b| a.name.cmp(&b.name));
        for topic in &mut response.topics {
            topic.partitions.sort_by_key(|partition| partition.partition_index);
        }
        Ok(response)
    }

    async fn call_within<Q: Request>(
        &self,
        broker: i32,
        request: &Q,
        timeout: Duration,
    ) -> Result<Q::Response> {
        match self.link(broker).await?.call(request, timeout).await {
            Some(Ok(response)) => Ok(response),
            Some(Err(cause @ CallError::Encode(_))) => Err(PageError::bad_request(cause)),
            Some(Err(cause)) => {
                Err(PageError::unavailable(format!("Broker {broker} did not respond: {cause}.")))
            }
            None => Err(PageError::unavailable(format!("Broker {broker} does not support {:?}.", Q::KEY))),
        }
    }
}

impl<S: Sync> FromRequestParts<S> for Context {
    type Rejection = PageError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Context> {
        Ok(parts.extensions.get::<Context>().expect("the dispatcher adds a context before routing").clone())
    }
}

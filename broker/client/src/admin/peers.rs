//! The admin client's connections to individual brokers, and concurrent requests on them.
//!
//! A broker that fails costs the caller one timeout: the client remembers the failure for a few seconds, and
//! fails further requests to that broker at once.

use super::{Admin, AdminError, open_link};
use crate::cluster::ClusterConfig;
use crate::connection::{PendingFrame, ResponseFrame};
use crate::endpoint::Endpoint;
use crate::environment::ClientRuntime;
use crate::error::CallError;
use crate::link::Link;
use crate::security::Security;
use futures_util::future::{BoxFuture, join_all};
use model::CollectByInsert;
use model::time::{Duration, Instant};
use protocol::Request;
use protocol::messages::metadata::MetadataResponse;
use std::collections::{BTreeMap, VecDeque};

/// The time that a broker has to accept a connection, a login and ApiVersions, unless the caller sets
/// another.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// The time for which requests to a broker fail at once after it has failed.
const FAILURE_MEMORY: Duration = Duration::from_secs(5);
/// The maximum number of requests in flight to one broker. Further requests wait for a response.
const IN_FLIGHT_MAX: usize = 16;

/// What the client knows about the cluster's brokers.
pub(super) struct Peers {
    /// The live brokers in the latest Metadata response.
    endpoints: BTreeMap<i32, Endpoint>,
    links: BTreeMap<i32, Link>,
    failures: BTreeMap<i32, (Instant, AdminError)>,
    pub(super) connect_timeout: Duration,
}

impl Peers {
    pub(super) fn new() -> Peers {
        Peers {
            endpoints: BTreeMap::new(),
            links: BTreeMap::new(),
            failures: BTreeMap::new(),
            connect_timeout: CONNECT_TIMEOUT,
        }
    }

    /// Begins an exchange with a broker, on its connection if that is still open.
    fn exchange<'a>(&mut self, broker: i32) -> Exchange<'a> {
        Exchange {
            broker,
            endpoint: self.endpoints.get(&broker).cloned(),
            link: self.links.remove(&broker).filter(Link::is_open),
            failure: self.failures.get(&broker).map(|(_, error)| error.clone()),
            requests: Vec::new(),
        }
    }

    fn expire_failures(&mut self, now: Instant) {
        self.failures.retain(|_, (since, _)| now < *since + FAILURE_MEMORY);
    }

    pub(super) fn update(&mut self, metadata: &MetadataResponse) {
        let brokers = metadata.brokers.iter();
        self.endpoints = brokers
            .filter_map(|broker| Some((broker.node_id, Endpoint::from_response(&broker.host, broker.port)?)))
            .collect_by_insert();
    }
}

/// A request of any type, so that the exchanges are compiled once.
trait AnyRequest: Sync {
    fn post(&self, link: &mut Link, newest_version: i16) -> Result<PendingFrame, CallError>;
}

impl<Q: Request> AnyRequest for Q {
    fn post(&self, link: &mut Link, newest_version: i16) -> Result<PendingFrame, CallError> {
        let version = link.version::<Q>(newest_version).ok_or(CallError::Unspoken)?;
        Ok(link.post(version, self)?.frame)
    }
}

/// The requests to one broker, each with its position in the caller's list.
struct Exchange<'a> {
    broker: i32,
    endpoint: Option<Endpoint>,
    link: Option<Link>,
    failure: Option<AdminError>,
    requests: Vec<(usize, &'a dyn AnyRequest)>,
}

/// The settings that all exchanges of one call share.
struct Settings<'a> {
    runtime: &'a ClientRuntime,
    config: &'a ClusterConfig,
    security: &'a Security,
    connect_timeout: Duration,
    newest_version: i16,
}

type Response = Result<ResponseFrame, AdminError>;

impl Admin {
    /// Sets the time that each broker has to accept a connection when a call needs several brokers.
    pub fn set_broker_connect_timeout(&mut self, timeout: Duration) {
        self.peers.connect_timeout = timeout;
    }

    /// Sends each request to the broker with the given ID, and returns the results in the same order. The
    /// brokers work concurrently, and a broker that fails affects only its own requests.
    pub async fn call_brokers<Q: Request>(
        &mut self,
        requests: Vec<(i32, Q)>,
    ) -> Vec<Result<Q::Response, AdminError>> {
        self.call_brokers_up_to(i16::MAX, requests).await
    }

    /// Like [`Admin::call_brokers`], with no request version above `newest_version`.
    pub(super) async fn call_brokers_up_to<Q: Request>(
        &mut self,
        newest_version: i16,
        requests: Vec<(i32, Q)>,
    ) -> Vec<Result<Q::Response, AdminError>> {
        let untyped =
            requests.iter().map(|(broker, request)| (*broker, request as &dyn AnyRequest)).collect();
        let frames = self.exchange_all(newest_version, untyped).await;
        frames.into_iter().map(|frame| frame?.decode::<Q>().map_err(AdminError::Failed)).collect()
    }

    fn exchange_all<'a>(
        &'a mut self,
        newest_version: i16,
        requests: Vec<(i32, &'a dyn AnyRequest)>,
    ) -> BoxFuture<'a, Vec<Response>> {
        Box::pin(async move {
            if requests.iter().any(|(broker, _)| !self.peers.endpoints.contains_key(broker))
                && let Err(error) = self.live_brokers().await
            {
                return requests.iter().map(|_| Err(error.clone())).collect();
            }
            self.peers.expire_failures(self.runtime.now());
            let (mut exchanges, mut responses) = (BTreeMap::new(), Vec::with_capacity(requests.len()));
            for (broker, request) in requests {
                let exchange = exchanges.entry(broker).or_insert_with(|| self.peers.exchange(broker));
                exchange.requests.push((responses.len(), request));
                responses.push(None);
            }
            let settings = Settings {
                runtime: &self.runtime,
                config: &self.config,
                security: &self.security,
                connect_timeout: self.peers.connect_timeout.min(self.config.setup_timeout),
                newest_version,
            };
            let mut running = Vec::new();
            for exchange in exchanges.values_mut() {
                running.push(exchange.run(&settings));
            }
            for (position, response) in join_all(running).await.into_iter().flatten() {
                responses[position] = Some(response);
            }
            for (broker, exchange) in exchanges {
                if let Some(error) = exchange.failure {
                    self.peers.failures.entry(broker).or_insert((self.runtime.now(), error));
                } else if let Some(link) = exchange.link {
                    self.peers.links.insert(broker, link);
                }
            }
            responses.into_iter().map(|response| response.expect("each request has a result")).collect()
        })
    }

    /// Sends the same request to brokers that Metadata omits, on new connections. Each gets `timeout` for its
    /// connection and for its response.
    pub(super) async fn call_endpoints<Q: Request + Clone>(
        &mut self,
        endpoints: BTreeMap<i32, Endpoint>,
        request: &Q,
        timeout: Duration,
    ) -> Vec<(i32, Result<Q::Response, AdminError>)> {
        let brokers: Vec<i32> = endpoints.keys().copied().collect();
        let peers = Peers { endpoints, connect_timeout: timeout, ..Peers::new() };
        let live = std::mem::replace(&mut self.peers, peers);
        let request_timeout = std::mem::replace(&mut self.config.request_timeout, timeout);
        let responses = self.call_brokers(brokers.iter().map(|id| (*id, request.clone())).collect()).await;
        (self.peers, self.config.request_timeout) = (live, request_timeout);
        brokers.into_iter().zip(responses).collect()
    }

    /// The IDs of the brokers that are not fenced.
    pub async fn live_brokers(&mut self) -> Result<Vec<i32>, AdminError> {
        self.metadata(Some(Vec::new()), false).await?;
        Ok(self.peers.endpoints.keys().copied().collect())
    }

    /// Sends the same request to each live broker.
    pub async fn call_all_brokers<Q: Request + Clone>(
        &mut self,
        request: &Q,
    ) -> Result<BTreeMap<i32, Result<Q::Response, AdminError>>, AdminError> {
        let brokers = self.live_brokers().await?;
        let requests = brokers.iter().map(|broker| (*broker, request.clone())).collect();
        let responses = self.call_brokers(requests).await;
        Ok(brokers.into_iter().zip(responses).collect_by_insert())
    }
}

impl Exchange<'_> {
    /// Sends the requests in order. Once the connection has failed, the remaining ones fail with its error.
    async fn run(&mut self, settings: &Settings<'_>) -> Vec<(usize, Response)> {
        if self.failure.is_none() && self.link.is_none() {
            match connect(self.broker, self.endpoint.as_ref(), settings).await {
                Ok(link) => self.link = Some(link),
                Err(error) => self.failure = Some(error),
            }
        }
        let mut unsent = VecDeque::from(std::mem::take(&mut self.requests));
        let mut in_flight = VecDeque::new();
        let mut responses = Vec::new();
        while let (None, Some(link)) = (&self.failure, &mut self.link) {
            while in_flight.len() < IN_FLIGHT_MAX
                && let Some((position, request)) = unsent.pop_front()
            {
                in_flight.push_back((position, request.post(link, settings.newest_version)));
            }
            let Some((position, pending)) = in_flight.pop_front() else { break };
            let deadline = settings.runtime.now() + settings.config.request_timeout;
            let response = match pending {
                Ok(pending) => pending.response(deadline).await,
                Err(error) => Err(error),
            };
            if let Err(error @ (CallError::Closed(_) | CallError::TimedOut)) = &response {
                self.failure = Some(AdminError::Failed(error.clone()));
            }
            responses.push((position, response.map_err(AdminError::Failed)));
        }
        if let Some(error) = &self.failure {
            let positions = in_flight.iter().map(|entry| entry.0).chain(unsent.iter().map(|entry| entry.0));
            responses.extend(positions.map(|position| (position, Err(error.clone()))));
        }
        responses
    }
}

async fn connect(
    broker: i32,
    endpoint: Option<&Endpoint>,
    settings: &Settings<'_>,
) -> Result<Link, AdminError> {
    let Settings { runtime, config, security, connect_timeout, .. } = *settings;
    let Some(endpoint) = endpoint else {
        return Err(AdminError::Unreachable(format!("broker {broker} is offline or does not exist")));
    };
    open_link(runtime, endpoint, &config.client_id, security, connect_timeout).await
}

#[cfg(test)]
#[path = "peers_test.rs"]
mod tests;

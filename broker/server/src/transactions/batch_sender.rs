//! Sends the entries of a batched request to other brokers. Kafka's `InterBrokerSendThread`.
//!
//! A response waits for its slowest entry, and a connection's responses arrive in order. So each connection
//! has one request in flight, and there are several connections to a broker. An entry is sent at once if few
//! requests are in flight, and otherwise with all that have accumulated. Slow requests do not count, so an
//! entry that is stuck delays only those in its own request.

use controller::{ClusterImage, NodeEndpoint};
use kraft::node_client::NodeClient;
use kraft::node_security::NodeSecurity;
use model::config::BrokerSettings;
use model::limits::limits;
use model::time::Duration;
use model::{BrokerId, Instant};
use protocol::Request;
use runtime::Runtime;
use std::collections::{BTreeMap, VecDeque};
use std::ops::RangeInclusive;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{mpsc, oneshot};
use tracing::debug;

/// Maximum entries that wait to be sent to one broker. Further ones fail at once.
const QUEUE_MAX: usize = 10_000;
/// Maximum requests in flight to one broker, not counting slow ones. Also the idle connections that stay
/// open.
const IN_FLIGHT_MAX: usize = 4;
/// The age at which a request counts as slow.
const SLOW_AFTER: Duration = Duration::from_millis(50);
/// Maximum requests in flight to one broker, counting slow ones.
const CONNECTIONS_MAX: usize = 32;
/// Timeout for opening a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// One entry of a batched request.
pub trait BatchEntry: Sized + Send + 'static {
    /// Identifies the entry's result. A request has at most one entry for each key.
    type Key: Ord + Clone + Send;
    type Result: Send;
    type Request: Request<Response: Send> + Send + Sync;

    /// The last part of the client id, and the name of the tasks.
    const NAME: &'static str;
    const VERSIONS: RangeInclusive<i16>;
    /// Timeout for a response.
    const TIMEOUT: Duration;

    fn key(&self) -> Self::Key;
    fn partition_count(&self) -> usize;
    /// Whether one request can carry both entries.
    fn may_share_request(&self, _other: &Self) -> bool {
        true
    }
    fn request(entries: Vec<Self>) -> Self::Request;
    fn results(response: <Self::Request as Request>::Response) -> BTreeMap<Self::Key, Self::Result>;
}

/// The handle to the task that sends entries of one type.
pub struct BatchSender<E: BatchEntry> {
    entries: mpsc::Sender<(BrokerId, Queued<E>)>,
}

type Queued<E> = (E, oneshot::Sender<<E as BatchEntry>::Result>);

impl<E: BatchEntry> BatchSender<E> {
    /// Starts the task. It ends when the handle is dropped.
    pub fn start<R: Runtime>(
        rt: &R,
        settings: &BrokerSettings,
        security: NodeSecurity,
        image: Arc<Snapshot<ClusterImage>>,
    ) -> BatchSender<E> {
        let (entries, receiver) = mpsc::channel(QUEUE_MAX);
        let task = SenderTask {
            rt: rt.clone(),
            listener: settings.inter_broker_listener.clone(),
            security,
            client_id: format!("broker-{}-{}", settings.node_id, E::NAME),
            image,
            brokers: BTreeMap::new(),
        };
        rt.spawn_detached(E::NAME, task.run(receiver));
        BatchSender { entries }
    }

    /// Queues an entry. The receiver fails if there is no result, in which case the broker may still apply
    /// the entry. Dropping the receiver withdraws an entry that has not been sent yet.
    pub fn send(&self, to: BrokerId, entry: E) -> oneshot::Receiver<E::Result> {
        let (reply, result) = oneshot::channel();
        let _ = self.entries.try_send((to, (entry, reply)));
        result
    }
}

/// The entries for one broker, and the requests in flight to it.
struct Queue<E: BatchEntry> {
    waiting: VecDeque<Queued<E>>,
    /// The start of each request in flight, oldest first.
    in_flight: Vec<Instant>,
}

impl<E: BatchEntry> Queue<E> {
    fn new() -> Queue<E> {
        Queue { waiting: VecDeque::new(), in_flight: Vec::new() }
    }

    fn push(&mut self, queued: Queued<E>) {
        while self.waiting.pop_front_if(|(_, reply)| reply.is_closed()).is_some() {}
        if self.waiting.len() < QUEUE_MAX {
            self.waiting.push_back(queued);
        }
    }

    /// The time at which the next request may start, unless it must wait for an entry or a response.
    fn ready_at(&self) -> Option<Instant> {
        if self.waiting.is_empty() || self.in_flight.len() >= CONNECTIONS_MAX {
            return None;
        }
        let blocking = self.in_flight.len().checked_sub(IN_FLIGHT_MAX);
        Some(blocking.map_or(Instant(0), |index| self.in_flight[index] + SLOW_AFTER))
    }

    /// Takes the entries of the next request, if it may start now.
    fn next_request(&mut self, now: Instant) -> Option<BTreeMap<E::Key, Queued<E>>> {
        self.ready_at().filter(|at| *at <= now)?;
        let (mut batch, mut partitions) = (BTreeMap::<E::Key, Queued<E>>::new(), 0);
        for (entry, reply) in std::mem::take(&mut self.waiting) {
            if reply.is_closed() {
                continue;
            }
            let (key, count) = (entry.key(), entry.partition_count().max(1));
            let fits = partitions + count <= limits().request_partitions && !batch.contains_key(&key);
            if batch.first_key_value().is_none_or(|(_, (first, _))| fits && entry.may_share_request(first)) {
                partitions += count;
                batch.insert(key, (entry, reply));
            } else {
                self.waiting.push_back((entry, reply));
            }
        }
        if batch.is_empty() {
            return None;
        }
        self.in_flight.push(now);
        Some(batch)
    }

    fn finished(&mut self, started: Instant) {
        let index = self.in_flight.iter().position(|at| *at == started).expect("the request was in flight");
        self.in_flight.remove(index);
    }
}

struct SenderTask<R: Runtime, E: BatchEntry> {
    rt: R,
    listener: String,
    security: NodeSecurity,
    client_id: String,
    image: Arc<Snapshot<ClusterImage>>,
    /// Each broker's queue and idle connections. Size limit: the brokers that have ever led a partition.
    brokers: BTreeMap<BrokerId, (Queue<E>, Vec<NodeClient>)>,
}

/// A finished request: its broker, its start, and its connection unless that failed.
type Finished = (BrokerId, Instant, Option<NodeClient>);

impl<R: Runtime, E: BatchEntry> SenderTask<R, E> {
    async fn run(mut self, mut entries: mpsc::Receiver<(BrokerId, Queued<E>)>) {
        let (report, mut finished) = mpsc::channel::<Finished>(CONNECTIONS_MAX);
        let mut received = Vec::new();
        loop {
            let ready_at = self.brokers.values().filter_map(|(queue, _)| queue.ready_at()).min();
            tokio::select! { biased;
                Some((broker, started, client)) = finished.recv() => {
                    let (queue, idle) = self.brokers.get_mut(&broker).expect("brokers are never removed");
                    queue.finished(started);
                    match client {
                        Some(client) if idle.len() < IN_FLIGHT_MAX => idle.push(client),
                        Some(_) => {}
                        // The broker may have lost power, which leaves the other connections open here.
                        None => idle.clear(),
                    }
                }
                count = entries.recv_many(&mut received, QUEUE_MAX) => {
                    if count == 0 {
                        return;
                    }
                    for (broker, queued) in received.drain(..) {
                        self.brokers.entry(broker).or_insert_with(|| (Queue::new(), Vec::new())).0.push(queued);
                    }
                }
                () = async { self.rt.sleep_until(ready_at.unwrap_or_default()).await }, if ready_at.is_some() => {}
            }
            self.start_requests(&report);
        }
    }

    fn start_requests(&mut self, report: &mpsc::Sender<Finished>) {
        let (now, image) = (self.rt.now(), self.image.load());
        for (&broker, (queue, idle)) in &mut self.brokers {
            let endpoint: Option<&NodeEndpoint> =
                image.broker(broker).and_then(|it| it.endpoint(&self.listener));
            let Some(endpoint) = endpoint else {
                queue.waiting.clear();
                idle.clear();
                continue;
            };
            while let Some(batch) = queue.next_request(now) {
                idle.retain(|client| client.to() == endpoint);
                let connect = || {
                    NodeClient::for_broker(
                        self.rt.clone(),
                        &self.security,
                        endpoint.clone(),
                        self.client_id.clone(),
                    )
                };
                let (client, report) = (idle.pop().unwrap_or_else(connect), report.clone());
                self.rt.spawn_detached(E::NAME, async move {
                    let client = call(client, batch).await;
                    let _ = report.send((broker, now, client)).await;
                });
            }
        }
    }
}

/// Sends one request and delivers its results. Returns the connection if it can be used again.
async fn call<E: BatchEntry>(
    mut client: NodeClient,
    mut batch: BTreeMap<E::Key, Queued<E>>,
) -> Option<NodeClient> {
    let connected = client.ready(client.deadline(CONNECT_TIMEOUT)).await;
    connected
        .inspect_err(|error| debug!(host = %client.to().host, ?error, "{}: no connection", E::NAME))
        .ok()?;
    batch.retain(|_, (_, reply)| !reply.is_closed());
    if batch.is_empty() {
        return Some(client);
    }
    let (entries, replies): (Vec<_>, Vec<_>) =
        batch.into_iter().map(|(key, (entry, reply))| (entry, (key, reply))).unzip();
    let called = client.call(E::VERSIONS, client.deadline(E::TIMEOUT), |_| Some(E::request(entries))).await;
    let called =
        called.inspect_err(|error| debug!(host = %client.to().host, ?error, "{}: no response", E::NAME));
    let mut results = E::results(called.ok()?.1);
    for (key, reply) in replies {
        if let Some(result) = results.remove(&key) {
            // The caller may have stopped waiting.
            let _ = reply.send(result);
        }
    }
    Some(client)
}

#[cfg(test)]
#[path = "batch_sender_test.rs"]
mod tests;

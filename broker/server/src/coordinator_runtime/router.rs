//! Routes requests to the coordinators on this broker, and starts and stops them as leadership changes.
//!
//! A coordinator belongs to one partition in one leader epoch. When the image shows another epoch, the router
//! closes its inbox. The coordinator then stops, and the clients that wait for it get NOT_COORDINATOR.

use controller::ClusterImage;
use model::{BrokerId, LeaderEpoch, PartitionIndex, PartitionKey};
use protocol::ErrorCode;
use std::collections::BTreeMap;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{mpsc, oneshot};

/// Maximum requests in one coordinator's inbox. Further senders wait.
const INBOX_MAX: usize = 1024;

/// The receiving end of a coordinator's request queue.
pub type Inbox<Request, Response> = mpsc::Receiver<QueuedRequest<Request, Response>>;

pub(super) type Responder<Response> = oneshot::Sender<Result<Response, ErrorCode>>;

/// A request and the channel for its response.
pub struct QueuedRequest<Request, Response> {
    pub(super) request: Request,
    pub(super) responder: Responder<Response>,
}

/// The coordinators of one internal topic on this broker.
pub struct Router<Request, Response> {
    topic: &'static str,
    routes: Snapshot<Routes<Request, Response>>,
}

struct Routes<Request, Response> {
    /// The topic's partition count, or 0 while the topic does not exist.
    partitions: u32,
    led: BTreeMap<PartitionIndex, Route<Request, Response>>,
}

struct Route<Request, Response> {
    leadership: (PartitionKey, LeaderEpoch),
    sender: mpsc::Sender<QueuedRequest<Request, Response>>,
}

/// A request that is in its coordinator's inbox, ahead of any that the caller sends later.
pub struct PendingResponse<Response>(Option<oneshot::Receiver<Result<Response, ErrorCode>>>);

impl<Response> PendingResponse<Response> {
    /// Waits for the response. Each error makes a client retry or look up the coordinator again.
    pub async fn response(self) -> Result<Response, ErrorCode> {
        self.0.ok_or(ErrorCode::NotCoordinator)?.await.unwrap_or(Err(ErrorCode::NotCoordinator))
    }
}

impl<Request, Response> Router<Request, Response> {
    /// Creates a router with no coordinators.
    pub fn new(topic: &'static str) -> Router<Request, Response> {
        Router { topic, routes: Snapshot::new(Routes { partitions: 0, led: BTreeMap::new() }) }
    }

    /// Sends a request to one coordinator. `partition_for` maps the topic's partition count to its partition.
    pub async fn send(
        &self,
        partition_for: impl FnOnce(u32) -> i32,
        request: Request,
    ) -> PendingResponse<Response> {
        let routes = self.routes.load();
        let index = (routes.partitions > 0).then(|| PartitionIndex(partition_for(routes.partitions)));
        let sender = index.and_then(|index| routes.led.get(&index)).map(|route| route.sender.clone());
        // The snapshot keeps every inbox open, which would keep replaced coordinators running.
        drop(routes);
        match sender {
            Some(sender) => enqueue(&sender, request).await,
            None => PendingResponse(None),
        }
    }

    /// Sends a request to every coordinator.
    pub async fn broadcast(&self, request: &Request) -> Vec<PendingResponse<Response>>
    where
        Request: Clone,
    {
        let senders: Vec<_> = self.routes.load().led.values().map(|route| route.sender.clone()).collect();
        let mut pending = Vec::with_capacity(senders.len());
        for sender in senders {
            pending.push(enqueue(&sender, request.clone()).await);
        }
        pending
    }

    /// Calls `start` for each new leadership of broker `me` in `image`, and closes the inboxes of those that
    /// ended. Only one task may call this.
    pub fn reconcile(
        &self,
        image: &ClusterImage,
        me: BrokerId,
        mut start: impl FnMut(PartitionKey, LeaderEpoch, Inbox<Request, Response>),
    ) {
        let before: Arc<Routes<Request, Response>> = self.routes.load();
        let mut routes = Routes { partitions: 0, led: BTreeMap::new() };
        if let Some(topic) = image.topic_named(self.topic) {
            routes.partitions = topic.partitions.len() as u32;
            for (index, partition) in
                topic.partitions.iter().filter(|(_, partition)| partition.leader == Some(me))
            {
                let leadership = (topic.key(*index), partition.leader_epoch);
                let sender = match before.led.get(index).filter(|route| route.leadership == leadership) {
                    Some(route) => route.sender.clone(),
                    None => {
                        let (sender, inbox) = mpsc::channel(INBOX_MAX);
                        start(leadership.0, leadership.1, inbox);
                        sender
                    }
                };
                routes.led.insert(*index, Route { leadership, sender });
            }
        }
        self.routes.publish(routes);
    }

    /// Whether the topic exists, and [`Router::close`] has not been called.
    pub(crate) fn is_open(&self) -> bool {
        self.routes.load().partitions > 0
    }

    /// Closes all inboxes, which stops the coordinators. Only the task that calls `reconcile` may call this.
    pub fn close(&self) {
        self.routes.publish(Routes { partitions: 0, led: BTreeMap::new() });
    }
}

async fn enqueue<Request, Response>(
    sender: &mpsc::Sender<QueuedRequest<Request, Response>>,
    request: Request,
) -> PendingResponse<Response> {
    let (responder, response) = oneshot::channel();
    PendingResponse(sender.send(QueuedRequest { request, responder }).await.is_ok().then_some(response))
}

#[cfg(test)]
#[path = "router_test.rs"]
mod tests;

//! Forwards client requests to the active controller when that is another node. There is one connection to
//! each voter, opened on demand, with one request in flight.
//!
//! The caller may stop waiting because the leader changed or its client disconnected. A queued request is
//! then never sent. For a request in flight the connection is closed, so a late response cannot reach another
//! caller.

use crate::support::principal::Principal;
use bytes::Bytes;
use controller::METADATA_TOPIC;
use kraft::capabilities::Capability;
use kraft::known_history::Mismatch;
use kraft::node_client::{NodeClient, NodeClientError};
use kraft::{Handle, QuorumMembers};
use model::time::Duration;
use model::{BrokerId, Instant, Offset};
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::describe_quorum::{
    DescribeQuorumRequest, RequestedPartitionData, RequestedTopicData,
};
use protocol::messages::envelope::EnvelopeRequest;
use protocol::{ErrorCode, Frame, Message};
use runtime::Runtime;
use std::future::Future;
use std::net::IpAddr;
use std::ops::RangeInclusive;
use std::pin::pin;
use tokio::sync::{mpsc, oneshot};

/// Maximum requests queued for one node. Further callers wait.
const QUEUE_MAX: usize = 256;
/// Timeout for a controller's response. An unreachable controller must not delay requests that another one
/// could serve.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// Interval between checks for a new leader.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Versions of CreateTopics that the broker sends on its own behalf.
const CREATE_TOPICS: RangeInclusive<i16> = 5..=7;

/// Wraps `request`, header included, of the client at `host`. A Kafka controller rejects an envelope
/// without a principal.
pub fn envelope(request: Bytes, principal: &Principal, host: IpAddr) -> EnvelopeRequest {
    let client_host_address = match host.to_canonical() {
        IpAddr::V4(host) => Bytes::copy_from_slice(&host.octets()),
        IpAddr::V6(host) => Bytes::copy_from_slice(&host.octets()),
    };
    let request_principal = Some(principal.encode());
    EnvelopeRequest { request_data: request, request_principal, client_host_address }
}

/// What a broker sends to the active controller.
pub enum ControllerRequest {
    /// A client's request.
    Envelope(EnvelopeRequest),
    /// A client's request that only a controller with this capability may get.
    EnvelopeFor(Capability, EnvelopeRequest),
    /// A request on the broker's own behalf. It has no envelope, so the principal is that of the connection.
    CreateTopics(CreateTopicsRequest),
}

/// The handle for forwarding requests. Cheap to clone.
#[derive(Clone)]
pub struct Forwarder {
    queue: mpsc::Sender<QueuedRequest>,
}

struct QueuedRequest {
    to: BrokerId,
    request: ControllerRequest,
    /// Whether the request changes metadata. If so, the high watermark is queried after the response.
    changes_metadata: bool,
    deadline: Instant,
    reply: oneshot::Sender<ForwardResult>,
}

/// The result of forwarding a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ForwardResult {
    /// The controller responded.
    Response {
        /// The response, including its header. For the broker's own request it has the highest version.
        response: Bytes,
        /// For a metadata change, an offset of the metadata log above all of its records, if that could be
        /// determined.
        committed: Option<Offset>,
    },
    /// The node is not the active controller, or is unreachable.
    NotController,
    /// The request was sent but got no response. The controller may have executed it, or may still do so.
    NoResponse,
    /// The controller rejected the envelope.
    Rejected(ErrorCode),
    /// The request was not sent, because the controller lacks the capability.
    Incapable,
}

impl Forwarder {
    /// Starts the task.
    pub fn start<R: Runtime>(rt: &R, replicas: &QuorumMembers, metadata: &Handle) -> Forwarder {
        let (queue, requests) = mpsc::channel(QUEUE_MAX);
        let forwarder = NodeForwarder {
            rt: rt.clone(),
            members: replicas.clone(),
            link: None,
            metadata: metadata.clone(),
        };
        rt.spawn_detached("forwarder", forwarder.run(requests));
        Forwarder { queue }
    }

    /// Sends a request to node `to`. `changes_metadata` is true if the request changes metadata. If the
    /// future is dropped, the controller may still execute the request.
    pub async fn forward(
        &self,
        to: BrokerId,
        request: ControllerRequest,
        changes_metadata: bool,
        deadline: Instant,
    ) -> ForwardResult {
        let (reply, response) = oneshot::channel();
        if self.queue.send(QueuedRequest { to, request, changes_metadata, deadline, reply }).await.is_err() {
            return ForwardResult::NotController;
        }
        response.await.unwrap_or(ForwardResult::NotController)
    }
}

/// The task that forwards requests. Those for a former leader fail at once, so they delay no others.
struct NodeForwarder<R: Runtime> {
    rt: R,
    members: QuorumMembers,
    link: Option<NodeClient>,
    metadata: Handle,
}

impl<R: Runtime> NodeForwarder<R> {
    fn link_to(&mut self, to: BrokerId) -> Option<&mut NodeClient> {
        let at = self.members.endpoint(to)?;
        self.link.take_if(|link| *link.to() != at);
        let (rt, members) = (&self.rt, &self.members);
        let client_id = format!("broker-{}-forward", members.local.me.id);
        Some(self.link.get_or_insert_with(|| {
            NodeClient::for_controller(rt.clone(), &members.security, at, client_id)
                .refusing(Mismatch::Behind, &members.history)
        }))
    }

    async fn run(mut self, mut requests: mpsc::Receiver<QueuedRequest>) {
        while let Some(QueuedRequest { to, request, changes_metadata, deadline, mut reply }) =
            requests.recv().await
        {
            let (rt, metadata) = (self.rt.clone(), self.metadata.clone());
            // Dropping the reply channel reports that the node is not the active controller.
            let Some(link) = self.link_to(to) else { continue };
            let ready_by = deadline.min(link.deadline(REQUEST_TIMEOUT));
            let forwarded = tokio::select! { biased;
                () = reply.closed() => continue,
                () = leader_changed(&rt, &metadata, to) => ForwardResult::NotController,
                ready = link.ready(ready_by) => match ready {
                    Ok(()) => {
                        let succeeded = leader_changed(&rt, &metadata, to);
                        let put = async |link: &mut NodeClient| send(link, request, deadline).await;
                        let committed = async |link: &mut NodeClient| committed(link, deadline).await;
                        tokio::select! { biased;
                            () = reply.closed() => continue,
                            forwarded = exchange(link, changes_metadata, put, committed, succeeded) => forwarded,
                        }
                    }
                    Err(_) => ForwardResult::NotController,
                },
            };
            // The caller may have just stopped waiting.
            let _ = reply.send(forwarded);
        }
    }
}

/// Sends a request and, after a metadata change, queries the high watermark. A leader change ends either
/// wait, but a response that has arrived is still returned.
async fn exchange<L>(
    link: &mut L,
    changes_metadata: bool,
    send_envelope: impl AsyncFnOnce(&mut L) -> ForwardResult,
    committed: impl AsyncFnOnce(&mut L) -> Option<Offset>,
    leader_changed: impl Future<Output = ()>,
) -> ForwardResult {
    let mut leader_changed = pin!(leader_changed);
    let forwarded = tokio::select! { biased;
        forwarded = send_envelope(link) => forwarded,
        () = &mut leader_changed => return ForwardResult::NoResponse,
    };
    match forwarded {
        ForwardResult::Response { response, .. } if changes_metadata => {
            let committed = tokio::select! { biased;
                committed = committed(link) => committed,
                () = &mut leader_changed => None,
            };
            ForwardResult::Response { response, committed }
        }
        forwarded => forwarded,
    }
}

/// Waits until a node other than `before` is the leader. While there is no known leader, `before` may still
/// lead.
async fn leader_changed<R: Runtime>(rt: &R, metadata: &Handle, before: BrokerId) {
    while metadata.leadership().leader.is_none_or(|leader| leader == before) {
        rt.sleep_until(rt.now() + POLL_INTERVAL).await;
    }
}

async fn send(link: &mut NodeClient, request: ControllerRequest, deadline: Instant) -> ForwardResult {
    let deadline = deadline.min(link.deadline(REQUEST_TIMEOUT));
    let sent = match request {
        ControllerRequest::EnvelopeFor(needed, _) if !link.has(needed) => return ForwardResult::Incapable,
        ControllerRequest::Envelope(request) | ControllerRequest::EnvelopeFor(_, request) => {
            send_envelope(link, request, deadline).await
        }
        ControllerRequest::CreateTopics(request) => create_topics(link, request, deadline).await,
    };
    sent.unwrap_or_else(|error| match error {
        NodeClientError::Failed(_) => ForwardResult::NoResponse,
        NodeClientError::UnsupportedVersion => ForwardResult::Rejected(ErrorCode::UnsupportedVersion),
    })
}

async fn create_topics(
    link: &mut NodeClient,
    request: CreateTopicsRequest,
    deadline: Instant,
) -> Result<ForwardResult, NodeClientError> {
    let (_, response) = link.call(CREATE_TOPICS, deadline, |_| Some(request)).await?;
    Ok(match response.topics.first().map(|topic| ErrorCode::from_code(topic.error_code)) {
        Some(ErrorCode::NotController) => ForwardResult::NotController,
        _ => match Frame::response(0, CreateTopicsRequest::SCHEMA.versions.max, &response) {
            Ok(frame) => {
                let response = Bytes::from(frame.concat()).slice(size_of::<i32>()..);
                ForwardResult::Response { response, committed: None }
            }
            Err(_) => ForwardResult::NoResponse,
        },
    })
}

async fn send_envelope(
    link: &mut NodeClient,
    request: EnvelopeRequest,
    deadline: Instant,
) -> Result<ForwardResult, NodeClientError> {
    let (_, response) = link.call(0..=0, deadline, |_| Some(request)).await?;
    Ok(match (ErrorCode::from_code(response.error_code), response.response_data) {
        (ErrorCode::None, Some(response)) => ForwardResult::Response { response, committed: None },
        (ErrorCode::None | ErrorCode::NotController, _) => ForwardResult::NotController,
        (code, _) => ForwardResult::Rejected(code),
    })
}

/// Queries the metadata log's high watermark from its leader. An envelope response has no field for it.
async fn committed(link: &mut NodeClient, deadline: Instant) -> Option<Offset> {
    let partition = RequestedPartitionData { partition_index: 0 };
    let topic = RequestedTopicData { topic_name: METADATA_TOPIC.to_owned(), partitions: vec![partition] };
    let make = |_| Some(DescribeQuorumRequest { topics: vec![topic] });
    let deadline = deadline.min(link.deadline(REQUEST_TIMEOUT));
    let (_, response) = link.call(0..=2, deadline, make).await.ok()?;
    let partition = response.topics.first()?.partitions.first()?;
    (partition.high_watermark >= 0).then_some(Offset(partition.high_watermark))
}

#[cfg(test)]
#[path = "forwarding_test.rs"]
mod tests;

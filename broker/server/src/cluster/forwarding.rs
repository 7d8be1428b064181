//! Forwards client requests to the active controller when that is another node. There is one connection to
//! each voter, opened on demand, with one request in flight.
//!
//! The caller may stop waiting because the leader changed or its client disconnected. A queued request is
//! then never sent. For a request in flight the connection is closed, so a late response cannot reach another
//! caller.

use crate::kraft::{Handle, Replicas};
use crate::support::node_client::{Link, LinkError};
use crate::support::principal::Principal;
use bytes::Bytes;
use controller::METADATA_TOPIC;
use model::time::Duration;
use model::{BrokerId, Instant, Offset};
use protocol::ErrorCode;
use protocol::messages::describe_quorum::{
    DescribeQuorumRequest, RequestedPartitionData, RequestedTopicData,
};
use protocol::messages::envelope::EnvelopeRequest;
use runtime::Runtime;
use std::collections::BTreeMap;
use std::future::Future;
use std::net::IpAddr;
use std::pin::pin;
use tokio::sync::{mpsc, oneshot};

/// Maximum requests queued for one node. Further callers wait.
const LINE_MAX: usize = 256;
/// Timeout for a controller's response. An unreachable controller must not delay requests that another one
/// could serve.
const ANSWER_MAX: Duration = Duration::from_secs(5);
/// Interval between checks for a new leader.
const LOOK_EVERY: Duration = Duration::from_millis(20);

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

/// The handle for forwarding requests. Cheap to clone.
#[derive(Clone)]
pub struct Forwarder {
    lines: BTreeMap<BrokerId, mpsc::Sender<Passed>>,
}

struct Passed {
    request: EnvelopeRequest,
    /// Whether the request changes metadata. If so, the high watermark is queried after the response.
    changes: bool,
    deadline: Instant,
    reply: oneshot::Sender<Forwarded>,
}

/// The result of forwarding a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Forwarded {
    /// The controller responded.
    Answer {
        /// The response, including its header.
        answer: Bytes,
        /// For a metadata change, an offset of the metadata log above all of its records, if that could be
        /// determined.
        committed: Option<Offset>,
    },
    /// The node is not the active controller, or is unreachable.
    Elsewhere,
    /// The request was sent but got no response. The controller may have executed it, or may still do so.
    Unanswered,
    /// The controller rejected the envelope.
    Refused(ErrorCode),
}

impl Forwarder {
    /// Starts a task for each other voter.
    pub fn start<R: Runtime>(rt: &R, replicas: &Replicas, metadata: &Handle) -> Forwarder {
        let me = replicas.local.me.id;
        let others = replicas.voters.iter().filter(|(id, _)| **id != me);
        let lines = others.map(|(id, at)| {
            let (sender, passed) = mpsc::channel(LINE_MAX);
            let link = Link::new(rt.clone(), at.clone(), format!("broker-{me}-forward"));
            let line = Line { rt: rt.clone(), to: *id, link, metadata: metadata.clone() };
            rt.spawn_detached("forwarder", line.run(passed));
            (*id, sender)
        });
        Forwarder { lines: lines.collect() }
    }

    /// Sends an [`envelope`] to node `to`. `changes_metadata` is true if the request changes metadata. If the
    /// future is dropped, the controller may still execute the request.
    pub async fn pass_on(
        &self,
        to: BrokerId,
        request: EnvelopeRequest,
        changes: bool,
        deadline: Instant,
    ) -> Forwarded {
        let (reply, answer) = oneshot::channel();
        let Some(line) = self.lines.get(&to) else { return Forwarded::Elsewhere };
        if line.send(Passed { request, changes, deadline, reply }).await.is_err() {
            return Forwarded::Elsewhere;
        }
        answer.await.unwrap_or(Forwarded::Elsewhere)
    }
}

/// The task that forwards requests to one node.
struct Line<R: Runtime> {
    rt: R,
    to: BrokerId,
    link: Link<R>,
    metadata: Handle,
}

impl<R: Runtime> Line<R> {
    async fn run(mut self, mut passed: mpsc::Receiver<Passed>) {
        while let Some(Passed { request, changes, deadline, mut reply }) = passed.recv().await {
            let (rt, metadata, to) = (self.rt.clone(), self.metadata.clone(), self.to);
            let ready_by = deadline.min(self.link.deadline(ANSWER_MAX));
            let link = &mut self.link;
            let forwarded = tokio::select! { biased;
                () = reply.closed() => continue,
                () = succeeded(&rt, &metadata, to) => Forwarded::Elsewhere,
                ready = link.ready(ready_by) => match ready {
                    Ok(()) => {
                        let succeeded = succeeded(&rt, &metadata, to);
                        let put = async |link: &mut Link<R>| put(link, request, deadline).await;
                        let committed = async |link: &mut Link<R>| committed(link, deadline).await;
                        tokio::select! { biased;
                            () = reply.closed() => continue,
                            forwarded = exchange(link, changes, put, committed, succeeded) => forwarded,
                        }
                    }
                    Err(_) => Forwarded::Elsewhere,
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
    changes: bool,
    put: impl AsyncFnOnce(&mut L) -> Forwarded,
    committed: impl AsyncFnOnce(&mut L) -> Option<Offset>,
    succeeded: impl Future<Output = ()>,
) -> Forwarded {
    let mut succeeded = pin!(succeeded);
    let forwarded = tokio::select! { biased;
        forwarded = put(link) => forwarded,
        () = &mut succeeded => return Forwarded::Unanswered,
    };
    match forwarded {
        Forwarded::Answer { answer, .. } if changes => {
            let committed = tokio::select! { biased;
                committed = committed(link) => committed,
                () = &mut succeeded => None,
            };
            Forwarded::Answer { answer, committed }
        }
        forwarded => forwarded,
    }
}

/// Waits until a node other than `before` is the leader. While there is no known leader, `before` may still
/// lead.
async fn succeeded<R: Runtime>(rt: &R, metadata: &Handle, before: BrokerId) {
    while metadata.leadership().leader.is_none_or(|leader| leader == before) {
        rt.sleep_until(rt.now() + LOOK_EVERY).await;
    }
}

async fn put<R: Runtime>(link: &mut Link<R>, request: EnvelopeRequest, deadline: Instant) -> Forwarded {
    let make = |_| Some(request);
    let deadline = deadline.min(link.deadline(ANSWER_MAX));
    match link.call(0..=0, deadline, make).await {
        Ok((_, answer)) => match (ErrorCode::from_code(answer.error_code), answer.response_data) {
            (ErrorCode::None, Some(answer)) => Forwarded::Answer { answer, committed: None },
            (ErrorCode::None | ErrorCode::NotController, _) => Forwarded::Elsewhere,
            (code, _) => Forwarded::Refused(code),
        },
        Err(LinkError::Failed(_)) => Forwarded::Unanswered,
        Err(LinkError::Unspoken) => Forwarded::Refused(ErrorCode::UnsupportedVersion),
    }
}

/// Queries the metadata log's high watermark from its leader. An envelope response has no field for it.
async fn committed<R: Runtime>(link: &mut Link<R>, deadline: Instant) -> Option<Offset> {
    let partition = RequestedPartitionData { partition_index: 0 };
    let topic = RequestedTopicData { topic_name: METADATA_TOPIC.to_owned(), partitions: vec![partition] };
    let make = |_| Some(DescribeQuorumRequest { topics: vec![topic] });
    let deadline = deadline.min(link.deadline(ANSWER_MAX));
    let (_, answer) = link.call(0..=2, deadline, make).await.ok()?;
    let partition = answer.topics.first()?.partitions.first()?;
    (partition.high_watermark >= 0).then_some(Offset(partition.high_watermark))
}

#[cfg(test)]
#[path = "forwarding_test.rs"]
mod tests;

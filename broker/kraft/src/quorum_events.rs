//! The events that reach the KRaft driver from the other members of the quorum.

use super::driver::KraftDriver;
use super::driver_error::DriverError;
use super::members::LeaderAddress;
use super::members::voter_addresses::FoundVoter;
use bytes::Bytes;
use controller::NodeEndpoint;
use model::Offset;
use raft::{Failure, Input, RequestId, Response, Token};
use runtime::Runtime;
use tokio::sync::oneshot;

/// Capacity of the quorum event queue. Further senders wait.
pub(super) const EVENTS_MAX: usize = 256;

/// An event from another member of the quorum.
pub(super) enum QuorumEvent {
    /// A replica sent a request.
    Request(InboundRaftRequest),
    /// A voter responded.
    Response(RequestId, Response),
    /// A request to a voter failed.
    Failure(RequestId, Failure),
    /// The next request or response names a leader at this address.
    Leader(LeaderAddress),
    /// A search has found a voter.
    Found(FoundVoter),
    /// This controller belongs to another quorum with the same cluster ID.
    OtherQuorum(NodeEndpoint),
    /// This node is stopping and reads no more requests.
    ListenersClosed,
}

/// A Raft request from another replica.
pub(super) struct InboundRaftRequest {
    /// The request.
    pub(super) request: raft::Request,
    /// Maximum bytes to fetch. The first batch may exceed it.
    pub(super) bytes_max: usize,
    /// Channel for the response.
    pub(super) reply: oneshot::Sender<RaftReply>,
}

/// The response to another replica's Raft request.
#[derive(Debug)]
pub struct RaftReply {
    /// The quorum's response, without the log or snapshot data.
    pub response: Response,
    /// Log batches or a snapshot chunk, within the requested size.
    pub bytes: Bytes,
    /// The log start offset.
    pub log_start: Offset,
}

/// A Raft request that awaits its response.
pub(super) struct PendingRaftRequest {
    pub(super) bytes_max: usize,
    pub(super) reply: oneshot::Sender<RaftReply>,
}

impl<R: Runtime> KraftDriver<R> {
    pub(super) async fn handle_event(&mut self, event: QuorumEvent) -> Result<(), DriverError> {
        let input = match event {
            QuorumEvent::Request(InboundRaftRequest { request, bytes_max, reply }) => {
                let token = Token(self.next_token);
                self.next_token += 1;
                self.raft_requests.insert(token, PendingRaftRequest { bytes_max, reply });
                Input::Request(token, request)
            }
            QuorumEvent::Response(id, response) => Input::Response(id, response),
            QuorumEvent::Failure(id, failure) => Input::Failed(id, failure),
            QuorumEvent::ListenersClosed => {
                self.listeners_closed = true;
                let config = self.quorum.config();
                // A single voter can still commit the pending writes, and a follower can still fetch.
                if self.quorum.leader() != Some(self.settings.node_id) || config.voters.is_only(config.me) {
                    return Ok(());
                }
                Input::Resign
            }
            QuorumEvent::Leader(leader) => {
                let known = self.members.controllers.load();
                if let Some(controllers) = known.with_leader(leader, self.quorum.epoch()) {
                    self.members.controllers.publish(controllers);
                }
                return Ok(());
            }
            QuorumEvent::OtherQuorum(at) => {
                // A node that has handed the quorum over may lag behind it.
                let config = self.quorum.config();
                return if config.voters.is_only(config.me) {
                    Err(DriverError::OtherQuorum(at))
                } else {
                    Ok(())
                };
            }
            QuorumEvent::Found(voter) => {
                self.use_found_address(&voter);
                return Ok(());
            }
        };
        self.process(input).await
    }
}

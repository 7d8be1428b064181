//! The group metadata that all coordinators of a broker hold together (`tidemark.group.metadata.max.bytes`).
//!
//! Each coordinator's core enforces the limit. It is told before each request how much the other coordinators
//! hold.

use crate::support::incidents::Incident;
use ::coordinator::consumer_group::{ConsumerRequest, ConsumerResponse};
use ::coordinator::streams_group::{StreamsRequest, StreamsResponse};
use ::coordinator::{
    Client, Effects, GroupError, GroupRequest, GroupResponse, Groups, JoinGroupError, Rejection,
};
use model::{Instant, ProducerId};
use std::sync::Arc;
use sync::Budget;
use tracing::warn;

/// The limit on group metadata, and the total that all coordinators hold.
pub struct GroupMemory {
    limit: usize,
    /// The sum over all coordinators. It has no limit of its own: what a coordinator loads from its log
    /// always counts.
    used: Budget,
    /// Requests that were rejected because of the limit.
    pub rejections: Incident,
}

impl GroupMemory {
    pub(super) fn new(limit: usize) -> GroupMemory {
        GroupMemory { limit, used: Budget::new(u64::MAX), rejections: Incident::default() }
    }

    /// Bytes in use.
    pub fn used(&self) -> u64 {
        self.used.used()
    }
}

/// One coordinator's part of the sum, released on drop.
pub(super) struct Share {
    memory: Arc<GroupMemory>,
    bytes: u64,
}

impl Share {
    pub(super) fn new(memory: Arc<GroupMemory>) -> Share {
        Share { memory, bytes: 0 }
    }

    /// Publishes what `groups` hold, and tells them what the other coordinators hold.
    pub(super) fn update(&mut self, groups: &mut Groups) {
        let (used, bytes) = (&self.memory.used, groups.metadata_bytes() as u64);
        if bytes > self.bytes {
            assert!(used.try_charge(bytes - self.bytes), "the sum has no limit");
        } else if bytes < self.bytes {
            used.release(self.bytes - bytes);
        }
        self.bytes = bytes;
        groups.limit_metadata(self.memory.limit, used.used().saturating_sub(bytes) as usize);
    }

    /// Counts and logs a request of `sender` if `effects` reject it because of the limit.
    pub(super) fn report(&self, sender: &Sender, effects: &Effects, now: Instant) {
        let rejected = effects.answers.iter().any(|completed| {
            matches!(
                completed.answer,
                GroupResponse::Joined(Err(JoinGroupError { refusal: GroupError::MetadataLimitReached, .. }))
                    | GroupResponse::Synced(Err(GroupError::MetadataLimitReached))
                    | GroupResponse::Streams(StreamsResponse::Heartbeat(Err(Rejection {
                        error: GroupError::MetadataLimitReached,
                        ..
                    })))
                    | GroupResponse::Consumer(
                        ConsumerResponse::Heartbeat(Err(Rejection {
                            error: GroupError::MetadataLimitReached,
                            ..
                        })) | ConsumerResponse::Matched(Err(_))
                    )
            )
        });
        if rejected {
            self.report_rejection(sender, now);
        }
    }

    /// Counts and logs a request of `sender` that the limit did not admit.
    pub(super) fn report_rejection(&self, sender: &Sender, now: Instant) {
        if let Some(total) = self.memory.rejections.count(now) {
            let (Sender { group, client }, used) = (sender, self.memory.used());
            warn!(?group, ?client, used, total, "request rejected: tidemark.group.metadata.max.bytes");
        }
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.memory.used.release(self.bytes);
    }
}

/// The sender of a request that can add metadata, for the log.
pub(super) struct Sender {
    group: String,
    /// The client id and host of a JoinGroup or a heartbeat, the member id of a SyncGroup, or the
    /// producer id of a TxnOffsetCommit.
    client: String,
}

impl Sender {
    pub(super) fn producer(group: &str, producer: ProducerId) -> Sender {
        Sender { group: group.to_owned(), client: format!("producer {}", producer.0) }
    }

    pub(super) fn of(group_request: &GroupRequest) -> Option<Sender> {
        let name = |client: &Client| format!("{}{}", client.id, client.host);
        let (group, client) = match group_request {
            GroupRequest::Join(join) => (&join.group, name(&join.client)),
            GroupRequest::Sync(sync) => (&sync.who.group, sync.who.member.clone()),
            GroupRequest::Consumer(ConsumerRequest::Heartbeat(heartbeat)) => {
                (&heartbeat.group, name(&heartbeat.client))
            }
            GroupRequest::Consumer(ConsumerRequest::Matched { group, member, .. }) => (group, member.clone()),
            GroupRequest::Streams(StreamsRequest::Heartbeat(heartbeat)) => {
                (&heartbeat.group, name(&heartbeat.client))
            }
            _ => return None,
        };
        Some(Sender { group: group.clone(), client })
    }
}

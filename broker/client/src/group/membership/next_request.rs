//! Chooses and builds a member's next request to its coordinator.

use crate::group::assignor::Assignor;
use crate::group::membership::{Commit, GroupRequest, Membership, NumberedRequest, PendingHeartbeat, State};
use bytes::Bytes;
use model::time::Instant;
use records::consumer_protocol;
use records::consumer_protocol::{ConsumerProtocolSubscription, OwnedTopicPartition};

impl Membership {
    /// The next request for the coordinator, if one is due.
    pub(crate) fn next_request_to_send(&mut self, now: Instant) -> Option<NumberedRequest> {
        let request = self.next_request;
        let body = self.build_request(request, now)?;
        self.next_request += 1;
        Some(NumberedRequest { id: request, body })
    }

    fn build_request(&mut self, request: u64, now: Instant) -> Option<GroupRequest> {
        if let Some(identity) = self.pending_leave.take() {
            self.leaving = Some(request);
            return Some(GroupRequest::Leave(identity));
        }
        let (backoff_over, identity) = (self.not_before <= now, self.identity.clone());
        let sends_heartbeats = matches!(self.state, State::Assigning { .. } | State::Stable);
        // Heartbeats go first, so that an evicted member finds out before it sends other requests.
        if sends_heartbeats && self.heartbeat.is_none() && self.next_heartbeat <= now {
            self.next_heartbeat = now + self.config.heartbeat_interval;
            self.heartbeat = Some(PendingHeartbeat { request, since: now, identity: identity.clone() });
            return Some(GroupRequest::Heartbeat(identity));
        }
        match &self.state {
            State::Joining if self.joining.is_none() && backoff_over => {
                self.joining = Some((request, now + self.config.heartbeat_interval));
                Some(GroupRequest::Join(identity, self.subscriptions()))
            }
            State::Syncing(assignments) if self.joining.is_none() => {
                self.joining = Some((request, now + self.config.heartbeat_interval));
                Some(GroupRequest::Sync(identity, self.assignor, assignments.clone()))
            }
            State::Stable if !self.added.is_empty() && self.fetching.is_none() && backoff_over => {
                self.fetching = Some(request);
                Some(GroupRequest::FetchOffsets(self.added.clone()))
            }
            State::Stable if self.committing.is_none() && backoff_over => {
                let Commit { reason, offsets } = self.commit.take()?;
                self.committing = Some((request, reason, identity.clone()));
                Some(GroupRequest::Commit(identity, offsets))
            }
            _ => None,
        }
    }

    /// The encoded subscription for each configured assignor.
    pub(crate) fn subscriptions(&self) -> Vec<(Assignor, Bytes)> {
        let mut topics = self.config.topics.clone();
        topics.sort();
        topics.dedup();
        let mut owned: Vec<OwnedTopicPartition> = Vec::new();
        for (topic, partition) in &self.held {
            match owned.last_mut().filter(|last| last.topic == *topic) {
                Some(last) => last.partitions.push(*partition),
                None => {
                    owned.push(OwnedTopicPartition { topic: topic.clone(), partitions: vec![*partition] })
                }
            }
        }
        let subscription = |assignor: &Assignor| {
            // Leaders that decode only version 0 or 1 read the generation from the user data.
            let generation = Bytes::copy_from_slice(&self.identity.generation.to_be_bytes());
            let subscription = ConsumerProtocolSubscription {
                topics: topics.clone(),
                user_data: assignor.is_cooperative().then_some(generation),
                owned_partitions: owned.clone(),
                generation_id: self.identity.generation,
                rack_id: None,
            };
            (
                *assignor,
                consumer_protocol::encode(&subscription).expect("topic names are short enough to encode"),
            )
        };
        self.config.assignors.iter().map(subscription).collect()
    }
}

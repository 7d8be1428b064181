//! The client's metadata cache: broker endpoints, and the leader and leader epoch of each partition.
//!
//! Updates come from Metadata responses and from leader hints in error responses (KIP-951). A broker may have
//! stale metadata, so *within one topic ID an older leader epoch never replaces a newer one*. Otherwise the
//! client could return to a former leader (KIP-320).
//!
//! ```text
//! fresh ──stale(), or max age reached──▶ due ──sent──▶ in flight ──update──▶ fresh
//!                                        ▲                │ failed: retry after a backoff
//!                                        └────────────────┘
//! ```
//!
//! A slow Metadata request is also sent to another broker, because the first one may be hung.

use crate::backoff::Backoff;
use crate::endpoint::Endpoint;
use model::time::{Duration, Instant};
use model::{LeaderEpoch, TopicId, Uuid};
use protocol::ErrorCode;
use protocol::messages::metadata::{
    MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponseTopic,
};
use std::collections::BTreeMap;

/// A topic name and a partition index.
pub type TopicPartition = (String, i32);

/// Maximum number of topics that one client tracks.
pub const TOPICS_MAX: usize = 10_000;

/// The settings that control when metadata is refreshed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Freshness {
    /// The age at which metadata is refreshed (`metadata.max.age.ms`).
    pub age_max: Duration,
    /// The time to wait for a Metadata response before also sending the request to another broker.
    pub patience: Duration,
    /// The backoff between Metadata requests.
    pub backoff: Backoff,
}

/// The leader of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Leader {
    /// The leader's broker ID, if there is a leader.
    pub node: Option<i32>,
    /// The leader epoch. It is unknown if the broker is too old to report it.
    pub epoch: LeaderEpoch,
}

/// The cached metadata of a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Topic {
    /// The topic ID, or zero if the broker is too old to report it.
    pub id: TopicId,
    /// The leaders by partition index. Indexes are contiguous unless a response omitted partitions.
    pub partitions: BTreeMap<i32, Leader>,
}

/// A topic that the client tracks.
#[derive(Clone, Debug, Default)]
struct TrackedTopic {
    /// The topic's metadata, or `None` before the first successful response.
    topic: Option<Topic>,
    /// The topic-level error in the last response.
    error: Option<ErrorCode>,
    /// The times of the first and last of the consecutive responses that reported the topic as unknown.
    unknown: Option<(Instant, Instant)>,
}

/// The metadata cache and its refresh schedule.
#[derive(Clone, Debug)]
pub struct Metadata {
    freshness: Freshness,
    nodes: BTreeMap<i32, Endpoint>,
    topics: BTreeMap<String, TrackedTopic>,
    stale: bool,
    /// The time of the last successful response.
    updated_at: Option<Instant>,
    /// The time at which the in-flight request was sent.
    in_flight_since: Option<Instant>,
    /// The earliest time for the next request.
    not_before: Instant,
    /// The number of consecutive failures.
    failures: u32,
}

impl Metadata {
    /// Creates an empty cache that is due for a refresh.
    pub fn new(freshness: Freshness) -> Metadata {
        Metadata {
            freshness,
            nodes: BTreeMap::new(),
            topics: BTreeMap::new(),
            stale: true,
            updated_at: None,
            in_flight_since: None,
            not_before: Instant(0),
            failures: 0,
        }
    }

    /// Starts tracking a topic. Returns false if `TOPICS_MAX` topics are already tracked.
    pub fn want(&mut self, topic: &str) -> bool {
        if self.topics.contains_key(topic) {
            return true;
        }
        if self.topics.len() >= TOPICS_MAX {
            return false;
        }
        self.topics.insert(topic.to_string(), TrackedTopic::default());
        self.stale = true;
        true
    }

    /// The cached metadata of a topic.
    pub fn topic(&self, name: &str) -> Option<&Topic> {
        self.topics.get(name)?.topic.as_ref()
    }

    /// The topic-level error in the last response, if any.
    pub fn error(&self, name: &str) -> Option<ErrorCode> {
        self.topics.get(name)?.error
    }

    /// Discards the error of a topic after it has been reported, and schedules a refresh.
    pub(crate) fn clear_error(&mut self, name: &str) {
        if let Some(tracked) = self.topics.get_mut(name) {
            (tracked.error, self.stale) = (None, true);
        }
    }

    /// The duration for which every response has reported the topic as unknown. A single such response may
    /// come from a broker with stale metadata.
    pub fn unknown_for(&self, name: &str) -> Option<Duration> {
        let (first, last) = self.topics.get(name)?.unknown?;
        Some(last - first)
    }

    /// The cached leader of a partition.
    pub fn leader(&self, topic: &str, partition: i32) -> Option<Leader> {
        self.topic(topic)?.partitions.get(&partition).copied()
    }

    /// The name of the tracked topic with this ID.
    pub fn name(&self, id: TopicId) -> Option<&str> {
        let known = |tracked: &TrackedTopic| tracked.topic.as_ref().is_some_and(|topic| topic.id == id);
        self.topics.iter().find(|(_, tracked)| known(tracked)).map(|(name, _)| name.as_str())
    }

    /// The broker endpoints, by node ID.
    pub fn nodes(&self) -> &BTreeMap<i32, Endpoint> {
        &self.nodes
    }

    /// Whether any Metadata response has been applied yet.
    pub fn is_known(&self) -> bool {
        self.updated_at.is_some()
    }

    /// Builds the Metadata request for all tracked topics. `create` allows the cluster to auto-create missing
    /// ones.
    pub fn request(&self, create: bool) -> MetadataRequest {
        let topic = |name: &String| MetadataRequestTopic { topic_id: Uuid::ZERO, name: Some(name.clone()) };
        MetadataRequest {
            topics: Some(self.topics.keys().map(topic).collect()),
            allow_auto_topic_creation: create,
            ..MetadataRequest::default()
        }
    }

    /// Marks the metadata as possibly out of date, so that it is refreshed.
    pub fn stale(&mut self) {
        self.stale = true;
    }

    /// The time at which the next Metadata request is due.
    pub fn due(&self) -> Instant {
        let due = match (self.in_flight_since, self.stale, self.updated_at) {
            (Some(sent_at), ..) => sent_at + self.freshness.patience,
            (None, false, Some(updated_at)) => updated_at + self.freshness.age_max,
            (None, ..) => Instant(0),
        };
        due.max(self.not_before)
    }

    /// Records that a Metadata request was sent.
    pub fn request_sent(&mut self, now: Instant) {
        self.in_flight_since = Some(now);
    }

    /// Records that the request failed or could not be sent. `random` selects the backoff jitter.
    pub fn failed(&mut self, now: Instant, random: u64) {
        self.in_flight_since = None;
        self.stale = true;
        self.failures = self.failures.saturating_add(1);
        self.not_before = now + self.freshness.backoff.after(self.failures, random);
    }

    /// Applies a Metadata response.
    pub fn update(&mut self, response: &MetadataResponse, now: Instant, random: u64) {
        // A broker that has just started may return an empty broker list.
        if response.error_code != ErrorCode::None as i16 || response.brokers.is_empty() {
            return self.failed(now, random);
        }
        let endpoint = |broker: &protocol::messages::metadata::MetadataResponseBroker| {
            Some((broker.node_id, Endpoint::from_response(&broker.host, broker.port)?))
        };
        let before =
            std::mem::replace(&mut self.nodes, response.brokers.iter().filter_map(endpoint).collect());
        (self.in_flight_since, self.stale, self.failures) = (None, false, 0);
        self.updated_at = Some(now);
        self.not_before = now + self.freshness.backoff.after(1, random);
        for response_topic in &response.topics {
            if let Some(tracked) = response_topic.name.as_ref().and_then(|name| self.topics.get_mut(name)) {
                tracked.update(response_topic, now);
            }
        }
        self.stale = self.topics.values().any(TrackedTopic::is_incomplete);
        // A cached leader with a newer epoch than the response may be missing from its broker list. Keep that
        // endpoint.
        let partitions =
            self.topics.values().filter_map(|tracked| tracked.topic.as_ref()).flat_map(|t| &t.partitions);
        for node in partitions.filter_map(|(_, leader)| leader.node) {
            if let (false, Some(endpoint)) = (self.nodes.contains_key(&node), before.get(&node)) {
                self.nodes.insert(node, endpoint.clone());
            }
        }
    }

    /// Applies a leader hint from a broker that is not the leader (KIP-951). Returns true if the hint was
    /// applied, which requires a newer epoch than the cached one.
    pub fn hint(&mut self, topic: &str, partition: i32, node: i32, epoch: LeaderEpoch) -> bool {
        let topic = self.topics.get_mut(topic).and_then(|tracked| tracked.topic.as_mut());
        let Some(known) = topic.and_then(|topic| topic.partitions.get_mut(&partition)) else { return false };
        // The leader's endpoint comes with the hint. A leader with no known endpoint is unusable.
        if node < 0 || epoch <= known.epoch || !self.nodes.contains_key(&node) {
            return false;
        }
        *known = Leader { node: Some(node), epoch };
        true
    }

    /// Records a broker endpoint that came with a leader hint.
    pub fn hint_node(&mut self, node: i32, host: &str, port: i32) {
        if let Some(endpoint) = Endpoint::from_response(host, port) {
            self.nodes.insert(node, endpoint);
        }
    }
}

impl TrackedTopic {
    fn update(&mut self, response_topic: &MetadataResponseTopic, now: Instant) {
        let error = ErrorCode::from_code(response_topic.error_code);
        self.unknown = (error == ErrorCode::UnknownTopicOrPartition)
            .then(|| (self.unknown.map_or(now, |(first, _)| first), now));
        if error != ErrorCode::None {
            // The topic was deleted, or this broker has not seen it yet. Keep the cached leaders: they will
            // report a deletion.
            self.error = Some(error);
            return;
        }
        self.error = None;
        let id = TopicId(response_topic.topic_id);
        let mut known = self.topic.take().filter(|known| known.id == id).unwrap_or_default();
        known.id = id;
        for partition in &response_topic.partitions {
            let epoch = LeaderEpoch(partition.leader_epoch);
            let node = (partition.leader_id >= 0).then_some(partition.leader_id);
            let reported = Leader { node, epoch };
            let cached = known.partitions.entry(partition.partition_index).or_insert(reported);
            if epoch >= cached.epoch || epoch == LeaderEpoch::UNKNOWN {
                *cached = reported;
            }
        }
        self.topic = Some(known);
    }

    /// Whether another refresh is likely to return more information.
    fn is_incomplete(&self) -> bool {
        match (&self.topic, self.error) {
            (_, Some(error)) => error.is_retriable(),
            (None, None) => true,
            (Some(topic), None) => topic.partitions.values().any(|leader| leader.node.is_none()),
        }
    }
}

#[cfg(test)]
#[path = "metadata_test.rs"]
mod tests;

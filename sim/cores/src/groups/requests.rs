//! The parts of requests that several machines send.

use super::cluster::{Cluster, TOPICS};
use bytes::Bytes;
use coordinator::consumer_group::{self, RegexMatches};
use coordinator::share_group::ShareHeartbeat;
use coordinator::{Client, ClusterView, Join, Member, streams_group};
use proptest::prelude::*;
use proptest::sample::select;
use records::consumer_protocol::{self, *};
use records::streams_group::{Endpoint, KeyValue, StreamsGroupTopologyValue, Subtopology, TopicInfo};

/// The group that has members.
pub(super) const GROUP: &str = "g";
/// The changelog topic of the streams application.
pub(super) const CHANGELOG: &str = "log";

/// How a member of a consumer group subscribes to its topics.
#[derive(Clone, Copy, Debug)]
pub(super) enum Subscription {
    Names,
    Regex,
    /// The first topic by name and the last by regular expression, so that either field can change alone.
    Both,
}

/// A client's settings, from which the fields of its requests follow.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ClientConfig {
    pub(super) topics: &'static [&'static str],
    pub(super) subscription: Subscription,
    pub(super) assignor: Option<&'static str>,
    /// Also selects the host, the endpoint and the tags.
    pub(super) rack: Option<&'static str>,
    pub(super) session_timeout_s: u64,
    pub(super) rebalance_timeout_s: u64,
    /// The version of JoinGroup.
    pub(super) version: u8,
}

impl ClientConfig {
    pub(super) fn strategy() -> BoxedStrategy<ClientConfig> {
        use Subscription::{Both, Names, Regex};
        fields!(ClientConfig {
            topics: select(vec![&TOPICS[..1], &TOPICS[..1], &TOPICS, &TOPICS[1..]]),
            subscription: select(&[Names, Names, Regex, Both, Both]),
            assignor: select(&[None, Some("uniform"), Some("range")]),
            rack: select(&[None, Some("a"), Some("b")]),
            session_timeout_s: 6..30u64,
            rebalance_timeout_s: 6..60u64,
            version: (0..16u8).prop_map(|version| version.min(9))
        })
        .boxed()
    }

    pub(super) fn client(&self) -> Client {
        Client { id: "client".into(), host: self.rack.unwrap_or_default().into() }
    }

    fn names<T: FromIterator<String>>(&self) -> T {
        self.topics.iter().map(|name| name.to_string()).collect()
    }

    /// The JoinGroup request of a consumer that owns these partitions of the first topic.
    pub(super) fn join(&self, Member { group, member, instance, .. }: Member, owned: Vec<i32>) -> Join {
        let subscription = ConsumerProtocolSubscription {
            topics: self.names(),
            owned_partitions: vec![OwnedTopicPartition { topic: TOPICS[0].into(), partitions: owned }],
            ..ConsumerProtocolSubscription::default()
        };
        let metadata = consumer_protocol::encode(&subscription).expect("the names are short");
        Join {
            group,
            member,
            instance,
            client: self.client(),
            session_timeout_ms: self.session_timeout_s as i32 * 1000,
            rebalance_timeout_ms: self.rebalance_timeout_s as i32 * 1000,
            protocol_type: "consumer".into(),
            protocols: self
                .assignor
                .into_iter()
                .chain(["sticky"])
                .map(|name| (name.into(), metadata.clone()))
                .collect(),
            id_first: self.version >= 4,
            can_skip_assignment: self.version >= 9,
        }
    }

    /// Unless the heartbeat `is_full`, it omits the fields that a client sends only after a change.
    pub(super) fn consumer_heartbeat(
        &self,
        sender: Member,
        is_full: bool,
        cluster: &Cluster,
    ) -> consumer_group::Heartbeat {
        let Member { group, member, instance, generation: epoch } = sender;
        let client = self.client();
        let mut it =
            consumer_group::Heartbeat { group, member, instance, epoch, client, ..Default::default() };
        if is_full {
            (it.rack, it.assignor) = (self.rack.map(Into::into), self.assignor.map(Into::into));
            it.rebalance_timeout_ms = Some(self.rebalance_timeout_s as i32 * 1000);
            (it.topics, it.regex) = match self.subscription {
                Subscription::Both => (
                    Some([self.topics[0].into()].into()),
                    self.topics.last().map(|name| regex_matches(name.to_string(), cluster)),
                ),
                Subscription::Regex => (Some([].into()), Some(regex_matches(self.topics.join("|"), cluster))),
                Subscription::Names => (Some(self.names()), Some(RegexMatches::default())),
            };
        }
        it
    }

    pub(super) fn share_heartbeat(&self, sender: Member, is_full: bool) -> ShareHeartbeat {
        let (rack, topics) = (self.rack.filter(|_| is_full).map(Into::into), is_full.then(|| self.names()));
        ShareHeartbeat {
            member: sender.member,
            epoch: sender.generation,
            rack,
            topics,
            client: self.client(),
        }
    }

    /// The topology has a stateful subtopology that reads the first topic, and a stateless one for the
    /// second.
    pub(super) fn streams_heartbeat(
        &self,
        sender: Member,
        is_full: bool,
        process: usize,
    ) -> streams_group::Heartbeat {
        let Member { group, member, instance, generation: epoch } = sender;
        let client = self.client();
        let mut it =
            streams_group::Heartbeat { group, member, instance, epoch, client, ..Default::default() };
        if is_full {
            (it.rack, it.process) = (self.rack.map(Into::into), Some(process.to_string()));
            it.rebalance_timeout_ms = Some(self.rebalance_timeout_s as i32 * 1000);
            it.endpoint = self.rack.map(|rack| Endpoint { host: rack.into(), port: 80 });
            it.tags = self.rack.map(|rack| vec![KeyValue { key: "zone".into(), value: rack.into() }]);
        }
        if epoch == 0 {
            let mut all = [0, 1].map(|at: usize| Subtopology {
                subtopology_id: at.to_string(),
                source_topics: vec![TOPICS[at].into()],
                ..Subtopology::default()
            });
            all[0].state_changelog_topics.push(TopicInfo { name: CHANGELOG.into(), ..TopicInfo::default() });
            it.topology = Some(StreamsGroupTopologyValue { epoch: 0, subtopologies: all.into() });
        }
        it
    }
}

/// Resolves an expression that consists of alternative names.
pub(super) fn regex_matches(regex: String, cluster: &Cluster) -> RegexMatches {
    let topics = regex.split('|').filter(|name| cluster.topic(name).is_some()).map(Into::into).collect();
    RegexMatches { regex, topics, version: cluster.version() }
}

/// An assignment of the classic protocol, with these partitions of the first topic.
pub(super) fn encode_assignment(partitions: Vec<i32>) -> Bytes {
    let assigned_partitions = vec![AssignedTopicPartition { topic: TOPICS[0].into(), partitions }];
    let assignment = ConsumerProtocolAssignment { assigned_partitions, user_data: None };
    consumer_protocol::encode(&assignment).expect("the name is short")
}

pub(super) fn decode_assignment(bytes: &Bytes) -> impl Iterator<Item = i32> + use<> {
    let assignment: ConsumerProtocolAssignment = consumer_protocol::decode(bytes.clone()).unwrap_or_default();
    assignment.assigned_partitions.into_iter().flat_map(|topic| topic.partitions)
}

pub(super) fn decode_subscription(bytes: &Bytes) -> ConsumerProtocolSubscription {
    consumer_protocol::decode(bytes.clone()).unwrap_or_default()
}

/// The identity of a client that has not joined the group.
pub(super) fn non_member(group: &str) -> Member {
    Member { group: group.into(), member: String::new(), instance: None, generation: -1 }
}

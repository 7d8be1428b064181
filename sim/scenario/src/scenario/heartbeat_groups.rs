//! The groups whose coordinator assigns through heartbeats, and their topics.

use super::distribution::Range;
use super::{Audit, Scenario, TopicSpec};

/// The shortest session timeout that a scenario gives the members.
pub const MEMBER_SESSION_MS_MIN: u64 = 1_500;

/// A group that all auditors of one kind share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Group {
    /// A consumer group of KIP-848.
    Consumer,
    /// A group with members of KIP-848 and classic members, which converts between the two protocols.
    Mixed,
    /// A share group (KIP-932).
    Share,
    /// A streams group (KIP-1071).
    Streams,
}

const MEMBERS: [(Audit, Group); 4] = [
    (Audit::ConsumerMember, Group::Consumer),
    (Audit::MixedMember, Group::Mixed),
    (Audit::ShareMember, Group::Share),
    (Audit::StreamsMember, Group::Streams),
];

impl Group {
    /// The group of which an auditor is a member.
    pub(super) fn of(audit: Audit) -> Option<Group> {
        MEMBERS.into_iter().find(|(member, _)| *member == audit).map(|(_, group)| group)
    }

    /// The `group.id`.
    pub fn id(self) -> &'static str {
        match self {
            Group::Consumer => "consumers",
            Group::Mixed => "mixed",
            // The key of a share-partition has colons too (KAFKA-20183).
            Group::Share => "share:workers",
            Group::Streams => "streams",
        }
    }

    /// The start of the names of the group's topics.
    pub fn topic_prefix(self) -> String {
        format!("{}-", self.id().replace(':', "-"))
    }

    /// Whether a topic belongs to the group. That includes the internal topics of the streams group.
    pub fn owns(self, topic: &str) -> bool {
        topic.starts_with(&self.topic_prefix())
    }

    /// A topic that grows, one that does not, and one that a member creates.
    pub fn topics(self) -> [String; 3] {
        ["growing", "fixed", "late"].map(|name| self.topic_prefix() + name)
    }

    /// The broker configs that make the group's timers fire and its limits apply within a run.
    pub(super) fn broker_configs(self) -> Vec<(String, Range)> {
        let (kind, own): (&str, &[(&str, Range)]) = match self {
            Group::Consumer => ("consumer", &[("group.consumer.assignment.interval.ms", Range(1, 1_000))]),
            Group::Mixed => (
                "consumer",
                &[
                    ("group.consumer.assignment.interval.ms", Range(1, 1_000)),
                    ("group.min.session.timeout.ms", Range(100, 100)),
                    ("group.initial.rebalance.delay.ms", Range(1, 500)),
                ],
            ),
            Group::Share => (
                "share",
                &[
                    ("group.share.min.record.lock.duration.ms", Range(1_000, 1_000)),
                    ("group.share.record.lock.duration.ms", Range(1_000, 2_000)),
                    ("group.share.delivery.count.limit", Range(2, 6)),
                    ("group.share.partition.max.record.locks", Range(100, 100)),
                    ("share.coordinator.snapshot.update.records.per.snapshot", Range(2, 100)),
                    ("share.coordinator.state.topic.num.partitions", Range(1, 3)),
                    ("share.coordinator.state.topic.prune.interval.ms", Range(2_000, 100_000)),
                ],
            ),
            Group::Streams => (
                "streams",
                &[
                    ("group.streams.assignment.interval.ms", Range(1, 1_000)),
                    ("group.streams.initial.rebalance.delay.ms", Range(1, 1_000)),
                    ("group.streams.num.standby.replicas", Range(1, 2)),
                ],
            ),
        };
        let timers = [
            ("min.heartbeat.interval.ms", Range(200, 200)),
            ("heartbeat.interval.ms", Range(200, 200)),
            ("min.session.timeout.ms", Range(MEMBER_SESSION_MS_MIN, MEMBER_SESSION_MS_MIN)),
            ("session.timeout.ms", Range(MEMBER_SESSION_MS_MIN, 4_000)),
        ];
        let timers = timers.into_iter().map(|(key, range)| (format!("group.{kind}.{key}"), range));
        let others = own.iter().copied().chain([("offsets.topic.num.partitions", Range(1, 3))]);
        timers.chain(others.map(|(key, range)| (key.to_owned(), range))).collect()
    }

    /// The topics that exist from the start.
    pub fn topic_specs(self, brokers: usize) -> Vec<TopicSpec> {
        let spec =
            |name: &String| TopicSpec { replicas: brokers.min(3) as i16, ..TopicSpec::plain(name, 2, true) };
        self.topics()[..2].iter().map(spec).collect()
    }
}

impl Scenario {
    /// The groups that have members.
    pub fn heartbeat_groups(&self) -> impl Iterator<Item = Group> + use<'_> {
        MEMBERS.into_iter().filter(|(audit, _)| self.audits(*audit)).map(|(_, group)| group)
    }
}

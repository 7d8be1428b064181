//! The groups whose coordinator assigns through heartbeats, and their topics.

use super::{Audit, Scenario, TopicSpec};

/// The shortest session timeout that a scenario gives the members.
pub(crate) const MEMBER_SESSION_MS_MIN: u64 = 1_500;

/// A group that all auditors of one kind share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Group {
    /// A consumer group of KIP-848.
    Consumer,
}

impl Group {
    pub(crate) fn id(self) -> &'static str {
        match self {
            Group::Consumer => "consumers",
        }
    }

    /// A topic that grows, one that does not, and one that only a member of the consumer group creates.
    pub(crate) fn topics(self) -> [String; 3] {
        ["growing", "fixed", "late"].map(|name| format!("{}-{name}", self.id()))
    }

    /// The topics that exist from the start.
    pub(crate) fn topic_specs(self, brokers: usize) -> Vec<TopicSpec> {
        let spec =
            |name: &String| TopicSpec { replicas: brokers.min(3) as i16, ..TopicSpec::plain(name, 2, true) };
        self.topics()[..2].iter().map(spec).collect()
    }
}

impl Scenario {
    /// The groups that have members.
    pub(crate) fn heartbeat_groups(&self) -> impl Iterator<Item = Group> + use<'_> {
        let all = [(Audit::ConsumerMember, Group::Consumer)];
        all.into_iter().filter(|(audit, _)| self.audits(*audit)).map(|(_, group)| group)
    }
}

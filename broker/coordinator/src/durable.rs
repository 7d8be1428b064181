//! The part of the groups that a new coordinator must load unchanged, in a form that can be compared.

use crate::classic::group::{Group, State};
use crate::kind::GroupKind;
use crate::persisted_group::PersistedGroup;
use crate::{Client, Groups, consumer_group, share_group, streams_group};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::fmt::Debug;

#[derive(Debug, PartialEq)]
struct DurableGroup<'a> {
    persisted: &'a PersistedGroup,
    kind: DurableKind<'a>,
}

#[derive(Debug, PartialEq)]
enum DurableKind<'a> {
    /// `None` during a rebalance, which is written only when it is complete.
    Classic(Option<Generation<'a>>),
    Consumer(consumer_group::durable::DurableGroup<'a>),
    Share(share_group::durable::DurableGroup<'a>),
    Streams(streams_group::durable::DurableGroup<'a>),
}

#[derive(Debug, PartialEq)]
struct Generation<'a> {
    id: i32,
    is_stable: bool,
    protocol_type: &'a str,
    protocol: Option<&'a str>,
    leader: Option<&'a str>,
    members: BTreeMap<&'a String, ClassicMember<'a>>,
}

#[derive(Debug, PartialEq)]
struct ClassicMember<'a> {
    instance: Option<&'a str>,
    client: &'a Client,
    session_timeout_ms: i32,
    rebalance_timeout_ms: i32,
    subscription: Option<&'a Bytes>,
}

impl Groups {
    /// The durable state of these groups and of `loaded`, which has loaded their records. The two are equal
    /// unless there is a bug.
    pub fn durable_states<'a>(&'a self, loaded: &'a Groups) -> [impl Debug + PartialEq + 'a; 2] {
        let is_rebalancing =
            |id: &str| self.by_id.get(id).is_some_and(|it| !matches!(it.state, State::Empty | State::Stable));
        // A static member that misses a rebalance can keep a stable group above `group.max.size`, as in
        // Kafka. The next coordinator must rebalance that group.
        [(self, self.settings.size_max), (loaded, usize::MAX)].map(|(groups, stable_size_max)| {
            let written = groups.by_id.iter().filter(|(_, group)| !group.has_no_records());
            written
                .map(|(id, group)| (id, group.durable(is_rebalancing(id), stable_size_max)))
                .collect::<BTreeMap<_, _>>()
        })
    }
}

impl Group {
    fn durable(&self, is_rebalancing: bool, stable_size_max: usize) -> DurableGroup<'_> {
        let kind = match &self.kind {
            GroupKind::Classic => {
                DurableKind::Classic((!is_rebalancing).then(|| self.durable_generation(stable_size_max)))
            }
            GroupKind::Consumer(group) => DurableKind::Consumer(group.durable()),
            GroupKind::Share(group) => DurableKind::Share(group.durable()),
            GroupKind::Streams(group) => DurableKind::Streams(group.durable()),
        };
        DurableGroup { persisted: &self.persisted, kind }
    }

    fn durable_generation(&self, stable_size_max: usize) -> Generation<'_> {
        let protocol = self.protocol.as_deref();
        let members = self.members.iter().map(|(id, member)| {
            let parameters = &member.parameters;
            let durable = ClassicMember {
                instance: member.instance.as_deref(),
                client: &member.client,
                session_timeout_ms: parameters.session_timeout_ms,
                // In a record, -1 stands for the session timeout.
                rebalance_timeout_ms: match parameters.rebalance_timeout_ms {
                    -1 => parameters.session_timeout_ms,
                    timeout => timeout,
                },
                subscription: protocol.and_then(|protocol| parameters.metadata(protocol)),
            };
            (id, durable)
        });
        Generation {
            id: self.generation,
            is_stable: matches!(self.state, State::Stable) && self.members.len() <= stable_size_max,
            protocol_type: &self.protocol_type,
            protocol,
            leader: self.leader.as_deref(),
            members: members.collect(),
        }
    }
}

//! Read-only views of a group: DescribeGroups, ListGroups, and committed offsets for monitoring.

use crate::classic::group::{Group, State};
use crate::{DescribedMember, Description, GroupSummary, List, Listed};
use model::{Offset, PartitionIndex};
use records::group::OffsetCommitValue;

/// Kafka's name for the type of these groups.
const CLASSIC: &str = "classic";

impl Group {
    pub(crate) fn describe(&self) -> Description {
        let stable = matches!(self.state, State::Stable);
        let protocol = self.protocol.clone().filter(|_| stable).unwrap_or_default();
        // As in Kafka, the last assignment is shown until a later generation ends without one.
        let last_ended = self.generation - i32::from(matches!(self.state, State::CompletingRebalance));
        let is_current =
            self.persisted.generation().is_some_and(|assigned| assigned.generation >= last_ended);
        let assignment =
            |id| self.persisted.member(id).filter(|_| is_current).map(|it| it.assignment.clone());
        let members = self.members.iter().map(|(id, member)| DescribedMember {
            member: id.clone(),
            instance: member.instance.clone(),
            client: member.client.clone(),
            metadata: member.parameters.metadata(&protocol).filter(|_| stable).cloned().unwrap_or_default(),
            assignment: assignment(id).unwrap_or_default(),
        });
        Description {
            state: self.state.name(),
            protocol_type: self.protocol_type.clone(),
            members: members.collect(),
            protocol,
        }
    }

    pub(crate) fn survey(&self) -> GroupSummary {
        let mut offsets = Vec::new();
        for (topic, partitions) in self.persisted.offsets() {
            let to_entry = |(index, value): (&i32, &OffsetCommitValue)| {
                (topic.clone(), PartitionIndex(*index), Offset(value.offset))
            };
            offsets.extend(partitions.iter().map(to_entry));
        }
        GroupSummary { group: self.id.clone(), members: self.member_count(), offsets }
    }

    /// The group's ListGroups entry, if it matches the request's filters.
    pub(crate) fn list(&self, list: &List) -> Option<Listed> {
        let wanted = |names: &[String], name: &str| {
            names.is_empty() || names.iter().any(|wanted| wanted.trim().eq_ignore_ascii_case(name))
        };
        let (group_type, protocol_type, state) = match self.kind.get() {
            Some(group) => (group.group_type(), group.protocol_type(), group.state_name()),
            None => (CLASSIC, self.protocol_type.as_str(), self.state.name()),
        };
        // Kafka's filter knows this state only as `not_ready`, although its admin client sends `NotReady`.
        let has_state =
            wanted(&list.states, state) || (state == "NotReady" && wanted(&list.states, "not_ready"));
        (has_state && wanted(&list.types, group_type)).then(|| Listed {
            group: self.id.clone(),
            protocol_type: protocol_type.to_owned(),
            state,
            group_type,
        })
    }
}

impl State {
    fn name(&self) -> &'static str {
        match self {
            State::Empty => "Empty",
            State::PreparingRebalance { .. } => "PreparingRebalance",
            State::CompletingRebalance => "CompletingRebalance",
            State::Stable => "Stable",
        }
    }
}

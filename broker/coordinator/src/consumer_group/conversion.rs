//! Converts a classic group to a consumer group and back, while its members keep their partitions.
//!
//! The first member of the consumer protocol upgrades the group. When the last one is gone, the group is
//! downgraded. `group.consumer.migration.policy` can forbid either.

use super::classic_members::{classic_metadata, encode_assignment, partitions_by_name};
use super::group::ConsumerGroup;
use super::member::{Current, Member, classic_protocols};
use crate::classic::group::{Group, State, record_size};
use crate::cluster::ClusterView;
use crate::kind::{GroupKind, HeartbeatGroup};
use crate::membership::{FIRST_EPOCH, MemberState};
use crate::step_context::StepContext;
use crate::{GroupError, Rejection};
use records::consumer_protocol::{self, ConsumerProtocolAssignment, PROTOCOL_TYPE};
use records::group::{GroupMetadataValue, GroupRecord, MemberMetadata};

/// `group.consumer.migration.policy`.
pub(super) struct MigrationPolicy {
    upgrade: bool,
    downgrade: bool,
}

impl MigrationPolicy {
    pub(super) fn of(cluster: &dyn ClusterView) -> MigrationPolicy {
        let policy = cluster.broker_config("group.consumer.migration.policy").text().to_ascii_lowercase();
        let allows = |direction| policy == direction || policy == "bidirectional";
        MigrationPolicy { upgrade: allows("upgrade"), downgrade: allows("downgrade") }
    }

    pub(super) fn is_disabled(&self) -> bool {
        !self.upgrade && !self.downgrade
    }
}

impl Group {
    /// The consumer group that this classic group would become. Changes nothing.
    pub(super) fn upgraded(&self, cluster: &dyn ClusterView) -> Result<ConsumerGroup, Rejection> {
        let mut group = ConsumerGroup::new(&self.id);
        if self.members.is_empty() {
            return Ok(group);
        }
        let reject = |reason: &str| {
            let message =
                format!("Cannot upgrade classic group {} to consumer group because {reason}.", self.id);
            GroupError::GroupIdNotFound.because(message)
        };
        if !MigrationPolicy::of(cluster).upgrade {
            return Err(reject("online upgrade is disabled"));
        } else if !self.uses_consumer_protocol() {
            return Err(reject("the group does not use the consumer embedded protocol"));
        } else if self.members.len() as i64 > cluster.broker_config("group.consumer.max.size").number() {
            return Err(reject("the group size exceeds the consumer group maximum size"));
        }
        let malformed = || reject("the embedded consumer protocol is malformed");
        let (epoch, mut reported) = (self.generation, Vec::new());
        for (id, member) in self.members.iter() {
            let (metadata, subscription) =
                classic_metadata(member.instance.clone(), &member.client, &member.parameters)
                    .ok_or_else(malformed)?;
            // During a rebalance, a member may still use its partitions of the last stable generation.
            let assignment: ConsumerProtocolAssignment =
                match self.persisted.member(id).map(|it| &it.assignment) {
                    Some(bytes) if !bytes.is_empty() => {
                        consumer_protocol::decode(bytes.clone()).map_err(|_| malformed())?
                    }
                    _ => ConsumerProtocolAssignment::default(),
                };
            if assignment.user_data.is_some_and(|data| !data.is_empty()) {
                return Err(reject(
                    "an unsupported custom assignor is in use. Please refer to the documentation or switch \
                     to a default assignor before re-attempting the upgrade",
                ));
            }
            let target = partitions_by_name(
                assignment.assigned_partitions.iter().map(|it| (&it.topic, &it.partitions)),
                cluster,
            );
            if target.iter().any(|partition| group.members.is_owned(partition)) {
                return Err(reject("its assignor has given a partition to two members"));
            }
            let assigned = target.iter().map(|partition| (*partition, epoch)).collect();
            let current = Current { epoch, previous_epoch: epoch, assigned, ..Current::default() };
            group.members.insert(id, Member { metadata, target, current, ..Member::default() });
            let owned = subscription.owned_partitions.iter().map(|it| (&it.topic, &it.partitions));
            reported.push((id, partitions_by_name(owned, cluster)));
        }
        // A cooperative member uses the partitions that it has lost until it rejoins without them.
        for (id, mut owned) in reported {
            owned.retain(|partition| !group.members.is_owned(partition));
            if !owned.is_empty() {
                let revoking = owned.into_iter().map(|partition| (partition, epoch)).collect();
                let current = group.members[id.as_str()].current.clone();
                group.members.set_current(id, Current { state: MemberState::Unrevoked, revoking, ..current });
            }
        }
        group.metadata_hash = group.check_topics(cluster);
        // A cooperative rebalance leaves partitions unassigned between its two generations.
        let assigned: usize = group.members.iter().map(|(_, member)| member.target.len()).sum();
        let is_complete = matches!(self.state, State::Stable) && assigned == group.partition_count;
        group.assignment_epoch = epoch.max(FIRST_EPOCH);
        group.epoch = group.assignment_epoch.saturating_add(i32::from(!is_complete));
        Ok(group)
    }

    /// Replaces the classic group with the result of [`Group::upgraded`].
    pub(super) fn upgrade(&mut self, mut group: ConsumerGroup, context: &mut StepContext) {
        for id in self.members.iter().map(|(id, _)| id.clone()).collect::<Vec<_>>() {
            // A member with a delayed JoinGroup or SyncGroup joins again.
            self.remove_with_error(&id, GroupError::RebalanceInProgress, context);
        }
        context.timers.clear(&mut self.deadline, &self.id, "");
        (self.protocol, self.leader, self.state) = (None, None, State::Empty);
        self.reset_kind(context);
        if !group.members.is_empty() {
            group.write_all(context);
            group.resume(context);
        }
        self.kind = GroupKind::Consumer(Box::new(group));
    }

    /// Converts a consumer group that has only classic members. It rebalances unless it was stable.
    pub(crate) fn downgrade_if_classic(&mut self, context: &mut StepContext) {
        let GroupKind::Consumer(group) = &mut self.kind else { return };
        let Some(generation) = group.as_generation(context) else { return };
        group.tombstone(context);
        self.kind = GroupKind::Classic;
        self.append(GroupRecord::Group(self.key(), Some(generation)), context);
        self.resume(context);
    }
}

impl ConsumerGroup {
    /// The group as a generation of a classic group, if it may be downgraded.
    fn as_generation(&self, context: &StepContext) -> Option<GroupMetadataValue> {
        let (leader, first) = self.members.iter().next()?;
        if self.members.classic_count() < self.members.len()
            || self.members.len() > context.settings.size_max
            || !MigrationPolicy::of(context.cluster).downgrade
        {
            return None;
        }
        let protocol =
            &classic_protocols(&first.metadata).iter().find(|it| self.members.all_support(&it.name))?.name;
        let members = self.members.iter().map(|(id, member)| {
            let classic = member.metadata.classic_member_metadata.as_ref()?;
            let subscription = &classic.supported_protocols.iter().find(|it| it.name == *protocol)?.metadata;
            Some(MemberMetadata {
                member_id: id.clone(),
                group_instance_id: member.metadata.instance_id.clone(),
                client_id: member.metadata.client_id.clone(),
                client_host: member.metadata.client_host.clone(),
                rebalance_timeout: member.metadata.rebalance_timeout_ms,
                session_timeout: classic.session_timeout_ms,
                subscription: subscription.clone(),
                assignment: encode_assignment(member, subscription, context.cluster),
            })
        });
        let generation = GroupMetadataValue {
            protocol_type: PROTOCOL_TYPE.to_owned(),
            // The members that have this epoch can still commit offsets before they rejoin.
            generation: self
                .members
                .iter()
                .map(|(_, member)| member.current.epoch)
                .fold(FIRST_EPOCH, i32::max),
            protocol: Some(protocol.clone()),
            // Without a leader, every coordinator that loads the record starts a rebalance.
            leader: (self.state_name() == "Stable").then(|| leader.clone()),
            current_state_timestamp: context.wall.0,
            members: members.collect::<Option<_>>()?,
        };
        (record_size(&generation) <= context.settings.record_bytes_max).then_some(generation)
    }
}

#[cfg(test)]
#[path = "conversion_test.rs"]
mod tests;

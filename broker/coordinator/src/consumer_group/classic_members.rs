//! Members of the classic protocol in a consumer group, as during a rolling upgrade of an application.
//!
//! The coordinator reconciles such a member in its JoinGroup, whose subscription lists the partitions that it
//! owns. The generation is the member epoch, no member is the leader, and SyncGroup returns the assignment. A
//! heartbeat gets REBALANCE_IN_PROGRESS whenever the member can take its next step.

use super::conversion::MigrationPolicy;
use super::group::ConsumerGroup;
use super::heartbeat::Update;
use super::log::keys;
use super::member::{Member, Metadata, classic_protocols};
use super::messages::{Partitions, indexes_by_topic};
use crate::classic::members::JoinParameters;
use crate::cluster::ClusterView;
use crate::membership::MemberState;
use crate::step_context::StepContext;
use crate::{Client, GroupError, Join, JoinGroupError, Joined, Leave, RebalanceCause, Sync, Synced};
use bytes::Bytes;
use model::Uuid;
use records::codec::Writer;
use records::consumer_group::{ClassicMemberMetadata, ClassicProtocol};
use records::consumer_protocol::{
    self, AssignedTopicPartition, ConsumerProtocolAssignment, ConsumerProtocolSubscription, PROTOCOL_TYPE,
};
use records::message::Message;
use std::collections::BTreeSet;

impl ConsumerGroup {
    /// Handles JoinGroup. The response does not wait for other members.
    pub(super) fn classic_join(
        &mut self,
        join: &Join,
        random_uuid: Uuid,
        context: &mut StepContext,
    ) -> Result<Joined, JoinGroupError> {
        let id = if join.member.is_empty() { random_uuid.to_string() } else { join.member.clone() };
        let (update, owned) =
            self.check_classic_join(&id, join, context).map_err(|refusal| JoinGroupError {
                refusal,
                member: if refusal == GroupError::MemberIdRequired { id.clone() } else { String::new() },
            })?;
        let resubscribed = self.apply(update, context);
        self.assign_if_due(context);
        self.reconcile(&id, self.members[&id].current.epoch, Some(&owned), resubscribed, context);
        self.set_rebalance_deadline(&id, true, context.now);
        self.renew_session(&id, context);
        Ok(Joined {
            generation: self.members[&id].current.epoch,
            protocol_type: PROTOCOL_TYPE.to_owned(),
            protocol: join.protocols[0].0.clone(),
            leader: String::new(),
            skip_assignment: false,
            member: id,
            members: Vec::new(),
        })
    }

    /// Returns the member's change, and the partitions that it owns.
    fn check_classic_join(
        &self,
        id: &str,
        join: &Join,
        context: &StepContext,
    ) -> Result<(Update, Partitions), GroupError> {
        let inconsistent = GroupError::InconsistentGroupProtocol;
        if MigrationPolicy::of(context.cluster).is_disabled() {
            return Err(inconsistent);
        }
        let instance = join.instance.as_deref();
        let holder = self.check_join(id, instance, context).map_err(|rejection| rejection.error)?;
        if join.protocol_type != PROTOCOL_TYPE
            || !join.protocols.iter().any(|(name, _)| self.members.all_support(name))
        {
            return Err(inconsistent);
        }
        match (join.member.is_empty(), instance) {
            (true, None) if join.id_first => return Err(GroupError::MemberIdRequired),
            (false, Some(_)) => drop(self.find_member(id, instance).map_err(|rejection| rejection.error)?),
            _ => {}
        }
        let parameters = JoinParameters {
            session_timeout_ms: join.session_timeout_ms,
            rebalance_timeout_ms: join.rebalance_timeout_ms,
            // The copy does not keep the request's buffer alive.
            protocols: join
                .protocols
                .iter()
                .map(|(name, bytes)| (name.clone(), Bytes::copy_from_slice(bytes)))
                .collect(),
        };
        let (metadata, subscription) =
            classic_metadata(join.instance.clone(), &join.client, &parameters).ok_or(inconsistent)?;
        let owned = subscription.owned_partitions.iter().map(|it| (&it.topic, &it.partitions));
        let owned = partitions_by_name(owned, context.cluster);
        let is_changed = self.members.get(id).is_none_or(|member| member.metadata != metadata);
        let replaces = holder.filter(|_| join.member.is_empty());
        let update =
            Update { id: id.to_owned(), replaces, metadata: is_changed.then_some(metadata), matches: None };
        self.check_limits(&update, &join.client, context).map_err(|rejection| rejection.error)?;
        Ok((update, owned))
    }

    /// Handles SyncGroup.
    pub(super) fn classic_sync(
        &mut self,
        sync: &Sync,
        context: &mut StepContext,
    ) -> Result<Synced, GroupError> {
        let (id, member) = (&sync.who.member, self.find_classic(&sync.who)?);
        let protocol =
            classic_protocols(&member.metadata).first().ok_or(GroupError::InconsistentGroupProtocol)?;
        let differs = |sent: &Option<String>, known: &str| sent.as_ref().is_some_and(|sent| sent != known);
        if differs(&sync.protocol_type, PROTOCOL_TYPE) || differs(&sync.protocol, &protocol.name) {
            return Err(GroupError::InconsistentGroupProtocol);
        }
        // A member that must revoke partitions needs its assignment to do so.
        if member.current.epoch < self.assignment_epoch && member.current.state != MemberState::Unrevoked {
            return Err(GroupError::RebalanceInProgress);
        }
        let synced = Synced {
            protocol_type: PROTOCOL_TYPE.to_owned(),
            protocol: protocol.name.clone(),
            assignment: encode_assignment(member, &protocol.metadata, context.cluster),
        };
        self.set_rebalance_deadline(id, false, context.now);
        self.renew_session(id, context);
        Ok(synced)
    }

    /// Handles Heartbeat. It writes no records.
    pub(super) fn classic_heartbeat(
        &mut self,
        who: &crate::Member,
        context: &mut StepContext,
    ) -> Result<(), GroupError> {
        let member = self.find_classic(who)?;
        // Without members of the consumer protocol, only a JoinGroup computes the next assignment.
        let only_classic = self.members.classic_count() == self.members.len();
        let must_rejoin = member.current.epoch
            < if only_classic { self.epoch } else { self.assignment_epoch }
            || member.current.state == MemberState::Unrevoked
            || (member.current.state == MemberState::Unreleased && !self.waits_for_release(member));
        if must_rejoin && member.deadlines.rebalance.is_none() {
            self.set_rebalance_deadline(&who.member, true, context.now);
        }
        self.renew_session(&who.member, context);
        if must_rejoin { Err(GroupError::RebalanceInProgress) } else { Ok(()) }
    }

    /// Handles LeaveGroup. An administrator may use it to remove members of either protocol.
    pub(super) fn classic_leave(
        &mut self,
        leave: &Leave,
        context: &mut StepContext,
    ) -> Vec<Result<(), GroupError>> {
        let mut leaving = BTreeSet::new();
        let results = leave.members.iter().map(|(id, instance)| {
            let holder =
                instance.as_ref().filter(|_| id.is_empty()).and_then(|it| self.members.instances.holder(it));
            let id = holder.unwrap_or(id);
            self.find_member(id, instance.as_deref()).map_err(|rejection| rejection.error)?;
            leaving.insert(id.clone());
            Ok(())
        });
        let results = results.collect();
        let by_instance = leave.members.iter().all(|(id, _)| id.is_empty());
        self.remove_members(
            &leaving,
            if by_instance { RebalanceCause::Removed } else { RebalanceCause::Left },
            context,
        );
        results
    }

    fn find_classic(&self, who: &crate::Member) -> Result<&Member, GroupError> {
        let member =
            self.find_member(&who.member, who.instance.as_deref()).map_err(|rejection| rejection.error)?;
        if !member.is_classic() {
            return Err(GroupError::UnknownMemberId);
        }
        if member.current.epoch == who.generation { Ok(member) } else { Err(GroupError::IllegalGeneration) }
    }
}

/// The metadata of a classic member, and its subscription for its first assignor. `None` if that is
/// malformed.
pub(super) fn classic_metadata(
    instance_id: Option<String>,
    client: &Client,
    parameters: &JoinParameters,
) -> Option<(Metadata, ConsumerProtocolSubscription)> {
    let subscription: ConsumerProtocolSubscription =
        consumer_protocol::decode(parameters.protocols.first()?.1.clone()).ok()?;
    let protocols =
        parameters.protocols.iter().cloned().map(|(name, metadata)| ClassicProtocol { name, metadata });
    let metadata = Metadata {
        instance_id,
        rack_id: subscription.rack_id.clone().filter(|rack| !rack.is_empty()),
        client_id: client.id.clone(),
        client_host: client.host.clone(),
        subscribed_topic_names: BTreeSet::from_iter(&subscription.topics).into_iter().cloned().collect(),
        subscribed_topic_regex: Some(String::new()),
        rebalance_timeout_ms: parameters.rebalance_timeout_ms,
        server_assignor: None,
        classic_member_metadata: Some(ClassicMemberMetadata {
            session_timeout_ms: parameters.session_timeout_ms,
            supported_protocols: protocols.collect(),
        }),
    };
    Some((metadata, subscription))
}

/// Those of the named partitions that exist.
pub(super) fn partitions_by_name<'a>(
    topics: impl Iterator<Item = (&'a String, &'a Vec<i32>)>,
    cluster: &dyn ClusterView,
) -> Partitions {
    let mut partitions = Partitions::new();
    for (topic, indexes) in topics.filter_map(|(name, indexes)| Some((cluster.topic(name)?, indexes))) {
        partitions
            .extend(keys(topic.id.0, indexes).filter(|key| (0..topic.partitions).contains(&key.index.0)));
    }
    partitions
}

/// A member's partitions as a classic assignment, in the version of its `subscription`.
pub(super) fn encode_assignment(member: &Member, subscription: &Bytes, cluster: &dyn ClusterView) -> Bytes {
    let topics =
        indexes_by_topic(member.current.assigned.keys()).into_iter().filter_map(|(id, partitions)| {
            Some(AssignedTopicPartition { topic: cluster.topic_by_id(id)?.name.to_string(), partitions })
        });
    let assignment = ConsumerProtocolAssignment { assigned_partitions: topics.collect(), user_data: None };
    let version = subscription.first_chunk().map_or(0, |version| i16::from_be_bytes(*version));
    let version = version.clamp(0, ConsumerProtocolAssignment::SCHEMA.versions.max);
    let mut writer = Writer::new();
    writer.i16(version);
    assignment.encode(&mut writer, version).expect("topic names are short");
    writer.into_bytes()
}

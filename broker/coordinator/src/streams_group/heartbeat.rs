//! StreamsGroupHeartbeat: a member joins, reports its tasks, or leaves.
//!
//! Every check comes before the first change, so a rejected request changes nothing.

use super::group::StreamsGroup;
use super::members::{Current, Member, Metadata, member_bytes, offsets_bytes};
use super::messages::{Heartbeat, HeartbeatReply, Status, Tasks};
use crate::consumer_group::{JOIN_EPOCH, STATIC_LEAVE_EPOCH};
use crate::membership::{check_size, fenced_instance, unknown_member, unreleased_instance};
use crate::step_context::StepContext;
use crate::{GroupError, RebalanceCause, Rejection};
use std::collections::BTreeMap;

/// A change of a member that has passed all checks.
pub(super) struct Update {
    /// The static member whose instance ID and tasks the member takes over.
    replaces: Option<String>,
    metadata: Metadata,
}

impl StreamsGroup {
    /// Checks a heartbeat that does not leave. `group_bytes` is the memory of the group if it is new.
    pub(super) fn check_heartbeat(
        &self,
        request: &Heartbeat,
        group_bytes: usize,
        context: &StepContext,
    ) -> Result<Update, Rejection> {
        let replaces = if request.epoch == JOIN_EPOCH {
            self.check_join(request, context)?
        } else {
            let member = self.find_member(request)?;
            let owned = request.owned.as_ref().map(|tasks| member.in_current_roles(tasks));
            member.current.check_epoch("streams", request.epoch, owned.as_ref())?;
            self.check_tasks(&member.current, owned.as_ref())?;
            None
        };
        let before = self.members.get_key_value(replaces.as_ref().unwrap_or(&request.member));
        let metadata = updated_metadata(before.map(|(_, member)| member), request);
        let record_bytes = member_bytes(&request.member, &metadata);
        let (mut added, mut freed) = (group_bytes + record_bytes, 0);
        match before {
            Some((id, member)) => freed += member_bytes(id, &member.metadata),
            None => {
                added += self.id.len() + self.task_bytes(self.members.len() + 1);
                freed += self.task_bytes(self.members.len());
            }
        }
        for (at, offsets) in [&request.task_offsets, &request.task_end_offsets].into_iter().enumerate() {
            let Some(offsets) = offsets else { continue };
            added += offsets_bytes(offsets);
            freed += before.map_or(0, |(_, member)| offsets_bytes(&member.offsets[at]));
        }
        check_size(&request.client, record_bytes, added.saturating_sub(freed), context)?;
        Ok(Update { replaces, metadata })
    }

    /// Checks that a member may join. Returns the member that has its instance ID.
    fn check_join(&self, request: &Heartbeat, context: &StepContext) -> Result<Option<String>, Rejection> {
        let (id, instance) = (&request.member, request.instance.as_deref().unwrap_or_default());
        let holder = self.members.instances.holder(instance);
        let is_member = self.members.contains_key(id);
        if let Some(other) = holder.filter(|holder| *holder != id) {
            if is_member {
                return Err(fenced_instance(id, instance, other));
            } else if !self.members[other].current.is_away() {
                return Err(unreleased_instance(id, instance, other));
            }
        }
        let size_max = context.cluster.broker_config("group.streams.max.size").number();
        if holder.is_none() && !is_member && self.members.len() as i64 >= size_max {
            let message = format!("The streams group already has its maximum of {size_max} members.");
            return Err(GroupError::GroupMaxSizeReached.because(message));
        }
        if let (Some(stored), Some(sent)) = (&self.topology, &request.topology)
            && sent.epoch >= stored.record.epoch
            && !stored.equals(sent)
        {
            let message = "The topology differs from the group's. Delete the group, which also deletes its \
                           committed offsets, or use another application.id, which starts without them.";
            return Err(GroupError::InvalidRequest.because(message));
        }
        Ok(holder.cloned())
    }

    /// Rejects a task that the topology lacks, unless the member got it before a topic was replaced.
    fn check_tasks(&self, current: &Current, owned: Option<&Tasks>) -> Result<(), Rejection> {
        let mut reported = owned.into_iter().flatten().filter(|_| self.plan.problem.is_none());
        match reported.find(|it| !self.plan.has(&it.1) && current.assignment_epoch(it).is_none()) {
            Some((_, task)) => {
                let message = format!("The topology has no task {}_{}.", task.subtopology, task.partition);
                Err(GroupError::InvalidRequest.because(message))
            }
            None => Ok(()),
        }
    }

    /// The member that sent a request. It must have the request's instance ID.
    fn find_member(&self, request: &Heartbeat) -> Result<&Member, Rejection> {
        self.members.instances.check(&request.member, request.instance.as_deref())?;
        self.members.get(&request.member).ok_or_else(|| unknown_member(&request.member, &self.id))
    }

    /// Applies a heartbeat that [`StreamsGroup::check_heartbeat`] has accepted.
    pub(super) fn heartbeat(
        &mut self,
        request: &mut Heartbeat,
        update: Update,
        context: &mut StepContext,
    ) -> HeartbeatReply {
        let id = &request.member;
        if self.members.is_empty() && self.config.initial_delay.as_millis() > 0 {
            self.delay =
                Some((context.now + self.config.initial_delay, "streams.initial.rebalance.delay.ms"));
        }
        self.apply(id, update, context);
        if request.epoch == JOIN_EPOCH {
            self.drop_conflicting_tasks(id, context);
        }
        if request.task_end_offsets.is_some() && !self.members[id].reports_offsets {
            self.members.update(id, |member| member.reports_offsets = true);
        }
        for (at, offsets) in
            [request.task_offsets.take(), request.task_end_offsets.take()].into_iter().enumerate()
        {
            if let Some(offsets) = offsets {
                self.members.update(id, |member| member.offsets[at] = offsets);
            }
        }
        self.check_warmups(id, context);
        let delayed = self.assign_if_due(context);
        let knows_epoch = request.epoch != JOIN_EPOCH && request.epoch == self.members[id].current.epoch;
        let changed = self.reconcile(id, request.epoch, request.owned.as_ref(), context);
        self.renew_session(id, context);
        self.record_shutdown(request);
        let (endpoints_epoch, endpoints) = self.endpoints_unless(request.endpoints_epoch);
        let member @ Member { current, .. } = &self.members[id];
        // After a failed request, a member reports its tasks again. The lost response may have changed them.
        let differs = request.owned.as_ref().is_some_and(|owned| !owned.iter().eq(current.assigned.keys()));
        let is_unknown = changed || differs || !knows_epoch;
        HeartbeatReply {
            epoch: current.epoch,
            interval_ms: self.config.heartbeat_interval_ms,
            assignment: is_unknown.then(|| current.assigned.keys().cloned().collect()),
            statuses: self.statuses(member, delayed),
            missing_topics: self.plan.missing.clone(),
            endpoints_epoch,
            endpoints,
            settings: Some(Box::new(self.settings_of(member))),
        }
    }

    /// Applies a member's change and writes it.
    fn apply(&mut self, id: &str, Update { replaces, metadata }: Update, context: &mut StepContext) {
        let before = self.members.get(replaces.as_deref().unwrap_or(id)).map(|member| &member.metadata);
        if replaces.is_none() && before == Some(&metadata) {
            return self.update_epoch(false, context);
        }
        let cause = before.map_or(RebalanceCause::Joined, |_| RebalanceCause::MetadataChanged);
        // A static member may return with another client ID or address without a rebalance.
        let needs_assignment = metadata.instance_id.is_none()
            || before.is_none_or(|it| assignor_inputs(it) != assignor_inputs(&metadata));
        let generation = self.metadata.epoch;
        self.update_epoch(needs_assignment, context);
        let inherited = replaces.map(|holder| self.take_member(&holder, context));
        self.members.update(id, |member| member.metadata = metadata);
        self.write_member(id, context);
        if let Some(Member { target, current, moves, .. }) = inherited {
            let current = Current { epoch: JOIN_EPOCH, previous_epoch: JOIN_EPOCH, ..current };
            self.members.update(id, |member| (member.target, member.current) = (target, current));
            // An older client may have replaced one that was warming up.
            self.has_stale_moves |= !moves.is_empty();
            *self.members.moves(id) = moves;
            self.write_target(id, context);
            self.write_current(id, context);
        }
        if needs_assignment {
            self.report(generation, cause, Some(id), context);
        }
    }

    /// A member that returns in another process must not bring tasks that this process already has.
    fn drop_conflicting_tasks(&mut self, id: &str, context: &mut StepContext) {
        let member = &self.members[id];
        let mut assigned = member.current.assigned.clone();
        assigned.retain(|task, _| !self.members.is_unreleased(member, task));
        if assigned.len() < member.current.assigned.len() {
            self.members.update(id, |member| member.current.assigned = assigned);
            self.write_current(id, context);
        }
    }

    fn record_shutdown(&mut self, request: &Heartbeat) {
        if request.shutdown {
            self.shutdown_by.get_or_insert_with(|| request.member.clone());
        }
    }

    fn statuses(&self, member: &Member, delayed: Option<(Status, String)>) -> Vec<(Status, String)> {
        let own = member.metadata.topology_epoch;
        let newer = self.topology.as_ref().map(|topology| topology.record.epoch).filter(|epoch| own < *epoch);
        let stale = newer.map(|epoch| {
            (
                Status::StaleTopology,
                format!("The member has topology epoch {own}, and the group has {epoch}."),
            )
        });
        let shutdown = self.shutdown_by.as_ref().map(|id| {
            (
                Status::ShutdownApplication,
                format!("Member {id:.100} has requested that the application shut down."),
            )
        });
        [stale, delayed, self.plan.problem.clone(), shutdown].into_iter().flatten().collect()
    }

    /// Handles a heartbeat with a negative epoch.
    pub(super) fn leave(
        &mut self,
        request: &Heartbeat,
        context: &mut StepContext,
    ) -> Result<HeartbeatReply, Rejection> {
        let id = &request.member;
        self.find_member(request)?;
        self.record_shutdown(request);
        if request.epoch == STATIC_LEAVE_EPOCH {
            self.members.update(id, |member| member.current = member.current.away());
            self.write_current(id, context);
            self.reset_rebalance_deadline(id, context.now);
            self.members.deadlines(id).schedule(&self.id, id, context);
        } else {
            self.remove_member(id, RebalanceCause::Left, context);
        }
        Ok(HeartbeatReply { epoch: request.epoch, ..HeartbeatReply::default() })
    }
}

/// The fields whose change starts a rebalance for a static member too.
fn assignor_inputs(it: &Metadata) -> impl PartialEq {
    let tags = BTreeMap::from_iter(it.client_tags.iter().map(|tag| (&tag.key, &tag.value)));
    (&it.process_id, &it.rack_id, it.topology_epoch, tags)
}

/// The member's metadata with the fields of the request.
fn updated_metadata(before: Option<&Member>, request: &Heartbeat) -> Metadata {
    let old = before.map_or_else(|| Member::default().metadata, |member| member.metadata.clone());
    Metadata {
        instance_id: request.instance.clone().or(old.instance_id),
        rack_id: request.rack.clone().or(old.rack_id),
        client_id: request.client.id.clone(),
        client_host: request.client.host.clone(),
        rebalance_timeout_ms: request.rebalance_timeout_ms.unwrap_or(old.rebalance_timeout_ms),
        topology_epoch: request.topology.as_ref().map_or(old.topology_epoch, |topology| topology.epoch),
        process_id: request.process.clone().unwrap_or(old.process_id),
        user_endpoint: request.endpoint.clone().or(old.user_endpoint.filter(|_| request.epoch != JOIN_EPOCH)),
        client_tags: request.tags.clone().unwrap_or(old.client_tags),
    }
}

#[cfg(test)]
#[path = "heartbeat_test.rs"]
mod tests;

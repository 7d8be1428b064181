//! ConsumerGroupHeartbeat: a member joins, changes its subscription, reports its partitions, or leaves.
//!
//! Every check comes before the first change, so a rejected request changes nothing.

use super::assignment::Assignor;
use super::group::ConsumerGroup;
use super::member::{Current, Member, Metadata, member_bytes, regex};
use super::messages::{Heartbeat, HeartbeatReply, JOIN_EPOCH, LEAVE_EPOCH, RegexMatches, STATIC_LEAVE_EPOCH};
use super::regexes::{REGEXES_MAX, matches_bytes};
use crate::membership::{check_size, fenced_instance, unknown_member, unreleased_instance};
use crate::memory::GROUP_BYTES;
use crate::step_context::StepContext;
use crate::{Client, GroupError, RebalanceCause, Rejection};
use std::collections::BTreeSet;

/// A change of a member that has passed all checks.
pub(super) struct Update {
    pub(super) id: String,
    /// The static member whose instance ID and partitions the member takes over.
    pub(super) replaces: Option<String>,
    /// The member's new metadata, if it has changed.
    pub(super) metadata: Option<Metadata>,
    /// The matches of an expression that is new to the group.
    pub(super) matches: Option<RegexMatches>,
}

/// Checks the fields of a request. The messages are Kafka's, because clients print them.
pub(super) fn validate(request: &Heartbeat, context: &StepContext) -> Result<(), Rejection> {
    let is_blank = |text: &String| text.trim().is_empty();
    let joins = request.epoch == JOIN_EPOCH;
    let errors = [
        (
            is_blank(&request.member) && (request.epoch > 0 || request.epoch == LEAVE_EPOCH),
            "MemberId can't be empty.",
        ),
        (is_blank(&request.group), "GroupId can't be empty."),
        (request.instance.as_ref().is_some_and(is_blank), "InstanceId can't be empty."),
        (request.rack.as_ref().is_some_and(is_blank), "RackId can't be empty."),
        (
            joins && request.rebalance_timeout_ms.is_none(),
            "RebalanceTimeoutMs must be provided in first request.",
        ),
        (
            joins && request.owned.as_ref().is_none_or(|it| !it.is_empty()),
            "TopicPartitions must be empty when (re-)joining.",
        ),
        (
            joins && request.topics.is_none() && request.regex.is_none(),
            "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.",
        ),
        (request.epoch == STATIC_LEAVE_EPOCH && request.instance.is_none(), "InstanceId can't be null."),
        (request.epoch < STATIC_LEAVE_EPOCH, "MemberEpoch is invalid."),
    ];
    if let Some((_, message)) = errors.into_iter().find(|(applies, _)| *applies) {
        return Err(GroupError::InvalidRequest.because(message));
    }
    let Some(assignor) = &request.assignor else { return Ok(()) };
    let enabled: Vec<&str> = Assignor::enabled(context.cluster).into_iter().map(Assignor::name).collect();
    if enabled.contains(&assignor.as_str()) {
        return Ok(());
    }
    let message =
        format!("ServerAssignor {assignor} is not supported. Supported assignors: {}.", enabled.join(", "));
    Err(GroupError::UnsupportedAssignor.because(message))
}

impl ConsumerGroup {
    /// Checks a heartbeat that does not leave, and returns the change that it asks for.
    pub(super) fn check_heartbeat(
        &self,
        request: &mut Heartbeat,
        context: &StepContext,
    ) -> Result<Update, Rejection> {
        let (id, instance) = (request.member.clone(), request.instance.as_deref());
        let mut replaces = None;
        if request.epoch == JOIN_EPOCH {
            replaces = self.check_join(&id, instance, context)?;
            // A member that sends its join again, because it missed the response or was fenced, replaces
            // itself.
            if let Some(holder) = replaces.as_deref().filter(|holder| *holder != id)
                && !(self.members[holder].current.is_away() || self.members[holder].is_classic())
            {
                return Err(unreleased_instance(&id, instance.unwrap_or_default(), holder));
            }
        } else {
            let current = &self.find_member(&id, instance)?.current;
            current.check_epoch("consumer", request.epoch, request.owned.as_ref())?;
        }
        let before = self.members.get(replaces.as_ref().unwrap_or(&id));
        let metadata = updated_metadata(before, request);
        let matches =
            request.regex.take().filter(|it| !it.regex.is_empty() && !self.regexes.is_resolved(&it.regex));
        let update = Update { id, replaces, metadata, matches };
        self.check_limits(&update, &request.client, context)?;
        Ok(update)
    }

    /// Checks that a member may join. Returns the member that has its instance ID.
    pub(super) fn check_join(
        &self,
        id: &str,
        instance: Option<&str>,
        context: &StepContext,
    ) -> Result<Option<String>, Rejection> {
        let holder = instance.and_then(|instance| self.members.instances.holder(instance));
        let is_member = self.members.get(id).is_some();
        if let Some(holder) = holder.filter(|holder| *holder != id && is_member) {
            return Err(fenced_instance(id, instance.unwrap_or_default(), holder));
        }
        let size_max = context.cluster.broker_config("group.consumer.max.size").number();
        if holder.is_none() && !is_member && self.members.len() as i64 >= size_max {
            let message =
                format!("The consumer group has reached its maximum capacity of {size_max} members.");
            return Err(GroupError::GroupMaxSizeReached.because(message));
        }
        Ok(holder.cloned())
    }

    /// The member `id`, which must have the instance ID if one is given.
    pub(super) fn find_member(&self, id: &str, instance: Option<&str>) -> Result<&Member, Rejection> {
        self.members.instances.check(id, instance)?;
        self.members.get(id).ok_or_else(|| unknown_member(id, &self.id))
    }

    /// Checks the limits on record size, memory and regular expressions.
    pub(super) fn check_limits(
        &self,
        update: &Update,
        client: &Client,
        context: &StepContext,
    ) -> Result<(), Rejection> {
        let (mut record_bytes, mut added) = (0, 0);
        if let Some(metadata) = &update.metadata {
            let before_id = update.replaces.as_ref().unwrap_or(&update.id);
            let before = self.members.get(before_id).map(|member| member_bytes(before_id, &member.metadata));
            record_bytes = member_bytes(&update.id, metadata);
            added = before.map_or(record_bytes + self.id.len(), |before| record_bytes.saturating_sub(before));
            added += self.added_partition_bytes(&metadata.subscribed_topic_names, context);
        }
        if let Some(RegexMatches { regex, topics, .. }) = &update.matches {
            if self.members.regexes.keys().len() >= REGEXES_MAX {
                let message = format!(
                    "The consumer group has reached its maximum of {REGEXES_MAX} regular expressions."
                );
                return Err(GroupError::GroupMaxSizeReached.because(message));
            }
            record_bytes = record_bytes.max(matches_bytes(regex, topics));
            added += matches_bytes(regex, topics) + self.added_partition_bytes(topics, context);
        }
        if self.members.is_empty() {
            added += GROUP_BYTES + 2 * self.id.len();
        }
        check_size(client, record_bytes, added, context)
    }

    /// Applies a heartbeat that [`ConsumerGroup::check_heartbeat`] has accepted.
    pub(super) fn heartbeat(
        &mut self,
        request: &Heartbeat,
        update: Update,
        is_full: bool,
        context: &mut StepContext,
    ) -> HeartbeatReply {
        let id = update.id.clone();
        let resubscribed = self.apply(update, context);
        self.assign_if_due(context);
        let knows_epoch = request.epoch != JOIN_EPOCH && request.epoch == self.members[&id].current.epoch;
        let changed = self.reconcile(&id, request.epoch, request.owned.as_ref(), resubscribed, context);
        self.renew_session(&id, context);
        let stale_regex = self.stale_regex(&id, context);
        let current = &self.members[&id].current;
        // A member sends all fields after a failed request, whose response may have had an assignment. After
        // a timeout librdkafka does not, but its old epoch shows the missed response.
        let is_unknown = is_full || changed || !knows_epoch;
        HeartbeatReply {
            epoch: current.epoch,
            interval_ms: self.config.heartbeat_interval_ms,
            assignment: is_unknown.then(|| current.assigned.keys().copied().collect()),
            stale_regex,
            member: id,
        }
    }

    /// Applies a member's change and writes it. Returns whether its subscription has changed.
    pub(super) fn apply(&mut self, update: Update, context: &mut StepContext) -> bool {
        let Update { id, replaces, metadata, matches } = update;
        self.refresh_config(context.cluster);
        if let Some(holder) = replaces {
            self.replace_member(&holder, &id, context);
        }
        let Some(metadata) = metadata else {
            self.update_epoch(false, context);
            return false;
        };
        let none = Member::default();
        let before = &self.members.get(&id).unwrap_or(&none).metadata;
        let resubscribed = before.subscribed_topic_names != metadata.subscribed_topic_names
            || regex(before) != regex(&metadata);
        let assignor = Assignor::preferred(&self.members, context.cluster);
        if before.classic_member_metadata.is_some() && metadata.classic_member_metadata.is_none() {
            // The deadline was for a request of the classic protocol.
            let revokes = !self.members[&id].current.revoking.is_empty();
            self.set_rebalance_deadline(&id, revokes, context.now);
        }
        let cause = self.members.get(&id).map_or(RebalanceCause::Joined, |_| RebalanceCause::MetadataChanged);
        self.members.set_metadata(&id, metadata);
        let matched = matches.map(|matches| {
            let regex = matches.regex.clone();
            self.regexes.insert(matches, &id, context.now);
            regex
        });
        let changes_assignor = Assignor::preferred(&self.members, context.cluster) != assignor;
        let needs_assignment = resubscribed || changes_assignor || matched.is_some();
        if needs_assignment {
            self.report(cause, Some(&id), context);
        }
        self.update_epoch(needs_assignment, context);
        self.write_member(&id, context);
        matched.iter().for_each(|regex| self.write_regex(regex, context));
        self.drop_unused_regexes(context);
        resubscribed
    }

    /// Gives a static member's subscription and partitions to the member `id`, which starts at epoch 0.
    fn replace_member(&mut self, holder: &str, id: &str, context: &mut StepContext) {
        let mut member = self.take_member(holder, context);
        self.write_member_tombstones(holder, context);
        member.current = Current { epoch: JOIN_EPOCH, previous_epoch: JOIN_EPOCH, ..member.current };
        member.deadlines.rebalance = None;
        self.members.insert(id, member);
        self.write_member(id, context);
        self.write_target(id, context);
        self.write_current(id, context);
    }

    /// Handles a heartbeat with a negative epoch.
    pub(super) fn leave(
        &mut self,
        request: &Heartbeat,
        context: &mut StepContext,
    ) -> Result<HeartbeatReply, Rejection> {
        let id = &request.member;
        let current = &self.find_member(id, request.instance.as_deref())?.current;
        if request.epoch == STATIC_LEAVE_EPOCH {
            let away = current.away();
            self.members.set_current(id, away);
            self.write_current(id, context);
            self.set_rebalance_deadline(id, false, context.now);
            self.set_timer(id, context);
        } else {
            self.remove_members(&BTreeSet::from([id.clone()]), RebalanceCause::Left, context);
        }
        Ok(HeartbeatReply { member: id.clone(), epoch: request.epoch, ..HeartbeatReply::default() })
    }
}

/// The member's metadata with the fields of the request, or `None` if they change nothing. Takes the topics
/// out of the request.
fn updated_metadata(before: Option<&Member>, request: &mut Heartbeat) -> Option<Metadata> {
    let Heartbeat { instance, rack, client, rebalance_timeout_ms, topics, regex, assignor, .. } = request;
    let has_fields = [
        rack.is_some(),
        rebalance_timeout_ms.is_some(),
        topics.is_some(),
        regex.is_some(),
        assignor.is_some(),
    ];
    // Most heartbeats have none of these fields, and need no copy of the subscription.
    if let Some(member @ Member { metadata, .. }) = before
        && !has_fields.contains(&true)
        && !member.is_classic()
        && (instance.is_none() || *instance == metadata.instance_id)
        && (&client.id, &client.host) == (&metadata.client_id, &metadata.client_host)
    {
        return None;
    }
    let old = before.map_or_else(|| Member::default().metadata, |member| member.metadata.clone());
    let new = Metadata {
        instance_id: instance.clone().or(old.instance_id),
        rack_id: rack.clone().or(old.rack_id),
        client_id: client.id.clone(),
        client_host: client.host.clone(),
        subscribed_topic_names: topics.take().map_or(old.subscribed_topic_names, Vec::from_iter),
        subscribed_topic_regex: regex.as_ref().map(|it| it.regex.clone()).or(old.subscribed_topic_regex),
        rebalance_timeout_ms: rebalance_timeout_ms.unwrap_or(old.rebalance_timeout_ms),
        server_assignor: assignor.clone().or(old.server_assignor),
        classic_member_metadata: None,
    };
    before.is_none_or(|member| member.metadata != new).then_some(new)
}

#[cfg(test)]
#[path = "heartbeat_test.rs"]
mod tests;

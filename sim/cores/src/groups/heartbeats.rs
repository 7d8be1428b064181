//! Checks a heartbeat of a consumer group or a streams group against the group's descriptions before and
//! after it: the error, the epochs, the stored fields and the step of the reconciliation (KIP-848, KIP-1071).

use super::broker::{Broker, Described, read};
use super::requests::GROUP;
use crate::check::{Checked, Required};
use coordinator::GroupError::*;
use coordinator::consumer_group::{
    ConsumerRequest, ConsumerResponse, GroupDescription, Heartbeat, HeartbeatReply, MemberDescription,
};
use coordinator::share_group::ShareRequest;
use coordinator::streams_group::{StreamsRequest, StreamsResponse};
use coordinator::{FetchOffsets, GroupError, GroupRequest, GroupResponse, Member, Rejection};

struct Identity<'a> {
    id: &'a String,
    instance: &'a Option<String>,
    epoch: i32,
    is_classic: bool,
}

fn identities(group: &Described) -> Vec<Identity<'_>> {
    match group {
        Described::Consumer(group) => Vec::from_iter(group.members.iter().map(|it| Identity {
            id: &it.member,
            instance: &it.instance,
            epoch: it.epoch,
            is_classic: it.is_classic,
        })),
        Described::Streams(group) => Vec::from_iter(group.members.iter().map(|it| Identity {
            id: &it.member,
            instance: &it.metadata.instance_id,
            epoch: it.epoch,
            is_classic: false,
        })),
        _ => Vec::new(),
    }
}

impl Broker {
    pub(super) fn check_heartbeat(
        &mut self,
        before: &Described,
        request: &GroupRequest,
        response: &GroupResponse,
    ) -> Checked {
        if let (Described::Consumer(group), GroupRequest::Heartbeat(sender)) = (before, request)
            && sender.instance.is_none()
        {
            check_classic_heartbeat(group, sender, response)?;
        }
        if let (Described::Share(old), GroupRequest::Share(_, ShareRequest::Heartbeat(it))) =
            (before, request)
            && let GroupResponse::Share(response) = response
        {
            self.check_share_heartbeat(old, it, response)?;
        }
        if let (Described::Streams(old), GroupRequest::Streams(StreamsRequest::Heartbeat(it))) =
            (before, request)
            && let GroupResponse::Streams(StreamsResponse::Heartbeat(result)) = response
        {
            let sender =
                Identity { id: &it.member, instance: &it.instance, epoch: it.epoch, is_classic: false };
            let after = self.check_membership(before, sender, result.as_ref().err())?;
            if let (Ok(_), Described::Streams(new)) = (result, after) {
                self.check_streams_epoch(old, &new, it)?;
            }
        }
        if let (Described::Consumer(old), GroupRequest::Consumer(ConsumerRequest::Heartbeat(it))) =
            (before, request)
            && let GroupResponse::Consumer(ConsumerResponse::Heartbeat(result)) = response
        {
            let sender =
                Identity { id: &it.member, instance: &it.instance, epoch: it.epoch, is_classic: false };
            let after = self.check_membership(before, sender, result.as_ref().err())?;
            let (Ok(reply), Described::Consumer(new)) = (result, after) else { return Ok(()) };
            if it.epoch < 0 {
                ensure_eq!(
                    new.epoch,
                    old.epoch.saturating_add((it.epoch == -1).into()),
                    "only a permanent leave starts a rebalance"
                );
            } else {
                self.check_consumer(old, &new, it, reply)?;
            }
        }
        Ok(())
    }

    /// Checks the error and the members. Returns the new description.
    fn check_membership(
        &mut self,
        before: &Described,
        sender: Identity,
        rejection: Option<&Rejection>,
    ) -> Checked<Described> {
        let (members, error) = (identities(before), rejection.map(|it| it.error));
        let own = members.iter().find(|it| it.id == sender.id);
        let holder = members.iter().find(|it| it.instance.is_some() && it.instance == sender.instance);
        let other = holder.filter(|it| it.id != sender.id);
        let allowed: &[Option<GroupError>] = match (sender.epoch, own, other) {
            (0, None, Some(it)) if it.epoch == -2 || it.is_classic => &[None],
            (0, None, Some(_)) => &[Some(UnreleasedInstanceId)],
            (_, _, Some(_)) => &[Some(FencedInstanceId)],
            (0, None, _) if members.len() >= self.settings.size_max => &[Some(GroupMaxSizeReached)],
            (0, ..) => &[None],
            (_, None, _) => &[Some(UnknownMemberId)],
            _ if sender.instance.is_some() && holder.is_none() => &[Some(UnknownMemberId)],
            (epoch, Some(it), _) if epoch < 0 || epoch == it.epoch => &[None],
            // The member may have missed a response.
            (epoch, Some(it), _) if epoch < it.epoch => &[None, Some(FencedMemberEpoch)],
            _ => &[Some(FencedMemberEpoch)],
        };
        let has_other_cause = matches!(error, Some(InvalidRequest | RecordTooLarge | MetadataLimitReached));
        ensure!(
            has_other_cause || allowed.contains(&error),
            "{} gets {rejection:?} instead of {allowed:?}: {before:?}",
            sender.id
        );
        let (after, mut expected) = (self.describe()?, before.members());
        if error.is_none() {
            expected.retain(|id| *id != sender.id && other.is_none_or(|it| it.id != *id));
            expected.extend((sender.epoch != -1).then_some(sender.id));
            expected.sort_unstable();
        }
        ensure_eq!(after.members(), expected, "the heartbeat of {} leaves wrong members", sender.id);
        Ok(after)
    }

    fn check_consumer(
        &mut self,
        before: &GroupDescription,
        after: &GroupDescription,
        request: &Heartbeat,
        reply: &HeartbeatReply,
    ) -> Checked {
        let is_sender = |it: &&MemberDescription| {
            it.member == request.member || (it.instance.is_some() && it.instance == request.instance)
        };
        let new = after.members.iter().find(is_sender).required()?;
        let knows_topics = self.note_cluster_version();
        ensure_eq!((reply.epoch, &request.client), (new.epoch, &new.client));
        let knows_epoch = before.members.iter().find(is_sender).is_some_and(|it| it.epoch == request.epoch);
        let must_send = !knows_epoch || (request.topics.is_some() && request.owned.is_some());
        ensure!(!must_send || reply.assignment.is_some(), "{request:?} gets no assignment");
        if let (Some(owned), Some(assigned)) = (&request.owned, &reply.assignment)
            && owned.is_subset(assigned)
        {
            ensure_eq!(
                new.epoch,
                after.assignment_epoch,
                "a member with nothing to revoke keeps an old epoch"
            );
        }
        if after.assignment_epoch > before.assignment_epoch {
            check_balance(after)?;
        }
        let Some(old) = before.members.iter().find(is_sender) else {
            ensure!(after.epoch >= before.epoch.saturating_add(1), "a new member starts no rebalance");
            return Ok(());
        };
        ensure_eq!(new.topics, request.topics.clone().map_or(old.topics.clone(), Vec::from_iter));
        ensure_eq!(&new.regex, request.regex.as_ref().map_or(&old.regex, |it| &it.regex));
        ensure_eq!(new.rack.as_ref(), request.rack.as_ref().or(old.rack.as_ref()));
        if (&old.topics, &old.regex) != (&new.topics, &new.regex) {
            ensure!(after.epoch >= before.epoch.saturating_add(1), "a new subscription starts no rebalance");
            for key in reply.assignment.iter().flatten().filter(|_| new.regex.is_empty()) {
                ensure!(
                    new.topics.iter().any(|it| self.cluster.id(it) == key.topic),
                    "{new:?} may still use {key}"
                );
            }
        } else if knows_topics && request.assignor.is_none() && new.regex.is_empty() {
            ensure_eq!(after.epoch, before.epoch, "{request:?} starts a rebalance without a cause");
        }
        if (1..old.epoch).contains(&request.epoch) {
            let has_lost_none = request.owned.as_ref().is_some_and(|it| it.is_subset(&old.assigned));
            ensure!(has_lost_none, "{request:?} is not fenced: {old:?}");
        }
        for key in old.assigned.difference(&new.assigned) {
            ensure!(
                request.owned.as_ref().is_some_and(|it| !it.contains(key)),
                "{key} is released before its revocation"
            );
        }
        for key in new.assigned.difference(&old.assigned) {
            ensure!(
                new.target.contains(key) && reply.assignment.iter().any(|it| it.contains(key)),
                "{key} is not in the target, or not in {reply:?}"
            );
        }
        Ok(())
    }

    /// OffsetFetch accepts exactly a member's current epoch.
    pub(super) fn check_member_fetches(&mut self, group: &Described) -> Checked {
        for it in identities(group).iter().filter(|it| !it.is_classic).take(1) {
            for epoch in [it.epoch.saturating_sub(1), it.epoch, it.epoch.saturating_add(1)] {
                let member = Some((it.id.clone(), epoch));
                let fetch =
                    FetchOffsets { group: GROUP.into(), member, topics: Some(Vec::new()), stable: false };
                let expected = if epoch == it.epoch { Ok(Vec::new()) } else { Err(StaleMemberEpoch) };
                ensure_eq!(
                    read(&mut self.groups, GroupRequest::Fetch(fetch), self.now)?.answer,
                    GroupResponse::Offsets(expected)
                );
            }
        }
        Ok(())
    }
}

/// Checks the response to the Heartbeat request of a dynamic classic member in a consumer group.
fn check_classic_heartbeat(group: &GroupDescription, sender: &Member, response: &GroupResponse) -> Checked {
    let is_classic_only = group.members.iter().all(|it| it.is_classic);
    let epoch = if is_classic_only { group.epoch } else { group.assignment_epoch };
    let allowed: &[_] = match group.members.iter().find(|it| it.is_classic && it.member == sender.member) {
        None => &[Err(UnknownMemberId)],
        Some(it) if it.epoch != sender.generation => &[Err(IllegalGeneration)],
        Some(it) if it.epoch < epoch => &[Err(RebalanceInProgress)],
        Some(_) if group.state == "Stable" => &[Ok(())],
        Some(_) => &[Ok(()), Err(RebalanceInProgress)],
    };
    let is_allowed = matches!(response, GroupResponse::Alive(result) if allowed.contains(result));
    ensure!(is_allowed, "{sender:?} gets {response:?} instead of {allowed:?}: {group:?}");
    Ok(())
}

/// With equal subscriptions, the targets differ by at most one partition, or by one per topic for `range`.
fn check_balance(group: &GroupDescription) -> Checked {
    let topics = &group.members.first().required()?.topics;
    if group.members.iter().all(|it| it.regex.is_empty() && it.topics == *topics) {
        let sizes = || group.members.iter().map(|it| it.target.len());
        let allowed = if group.assignor == "range" { topics.len() } else { 1 };
        ensure!(
            sizes().max() <= sizes().min().map(|it| it + allowed),
            "the targets are unbalanced: {group:?}"
        );
    }
    Ok(())
}

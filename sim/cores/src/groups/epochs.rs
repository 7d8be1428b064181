//! When the group epoch and the target assignment must change, and what the target assignment must cover.
//! For share groups, also the error of a heartbeat.

use super::broker::{Broker, Described};
use super::cluster::TOPICS;
use crate::check::{Checked, Required};
use coordinator::GroupError::*;
use coordinator::consumer_group::{self, ConsumerResponse};
use coordinator::share_group::{ShareDescription, ShareHeartbeat, ShareResponse};
use coordinator::streams_group::{self, Role, StreamsResponse};
use coordinator::{ClusterView, GroupError, GroupResponse};
use model::time::Duration;
use std::collections::BTreeSet;

fn subscriptions(group: &consumer_group::GroupDescription) -> Vec<(&Vec<String>, &String)> {
    let mut all = Vec::from_iter(group.members.iter().map(|it| (&it.topics, &it.regex)));
    all.retain(|(topics, regex)| !topics.is_empty() || !regex.is_empty());
    all.sort_unstable();
    all
}

impl Broker {
    /// Whether the cluster is the same as at the previous checked heartbeat.
    pub(super) fn note_cluster_version(&mut self) -> bool {
        self.heartbeat_version.replace(self.cluster.version()) == Some(self.cluster.version())
    }

    /// Checks a consumer group or a streams group after a request, which may be that of a classic member.
    pub(super) fn check_target(&mut self, before: &Described, response: Option<&GroupResponse>) -> Checked {
        let (after, last) = (self.describe()?, self.last_assignment.take());
        let (previous, assigned, epoch) = match (before, &after) {
            _ if before.members().is_empty() => return Ok(()),
            (Described::Consumer(old), Described::Consumer(new)) => {
                let least = old.epoch.saturating_add((subscriptions(old) != subscriptions(new)).into());
                ensure!(new.epoch >= least, "the group epoch is below {least}: {old:?}\n{new:?}");
                (old.assignment_epoch, new.assignment_epoch, new.epoch)
            }
            (Described::Streams(old), Described::Streams(new)) => {
                (old.assignment_epoch, new.assignment_epoch, new.epoch)
            }
            _ => return Ok(()),
        };
        let last = last.filter(|it| it.0 == previous);
        self.last_assignment = if assigned > previous { Some((assigned, self.now)) } else { last };
        match response {
            Some(GroupResponse::Consumer(ConsumerResponse::Heartbeat(Ok(it)))) if it.epoch > 0 => {}
            Some(GroupResponse::Streams(StreamsResponse::Heartbeat(Ok(it)))) if it.epoch > 0 => {}
            _ => return Ok(()),
        }
        // A low memory limit may delay an assignment too.
        if let Some((_, at)) = last.filter(|_| self.metadata_bytes_max >= 1 << 30) {
            let is_due = self.now >= at + Duration::from_secs(self.config.assignment_interval_s);
            ensure_eq!(assigned, if is_due { epoch } else { previous }, "the assignment is early or late");
        }
        // An upgrade keeps the assignment of a classic leader, and the highest epoch cannot increase.
        if self.last_assignment.is_none() || assigned != epoch || epoch == i32::MAX {
            return Ok(());
        }
        match &after {
            Described::Consumer(group) => self.check_partitions(group),
            Described::Streams(group) if group.state != "NotReady" => self.check_tasks(group),
            _ => Ok(()),
        }
    }

    /// The matches of a regular expression may be stale, so only the named topics must be assigned.
    fn check_partitions(&self, group: &consumer_group::GroupDescription) -> Checked {
        let mut all = BTreeSet::new();
        for it in &group.members {
            let names = it.topics.iter().map(String::as_str).chain(it.regex.split('|'));
            let subscribed = names.flat_map(|name| self.cluster.partitions(name)).collect();
            ensure!(it.target.is_subset(&subscribed), "the target exceeds the subscription: {it:?}");
            ensure!(it.target.iter().all(|key| all.insert(*key)), "two targets overlap: {group:?}");
        }
        for key in group.members.iter().flat_map(|it| &it.topics).flat_map(|it| self.cluster.partitions(it)) {
            ensure!(all.contains(&key), "{key} is in no target: {group:?}");
        }
        Ok(())
    }

    fn check_tasks(&self, group: &streams_group::GroupDescription) -> Checked {
        for (id, topic) in ["0", "1"].into_iter().zip(TOPICS) {
            let tasks = group.members.iter().flat_map(|it| &it.target);
            let active = tasks.filter(|(role, task)| *role == Role::Active && *task.subtopology == *id);
            let mut active = Vec::from_iter(active.map(|it| it.1.partition));
            active.sort_unstable();
            let expected = Vec::from_iter(self.cluster.partitions(topic).map(|key| key.index.0));
            ensure_eq!(active, expected, "subtopology {id} has wrong active tasks: {group:?}");
        }
        Ok(())
    }

    /// Checks the group epoch after a successful StreamsGroupHeartbeat.
    pub(super) fn check_streams_epoch(
        &mut self,
        before: &streams_group::GroupDescription,
        after: &streams_group::GroupDescription,
        request: &streams_group::Heartbeat,
    ) -> Checked {
        if request.epoch < 0 {
            ensure_eq!(after.epoch, before.epoch + i32::from(request.epoch == -1));
            return Ok(());
        }
        let knows_cluster = self.note_cluster_version();
        let [old, new] = [before, after].map(|group| {
            let has_instance = |id: &Option<String>| id.is_some() && *id == request.instance;
            group
                .members
                .iter()
                .find(|it| it.member == request.member || has_instance(&it.metadata.instance_id))
        });
        let new = &new.required()?.metadata;
        let has_changed = old.is_none_or(|old| match new.instance_id {
            Some(_) => {
                let [old, new] =
                    [&old.metadata, new].map(|it| (&it.process_id, &it.rack_id, &it.client_tags));
                old != new
            }
            None => old.metadata != *new,
        });
        if has_changed {
            ensure!(after.epoch > before.epoch, "{request:?} starts no rebalance");
        } else if knows_cluster && request.epoch > 0 && after.epoch != before.epoch {
            // The end of a warm-up starts an epoch with the same targets.
            let [old, new] = [before, after].map(|it| Vec::from_iter(it.members.iter().map(|it| &it.target)));
            let moves_tasks = before.members.iter().any(|it| it.assigned != it.target);
            ensure!(moves_tasks && old == new, "{request:?} starts a rebalance without a cause");
        }
        Ok(())
    }

    fn share_errors(
        &self,
        group: &ShareDescription,
        request: &ShareHeartbeat,
    ) -> &'static [Option<GroupError>] {
        match (request.epoch, group.members.iter().find(|it| it.member == request.member)) {
            (..-1, _) => &[Some(InvalidRequest)],
            (0, _) if request.topics.is_none() => &[Some(InvalidRequest)],
            _ if request.member.len() > 36 => &[Some(InvalidRequest)],
            (0.., None) if group.members.len() >= self.settings.size_max => &[Some(GroupMaxSizeReached)],
            (0, _) | (-1, Some(_)) => &[None],
            (_, None) => &[Some(UnknownMemberId)],
            (epoch, Some(it)) if epoch == it.epoch => &[None],
            // The member may have missed a response.
            (epoch, Some(it)) if epoch < it.epoch => &[None, Some(FencedMemberEpoch)],
            _ => &[Some(FencedMemberEpoch)],
        }
    }

    pub(super) fn check_share_heartbeat(
        &mut self,
        before: &ShareDescription,
        request: &ShareHeartbeat,
        response: &ShareResponse,
    ) -> Checked {
        let error = if let ShareResponse::Rejected(it) = response { Some(it.error) } else { None };
        let error = error.filter(|it| !matches!(it, RecordTooLarge | MetadataLimitReached));
        ensure!(
            self.share_errors(before, request).contains(&error),
            "{request:?} gets {response:?}: {before:?}"
        );
        let Described::Share(after) = self.describe()? else { fail!("a heartbeat removes the group") };
        let ShareResponse::Membership(reply) = response else {
            ensure_eq!(*before, after, "a rejected heartbeat changes the group");
            return Ok(());
        };
        let [old, new] = [before, &after].map(|it| it.members.iter().find(|it| it.member == request.member));
        if request.epoch == -1 {
            ensure_eq!((new, after.epoch), (None, before.epoch + 1));
            return Ok(());
        }
        let (new, knows_cluster) = (new.required()?, self.note_cluster_version());
        ensure_eq!(Some(&new.topics), request.topics.as_ref().or(old.map(|it| &it.topics)));
        ensure_eq!([reply.epoch, new.epoch, after.assignment_epoch], [after.epoch; 3]);
        let has_changed = old.is_none_or(|it| it.topics != new.topics);
        if has_changed || knows_cluster {
            ensure_eq!(
                after.epoch,
                before.epoch + i32::from(has_changed),
                "{request:?} leaves a wrong epoch"
            );
        }
        if request.topics.is_some() || old.is_none_or(|it| it.assignment != new.assignment) {
            ensure!(reply.assignment.is_some(), "{request:?} gets no assignment");
        }
        // A partial batch may have stored a subscription without its epoch.
        if !self.splits_batches {
            let mut topics = BTreeSet::from_iter(new.topics.iter().map(|it| self.cluster.id(it)));
            topics.retain(|id| after.initialized.get(id).is_some_and(|it| !it.is_empty()));
            ensure!(new.assignment.keys().eq(&topics), "{new:?} is not assigned exactly {topics:?}");
        }
        Ok(())
    }
}

//! One share group: its state, its epochs and its target assignment.

use super::state_partitions::StatePartitions;
use super::{Assignment, ShareDescription, ShareMemberDescription, assignor};
use crate::kind::HeartbeatGroup;
use crate::memory::MEMBER_BYTES;
use crate::step_context::StepContext;
use crate::timers::{GroupTimer, TimerKey};
use crate::{Client, ClusterView, Rebalance, RebalanceCause, TopicMetadata, metadata_hash};
use model::time::Duration;
use std::collections::{BTreeMap, BTreeSet};

/// Estimated bytes of a topic in an assignment or a subscription, besides its name.
const TOPIC_BYTES: usize = 96;
/// Estimated bytes of a partition in an assignment.
const PARTITION_BYTES: usize = 8;

/// A share group.
#[derive(Clone, Debug)]
pub(crate) struct ShareGroup {
    pub(super) id: String,
    pub(super) epoch: i32,
    /// The hash of the subscribed topics in this epoch.
    pub(super) metadata_hash: i64,
    /// The group epoch for which the members' targets were computed.
    pub(super) assignment_epoch: i32,
    /// Size limit: `group.share.max.size`.
    pub(super) members: BTreeMap<String, Member>,
    pub(super) states: StatePartitions,
    /// The version of the cluster metadata in which every subscribed partition had its state.
    pub(super) complete_in: Option<i64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Member {
    pub(super) rack: Option<String>,
    pub(super) client: Client,
    pub(super) topics: BTreeSet<String>,
    pub(super) epoch: i32,
    /// The member still has this epoch if it has missed a response.
    pub(super) previous_epoch: i32,
    pub(super) assigned: Assignment,
    pub(super) target: Assignment,
    pub(super) session: GroupTimer,
}

impl Member {
    pub(super) fn bytes(&self) -> usize {
        let partitions = self.assigned.values().chain(self.target.values());
        let assignments: usize = partitions.map(|it| TOPIC_BYTES + PARTITION_BYTES * it.len()).sum();
        let topics: usize = self.topics.iter().map(|name| TOPIC_BYTES + name.len()).sum();
        MEMBER_BYTES + self.client.id.len() + self.rack.as_ref().map_or(0, String::len) + topics + assignments
    }
}

impl ShareGroup {
    /// As in Kafka, a new group has epoch 1 and an empty assignment for it.
    pub(super) fn new(id: &str) -> ShareGroup {
        ShareGroup {
            id: id.to_owned(),
            epoch: 1,
            metadata_hash: 0,
            assignment_epoch: 1,
            members: BTreeMap::new(),
            states: StatePartitions::default(),
            complete_in: None,
        }
    }

    /// The existing topics to which any member subscribes.
    pub(super) fn subscribed_topics(&self, cluster: &dyn ClusterView) -> Vec<TopicMetadata> {
        let names: BTreeSet<&String> = self.members.values().flat_map(|member| &member.topics).collect();
        names.into_iter().filter_map(|name| cluster.topic(name)).collect()
    }

    /// Starts a new group epoch. The next heartbeat computes its assignment.
    pub(super) fn bump_epoch(&mut self, context: &mut StepContext) {
        self.epoch += 1;
        self.metadata_hash = metadata_hash(&self.subscribed_topics(context.cluster));
        self.write_epoch(context);
    }

    /// Reports to operators why the group epoch is about to end.
    pub(super) fn report(
        &self,
        cause: RebalanceCause,
        member: Option<(String, Client)>,
        context: &mut StepContext,
    ) {
        context.rebalances.push(Rebalance { group: self.id.clone(), generation: self.epoch, cause, member });
    }

    /// Computes the target assignment for the group epoch.
    pub(super) fn assign(&mut self, context: &mut StepContext) {
        let mut targets = vec![Assignment::new(); self.members.len()];
        let mut rotation = 0;
        for topic in self.subscribed_topics(context.cluster) {
            let Some(state) = self.states.topics.get(&topic.id) else { continue };
            let partitions: Vec<i32> = state.initialized.iter().copied().collect();
            let (targets, previous): (Vec<_>, Vec<_>) = (targets.iter_mut().zip(self.members.values()))
                .filter(|(_, member)| member.topics.contains(&*topic.name))
                .map(|(target, member)| (target, member.target.get(&topic.id)))
                .unzip();
            for (target, assigned) in
                targets.into_iter().zip(assignor::assign(&partitions, &previous, rotation))
            {
                if !assigned.is_empty() {
                    target.insert(topic.id, assigned);
                }
            }
            rotation += partitions.len();
        }
        let mut changed = Vec::new();
        for ((id, member), target) in self.members.iter_mut().zip(targets) {
            if member.target != target {
                member.target = target;
                changed.push(id.clone());
            }
        }
        changed.iter().for_each(|id| self.write_target(id, context));
        self.assignment_epoch = self.epoch;
        self.write_assignment_epoch(context);
    }

    /// Starts or restarts the session timeout of a member.
    pub(super) fn keep_alive(&mut self, id: &str, context: &mut StepContext) {
        let timeout = context.cluster.group_config(&self.id, "share.session.timeout.ms").number();
        let due = context.now + Duration::from_millis(timeout.unsigned_abs());
        let member = self.members.get_mut(id).expect("the caller has checked the member");
        context.timers.set(&mut member.session, &self.id, id, due);
    }

    pub(super) fn remove_member(&mut self, id: &str, cause: RebalanceCause, context: &mut StepContext) {
        let mut member = self.members.remove(id).expect("the caller has checked the member");
        context.timers.clear(&mut member.session, &self.id, id);
        self.write_member_tombstones(id, context);
        self.report(cause, Some((id.to_owned(), member.client)), context);
        self.bump_epoch(context);
    }

    pub(super) fn describe(&self) -> ShareDescription {
        let member = |(id, member): (&String, &Member)| ShareMemberDescription {
            member: id.clone(),
            rack: member.rack.clone(),
            epoch: member.epoch,
            client: member.client.clone(),
            topics: member.topics.iter().cloned().collect(),
            assignment: member.assigned.clone(),
        };
        ShareDescription {
            state: self.state_name(),
            epoch: self.epoch,
            assignment_epoch: self.assignment_epoch,
            members: self.members.iter().map(member).collect(),
            initialized: self.states.initialized(),
        }
    }
}

impl HeartbeatGroup for ShareGroup {
    fn group_type(&self) -> &'static str {
        "share"
    }

    fn protocol_type(&self) -> &'static str {
        "share"
    }

    fn state_name(&self) -> &'static str {
        if self.members.is_empty() { "Empty" } else { "Stable" }
    }

    fn member_count(&self) -> usize {
        self.members.len()
    }

    fn metadata_bytes(&self) -> usize {
        let members: usize = self.members.values().map(|member| member.bytes() + self.id.len()).sum();
        members + self.states.memory(&self.id)
    }

    fn resume(&mut self, context: &mut StepContext) {
        self.states.resume(context.now);
        for id in self.members.keys().cloned().collect::<Vec<_>>() {
            self.keep_alive(&id, context);
        }
    }

    fn on_timer(&mut self, key: TimerKey, context: &mut StepContext) {
        let id = key.member.clone();
        let member = self.members.get_mut(&id).expect("a removed member has no timer");
        if context.timers.fires(&mut member.session, key, context.now) {
            self.remove_member(&id, RebalanceCause::SessionTimeout, context);
        }
    }

    fn tombstone(&mut self, context: &mut StepContext) {
        self.write_tombstones(context);
    }

    fn stores_offsets(&self) -> bool {
        false
    }
}

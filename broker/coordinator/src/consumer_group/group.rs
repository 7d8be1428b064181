//! The state of one consumer group, its timers, and the checks of offset requests.

use super::assignment::Assignor;
use super::member::Member;
use super::members::Members;
use super::messages::{GroupDescription, MemberDescription};
use super::regexes::Regexes;
use crate::classic::members::millis;
use crate::cluster::{ClusterView, TopicMetadata, metadata_hash};
use crate::kind::{CommitKind, HeartbeatGroup};
use crate::membership::{FIRST_EPOCH, MemberState, fetching_member, needs_member, wrong_epoch};
use crate::offsets::Subscribed;
use crate::step_context::StepContext;
use crate::timers::TimerKey;
use crate::{Commit, FetchOffsets, GroupError, Rebalance, RebalanceCause};
use model::time::Duration;
use model::{Instant, PartitionKey};
use records::consumer_protocol::PROTOCOL_TYPE;
use std::collections::{BTreeMap, BTreeSet};

/// Estimated bytes of a subscribed partition: in a target, in a current assignment and in the index of
/// owners.
pub(super) const PARTITION_BYTES: usize = 128;

/// A consumer group. See the [module](super) documentation.
#[derive(Clone, Debug)]
pub(crate) struct ConsumerGroup {
    pub(super) id: String,
    pub(super) epoch: i32,
    /// The hash of the subscribed topics at `epoch`.
    pub(super) metadata_hash: i64,
    /// The group epoch for which the members' targets were computed.
    pub(super) assignment_epoch: i32,
    /// The wall-clock time of the last target assignment or, if the group is empty, at which it became so.
    pub(super) assignment_timestamp: i64,
    pub(super) members: Members,
    pub(super) regexes: Regexes,
    /// Whether the log has a record of topic metadata from Kafka 4.0, which is stale after the next epoch.
    pub(super) has_partition_metadata: bool,
    /// When this coordinator last computed the targets.
    pub(super) assigned_at: Option<Instant>,
    pub(super) config: Config,
    /// The cluster version at which `metadata_hash` was last compared with the topics.
    topics_checked_at: Option<i64>,
    /// Number of partitions of the subscribed topics.
    pub(super) partition_count: usize,
    /// Number of partitions in the last target assignment. The limit on memory has admitted them.
    pub(super) admitted_count: usize,
}

/// The group's configs, cached for one version of the cluster metadata.
#[derive(Clone, Debug, Default)]
pub(super) struct Config {
    version: Option<i64>,
    pub(super) session_timeout: Duration,
    pub(super) heartbeat_interval_ms: i32,
    pub(super) assignment_interval: Duration,
}

impl ConsumerGroup {
    pub(super) fn new(id: &str) -> ConsumerGroup {
        ConsumerGroup {
            id: id.to_owned(),
            epoch: FIRST_EPOCH,
            metadata_hash: 0,
            assignment_epoch: FIRST_EPOCH,
            assignment_timestamp: 0,
            members: Members::default(),
            regexes: Regexes::default(),
            has_partition_metadata: false,
            assigned_at: None,
            config: Config::default(),
            topics_checked_at: None,
            partition_count: 0,
            admitted_count: 0,
        }
    }

    /// Reads the group's configs again if they may have changed.
    pub(super) fn refresh_config(&mut self, cluster: &dyn ClusterView) {
        if self.config.version != Some(cluster.version()) {
            let number = |name| cluster.group_config(&self.id, name).number() as i32;
            self.config = Config {
                version: Some(cluster.version()),
                session_timeout: millis(number("consumer.session.timeout.ms")),
                heartbeat_interval_ms: number("consumer.heartbeat.interval.ms"),
                assignment_interval: millis(number("consumer.assignment.interval.ms")),
            };
        }
    }

    /// Bumps the group epoch if the members or their subscriptions have `changed`, or the subscribed topics
    /// have.
    ///
    /// Call it after a change is applied and before its records are written. A long list of records may be
    /// appended in parts, and a change without its epoch would never be assigned.
    pub(super) fn update_epoch(&mut self, changed: bool, context: &mut StepContext) {
        if !changed && self.topics_checked_at == Some(context.cluster.version()) {
            return;
        }
        let hash = self.check_topics(context.cluster);
        if changed || hash != self.metadata_hash {
            if !changed {
                self.report(RebalanceCause::TopicsChanged, None, context);
            }
            (self.epoch, self.metadata_hash) = (self.epoch.saturating_add(1), hash);
            self.write_epoch(context);
        }
    }

    /// Reports why the group epoch is about to grow, and which member caused it.
    pub(super) fn report(&self, cause: RebalanceCause, id: Option<&str>, context: &mut StepContext) {
        let member = id.map(|id| (id.to_owned(), self.members[id].client()));
        context.rebalances.push(Rebalance { group: self.id.clone(), generation: self.epoch, cause, member });
    }

    /// Counts the subscribed partitions, and returns the hash of their topics.
    pub(super) fn check_topics(&mut self, cluster: &dyn ClusterView) -> i64 {
        let topics = self.subscribed_topics(cluster);
        self.topics_checked_at = Some(cluster.version());
        self.partition_count = topics.iter().map(|topic| topic.partitions as usize).sum();
        metadata_hash(&topics)
    }

    /// The subscribed topics that exist, sorted by name.
    pub(super) fn subscribed_topics(&self, cluster: &dyn ClusterView) -> Vec<TopicMetadata> {
        self.subscribed_names().into_iter().filter_map(|name| cluster.topic(name)).collect()
    }

    fn subscribed_names(&self) -> BTreeSet<&String> {
        let matched = self.members.regexes.keys().flat_map(|regex| self.regexes.topics(regex));
        self.members.topics.keys().chain(matched).collect()
    }

    /// Removes members, which frees their partitions.
    pub(super) fn remove_members(
        &mut self,
        ids: &BTreeSet<String>,
        cause: RebalanceCause,
        context: &mut StepContext,
    ) {
        for id in ids {
            self.report(cause, Some(id), context);
            self.take_member(id, context);
        }
        self.update_epoch(!ids.is_empty(), context);
        let becomes_empty = self.members.is_empty() && !ids.is_empty();
        if becomes_empty {
            self.write_assignment_epoch(context.wall.0, context);
        }
        for id in ids {
            self.write_member_tombstones(id, context);
        }
        self.drop_unused_regexes(context);
        // An empty group's assignment is current, and its next member does not wait for the assignment
        // interval. This record is the last, so that no prefix of the log has it with outdated targets.
        if becomes_empty {
            (self.assignment_epoch, self.assigned_at) = (self.epoch, None);
            self.write_assignment_epoch(context.wall.0, context);
        }
    }

    /// Takes a member out of the group, without writing records.
    pub(super) fn take_member(&mut self, id: &str, context: &mut StepContext) -> Member {
        let mut member = self.members.remove(id).expect("the member exists");
        context.timers.clear(&mut member.deadlines.timer, &self.id, id);
        member
    }

    /// Restarts a member's session timeout.
    pub(super) fn renew_session(&mut self, id: &str, context: &mut StepContext) {
        let classic = self.members[id].metadata.classic_member_metadata.as_ref();
        let timeout =
            classic.map_or(self.config.session_timeout, |classic| millis(classic.session_timeout_ms));
        self.members.deadlines(id).session = context.now + timeout;
        self.set_timer(id, context);
    }

    /// Starts or stops a member's rebalance timeout. It takes effect with the next `renew_session`.
    pub(super) fn set_rebalance_deadline(&mut self, id: &str, runs: bool, now: Instant) {
        let timeout = millis(self.members[id].metadata.rebalance_timeout_ms);
        self.members.deadlines(id).rebalance = runs.then(|| now + timeout);
    }

    pub(super) fn set_timer(&mut self, id: &str, context: &mut StepContext) {
        self.members.deadlines(id).schedule(&self.id, id, context);
    }

    pub(super) fn describe(&self, cluster: &dyn ClusterView) -> GroupDescription {
        let describe = |(id, member): (&String, &Member)| MemberDescription {
            member: id.clone(),
            epoch: member.current.epoch,
            instance: member.metadata.instance_id.clone(),
            rack: member.metadata.rack_id.clone(),
            client: member.client(),
            topics: member.metadata.subscribed_topic_names.clone(),
            regex: super::member::regex(&member.metadata).to_owned(),
            is_classic: member.is_classic(),
            assigned: member.current.assigned.keys().chain(member.current.revoking.keys()).copied().collect(),
            target: member.target.clone(),
        };
        let members: Vec<MemberDescription> = self.members.iter().map(describe).collect();
        let partitions = members.iter().flat_map(|member| member.assigned.iter().chain(&member.target));
        let ids: BTreeSet<_> = partitions.map(|partition| partition.topic).collect();
        let topic_names: BTreeMap<_, _> =
            ids.into_iter().filter_map(|id| Some((id, cluster.topic_by_id(id)?.name))).collect();
        GroupDescription {
            state: self.state_name(),
            epoch: self.epoch,
            assignment_epoch: self.assignment_epoch,
            assignor: Assignor::preferred(&self.members, cluster).name(),
            members,
            topic_names,
        }
    }
}

impl HeartbeatGroup for ConsumerGroup {
    fn group_type(&self) -> &'static str {
        "consumer"
    }

    fn protocol_type(&self) -> &'static str {
        PROTOCOL_TYPE
    }

    fn state_name(&self) -> &'static str {
        if self.members.is_empty() {
            "Empty"
        } else if self.epoch > self.assignment_epoch {
            "Assigning"
        } else if self.members.iter().all(|(_, member)| member.current.is_reconciled(self.assignment_epoch)) {
            "Stable"
        } else {
            "Reconciling"
        }
    }

    fn member_count(&self) -> usize {
        self.members.len()
    }

    fn metadata_bytes(&self) -> usize {
        // Each member's timer repeats the group ID.
        let members = self.members.bytes() + self.members.len() * self.id.len();
        members + self.regexes.bytes() + self.partition_count.min(self.admitted_count) * PARTITION_BYTES
    }

    fn resume(&mut self, context: &mut StepContext) {
        self.refresh_config(context.cluster);
        self.check_topics(context.cluster);
        self.admitted_count = self.members.iter().map(|(_, member)| member.target.len()).sum();
        // The first heartbeat compares the hash.
        self.topics_checked_at = None;
        for id in self.members.ids() {
            let member = &self.members[&id];
            let revokes = member.current.state == MemberState::Unrevoked && !member.current.is_away();
            self.set_rebalance_deadline(&id, revokes, context.now);
            self.renew_session(&id, context);
        }
    }

    fn on_timer(&mut self, key: TimerKey, context: &mut StepContext) {
        let id = key.member.clone();
        if let Some(cause) = self.members.deadlines(&id).expired(key, context) {
            self.remove_members(&BTreeSet::from([id]), cause, context);
        }
    }

    fn tombstone(&mut self, context: &mut StepContext) {
        for id in self.members.ids() {
            self.take_member(&id, context);
            self.write_member_tombstones(&id, context);
        }
        self.drop_unused_regexes(context);
        self.write_group_tombstones(context);
    }

    fn stores_offsets(&self) -> bool {
        true
    }

    fn empty_since(&self) -> Option<i64> {
        self.members.is_empty().then_some(self.assignment_timestamp)
    }

    fn check_commit(&self, commit: &Commit, kind: CommitKind) -> Result<(), GroupError> {
        if !needs_member(commit, kind, self.members.len()) {
            return Ok(());
        }
        let member = self.members.get(&commit.member).ok_or(GroupError::UnknownMemberId)?;
        if kind == CommitKind::Classic && !member.is_classic() {
            return Err(GroupError::UnsupportedVersion);
        }
        if member
            .current
            .may_commit(commit, |it| Some(PartitionKey { topic: it.topic_id, index: it.partition }))
        {
            return Ok(());
        }
        Err(wrong_epoch(member.is_classic() || kind == CommitKind::Transactional))
    }

    fn check_fetch(&self, fetch: &FetchOffsets) -> Result<(), GroupError> {
        let Some((id, epoch)) = fetching_member(fetch) else {
            return Ok(());
        };
        let member = self.members.get(id).ok_or(GroupError::UnknownMemberId)?;
        if *epoch == member.current.epoch { Ok(()) } else { Err(wrong_epoch(member.is_classic())) }
    }

    fn subscribed(&self) -> Subscribed {
        Subscribed::To(self.subscribed_names().into_iter().cloned().collect())
    }
}

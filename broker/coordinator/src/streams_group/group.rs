//! The state of one streams group, its timers, and the checks of offset requests.

use super::members::{Member, Members};
use super::messages::{EndpointPartitions, Role, TaskId};
use super::plan::{Plan, existing_topics};
use super::topology::Topology;
use crate::classic::members::millis;
use crate::cluster::metadata_hash;
use crate::kind::{CommitKind, HeartbeatGroup};
use crate::membership::{FIRST_EPOCH, fetching_member, needs_member, wrong_epoch};
use crate::offsets::Subscribed;
use crate::step_context::StepContext;
use crate::timers::TimerKey;
use crate::{Commit, CommitOffset, FetchOffsets, GroupError, Rebalance, RebalanceCause};
use model::Instant;
use model::time::Duration;
use records::streams_group::{LastAssignmentConfig, StreamsGroupMetadataValue};
use std::sync::Arc;

/// Estimated bytes of one copy of a task: in a target, in a current assignment and in the indexes.
const TASK_BYTES: usize = 256;

/// The name of the number of standbys among the stored configs of the assignor.
const STANDBYS_KEY: &str = "num.standby.replicas";

/// The name of the rack-aware tags there. As in Kafka, it is stored only if there are tags.
const TAGS_KEY: &str = "rack.aware.assignment.tags";

/// The maximum length of a string in a record.
const STRING_BYTES_MAX: usize = i16::MAX as usize;

/// A streams group. See the [module](super) documentation.
#[derive(Clone, Debug, Default)]
pub(crate) struct StreamsGroup {
    pub(super) id: String,
    /// The group epoch, with the topics and configs that it stands for.
    pub(super) metadata: StreamsGroupMetadataValue,
    /// The group epoch for which the members' targets were computed.
    pub(super) assignment_epoch: i32,
    /// The wall-clock time of the last target assignment or, if the group is empty, at which it became so.
    pub(super) assignment_timestamp: i64,
    pub(super) members: Members,
    /// `None` until the first member has joined.
    pub(super) topology: Option<Arc<Topology>>,
    /// The cluster version for which `plan` and `config` were computed.
    refreshed_at: Option<i64>,
    pub(super) plan: Arc<Plan>,
    pub(super) config: Config,
    /// The bytes of the tasks in the last target assignment. The limit on memory has admitted them.
    pub(super) admitted_bytes: usize,
    /// The earliest time of the next target assignment, and the config that sets it.
    pub(super) delay: Option<(Instant, &'static str)>,
    /// Whether the members' moves must be planned again, in a new epoch.
    pub(super) has_stale_moves: bool,
    /// The last group epoch that began only for that reason. It keeps the targets of the epoch before it.
    pub(super) warmup_epoch: Option<i32>,
    /// The member that has requested a shutdown. The request holds until the group is empty.
    pub(super) shutdown_by: Option<String>,
    /// The last computed partitions of the endpoints, with their hash.
    pub(super) endpoints: (u64, Arc<[EndpointPartitions]>),
}

/// The group's configs.
#[derive(Clone, Debug, Default)]
pub(super) struct Config {
    pub(super) session_timeout: Duration,
    pub(super) heartbeat_interval_ms: i32,
    pub(super) assignment_interval: Duration,
    pub(super) initial_delay: Duration,
    pub(super) standbys: usize,
    pub(super) rack_tags: Vec<String>,
    pub(super) warmups: usize,
    pub(super) acceptable_lag: i64,
    pub(super) task_offset_interval_ms: i32,
}

impl StreamsGroup {
    pub(super) fn new(id: &str) -> StreamsGroup {
        let metadata = StreamsGroupMetadataValue { epoch: FIRST_EPOCH, ..Default::default() };
        StreamsGroup { id: id.to_owned(), metadata, assignment_epoch: FIRST_EPOCH, ..StreamsGroup::default() }
    }

    /// Computes the configs and the plan again if the cluster metadata has changed.
    pub(super) fn refresh(&mut self, context: &StepContext) {
        let cluster = context.cluster;
        let before = self.refreshed_at.replace(cluster.version());
        if before == self.refreshed_at {
            return;
        }
        let number = |name| cluster.group_config(&self.id, name).number() as i32;
        let warmups = number("streams.num.warmup.replicas").max(0) as usize;
        self.has_stale_moves |=
            warmups != self.config.warmups && self.members.values().any(|it| !it.moves.is_empty());
        self.config = Config {
            session_timeout: millis(number("streams.session.timeout.ms")),
            heartbeat_interval_ms: number("streams.heartbeat.interval.ms"),
            assignment_interval: millis(number("streams.assignment.interval.ms")),
            initial_delay: millis(number("streams.initial.rebalance.delay.ms")),
            standbys: number("streams.num.standby.replicas").max(0) as usize,
            rack_tags: cluster.group_config(&self.id, "streams.rack.aware.assignment.tags").list(),
            warmups,
            acceptable_lag: cluster.group_config(&self.id, "streams.acceptable.recovery.lag").number(),
            task_offset_interval_ms: number("streams.task.offset.interval.ms"),
        };
        let Some(topology) = &self.topology else { return };
        let topics = existing_topics(&topology.record, cluster);
        if before.is_none() || metadata_hash(&topics) != self.plan.metadata_hash {
            self.plan = Arc::new(Plan::new(&topology.record, &topics, context.settings.record_bytes_max));
        }
    }

    /// Bumps the group epoch if the members have `changed`, or the topics or the assignor's configs have.
    ///
    /// Call it before the records of a change are written. A long list of records may be appended in parts,
    /// and a change without its epoch would never be assigned.
    pub(super) fn update_epoch(&mut self, changed: bool, context: &mut StepContext) {
        let validated = self.topology.as_ref().filter(|_| self.plan.problem.is_none());
        let standbys =
            LastAssignmentConfig { key: STANDBYS_KEY.into(), value: self.config.standbys.to_string() };
        let mut tags = self.config.rack_tags.join(",");
        while tags.len() > STRING_BYTES_MAX {
            tags.pop();
        }
        let tags = (!tags.is_empty()).then(|| LastAssignmentConfig { key: TAGS_KEY.into(), value: tags });
        let metadata = StreamsGroupMetadataValue {
            metadata_hash: self.plan.metadata_hash,
            validated_topology_epoch: validated.map_or(-1, |topology| topology.record.epoch),
            last_assignment_configs: Some([standbys].into_iter().chain(tags).collect()),
            ..self.metadata
        };
        if !changed && metadata.metadata_hash != self.metadata.metadata_hash {
            self.report(self.metadata.epoch, RebalanceCause::TopicsChanged, None, context);
        }
        if changed || metadata != self.metadata {
            self.metadata = StreamsGroupMetadataValue { epoch: metadata.epoch.saturating_add(1), ..metadata };
            self.write_epoch(context);
        }
    }

    /// Reports why a group epoch ends, and which member caused it.
    pub(super) fn report(
        &self,
        epoch: i32,
        cause: RebalanceCause,
        id: Option<&str>,
        context: &mut StepContext,
    ) {
        let (group, member) = (self.id.clone(), id.map(|id| (id.to_owned(), self.members[id].client())));
        context.rebalances.push(Rebalance { group, generation: epoch, cause, member });
    }

    /// Removes a member, which frees its tasks.
    pub(super) fn remove_member(&mut self, id: &str, cause: RebalanceCause, context: &mut StepContext) {
        self.report(self.metadata.epoch, cause, Some(id), context);
        self.update_epoch(true, context);
        if self.members.len() == 1 {
            self.write_assignment_epoch(context);
        }
        self.take_member(id, context);
        if self.members.is_empty() {
            (self.shutdown_by, self.endpoints, self.delay) = Default::default();
            // An empty group's assignment is current. This record is the last, so that no prefix of the log
            // has it with outdated targets.
            self.assignment_epoch = self.metadata.epoch;
            self.write_assignment_epoch(context);
        }
    }

    /// Takes a member out of the group, and writes its tombstones.
    pub(super) fn take_member(&mut self, id: &str, context: &mut StepContext) -> Member {
        let mut member = self.members.remove(id).expect("the member exists");
        context.timers.clear(&mut member.deadlines.timer, &self.id, id);
        // Kafka's replay needs this order.
        self.write_current(id, context);
        self.write_target(id, context);
        self.write_member(id, context);
        member
    }

    /// Restarts a member's session timeout.
    pub(super) fn renew_session(&mut self, id: &str, context: &mut StepContext) {
        let deadlines = self.members.deadlines(id);
        deadlines.session = context.now + self.config.session_timeout;
        deadlines.schedule(&self.id, id, context);
    }

    /// Starts a member's rebalance timeout if it has tasks to revoke, and stops it otherwise. This takes
    /// effect with the next `renew_session`.
    pub(super) fn reset_rebalance_deadline(&mut self, id: &str, now: Instant) {
        let Member { metadata, current, .. } = &self.members[id];
        let deadline = (!current.revoking.is_empty()).then(|| now + millis(metadata.rebalance_timeout_ms));
        self.members.deadlines(id).rebalance = deadline;
    }

    /// Estimated bytes of the tasks in a group of this number of members.
    pub(super) fn task_bytes(&self, members: usize) -> usize {
        self.plan.task_count * members.min(1 + self.config.standbys) * TASK_BYTES
    }
}

impl HeartbeatGroup for StreamsGroup {
    fn group_type(&self) -> &'static str {
        "streams"
    }

    fn protocol_type(&self) -> &'static str {
        "streams"
    }

    fn state_name(&self) -> &'static str {
        let topology_epoch = self.topology.as_ref().map(|topology| topology.record.epoch);
        if self.members.is_empty() {
            "Empty"
        } else if topology_epoch != Some(self.metadata.validated_topology_epoch) {
            "NotReady"
        } else if self.metadata.epoch > self.assignment_epoch {
            "Assigning"
        } else if self.members.values().all(|member| member.current.is_reconciled(self.assignment_epoch)) {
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
        let members = self.members.bytes + self.members.len() * self.id.len();
        let tasks = self.task_bytes(self.members.len()).min(self.admitted_bytes);
        members + tasks + self.topology.as_ref().map_or(0, |it| it.bytes)
    }

    fn resume(&mut self, context: &mut StepContext) {
        self.refresh(context);
        self.resume_moves();
        let assigned: usize = self.members.values().map(|member| member.target.len()).sum();
        self.admitted_bytes = assigned * (1 + self.config.standbys) * TASK_BYTES;
        for id in self.members.keys().cloned().collect::<Vec<_>>() {
            self.reset_rebalance_deadline(&id, context.now);
            self.renew_session(&id, context);
        }
    }

    fn on_timer(&mut self, key: TimerKey, context: &mut StepContext) {
        let id = key.member.clone();
        if let Some(cause) = self.members.deadlines(&id).expired(key, context) {
            self.remove_member(&id, cause, context);
        }
    }

    fn tombstone(&mut self, context: &mut StepContext) {
        assert!(self.members.is_empty(), "only an empty streams group is deleted or converted");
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
        let current = &self.members.get(&commit.member).ok_or(GroupError::UnknownMemberId)?.current;
        if kind == CommitKind::Classic {
            return Err(GroupError::UnsupportedVersion);
        }
        let task = |offset: &CommitOffset| {
            let subtopology = self.topology.as_ref()?.reader(&offset.topic)?.into();
            Some((Role::Active, TaskId { subtopology, partition: offset.partition.0 }))
        };
        if current.may_commit(commit, task) {
            Ok(())
        } else {
            Err(wrong_epoch(kind == CommitKind::Transactional))
        }
    }

    fn check_fetch(&self, fetch: &FetchOffsets) -> Result<(), GroupError> {
        let Some((id, epoch)) = fetching_member(fetch) else { return Ok(()) };
        let member = self.members.get(id).ok_or(GroupError::UnknownMemberId)?;
        if *epoch == member.current.epoch { Ok(()) } else { Err(GroupError::StaleMemberEpoch) }
    }

    fn subscribed(&self) -> Subscribed {
        let running = self.topology.iter().filter(|_| !self.members.is_empty());
        Subscribed::To(running.flat_map(|topology| topology.input_topics()).cloned().collect())
    }
}

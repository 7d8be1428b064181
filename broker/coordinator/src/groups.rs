//! All groups of one `__consumer_offsets` partition. Routes requests and timers to the right group.

#[path = "groups_audit.rs"]
mod audit;

use crate::classic::group::Group;
use crate::cluster::{ClusterView, EmptyCluster};
use crate::consumer_group;
use crate::expiry::ExpiryScan;
use crate::kind::CommitKind;
use crate::memory::Memory;
use crate::persisted_group::PersistedGroup;
use crate::settings::Settings;
use crate::step_context::StepContext;
use crate::timers::Timers;
use crate::txn_offsets::OpenTransaction;
use crate::uncommitted::Uncommitted;
use crate::{
    Commit, Effects, FetchOffsets, GroupError, GroupRequest, GroupResponse, Join, Leave, Rebalance, Token,
    Topics,
};
use model::{Instant, ProducerId, Timestamp, TopicId, Uuid};
use records::group::GroupRecord;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The group coordinator for one partition of `__consumer_offsets`. See the [crate] documentation.
#[derive(Clone, Debug)]
pub struct Groups {
    pub(crate) settings: Settings,
    pub(crate) cluster: Arc<dyn ClusterView>,
    pub(crate) by_id: GroupMap,
    timers: Timers,
    expiry_scan: ExpiryScan,
    pub(crate) uncommitted: Uncommitted,
    pub(crate) memory: Memory,
    /// The transactions that have offsets and no marker yet. Size limit: [`Memory`].
    pub(crate) transactions: BTreeMap<ProducerId, OpenTransaction>,
    /// Number of replayed records that could not be decoded.
    unreadable_records: usize,
    /// The rebalances that the last step started.
    rebalances: Vec<Rebalance>,
}

/// Groups by group ID.
pub(crate) type GroupMap = BTreeMap<String, Group>;

impl Groups {
    /// Creates a coordinator without groups. Replay the log next, then call [`Groups::loaded`].
    pub fn new(settings: Settings) -> Groups {
        Groups {
            settings,
            cluster: Arc::new(EmptyCluster::default()),
            by_id: GroupMap::new(),
            timers: Timers::default(),
            expiry_scan: ExpiryScan::default(),
            uncommitted: Uncommitted::default(),
            memory: Memory::default(),
            transactions: BTreeMap::new(),
            unreadable_records: 0,
            rebalances: Vec::new(),
        }
    }

    /// Sets the cluster metadata for the following calls. Set it before [`Groups::loaded`].
    pub fn set_cluster(&mut self, cluster: Arc<dyn ClusterView>) {
        self.cluster = cluster;
    }

    /// Number of records that [`Groups::replay`] skipped because it could not decode them.
    pub fn unreadable_records(&self) -> usize {
        self.unreadable_records
    }

    /// Applies a record from the log during loading. Records generated later are applied as they are
    /// generated.
    pub fn replay(&mut self, record: &GroupRecord) {
        assert_eq!(self.expiry_scan.next, None, "replay happens only before the groups are loaded");
        let Some(id) = group_of(record) else { return };
        let group = self.by_id.entry(id.to_owned()).or_insert_with(|| Group::new(id));
        group.persisted.replay(record);
        self.unreadable_records += usize::from(group.kind.replay(record).is_err());
        if group.kind.get().is_some() && group.persisted.generation().is_some() {
            // Compaction has removed the tombstone of the classic group.
            group.persisted.replay(&GroupRecord::Group(group.key(), None));
        }
        if group.has_no_records() {
            self.by_id.remove(id);
        }
    }

    /// Like [`Groups::replay`], for a record that is not known to be committed. All later records must be
    /// replayed this way too, and reported through [`Groups::committed`].
    pub fn replay_uncommitted(&mut self, record: &GroupRecord) {
        let empty = PersistedGroup::default();
        let known = group_of(record).and_then(|id| self.by_id.get(id));
        self.uncommitted.inherit(record, known.map_or(&empty, |group| &group.persisted));
        self.replay(record);
    }

    /// Finishes loading after the whole log was replayed, and starts a session for each persisted member.
    pub fn loaded(&mut self, now: Instant, wall: Timestamp) -> Effects {
        let (by_id, expiry_scan, mut context) = self.step(now, wall);
        expiry_scan.begin(&context);
        for group in by_id.values_mut() {
            match group.kind.get_mut() {
                Some(group) => group.resume(&mut context),
                None => group.resume(&mut context),
            }
            context.memory.recount(group);
            group.assert_invariants();
        }
        context.effects
    }

    /// Handles a request. The UUID must be random, because it may become part of a member ID. The response is
    /// in the effects of this call or of a later one.
    pub fn handle(
        &mut self,
        token: Token,
        request: GroupRequest,
        now: Instant,
        wall: Timestamp,
        random_uuid: Uuid,
    ) -> Effects {
        assert!(self.is_loaded(), "requests arrive only after the groups are loaded");
        let (by_id, _, mut context) = self.step(now, wall);
        let changed = match &request {
            GroupRequest::Join(join) => Some(join.group.clone()),
            GroupRequest::Sync(sync) => Some(sync.who.group.clone()),
            GroupRequest::Leave(leave) => Some(leave.group.clone()),
            _ => None,
        };
        dispatch(by_id, token, request, random_uuid, &mut context);
        if let Some(group) = changed.and_then(|id| by_id.get_mut(&id)) {
            context.memory.recount(group);
        }
        context.effects
    }

    /// Runs expired timers and the expiry scan. Call it at [`Groups::next_deadline`], after handling the
    /// requests that have arrived.
    pub fn tick(&mut self, now: Instant, wall: Timestamp) -> Effects {
        let (by_id, expiry_scan, mut context) = self.step(now, wall);
        while let Some(key) = context.timers.pop_due(now) {
            let group = by_id.get_mut(&key.group).expect("a deleted group has no timers");
            match group.kind.get_mut() {
                Some(group) => group.on_timer(key, &mut context),
                None => group.on_timer(key, &mut context),
            }
            group.downgrade_if_classic(&mut context);
            context.memory.recount(group);
            group.assert_invariants();
        }
        expiry_scan.step(by_id, &mut context);
        context.effects
    }

    /// Takes the rebalances that the last call of [`Groups::loaded`], [`Groups::handle`] or [`Groups::tick`]
    /// started. The next such call drops them.
    pub fn take_rebalances(&mut self) -> Vec<Rebalance> {
        std::mem::take(&mut self.rebalances)
    }

    /// Marks the oldest `records` uncommitted records, generated or replayed, as committed. Call it before
    /// sending the responses that waited for them.
    pub fn committed(&mut self, records: usize) {
        self.uncommitted.commit(records);
    }

    /// Estimated bytes of members, their metadata and their assignments, and of pending offsets.
    pub fn metadata_bytes(&self) -> usize {
        self.memory.used()
    }

    /// Sets the broker's `limit` on [`Groups::metadata_bytes`], of which other coordinators use `elsewhere`.
    /// There is no limit until this is called.
    pub fn limit_metadata(&mut self, limit: usize, elsewhere: usize) {
        (self.memory.limit, self.memory.elsewhere) = (limit, elsewhere);
    }

    /// The topics with committed or pending offsets. The caller must report those that no longer exist,
    /// however long ago they were deleted.
    pub fn topics(&self) -> Topics {
        let mut topics: BTreeSet<(&str, TopicId)> = BTreeSet::new();
        for group in self.by_id.values() {
            for (topic, partitions) in group.persisted.offsets() {
                topics.extend(partitions.values().map(|value| (topic.as_str(), TopicId(value.topic_id))));
            }
            let pending = group.persisted.pending_offsets();
            for (topic, partition) in pending.partitions() {
                topics.extend(pending.of(topic, partition).map(|value| (topic, TopicId(value.topic_id))));
            }
        }
        topics.into_iter().map(|(topic, id)| (topic.to_owned(), id)).collect()
    }

    /// Splits the state for one request or timer tick.
    fn step(&mut self, now: Instant, wall: Timestamp) -> (&mut GroupMap, &mut ExpiryScan, StepContext<'_>) {
        let Groups { settings, cluster, by_id, timers, expiry_scan, uncommitted, memory, rebalances, .. } =
            self;
        rebalances.clear();
        let (cluster, effects) = (&**cluster, Effects::default());
        (
            by_id,
            expiry_scan,
            StepContext { settings, cluster, timers, uncommitted, memory, now, wall, effects, rebalances },
        )
    }

    /// Whether [`Groups::loaded`] has been called.
    pub(crate) fn is_loaded(&self) -> bool {
        self.expiry_scan.next.is_some()
    }

    /// When to call [`Groups::tick`] next. None before the groups are loaded.
    pub fn next_deadline(&self) -> Option<Instant> {
        let expiry_scan = self.expiry_scan.next?;
        Some(self.timers.next().map_or(expiry_scan, |next| next.min(expiry_scan)))
    }
}

/// The ID of the group that a record belongs to, if any.
fn group_of(record: &GroupRecord) -> Option<&str> {
    match record {
        GroupRecord::Group(key, _) => Some(&key.group),
        GroupRecord::Offset(key, _) => Some(&key.group),
        GroupRecord::LegacyOffset(key, _) => Some(&key.group),
        GroupRecord::Other { .. } => record.other_group(),
    }
}

/// Runs `act` on a group. Fails with `InvalidGroupId` if the ID is empty, and with `missing` if the group
/// does not exist.
fn with_group<R>(
    by_id: &mut GroupMap,
    id: &str,
    missing: GroupError,
    act: impl FnOnce(&mut Group) -> R,
) -> Result<R, GroupError> {
    if id.is_empty() {
        return Err(GroupError::InvalidGroupId);
    }
    let group = by_id.get_mut(id).ok_or(missing)?;
    let result = act(group);
    group.assert_invariants();
    Ok(result)
}

/// Dispatches a request to its group.
fn dispatch(
    by_id: &mut GroupMap,
    token: Token,
    request: GroupRequest,
    random_uuid: Uuid,
    context: &mut StepContext,
) {
    if consumer_group::handle_classic(by_id, token, &request, random_uuid, context) {
        return;
    }
    match request {
        GroupRequest::Consumer(request) => {
            consumer_group::handle(by_id, token, request, random_uuid, context)
        }
        GroupRequest::Join(join) => join_group(by_id, token, &join, random_uuid, context),
        GroupRequest::Sync(sync) => {
            let sync = with_group(by_id, &sync.who.group, GroupError::UnknownMemberId, |group| {
                group.sync(token, &sync, context)
            });
            if let Err(error) = sync {
                context.respond(token, GroupResponse::Synced(Err(error)));
            }
        }
        GroupRequest::Heartbeat(member) => {
            let alive = with_group(by_id, &member.group, GroupError::UnknownMemberId, |group| {
                group.heartbeat(&member, context)
            });
            context.respond(token, GroupResponse::Alive(alive.and_then(|alive| alive)));
        }
        GroupRequest::Leave(leave) => {
            let left = leave_group(by_id, &leave, context);
            // When the last member leaves, an empty generation is persisted.
            context.respond_after_commit(token, GroupResponse::Left(left));
        }
        GroupRequest::Commit(commit) => {
            let committed = commit_offsets(by_id, &commit, CommitKind::Current, context);
            context.respond_after_commit(token, GroupResponse::Committed(committed));
        }
        GroupRequest::ClassicCommit(commit) => {
            let committed = commit_offsets(by_id, &commit, CommitKind::Classic, context);
            context.respond_after_commit(token, GroupResponse::Committed(committed));
        }
        GroupRequest::Fetch(fetch) => fetch_offsets(by_id, token, &fetch, context),
        GroupRequest::DeleteOffsets(delete) => {
            let deleted = with_group(by_id, &delete.group, GroupError::GroupIdNotFound, |group| {
                group.delete_offsets(&delete, context)
            });
            context.respond_after_commit(
                token,
                GroupResponse::OffsetsDeleted(deleted.and_then(|deleted| deleted)),
            );
        }
        GroupRequest::Describe(id) => {
            // Respond immediately, so that an operator can inspect groups while the log cannot commit.
            let classic = by_id.get(&id).filter(|group| group.kind.get().is_none());
            let described = classic.map(Group::describe).ok_or(GroupError::GroupIdNotFound);
            context.respond(token, GroupResponse::Described(described));
        }
        GroupRequest::List(list) => {
            let listed = by_id.values().filter_map(|group| group.list(&list)).collect();
            context.respond(token, GroupResponse::Listed(listed));
        }
        GroupRequest::Share(id, request) => crate::share_group::handle(by_id, token, &id, request, context),
        GroupRequest::Streams(request) => crate::streams_group::handle(by_id, token, request, context),
        GroupRequest::Survey => {
            let surveyed = by_id.values().map(Group::survey).collect();
            context.respond(token, GroupResponse::Surveyed(surveyed));
        }
        GroupRequest::Delete(id) => {
            // A group with an empty ID can have offsets, as in Kafka.
            let deleted = by_id.get_mut(&id).ok_or(GroupError::GroupIdNotFound);
            let deleted = deleted.and_then(|group| group.delete(context));
            if deleted.is_ok() {
                context.memory.release(by_id.remove(&id).expect("found above"));
            }
            context.respond_after_commit(token, GroupResponse::Deleted(deleted));
        }
        GroupRequest::TopicsDeleted(deleted_topics) => {
            for group in by_id.values_mut() {
                group.delete_topic_offsets(&deleted_topics, context);
            }
            context.respond_after_commit(token, GroupResponse::Deleted(Ok(())));
        }
    }
}

/// Handles JoinGroup. The first member creates the group.
fn join_group(by_id: &mut GroupMap, token: Token, join: &Join, random_uuid: Uuid, context: &mut StepContext) {
    let timeouts = context.settings.session_timeout_min_ms..=context.settings.session_timeout_max_ms;
    if !join.group.is_empty() && !timeouts.contains(&join.session_timeout_ms) {
        return context.reject_join(token, GroupError::InvalidSessionTimeout, join.member.clone());
    }
    if let Some(group) = by_id.get_mut(&join.group).filter(|group| group.kind.get().is_some()) {
        if group.member_count() > 0 || !group.stores_offsets() {
            return context.reject_join(token, GroupError::InconsistentGroupProtocol, String::new());
        }
        if !join.member.is_empty() {
            return context.reject_join(token, GroupError::UnknownMemberId, join.member.clone());
        }
        let empty_since = group.empty_since().filter(|_| group.persisted.has_offsets());
        group.reset_kind(context);
        if let Some(since) = empty_since {
            // The retention period must continue until the first generation is persisted.
            group.persist_empty(Timestamp(since), context);
        }
    }
    let is_new = !join.group.is_empty() && join.member.is_empty() && !by_id.contains_key(&join.group);
    if is_new {
        by_id.insert(join.group.clone(), Group { creator: join.client.clone(), ..Group::new(&join.group) });
    }
    let joined = with_group(by_id, &join.group, GroupError::UnknownMemberId, |group| {
        group.join(token, join, random_uuid, context)
    });
    if let Err(error) = joined {
        context.reject_join(token, error, join.member.clone());
    }
    if is_new && let Some(group) = by_id.get_mut(&join.group) {
        if group.members.is_empty() && group.pending.is_empty() {
            // A rejected join leaves no group behind: that would use memory without a limit.
            by_id.remove(&join.group);
        } else {
            group.persist_creation(context);
        }
    }
}

/// Handles LeaveGroup. If the group does not exist, every member is unknown.
fn leave_group(
    by_id: &mut GroupMap,
    leave: &Leave,
    context: &mut StepContext,
) -> Result<Vec<Result<(), GroupError>>, GroupError> {
    match with_group(by_id, &leave.group, GroupError::UnknownMemberId, |group| group.leave(leave, context)) {
        Err(GroupError::UnknownMemberId) => Ok(vec![Err(GroupError::UnknownMemberId); leave.members.len()]),
        left => left,
    }
}

/// Handles OffsetCommit. A client that assigns partitions itself may commit to any empty group, including a
/// new one or one with an empty ID.
fn commit_offsets(
    by_id: &mut GroupMap,
    commit: &Commit,
    kind: CommitKind,
    context: &mut StepContext,
) -> Vec<Result<(), GroupError>> {
    if commit.generation < 0 && !by_id.contains_key(&commit.group) {
        let mut group = Group::new(&commit.group);
        let results = group.commit(commit, kind, context);
        // A commit that stores nothing creates no group, so rejected requests use no memory.
        if !group.persisted.is_empty() {
            by_id.insert(commit.group.clone(), group);
        }
        return results;
    }
    match by_id.get_mut(&commit.group) {
        Some(group) => group.commit(commit, kind, context),
        None => vec![Err(GroupError::GroupIdNotFound); commit.offsets.len()],
    }
}

/// Handles OffsetFetch. Responds immediately with the replicated offsets if they are known and the request
/// does not require stable offsets. Otherwise responds with the latest offsets once their records are
/// committed. A group that does not exist has no offsets.
fn fetch_offsets(by_id: &GroupMap, token: Token, fetch: &FetchOffsets, context: &mut StepContext) {
    if let Some(Err(error)) =
        by_id.get(&fetch.group).and_then(|group| Some(group.kind.get()?.check_fetch(fetch)))
    {
        return context.respond(token, GroupResponse::Offsets(Err(error)));
    }
    let empty = PersistedGroup::default();
    let persisted = by_id.get(&fetch.group).map_or(&empty, |group| &group.persisted);
    let before = context.uncommitted.before(&fetch.group).filter(|_| !fetch.stable);
    let respond_now = before.is_some();
    let offsets = GroupResponse::Offsets(Ok(persisted.fetch(fetch, &before.unwrap_or_default())));
    if respond_now { context.respond(token, offsets) } else { context.respond_after_commit(token, offsets) }
}

#[cfg(test)]
#[path = "groups_test.rs"]
mod tests;

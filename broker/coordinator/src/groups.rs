//! All groups of one `__consumer_offsets` partition. Routes requests and timers to the right group.

use crate::classic::group::Group;
use crate::expiry::Sweep;
use crate::memory::Memory;
use crate::persisted_group::Recorded;
use crate::settings::Settings;
use crate::step_context::Turn;
use crate::timers::Timers;
use crate::uncommitted::Uncommitted;
use crate::{Answer, Commit, Effects, FetchOffsets, Join, Leave, Question, Refusal, Token, Topics};
use model::{Instant, Timestamp, TopicId, Uuid};
use records::group::GroupRecord;
use std::collections::{BTreeMap, BTreeSet};

/// The group coordinator for one partition of `__consumer_offsets`. See the [crate] documentation.
#[derive(Clone, Debug)]
pub struct Groups {
    settings: Settings,
    by_id: ById,
    timers: Timers,
    sweep: Sweep,
    uncommitted: Uncommitted,
    memory: Memory,
}

/// Groups by group ID.
pub(crate) type ById = BTreeMap<String, Group>;

impl Groups {
    /// Creates a coordinator without groups. Replay the log next, then call [`Groups::loaded`].
    pub fn new(settings: Settings) -> Groups {
        Groups {
            settings,
            by_id: ById::new(),
            timers: Timers::default(),
            sweep: Sweep::default(),
            uncommitted: Uncommitted::default(),
            memory: Memory::default(),
        }
    }

    /// Applies a record from the log during loading. Records generated later are applied as they are
    /// generated.
    pub fn replay(&mut self, record: &GroupRecord) {
        assert_eq!(self.sweep.next, None, "the log is replayed before anybody asks");
        let Some(id) = group_of(record) else { return };
        let group = self.by_id.entry(id.to_owned()).or_insert_with(|| Group::new(id));
        group.recorded.replay(record);
        if group.recorded.is_empty() {
            self.by_id.remove(id);
        }
    }

    /// Like [`Groups::replay`], for a record that is not known to be committed. All later records must be
    /// replayed this way too, and reported through [`Groups::committed`].
    pub fn replay_uncommitted(&mut self, record: &GroupRecord) {
        let nothing = Recorded::default();
        let known = group_of(record).and_then(|id| self.by_id.get(id));
        self.uncommitted.inherit(record, known.map_or(&nothing, |group| &group.recorded));
        self.replay(record);
    }

    /// Finishes loading after the whole log was replayed, and starts a session for each persisted member.
    pub fn loaded(&mut self, now: Instant, wall: Timestamp) -> Effects {
        let Groups { settings, by_id, timers, sweep, uncommitted, memory } = self;
        let mut turn = Turn { settings, timers, uncommitted, memory, now, wall, effects: Effects::default() };
        sweep.begin(&turn);
        for group in by_id.values_mut() {
            group.resume(&mut turn);
            turn.memory.recount(group);
            group.assert_invariants();
        }
        turn.effects
    }

    /// Handles a request. The UUID must be random, because it may become part of a member ID. The response is
    /// in the effects of this call or of a later one.
    pub fn ask(
        &mut self,
        token: Token,
        question: Question,
        now: Instant,
        wall: Timestamp,
        drawn: Uuid,
    ) -> Effects {
        let Groups { settings, by_id, timers, sweep, uncommitted, memory } = self;
        assert!(sweep.next.is_some(), "nobody asks before the groups are loaded");
        let mut turn = Turn { settings, timers, uncommitted, memory, now, wall, effects: Effects::default() };
        let changed = match &question {
            Question::Join(join) => Some(join.group.clone()),
            Question::Sync(sync) => Some(sync.who.group.clone()),
            Question::Leave(leave) => Some(leave.group.clone()),
            _ => None,
        };
        answer(by_id, token, question, drawn, &mut turn);
        if let Some(group) = changed.and_then(|id| by_id.get_mut(&id)) {
            turn.memory.recount(group);
        }
        turn.effects
    }

    /// Runs expired timers and the expiry scan. Call it at [`Groups::next_deadline`], after handling the
    /// requests that have arrived.
    pub fn tick(&mut self, now: Instant, wall: Timestamp) -> Effects {
        let Groups { settings, by_id, timers, sweep, uncommitted, memory } = self;
        let mut turn = Turn { settings, timers, uncommitted, memory, now, wall, effects: Effects::default() };
        while let Some(whose) = turn.timers.take(now) {
            let group = by_id.get_mut(&whose.group).expect("a group that is gone has no alarms");
            group.ring(whose, &mut turn);
            turn.memory.recount(group);
            group.assert_invariants();
        }
        sweep.go_on(by_id, &mut turn);
        turn.effects
    }

    /// Marks the oldest `records` uncommitted records, generated or replayed, as committed. Call it before
    /// sending the responses that waited for them.
    pub fn committed(&mut self, records: usize) {
        self.uncommitted.commit(records);
    }

    /// Estimated bytes of members, their metadata and their assignments.
    pub fn metadata_bytes(&self) -> usize {
        self.memory.used()
    }

    /// Sets the broker's `limit` on [`Groups::metadata_bytes`], of which other coordinators use `elsewhere`. There is no
    /// limit until this is called.
    pub fn limit_metadata(&mut self, limit: usize, elsewhere: usize) {
        (self.memory.limit, self.memory.elsewhere) = (limit, elsewhere);
    }

    /// The topics with committed offsets. The caller must report those that no longer exist, however long ago
    /// they were deleted.
    pub fn topics(&self) -> Topics {
        let mut topics: BTreeSet<(&str, TopicId)> = BTreeSet::new();
        for group in self.by_id.values() {
            for (topic, partitions) in group.recorded.offsets() {
                topics.extend(partitions.values().map(|value| (topic.as_str(), TopicId(value.topic_id))));
            }
        }
        topics.into_iter().map(|(topic, id)| (topic.to_owned(), id)).collect()
    }

    /// When to call [`Groups::tick`] next. None before the groups are loaded.
    pub fn next_deadline(&self) -> Option<Instant> {
        let sweep = self.sweep.next?;
        Some(self.timers.next().map_or(sweep, |next| next.min(sweep)))
    }
}

/// The ID of the group that a record belongs to, if any.
fn group_of(record: &GroupRecord) -> Option<&str> {
    match record {
        GroupRecord::Group(key, _) => Some(&key.group),
        GroupRecord::Offset(key, _) => Some(&key.group),
        GroupRecord::LegacyOffset(key, _) => Some(&key.group),
        GroupRecord::Other { .. } => None,
    }
}

/// Runs `act` on a group. Fails with `InvalidGroupId` if the ID is empty, and with `missing` if the group
/// does not exist.
fn with<R>(
    by_id: &mut ById,
    id: &str,
    missing: Refusal,
    act: impl FnOnce(&mut Group) -> R,
) -> Result<R, Refusal> {
    if id.is_empty() {
        return Err(Refusal::InvalidGroupId);
    }
    let group = by_id.get_mut(id).ok_or(missing)?;
    let result = act(group);
    group.assert_invariants();
    Ok(result)
}

/// Dispatches a request to its group.
fn answer(by_id: &mut ById, token: Token, question: Question, drawn: Uuid, turn: &mut Turn) {
    match question {
        Question::Join(join) => join_group(by_id, token, &join, drawn, turn),
        Question::Sync(sync) => {
            let sync = with(by_id, &sync.who.group, Refusal::UnknownMemberId, |group| {
                group.sync(token, &sync, turn)
            });
            if let Err(refusal) = sync {
                turn.answer(token, Answer::Synced(Err(refusal)));
            }
        }
        Question::Heartbeat(who) => {
            let alive =
                with(by_id, &who.group, Refusal::UnknownMemberId, |group| group.heartbeat(&who, turn));
            turn.answer(token, Answer::Alive(alive.and_then(|alive| alive)));
        }
        Question::Leave(leave) => {
            let left = leave_group(by_id, &leave, turn);
            // When the last member leaves, an empty generation is persisted.
            turn.answer_committed(token, Answer::Left(left));
        }
        Question::Commit(commit) => {
            let committed = commit_offsets(by_id, &commit, turn);
            turn.answer_committed(token, Answer::Committed(committed));
        }
        Question::Fetch(fetch) => fetch_offsets(by_id, token, &fetch, turn),
        Question::DeleteOffsets(delete) => {
            let deleted = with(by_id, &delete.group, Refusal::GroupIdNotFound, |group| {
                group.delete_offsets(&delete, turn)
            });
            turn.answer_committed(token, Answer::OffsetsDeleted(deleted.and_then(|deleted| deleted)));
        }
        Question::Describe(id) => {
            // Respond immediately, so that an operator can inspect groups while the log cannot commit.
            let described = by_id.get(&id).map(Group::describe).ok_or(Refusal::GroupIdNotFound);
            turn.answer(token, Answer::Described(described));
        }
        Question::List(list) => {
            let listed = by_id.values().filter_map(|group| group.list(&list)).collect();
            turn.answer(token, Answer::Listed(listed));
        }
        Question::Survey => {
            let surveyed = by_id.values().map(Group::survey).collect();
            turn.answer(token, Answer::Surveyed(surveyed));
        }
        Question::Delete(id) => {
            // A group with an empty ID can have offsets, as in Kafka.
            let deleted = by_id.get_mut(&id).ok_or(Refusal::GroupIdNotFound);
            let deleted = deleted.and_then(|group| group.delete(turn));
            if deleted.is_ok() {
                turn.memory.forget(by_id.remove(&id).expect("found above"));
            }
            turn.answer_committed(token, Answer::Deleted(deleted));
        }
        Question::TopicsDeleted(gone) => {
            for group in by_id.values_mut() {
                group.forget_topics(&gone, turn);
            }
            turn.answer_committed(token, Answer::Deleted(Ok(())));
        }
    }
}

/// Handles JoinGroup. The first member creates the group.
fn join_group(by_id: &mut ById, token: Token, join: &Join, drawn: Uuid, turn: &mut Turn) {
    let timeouts = turn.settings.session_timeout_min_ms..=turn.settings.session_timeout_max_ms;
    if !join.group.is_empty() && !timeouts.contains(&join.session_timeout_ms) {
        return turn.refuse_join(token, Refusal::InvalidSessionTimeout, join.member.clone());
    }
    let is_new = !join.group.is_empty() && join.member.is_empty() && !by_id.contains_key(&join.group);
    if is_new {
        by_id.insert(join.group.clone(), Group { creator: join.client.clone(), ..Group::new(&join.group) });
    }
    let joined =
        with(by_id, &join.group, Refusal::UnknownMemberId, |group| group.join(token, join, drawn, turn));
    if let Err(refusal) = joined {
        turn.refuse_join(token, refusal, join.member.clone());
    }
    // A rejected join leaves no group behind: that would use memory without a limit.
    if is_new && by_id[&join.group].members.is_empty() && by_id[&join.group].pending.is_empty() {
        by_id.remove(&join.group);
    }
}

/// Handles LeaveGroup. If the group does not exist, every member is unknown.
fn leave_group(
    by_id: &mut ById,
    leave: &Leave,
    turn: &mut Turn,
) -> Result<Vec<Result<(), Refusal>>, Refusal> {
    match with(by_id, &leave.group, Refusal::UnknownMemberId, |group| group.leave(leave, turn)) {
        Err(Refusal::UnknownMemberId) => Ok(vec![Err(Refusal::UnknownMemberId); leave.members.len()]),
        left => left,
    }
}

/// Handles OffsetCommit. A client that assigns partitions itself may commit to any empty group, including a
/// new one or one with an empty ID.
fn commit_offsets(by_id: &mut ById, commit: &Commit, turn: &mut Turn) -> Vec<Result<(), Refusal>> {
    if commit.generation < 0 && !by_id.contains_key(&commit.group) {
        let mut group = Group::new(&commit.group);
        let results = group.commit(commit, turn);
        // A commit that stores nothing creates no group, so rejected requests use no memory.
        if !group.recorded.is_empty() {
            by_id.insert(commit.group.clone(), group);
        }
        return results;
    }
    match by_id.get_mut(&commit.group) {
        Some(group) => group.commit(commit, turn),
        None => vec![Err(Refusal::GroupIdNotFound); commit.offsets.len()],
    }
}

/// Handles OffsetFetch. Responds immediately with the replicated offsets if they are known and the request
/// does not require stable offsets. Otherwise responds with the latest offsets once their records are
/// committed. A group that does not exist has no offsets.
fn fetch_offsets(by_id: &ById, token: Token, fetch: &FetchOffsets, turn: &mut Turn) {
    let nothing = Recorded::default();
    let recorded = by_id.get(&fetch.group).map_or(&nothing, |group| &group.recorded);
    let before = turn.uncommitted.before(&fetch.group).filter(|_| !fetch.stable);
    let at_once = before.is_some();
    let offsets = Answer::Offsets(Ok(recorded.fetch(fetch, &before.unwrap_or_default())));
    if at_once { turn.answer(token, offsets) } else { turn.answer_committed(token, offsets) }
}

#[cfg(test)]
#[path = "groups_test.rs"]
mod tests;

#[cfg(test)]
#[path = "groups_prop.rs"]
mod properties;

//! The reference model of the classic protocol. It gives every response, the time at which it is due, and the
//! group's state and members. It knows no limit on bytes, no other protocol and no stall of the broker.

use super::requests::{GROUP, decode_assignment, decode_subscription};
use crate::check::Checked;
use bytes::Bytes;
use coordinator::GroupError::*;
use coordinator::*;
use model::time::Duration;
use model::{Instant, Uuid};
use records::group::{GroupMetadataValue, GroupRecord};
use std::collections::BTreeMap;

/// The session of a member that has not received a JoinGroup response yet.
const FIRST_SESSION: Duration = Duration::from_secs(300);
/// The time for which a rebalance waits for a client that got MEMBER_ID_REQUIRED.
const PENDING_WAIT: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum Phase {
    #[default]
    Empty,
    PreparingRebalance,
    CompletingRebalance,
    Stable,
}

#[derive(Debug, Default)]
struct Entry {
    instance: Option<String>,
    protocols: Vec<(String, Bytes)>,
    session_timeout: Duration,
    rebalance_timeout: Duration,
    assignment: Bytes,
    expires: Option<Instant>,
    is_new: bool,
    must_sync: bool,
    /// The delayed JoinGroup during `PreparingRebalance`, and otherwise the delayed SyncGroup.
    request: Option<Token>,
}

impl Entry {
    fn metadata(&self, protocol: &str) -> Option<Bytes> {
        self.protocols.iter().find(|it| it.0 == protocol).map(|it| it.1.clone())
    }
}

#[derive(Debug, Default)]
pub(super) struct Rebalances {
    settings: Settings,
    now: Instant,
    phase: Phase,
    generation: i32,
    protocol_type: String,
    protocol: String,
    leader: String,
    members: BTreeMap<String, Entry>,
    /// For each unused member ID, the time until which a rebalance waits for it, and its expiry.
    pending: BTreeMap<String, (Option<Instant>, Instant)>,
    deadline: Option<Instant>,
    /// During the initial delay: its latest end, and whether another member has joined.
    initial: Option<(Instant, bool)>,
    responses: BTreeMap<Token, GroupResponse>,
}

fn millis(ms: i32) -> Duration {
    Duration::from_millis(ms.max(0) as u64)
}

fn join_error(refusal: GroupError) -> GroupResponse {
    GroupResponse::Joined(Err(JoinGroupError { refusal, member: String::new() }))
}

impl Rebalances {
    /// The group of a new coordinator, from its last record.
    pub(super) fn load(stored: Option<&GroupMetadataValue>, settings: Settings, now: Instant) -> Rebalances {
        let mut it = Rebalances { settings, now, ..Rebalances::default() };
        let Some(stored) = stored.cloned() else { return it };
        (it.generation, it.protocol_type) = (stored.generation, stored.protocol_type);
        (it.protocol, it.leader) = (stored.protocol.unwrap_or_default(), stored.leader.unwrap_or_default());
        for member in stored.members {
            let session_timeout = millis(member.session_timeout);
            let entry = Entry {
                instance: member.group_instance_id,
                protocols: vec![(it.protocol.clone(), member.subscription)],
                session_timeout,
                rebalance_timeout: if member.rebalance_timeout == -1 {
                    session_timeout
                } else {
                    millis(member.rebalance_timeout)
                },
                assignment: member.assignment,
                expires: Some(now + session_timeout),
                ..Entry::default()
            };
            it.members.insert(member.member_id, entry);
            it.phase = Phase::Stable;
        }
        if it.members.len() > it.settings.size_max {
            it.start_rebalance();
        }
        it
    }

    /// Applies a request. `exists` is whether the coordinator lists the group.
    pub(super) fn request(&mut self, token: Token, request: &GroupRequest, uuid: Uuid, exists: bool) {
        let response = match request {
            GroupRequest::Join(join) => self.join(token, join, uuid, exists).err().map(join_error),
            GroupRequest::Sync(sync) => self.sync(token, sync).err().map(|it| GroupResponse::Synced(Err(it))),
            GroupRequest::Heartbeat(sender) => {
                Some(GroupResponse::Alive(self.check_sender(sender).and_then(|()| {
                    self.renew(&sender.member);
                    self.reject_during(Phase::PreparingRebalance)
                })))
            }
            GroupRequest::Leave(leave) => {
                let results = leave.members.iter().map(|(id, instance)| self.leave(id, instance));
                let results: Vec<_> = results.collect();
                if results.contains(&Ok(())) && self.phase != Phase::Empty {
                    self.start_rebalance();
                }
                Some(GroupResponse::Left(Ok(results)))
            }
            GroupRequest::Delete(group) if group == GROUP && self.phase == Phase::Empty => {
                return self.pending.clear();
            }
            _ => return,
        };
        self.responses.extend(response.map(|it| (token, it)));
        self.end_join_if_complete();
    }

    /// Checks the result of OffsetCommit or TxnOffsetCommit. Only the former counts as a heartbeat.
    pub(super) fn check_commit(
        &mut self,
        sender: &Member,
        is_transactional: bool,
        result: Result<(), GroupError>,
    ) -> Checked {
        if self.phase == Phase::Empty {
            ensure_eq!(result.is_ok(), sender.generation < 0, "{sender:?} commits to an empty group");
            return Ok(());
        }
        let expected = match is_transactional {
            true if sender.generation < 0 && sender.member.is_empty() && sender.instance.is_none() => Ok(()),
            true => self.check_sender(sender),
            false => self
                .check_sender(sender)
                .and(self.reject_during(Phase::CompletingRebalance))
                .map(|()| self.renew(&sender.member)),
        };
        ensure_eq!(result, expected, "the commit of {sender:?} has a wrong result");
        Ok(())
    }

    /// Applies the timeouts up to `until`. At equal times, the group's precedes those of its members.
    pub(super) fn advance(&mut self, until: Instant) {
        loop {
            let sessions = self.members.iter().filter_map(|(id, it)| Some((it.expires?, Some(id))));
            let pending = self.pending.iter().map(|(id, it)| (it.0.unwrap_or(it.1), Some(id)));
            let next = sessions.chain(pending).chain(self.deadline.map(|at| (at, None))).min();
            let Some((at, id)) = next.filter(|it| it.0 <= until) else { break };
            self.now = at;
            match id.cloned() {
                Some(id) => self.member_timeout(id),
                None => self.group_timeout(),
            }
            self.end_join_if_complete();
        }
        self.now = until;
    }

    /// Compares the responses since the last call, and then the group.
    pub(super) fn check(&mut self, effects: &Effects, group: Option<Description>) -> Checked {
        for OutgoingResponse { token, when, answer } in &effects.answers {
            let found = match answer {
                GroupResponse::Joined(Err(it)) => &join_error(it.refusal),
                GroupResponse::Joined(_)
                | GroupResponse::Synced(_)
                | GroupResponse::Alive(_)
                | GroupResponse::Left(_) => answer,
                _ => continue,
            };
            let expected = self.responses.remove(token);
            ensure_eq!(Some(found), expected.as_ref(), "a response is wrong or early: {self:?}");
            let is_stored = matches!(found, GroupResponse::Synced(Ok(_)))
                || (matches!(found, GroupResponse::Joined(Ok(_)))
                    && self.phase == Phase::Stable
                    && !effects.records.is_empty());
            ensure!(!is_stored || *when == When::Committed, "{found:?} does not wait for the log");
        }
        ensure!(self.responses.is_empty(), "responses are late: {self:?}");
        if effects.records.iter().any(|it| matches!(it, GroupRecord::Group(_, None))) {
            self.generation = 0;
        }
        let (state, members) = group.map_or(("Empty", Vec::new()), |it| (it.state, it.members));
        ensure_eq!(state, format!("{:?}", self.phase), "the group has a wrong state: {self:?}");
        ensure!(
            members.iter().map(|it| &it.member).eq(self.members.keys()),
            "{members:?} differ from {self:?}"
        );
        Ok(())
    }

    fn join(&mut self, token: Token, join: &Join, uuid: Uuid, exists: bool) -> Result<(), GroupError> {
        let known = self.resolve(&join.member, &join.instance);
        self.check_join(join, &known, exists)?;
        let mut entry = Entry {
            instance: join.instance.clone(),
            session_timeout: millis(join.session_timeout_ms),
            rebalance_timeout: millis(join.rebalance_timeout_ms),
            ..Entry::default()
        };
        for protocol in &join.protocols {
            if entry.metadata(&protocol.0).is_none() {
                entry.protocols.push(protocol.clone());
            }
        }
        let id = if join.member.is_empty() { new_member_id(join, uuid) } else { known.clone() };
        if known.is_empty() && join.instance.is_none() && join.id_first {
            let awaited = self.now + entry.session_timeout.min(PENDING_WAIT);
            self.pending.insert(id, (Some(awaited), self.now + entry.session_timeout));
            return Err(MemberIdRequired);
        }
        let response = if known.is_empty() || (join.instance.is_none() && self.pending.remove(&id).is_some())
        {
            if self.members.is_empty() {
                (self.leader, self.protocol_type) = (id.clone(), join.protocol_type.clone());
            }
            self.initial = self.initial.map(|(end, _)| (end, true));
            self.members
                .insert(id.clone(), Entry { is_new: true, expires: Some(self.now + FIRST_SESSION), ..entry });
            None
        } else if known != id {
            self.replace(&known, &id, entry, join.can_skip_assignment)
        } else {
            self.check_id(&id, &join.instance)?;
            self.rejoin(&id, entry)
        };
        if let Some(joined) = response {
            self.responses.insert(token, GroupResponse::Joined(Ok(joined)));
        } else {
            self.start_rebalance();
            self.fail_request(&id, RebalanceInProgress);
            self.entry(&id).request = Some(token);
        }
        Ok(())
    }

    fn check_join(&mut self, join: &Join, known: &str, exists: bool) -> Result<(), GroupError> {
        if join.session_timeout_ms < self.settings.session_timeout_min_ms {
            return Err(InvalidSessionTimeout);
        }
        if !exists && !join.member.is_empty() {
            return Err(UnknownMemberId);
        }
        let counts = |it: &&Entry| self.phase != Phase::PreparingRebalance || it.request.is_some();
        if self.members.get(known).filter(counts).is_none()
            && self.members.values().filter(counts).count() >= self.settings.size_max
        {
            self.remove(known);
            self.pending.remove(known);
            return Err(GroupMaxSizeReached);
        }
        let has_type = self.phase == Phase::Empty || join.protocol_type == self.protocol_type;
        (has_type && join.protocols.iter().any(|it| self.is_common(&it.0)))
            .then_some(())
            .ok_or(InconsistentGroupProtocol)
    }

    /// A member joins again. Returns the response, unless the group must rebalance.
    fn rejoin(&mut self, id: &str, new: Entry) -> Option<Joined> {
        let may_repeat =
            self.phase == Phase::CompletingRebalance || (self.phase == Phase::Stable && self.leader != id);
        let it = self.entry(id);
        if may_repeat && it.protocols == new.protocols {
            return Some(self.joined(id));
        }
        (it.protocols, it.session_timeout, it.rebalance_timeout) =
            (new.protocols, new.session_timeout, new.rebalance_timeout);
        None
    }

    /// A static member returns (KIP-345, KIP-814). Returns the response, unless the group must rebalance.
    fn replace(&mut self, old_id: &str, id: &str, new: Entry, can_skip: bool) -> Option<Joined> {
        self.fail_request(old_id, FencedInstanceId);
        let old = self.members.remove(old_id)?;
        let owned = decode_subscription(&old.metadata(&self.protocol).unwrap_or_default()).owned_partitions;
        self.members.insert(id.into(), Entry { assignment: old.assignment, must_sync: old.must_sync, ..new });
        self.renew(id);
        let as_follower = self.joined(id);
        if self.leader == old_id {
            self.leader = id.into();
        }
        let assigned = Vec::from_iter(self.members.values().flat_map(|it| decode_assignment(&it.assignment)));
        let revokes = owned.iter().flat_map(|it| &it.partitions).any(|it| !assigned.contains(it));
        (self.phase == Phase::Stable && !revokes && self.vote() == self.protocol).then(|| match can_skip {
            true => Joined { skip_assignment: self.leader == id, ..self.joined(id) },
            false => as_follower,
        })
    }

    fn sync(&mut self, token: Token, sync: &Sync) -> Result<(), GroupError> {
        self.check_sender(&sync.who)?;
        if sync.protocol.iter().any(|it| *it != self.protocol) {
            return Err(InconsistentGroupProtocol);
        }
        self.reject_during(Phase::PreparingRebalance)?;
        let id = &sync.who.member;
        self.fail_request(id, RebalanceInProgress);
        (self.entry(id).request, self.entry(id).must_sync) = (Some(token), false);
        self.deadline.take_if(|_| self.members.values().all(|it| !it.must_sync));
        if self.phase == Phase::CompletingRebalance && *id == self.leader {
            self.phase = Phase::Stable;
            self.ids(|it| it.request.is_some()).iter().for_each(|id| self.renew(id));
            for (id, it) in &mut self.members {
                it.assignment = sync
                    .assignments
                    .iter()
                    .rfind(|it| it.0 == *id)
                    .map(|it| it.1.clone())
                    .unwrap_or_default();
            }
        }
        for it in self.members.values_mut().filter(|_| self.phase == Phase::Stable) {
            let Some(token) = it.request.take() else { continue };
            let (protocol_type, protocol) = (self.protocol_type.clone(), self.protocol.clone());
            let synced = Synced { protocol_type, protocol, assignment: it.assignment.clone() };
            self.responses.insert(token, GroupResponse::Synced(Ok(synced)));
        }
        Ok(())
    }

    fn leave(&mut self, id: &str, instance: &Option<String>) -> Result<(), GroupError> {
        let id = self.resolve(id, instance);
        if self.pending.remove(&id).is_some() {
            return Ok(());
        }
        self.check_id(&id, instance)?;
        self.remove(&id);
        Ok(())
    }

    fn member_timeout(&mut self, id: String) {
        if let Some((_, expires)) = self.pending.remove(&id) {
            self.pending.extend((expires > self.now).then_some((id, (None, expires))));
        } else if let Entry { request: Some(_), is_new: false, expires, .. } = self.entry(&id) {
            *expires = None;
        } else {
            self.remove(&id);
            self.start_rebalance();
        }
    }

    fn group_timeout(&mut self) {
        if self.phase != Phase::PreparingRebalance {
            self.ids(|it| it.must_sync).iter().for_each(|id| self.remove(id));
            self.start_rebalance();
        } else if let Some((end, true)) = self.initial
            && self.now < end
        {
            self.deadline = Some(end.min(self.now + self.settings.initial_rebalance_delay));
            self.initial = Some((end, false));
        } else {
            self.ids(|it| it.request.is_none() && it.instance.is_none())
                .iter()
                .for_each(|id| self.remove(id));
            self.end_join();
        }
    }

    fn start_rebalance(&mut self) {
        if self.phase == Phase::PreparingRebalance {
            return;
        }
        for id in self.ids(|it| it.request.is_some()) {
            self.fail_request(&id, RebalanceInProgress);
            self.renew(&id);
        }
        let end = self.rebalance_end();
        self.initial = (self.phase == Phase::Empty).then_some((end, false));
        self.deadline = Some(self.initial.map_or(end, |_| self.now + self.settings.initial_rebalance_delay));
        self.phase = Phase::PreparingRebalance;
    }

    fn end_join_if_complete(&mut self) {
        if self.phase == Phase::PreparingRebalance
            && self.members.values().all(|it| it.request.is_some() && self.initial.is_none())
            && self.pending.values().all(|it| it.0.is_none())
        {
            self.end_join();
        }
    }

    fn end_join(&mut self) {
        let joined = self.ids(|it| it.request.is_some());
        if joined.is_empty() && !self.members.is_empty() {
            // The group keeps waiting for its static members.
            self.deadline = Some(self.rebalance_end().max(self.now + Duration::from_secs(1)));
            return;
        }
        self.generation += 1;
        (self.phase, self.deadline, self.initial, self.protocol) = (Phase::Empty, None, None, self.vote());
        let Some(first) = joined.first() else { return };
        if !joined.contains(&self.leader) {
            self.leader.clone_from(first);
        }
        (self.phase, self.deadline) = (Phase::CompletingRebalance, Some(self.rebalance_end()));
        for id in self.ids(|_| true) {
            self.renew(&id);
            let it = self.entry(&id);
            (it.is_new, it.must_sync) = (false, true);
            if let Some(token) = it.request.take() {
                self.responses.insert(token, GroupResponse::Joined(Ok(self.joined(&id))));
            }
        }
    }

    fn joined(&self, id: &str) -> Joined {
        let members = self.members.iter().filter(|_| self.leader == id).map(|(id, it)| {
            (id.clone(), it.instance.clone(), it.metadata(&self.protocol).unwrap_or_default())
        });
        Joined {
            generation: self.generation,
            protocol_type: self.protocol_type.clone(),
            protocol: self.protocol.clone(),
            leader: self.leader.clone(),
            skip_assignment: false,
            member: id.into(),
            members: members.collect(),
        }
    }

    /// Each member votes for its first assignor that all support. A tie goes to the first by name.
    fn vote(&self) -> String {
        let votes = self
            .members
            .values()
            .filter_map(|it| it.protocols.iter().map(|it| &it.0).find(|it| self.is_common(it)));
        let votes: Vec<_> = votes.collect();
        let winner = votes.iter().min_by_key(|name| (votes.iter().filter(|it| it != name).count(), **name));
        winner.map(|it| it.to_string()).unwrap_or_default()
    }

    fn is_common(&self, protocol: &str) -> bool {
        self.members.values().all(|it| it.metadata(protocol).is_some())
    }

    fn rebalance_end(&self) -> Instant {
        self.now + self.members.values().map(|it| it.rebalance_timeout).max().unwrap_or_default()
    }

    /// The given member ID or, if that is empty, the ID of the instance's member.
    fn resolve(&self, id: &str, instance: &Option<String>) -> String {
        self.ids(|it| id.is_empty() && instance.is_some() && it.instance == *instance)
            .pop()
            .unwrap_or_else(|| id.into())
    }

    fn check_id(&self, id: &str, instance: &Option<String>) -> Result<(), GroupError> {
        match self.members.get(id) {
            Some(it) if instance.is_none() || it.instance == *instance => Ok(()),
            _ if self.resolve("", instance).is_empty() => Err(UnknownMemberId),
            _ => Err(FencedInstanceId),
        }
    }

    fn check_sender(&self, sender: &Member) -> Result<(), GroupError> {
        self.check_id(&sender.member, &sender.instance)?;
        (sender.generation == self.generation).then_some(()).ok_or(IllegalGeneration)
    }

    fn reject_during(&self, phase: Phase) -> Result<(), GroupError> {
        (self.phase != phase).then_some(()).ok_or(RebalanceInProgress)
    }

    fn remove(&mut self, id: &str) {
        self.fail_request(id, UnknownMemberId);
        self.members.remove(id);
        if self.leader == id {
            self.leader = self.members.keys().next().cloned().unwrap_or_default();
        }
    }

    fn fail_request(&mut self, id: &str, error: GroupError) {
        let Some(token) = self.members.get_mut(id).and_then(|it| it.request.take()) else { return };
        let is_join = self.phase == Phase::PreparingRebalance;
        self.responses
            .insert(token, if is_join { join_error(error) } else { GroupResponse::Synced(Err(error)) });
    }

    fn renew(&mut self, id: &str) {
        self.entry(id).expires = Some(self.now + self.members[id].session_timeout);
    }

    fn entry(&mut self, id: &str) -> &mut Entry {
        self.members.get_mut(id).expect("the model has the member")
    }

    fn ids(&self, selects: impl Fn(&Entry) -> bool) -> Vec<String> {
        self.members.iter().filter(|(_, it)| selects(it)).map(|(id, _)| id.clone()).collect()
    }
}

/// The instance ID or the client ID, and then the UUID as Java prints it.
fn new_member_id(join: &Join, uuid: Uuid) -> String {
    let mut suffix = format!("{:032x}", u128::from_be_bytes(uuid.0));
    [20, 16, 12, 8].into_iter().for_each(|at| suffix.insert(at, '-'));
    format!("{}-{suffix}", join.instance.as_ref().unwrap_or(&join.client.id))
}

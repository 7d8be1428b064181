//! SyncGroup, which distributes the assignments, and Heartbeat, which keeps a member's session alive.
//!
//! The leader's SyncGroup carries all assignments. They are persisted, and sent once that record is
//! committed. A SyncGroup that arrives before the leader's is delayed until then.

use super::group::{Group, State};
use crate::step_context::Turn;
use crate::{Answer, Member, Refusal, Sync, Synced, Token};
use bytes::Bytes;
use std::collections::BTreeMap;

impl Group {
    /// Handles SyncGroup.
    pub(crate) fn sync(&mut self, token: Token, sync: &Sync, turn: &mut Turn) {
        let id = sync.who.member.clone();
        if let Err(refusal) = self.check_sync(sync) {
            return turn.answer(token, Answer::Synced(Err(refusal)));
        }
        self.unsynced.remove(&id);
        if self.unsynced.is_empty() {
            turn.timers.clear(&mut self.deadline, &self.id, "");
        }
        if let State::Stable = self.state {
            return turn.answer_committed(token, Answer::Synced(Ok(self.synced(&id))));
        }
        let member = self.members.get_mut(&id).expect("checked above");
        if let Some(before) = member.syncing.replace(token) {
            turn.answer(before, Answer::Synced(Err(Refusal::RebalanceInProgress)));
        }
        if self.leader.as_ref() == Some(&id) {
            self.assign(&sync.assignments, turn);
        }
    }

    fn check_sync(&self, sync: &Sync) -> Result<(), Refusal> {
        self.check_member(&sync.who)?;
        let differs =
            |theirs: &Option<String>, ours: &str| theirs.as_deref().is_some_and(|name| name != ours);
        if differs(&sync.protocol_type, &self.protocol_type)
            || differs(&sync.protocol, self.protocol.as_deref().unwrap_or_default())
        {
            return Err(Refusal::InconsistentGroupProtocol);
        }
        match self.state {
            State::PreparingRebalance { .. } => Err(Refusal::RebalanceInProgress),
            _ => Ok(()),
        }
    }

    /// Checks that the member exists and is in the current generation.
    pub(crate) fn check_member(&self, who: &Member) -> Result<(), Refusal> {
        self.members.check(&who.member, who.instance.as_deref())?;
        if who.generation == self.generation { Ok(()) } else { Err(Refusal::IllegalGeneration) }
    }

    /// Persists the leader's assignments and responds to the delayed SyncGroup requests.
    fn assign(&mut self, assignments: &[(String, Bytes)], turn: &mut Turn) {
        let assignments: BTreeMap<&str, &Bytes> =
            assignments.iter().map(|(id, bytes)| (id.as_str(), bytes)).collect();
        // Copy the assignments, so that they do not keep the request buffer alive.
        let assigned =
            |id: &str| assignments.get(id).map_or_else(Bytes::new, |bytes| Bytes::copy_from_slice(bytes));
        if let Err(refusal) = self.write(turn.wall, assigned, turn) {
            self.refuse_syncs(refusal, turn);
            return self.rebalance(turn);
        }
        self.state = State::Stable;
        let waiting: Vec<(String, Token)> = self
            .members
            .iter_mut()
            .filter_map(|(id, member)| Some((id.clone(), member.syncing.take()?)))
            .collect();
        for (id, token) in waiting {
            turn.answer_committed(token, Answer::Synced(Ok(self.synced(&id))));
            self.hear_of(&id, turn);
        }
    }

    /// The SyncGroup response for a member of a stable group.
    fn synced(&self, member: &str) -> Synced {
        Synced {
            protocol_type: self.protocol_type.clone(),
            protocol: self.protocol.clone().expect("a generation has an assignor"),
            assignment: self.recorded.member(member).expect("the log has the members").assignment.clone(),
        }
    }

    /// Handles Heartbeat: renews the session, and reports a rebalance in progress.
    pub(crate) fn heartbeat(&mut self, who: &Member, turn: &mut Turn) -> Result<(), Refusal> {
        self.check_member(who)?;
        self.hear_of(&who.member, turn);
        match self.state {
            State::PreparingRebalance { .. } => Err(Refusal::RebalanceInProgress),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
#[path = "sync_test.rs"]
mod tests;

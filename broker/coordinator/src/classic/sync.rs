//! SyncGroup, by which members learn what they get, and Heartbeat, by which they stay.
//!
//! The leader's SyncGroup says what everybody gets. That is written down, and told when it is committed; whoever has asked before
//! waits for it, and whoever asks later is told at once.

use super::group::{Group, State};
use crate::step_context::Turn;
use crate::{Answer, Member, Refusal, Sync, Synced, Token};
use bytes::Bytes;
use std::collections::BTreeMap;

impl Group {
    /// A member asks what it gets.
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

    /// Whether somebody is in this generation.
    pub(crate) fn check_member(&self, who: &Member) -> Result<(), Refusal> {
        self.members.check(&who.member, who.instance.as_deref())?;
        if who.generation == self.generation { Ok(()) } else { Err(Refusal::IllegalGeneration) }
    }

    /// The leader has said who gets what.
    fn assign(&mut self, assignments: &[(String, Bytes)], turn: &mut Turn) {
        let assignments: BTreeMap<&str, &Bytes> =
            assignments.iter().map(|(id, bytes)| (id.as_str(), bytes)).collect();
        // Copied: they must not hold on to the request's memory.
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

    /// What a member of a stable group gets.
    fn synced(&self, member: &str) -> Synced {
        Synced {
            protocol_type: self.protocol_type.clone(),
            protocol: self.protocol.clone().expect("a generation has an assignor"),
            assignment: self.recorded.member(member).expect("the log has the members").assignment.clone(),
        }
    }

    /// A member is alive. It learns that it has to join again.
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

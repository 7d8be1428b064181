//! SyncGroup, which distributes the assignments, and Heartbeat, which keeps a member's session alive.
//!
//! The leader's SyncGroup carries all assignments. They are persisted, and sent once that record is
//! committed. A SyncGroup that arrives before the leader's is delayed until then.

use super::group::{Group, State};
use crate::step_context::StepContext;
use crate::{GroupError, GroupResponse, Member, RebalanceCause, Sync, Synced, Token};
use bytes::Bytes;
use std::collections::BTreeMap;

impl Group {
    /// Handles SyncGroup.
    pub(crate) fn sync(&mut self, token: Token, sync: &Sync, context: &mut StepContext) {
        let id = sync.who.member.clone();
        if let Err(error) = self.check_sync(sync) {
            return context.respond(token, GroupResponse::Synced(Err(error)));
        }
        self.unsynced.remove(&id);
        if self.unsynced.is_empty() {
            context.timers.clear(&mut self.deadline, &self.id, "");
        }
        if let State::Stable = self.state {
            return context.respond_after_commit(token, GroupResponse::Synced(Ok(self.sync_response(&id))));
        }
        let member = self.members.get_mut(&id).expect("checked above");
        if let Some(before) = member.syncing.replace(token) {
            context.respond(before, GroupResponse::Synced(Err(GroupError::RebalanceInProgress)));
        }
        if self.leader.as_ref() == Some(&id) {
            self.assign(&sync.assignments, context);
        }
    }

    fn check_sync(&self, sync: &Sync) -> Result<(), GroupError> {
        self.check_member(&sync.who)?;
        let differs =
            |theirs: &Option<String>, ours: &str| theirs.as_deref().is_some_and(|name| name != ours);
        if differs(&sync.protocol_type, &self.protocol_type)
            || differs(&sync.protocol, self.protocol.as_deref().unwrap_or_default())
        {
            return Err(GroupError::InconsistentGroupProtocol);
        }
        match self.state {
            State::PreparingRebalance { .. } => Err(GroupError::RebalanceInProgress),
            _ => Ok(()),
        }
    }

    /// Checks that the member exists and is in the current generation.
    pub(crate) fn check_member(&self, identity: &Member) -> Result<(), GroupError> {
        self.members.check(&identity.member, identity.instance.as_deref())?;
        if identity.generation == self.generation { Ok(()) } else { Err(GroupError::IllegalGeneration) }
    }

    /// Persists the leader's assignments and responds to the delayed SyncGroup requests.
    fn assign(&mut self, assignments: &[(String, Bytes)], context: &mut StepContext) {
        let assignments: BTreeMap<&str, &Bytes> =
            assignments.iter().map(|(id, bytes)| (id.as_str(), bytes)).collect();
        // Copy the assignments, so that they do not keep the request buffer alive.
        let assigned =
            |id: &str| assignments.get(id).map_or_else(Bytes::new, |bytes| Bytes::copy_from_slice(bytes));
        if let Err(error) = self.persist_generation(context.wall, assigned, context) {
            self.report(
                RebalanceCause::AssignmentRejected,
                self.leader.as_deref().unwrap_or_default(),
                context,
            );
            self.fail_delayed_syncs(error, context);
            return self.rebalance(context);
        }
        self.state = State::Stable;
        let waiting: Vec<(String, Token)> = self
            .members
            .iter_mut()
            .filter_map(|(id, member)| Some((id.clone(), member.syncing.take()?)))
            .collect();
        for (id, token) in waiting {
            context.respond_after_commit(token, GroupResponse::Synced(Ok(self.sync_response(&id))));
            self.renew_session(&id, context);
        }
    }

    /// The SyncGroup response for a member of a stable group.
    fn sync_response(&self, member: &str) -> Synced {
        Synced {
            protocol_type: self.protocol_type.clone(),
            protocol: self.protocol.clone().expect("a generation has an assignor"),
            assignment: self.persisted.member(member).expect("the log has the members").assignment.clone(),
        }
    }

    /// Handles Heartbeat: renews the session, and reports a rebalance in progress.
    pub(crate) fn heartbeat(
        &mut self,
        identity: &Member,
        context: &mut StepContext,
    ) -> Result<(), GroupError> {
        self.check_member(identity)?;
        self.renew_session(&identity.member, context);
        match self.state {
            State::PreparingRebalance { .. } => Err(GroupError::RebalanceInProgress),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
#[path = "sync_test.rs"]
mod tests;

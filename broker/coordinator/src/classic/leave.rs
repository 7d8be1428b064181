//! LeaveGroup and DeleteGroups.

use super::group::{Group, State};
use crate::step_context::Turn;
use crate::{Leave, Refusal};
use records::group::{GroupRecord, OffsetCommitKey};

impl Group {
    /// Removes the leaving members and rebalances the group.
    pub(crate) fn leave(&mut self, leave: &Leave, turn: &mut Turn) -> Vec<Result<(), Refusal>> {
        let (before, members) = (self.members.len(), leave.members.iter());
        let left = members.map(|(id, instance)| self.let_go(id, instance.as_deref(), turn)).collect();
        if self.members.len() < before {
            self.rebalance(turn);
        } else {
            // A pending ID has no assignment, so no rebalance is needed, but the join phase may have been
            // waiting for it.
            self.complete_if_joined(turn);
        }
        left
    }

    fn let_go(&mut self, id: &str, instance: Option<&str>, turn: &mut Turn) -> Result<(), Refusal> {
        if id.is_empty() {
            // An administrator removes a static member by its instance ID alone.
            let id = instance.and_then(|instance| self.members.of_instance(instance)).cloned();
            self.remove(&id.ok_or(Refusal::UnknownMemberId)?, turn);
            return Ok(());
        }
        if let Some(mut pending) = self.pending.remove(id) {
            turn.timers.clear(&mut pending.alarm, &self.id, id);
            return Ok(());
        }
        self.members.check(id, instance)?;
        self.remove(id, turn);
        Ok(())
    }

    /// Deletes the group and its offsets. Fails unless the group is empty.
    pub(crate) fn delete(&mut self, turn: &mut Turn) -> Result<(), Refusal> {
        let State::Empty = self.state else { return Err(Refusal::NonEmptyGroup) };
        let offsets = self.recorded.offsets().iter();
        let committed: Vec<OffsetCommitKey> = offsets
            .flat_map(|(topic, partitions)| {
                partitions.keys().map(|partition| self.offset_key(topic, *partition))
            })
            .collect();
        for key in committed {
            self.decide(GroupRecord::Offset(key, None), turn);
        }
        self.dissolve(turn);
        Ok(())
    }

    /// Writes the tombstone of a group without members or offsets, and clears its timers. The caller must
    /// then drop the group.
    pub(crate) fn dissolve(&mut self, turn: &mut Turn) {
        if self.recorded.generation().is_some() {
            self.decide(GroupRecord::Group(self.key(), None), turn);
        }
        for (id, mut pending) in std::mem::take(&mut self.pending) {
            turn.timers.clear(&mut pending.alarm, &self.id, &id);
        }
        assert!(self.recorded.is_empty(), "nothing is left of a group that is gone");
    }
}

#[cfg(test)]
#[path = "leave_test.rs"]
mod tests;

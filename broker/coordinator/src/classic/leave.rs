//! LeaveGroup and DeleteGroups.

use super::group::{Group, State};
use crate::step_context::StepContext;
use crate::{GroupError, Leave, RebalanceCause};
use records::group::{GroupRecord, OffsetCommitKey};

impl Group {
    /// Removes the leaving members and rebalances the group.
    pub(crate) fn leave(&mut self, leave: &Leave, context: &mut StepContext) -> Vec<Result<(), GroupError>> {
        let members = leave.members.iter();
        let results: Vec<_> =
            members.map(|(id, instance)| self.remove_leaving(id, instance.as_deref(), context)).collect();
        if results.contains(&Ok(())) && !matches!(self.state, State::Empty) {
            self.rebalance(context);
        }
        results
    }

    fn remove_leaving(
        &mut self,
        id: &str,
        instance: Option<&str>,
        context: &mut StepContext,
    ) -> Result<(), GroupError> {
        if id.is_empty() {
            // An administrator removes a static member by its instance ID alone.
            let id = instance.and_then(|instance| self.members.by_instance(instance)).cloned();
            let id = id.ok_or(GroupError::UnknownMemberId)?;
            self.report(RebalanceCause::Removed, &id, context);
            self.remove(&id, context);
            return Ok(());
        }
        if let Some(mut pending) = self.pending.remove(id) {
            context.timers.clear(&mut pending.timer, &self.id, id);
            if !self.members.is_empty() {
                self.report(RebalanceCause::Left, id, context);
            }
            return Ok(());
        }
        self.members.check(id, instance)?;
        self.report(RebalanceCause::Left, id, context);
        self.remove(id, context);
        Ok(())
    }

    /// Deletes the group and its offsets, including pending ones. Fails unless the group is empty.
    pub(crate) fn delete(&mut self, context: &mut StepContext) -> Result<(), GroupError> {
        if self.member_count() > 0 || !matches!(self.state, State::Empty) {
            return Err(GroupError::NonEmptyGroup);
        }
        let partitions = self.persisted.partitions().into_iter();
        let keys: Vec<OffsetCommitKey> =
            partitions.map(|(topic, partition)| self.offset_key(topic, partition)).collect();
        for key in keys {
            self.append(GroupRecord::Offset(key, None), context);
        }
        self.tombstone(context);
        Ok(())
    }

    /// Writes the tombstone of a group without members or offsets, and clears its timers. The caller must
    /// then drop the group.
    pub(crate) fn tombstone(&mut self, context: &mut StepContext) {
        self.reset_kind(context);
        assert!(self.persisted.is_empty(), "a deleted group has no persisted state");
    }
}

#[cfg(test)]
#[path = "leave_test.rs"]
mod tests;

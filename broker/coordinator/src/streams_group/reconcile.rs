//! Computes the target assignment, and moves one member towards its part of it.

use super::assignor::{MemberSpec, assign};
use super::group::StreamsGroup;
use super::members::{Current, Member};
use super::messages::{Role, Status, Tasks};
use crate::membership::{MemberState, may_own_any};
use crate::step_context::StepContext;
use std::collections::BTreeMap;

impl StreamsGroup {
    /// Computes the targets for a new group epoch. Returns a status if that must wait.
    pub(super) fn assign_if_due(&mut self, context: &mut StepContext) -> Option<(Status, String)> {
        if self.assignment_epoch >= self.metadata.epoch {
            return None;
        }
        if let Some((_, config)) = self.delay.filter(|(until, _)| context.now < *until) {
            return Some((Status::AssignmentDelayed, format!("The next assignment waits for {config}.")));
        }
        let bytes = self.task_bytes(self.members.len());
        if !context.memory.admits_growth(bytes.saturating_sub(self.admitted_bytes), self.members.len()) {
            let message = "The tasks do not fit into the broker's tidemark.group.metadata.max.bytes.";
            return Some((Status::AssignmentDelayed, message.to_owned()));
        }
        self.admitted_bytes = bytes;
        let specs = self.members.values().map(|member| MemberSpec {
            process: &member.metadata.process_id,
            previous: &member.target,
            offsets: &member.offsets[0],
        });
        let (stateful, stateless) = (self.plan.tasks(true), self.plan.tasks(false));
        let targets = assign(&specs.collect::<Vec<_>>(), &stateful, &stateless, self.config.standbys);
        for (id, target) in self.members.keys().cloned().zip(targets).collect::<Vec<_>>() {
            if target != self.members[&id].target {
                self.members.update(&id, |member| member.target = target);
                self.write_target(&id, context);
            }
        }
        self.assignment_epoch = self.metadata.epoch;
        self.delay = Some((context.now + self.config.assignment_interval, "streams.assignment.interval.ms"));
        self.write_assignment_epoch(context);
        None
    }

    /// Takes a member's next step. The member reports `known_epoch` and, perhaps, what it owns. Returns
    /// whether the tasks that it may run have changed.
    pub(super) fn reconcile(
        &mut self,
        id: &str,
        known_epoch: i32,
        owned: Option<&Tasks>,
        context: &mut StepContext,
    ) -> bool {
        let member @ Member { current, .. } = &self.members[id];
        if current.is_revoking(owned) || current.is_reconciled(self.assignment_epoch) {
            return false;
        }
        let next = self.towards_target(member, owned);
        if next == *current {
            return false;
        }
        let changed = !next.assigned.keys().eq(current.assigned.keys());
        self.members.update(id, |member| member.current = Current { previous_epoch: known_epoch, ..next });
        self.reset_rebalance_deadline(id, context.now);
        self.write_current(id, context);
        changed
    }

    fn towards_target(&self, member: &Member, owned: Option<&Tasks>) -> Current {
        let current = &member.current;
        let (mut assigned, revoking): (BTreeMap<_, _>, _) =
            current.assigned.clone().into_iter().partition(|(task, _)| member.target.contains(task));
        if !revoking.is_empty() && may_own_any(owned, &revoking) {
            return Current { state: MemberState::Unrevoked, assigned, revoking, ..*current };
        }
        let mut state = MemberState::Stable;
        for task in member.target.iter().filter(|task| !current.assigned.contains_key(task)) {
            if self.members.is_unreleased(member, task) {
                state = MemberState::Unreleased;
            } else {
                assigned.insert(task.clone(), if task.0 == Role::Active { self.assignment_epoch } else { 0 });
            }
        }
        Current { epoch: self.assignment_epoch, state, assigned, revoking: BTreeMap::new(), ..*current }
    }
}

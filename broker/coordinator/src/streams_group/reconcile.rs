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
        if self.warmup_epoch != Some(self.metadata.epoch) {
            self.update_targets(context);
        }
        self.plan_moves();
        self.assignment_epoch = self.metadata.epoch;
        self.delay = Some((context.now + self.config.assignment_interval, "streams.assignment.interval.ms"));
        self.write_assignment_epoch(context);
        None
    }

    fn update_targets(&mut self, context: &mut StepContext) {
        let specs = self.members.values().map(|member| MemberSpec {
            process: &member.metadata.process_id,
            previous: &member.target,
            kept: &member.moves.kept,
            tags: member.tag_values(&self.config.rack_tags),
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
    }

    /// Takes a member's next step. The member reports `known_epoch` and, perhaps, what it owns. Returns
    /// whether the tasks that it may run have changed.
    pub(super) fn reconcile(
        &mut self,
        id: &str,
        known_epoch: i32,
        reported: Option<&Tasks>,
        context: &mut StepContext,
    ) -> bool {
        let member @ Member { current, .. } = &self.members[id];
        let owned = reported.map(|tasks| member.in_current_roles(tasks));
        if current.is_revoking(owned.as_ref()) || current.is_reconciled(self.assignment_epoch) {
            return false;
        }
        let next = self.towards_target(member, reported);
        if next == *current {
            return false;
        }
        let changed = !next.assigned.keys().eq(current.assigned.keys());
        self.members.update(id, |member| member.current = Current { previous_epoch: known_epoch, ..next });
        self.reset_rebalance_deadline(id, context.now);
        self.write_current(id, context);
        changed
    }

    /// A task that stays with the member changes its role within one response. Otherwise Kafka Streams would
    /// close the task, and lose the contents of its in-memory stores.
    fn towards_target(&self, member: &Member, reported: Option<&Tasks>) -> Current {
        let owned = reported.map(|tasks| member.in_current_roles(tasks));
        let (current, target) = (&member.current, member.interim_target());
        let (mut assigned, mut revoking): (BTreeMap<_, _>, _) =
            current.assigned.clone().into_iter().partition(|(task, _)| target.contains(task));
        revoking.retain(|(role, task), _| {
            let is_wanted = |role: &Role| target.contains(&(*role, task.clone()));
            let Some(next) = [Role::Active, Role::Standby, Role::Warmup].into_iter().find(is_wanted) else {
                return true;
            };
            // The member keeps its copy until it can have the active task.
            assigned.insert((if next == Role::Active { *role } else { next }, task.clone()), 0);
            // A member that has missed its promotion sees no change, and would never report a revocation.
            *role == Role::Active
                && reported.is_none_or(|tasks| {
                    tasks.contains(&(*role, task.clone())) || !tasks.contains(&(next, task.clone()))
                })
        });
        if !revoking.is_empty() && may_own_any(owned.as_ref(), &revoking) {
            return Current { state: MemberState::Unrevoked, assigned, revoking, ..*current };
        }
        // In the state `Unreleased`, any later coordinator continues towards the stored target.
        let mut state = if member.moves.is_empty() { MemberState::Stable } else { MemberState::Unreleased };
        for task in target.iter().filter(|task| !current.assigned.contains_key(task)) {
            if self.members.is_unreleased(member, task) {
                state = MemberState::Unreleased;
                continue;
            }
            for role in [Role::Standby, Role::Warmup] {
                assigned.remove(&(role, task.1.clone()));
            }
            assigned.insert(task.clone(), if task.0 == Role::Active { self.assignment_epoch } else { 0 });
        }
        Current { epoch: self.assignment_epoch, state, assigned, revoking: BTreeMap::new(), ..*current }
    }
}

#[cfg(test)]
#[path = "reconcile_test.rs"]
mod tests;

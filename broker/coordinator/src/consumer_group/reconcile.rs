//! Moves one member towards its target, without ever giving a partition two owners.
//!
//! ```text
//! the member                                         its next state   its epoch
//! owns partitions that are not in its target         Unrevoked        unchanged
//! lacks partitions that other members still own      Unreleased       the assignment epoch
//! has exactly its target                             Stable           the assignment epoch
//! ```
//!
//! An `Unrevoked` member stays so until it reports that it owns none of the partitions that it had to revoke.

use super::group::ConsumerGroup;
use super::member::{Current, Member, Owned, regex};
use super::messages::Partitions;
use crate::cluster::ClusterView;
use crate::membership::{MemberState, may_own_any};
use crate::step_context::StepContext;
use model::{PartitionKey, TopicId};
use std::collections::BTreeSet;

impl ConsumerGroup {
    /// Takes a member's next step. The member reports `known_epoch` and, perhaps, what it owns. Returns
    /// whether the partitions that it may use have changed.
    pub(super) fn reconcile(
        &mut self,
        id: &str,
        known_epoch: i32,
        owned: Option<&Partitions>,
        resubscribed: bool,
        context: &mut StepContext,
    ) -> bool {
        let member = &self.members[id];
        let current = &member.current;
        let is_revoking = current.is_revoking(owned);
        let next = if !is_revoking && !member.current.is_reconciled(self.assignment_epoch) {
            self.towards_target(member, owned, &self.subscribed_ids(member, context.cluster))
        } else if resubscribed {
            // The next target may be an assignment interval away, and the member must stop at once.
            without_unsubscribed(current, owned, &self.subscribed_ids(member, context.cluster))
        } else {
            return false;
        };
        if next == *current {
            return false;
        }
        let changed = !next.assigned.keys().eq(current.assigned.keys());
        let (is_classic, revokes) = (member.is_classic(), next.state == MemberState::Unrevoked);
        let keeps_deadline = is_classic || (is_revoking && revokes);
        if !keeps_deadline {
            self.set_rebalance_deadline(id, revokes, context.now);
        }
        self.members.set_current(id, Current { previous_epoch: known_epoch, ..next });
        self.write_current(id, context);
        changed
    }

    /// Whether a member waits for a partition of its target that another member owns.
    pub(super) fn waits_for_release(&self, member: &Member) -> bool {
        member.target.iter().any(|partition| self.is_owned_by_another(member, partition))
    }

    fn is_owned_by_another(&self, member: &Member, partition: &PartitionKey) -> bool {
        member.current.assignment_epoch(partition).is_none() && self.members.is_owned(partition)
    }

    fn towards_target(
        &self,
        member: &Member,
        owned: Option<&Partitions>,
        subscribed: &BTreeSet<TopicId>,
    ) -> Current {
        let current = &member.current;
        let is_wanted = |partition: &PartitionKey| {
            member.target.contains(partition) && subscribed.contains(&partition.topic)
        };
        let (mut assigned, revoking): (Owned, Owned) =
            current.assigned.iter().partition(|(partition, _)| is_wanted(partition));
        if !revoking.is_empty() && may_own_any(owned, &revoking) {
            return Current { state: MemberState::Unrevoked, assigned, revoking, ..*current };
        }
        let mut state = MemberState::Stable;
        for partition in member.target.iter().filter(|partition| is_wanted(partition)) {
            if self.is_owned_by_another(member, partition) {
                state = MemberState::Unreleased;
            } else {
                assigned.entry(*partition).or_insert(self.assignment_epoch);
            }
        }
        Current { epoch: self.assignment_epoch, state, assigned, revoking: Owned::new(), ..*current }
    }

    /// The topics of a member's current and target assignments that exist and that it subscribes to.
    fn subscribed_ids(&self, member: &Member, cluster: &dyn ClusterView) -> BTreeSet<TopicId> {
        let partitions = member.current.assigned.keys().chain(&member.target);
        let mut ids: BTreeSet<TopicId> = partitions.map(|partition| partition.topic).collect();
        let names = &member.metadata.subscribed_topic_names;
        ids.retain(|id| {
            cluster.topic_by_id(*id).is_some_and(|topic| {
                names.binary_search_by(|name| name.as_str().cmp(&topic.name)).is_ok()
                    || self.regexes.matches(regex(&member.metadata), &topic.name)
            })
        });
        ids
    }
}

/// Revokes the partitions of topics that the member no longer subscribes to.
fn without_unsubscribed(
    current: &Current,
    owned: Option<&Partitions>,
    subscribed: &BTreeSet<TopicId>,
) -> Current {
    let (assigned, mut revoking): (Owned, Owned) =
        current.assigned.iter().partition(|(partition, _)| subscribed.contains(&partition.topic));
    revoking.extend(&current.revoking);
    if !revoking.is_empty() && may_own_any(owned, &revoking) {
        return Current { state: MemberState::Unrevoked, assigned, revoking, ..*current };
    }
    Current { assigned, revoking: Owned::new(), ..*current }
}

//! Recognizes the first of the two generations of a cooperative rebalance (KIP-429).
//!
//! That generation assigns a moving partition to no member. Its owner revokes it and rejoins, which starts
//! the second generation. A new process with the owner's instance ID owns nothing, so it would not rejoin.

use super::group::Group;
use records::consumer_protocol::{self, ConsumerProtocolAssignment, ConsumerProtocolSubscription};
use std::collections::{BTreeMap, BTreeSet};

impl Group {
    /// Whether the member `id` reported a partition as owned that the persisted generation does not assign.
    pub(super) fn awaits_revocation(&self, id: &str) -> bool {
        let Some(member) = self.persisted.member(id).filter(|_| self.uses_consumer_protocol()) else {
            return false;
        };
        let subscription: ConsumerProtocolSubscription =
            consumer_protocol::decode(member.subscription.clone()).unwrap_or_default();
        let owned = subscription.owned_partitions.into_iter().filter(|it| !it.partitions.is_empty());
        let mut unassigned: BTreeMap<String, BTreeSet<i32>> =
            owned.map(|it| (it.topic, it.partitions.into_iter().collect())).collect();
        // The member usually keeps all its partitions, so that no other assignment is decoded.
        let others = self.persisted.generation().into_iter().flat_map(|it| &it.members);
        std::iter::once(member).chain(others).all(|member| {
            let assignment: ConsumerProtocolAssignment =
                consumer_protocol::decode(member.assignment.clone()).unwrap_or_default();
            for assigned in assignment.assigned_partitions {
                let Some(indexes) = unassigned.get_mut(&assigned.topic) else { continue };
                assigned.partitions.iter().for_each(|index| _ = indexes.remove(index));
                if indexes.is_empty() {
                    unassigned.remove(&assigned.topic);
                }
            }
            !unassigned.is_empty()
        })
    }
}

//! The partition assignors, compatible by name with those of Kafka's consumers.
//!
//! The group leader assigns for all members, which may use other client libraries. An assignor's guarantees
//! are therefore part of the protocol, but its algorithm is not:
//!
//! * `range` gives each member a contiguous range of every topic, in member order. Co-partitioned topics get
//!   the same partition numbers.
//! * `cooperative-sticky` keeps as many existing assignments as balance allows. It never assigns a partition
//!   that another member still owns: that member first revokes it and rejoins (KIP-429).
//!
//! Rack-aware assignment (KIP-881) is not implemented.

mod range;
mod sticky;

use super::config::TopicPartition;
use std::collections::{BTreeMap, BTreeSet};

/// A partition assignment strategy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Assignor {
    /// `range`.
    Range,
    /// `cooperative-sticky`.
    CooperativeSticky,
}

/// A member's subscription, as input to an assignor.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Subscriber {
    /// The member ID.
    pub(super) member: String,
    /// The group instance ID of a static member.
    pub(super) instance: Option<String>,
    /// The subscribed topics.
    pub(super) topics: BTreeSet<String>,
    /// The partitions that the member currently owns.
    pub(super) owned: BTreeSet<TopicPartition>,
    /// The generation in which `owned` was assigned.
    pub(super) generation: i32,
}

/// The partitions assigned to each member. Every member has an entry.
pub(super) type Plan = BTreeMap<String, BTreeSet<TopicPartition>>;

impl Assignor {
    /// All supported assignors.
    pub(super) const ALL: [Assignor; 2] = [Assignor::Range, Assignor::CooperativeSticky];

    /// The assignor's name in the group protocol.
    pub fn name(self) -> &'static str {
        match self {
            Assignor::Range => "range",
            Assignor::CooperativeSticky => "cooperative-sticky",
        }
    }

    /// Looks up an assignor by its protocol name.
    pub fn by_name(name: &str) -> Option<Assignor> {
        Assignor::ALL.into_iter().find(|assignor| assignor.name() == name)
    }

    /// Whether members keep their partitions during a rebalance.
    pub(super) fn is_cooperative(self) -> bool {
        self == Assignor::CooperativeSticky
    }

    /// Assigns the partitions of `topics`, which maps each topic to its partition count.
    pub(super) fn assign(self, members: &[Subscriber], topics: &BTreeMap<String, i32>) -> Plan {
        match self {
            Assignor::Range => range::assign(members, topics),
            Assignor::CooperativeSticky => sticky::assign(members, topics),
        }
    }
}

#[cfg(test)]
#[path = "assignor_prop.rs"]
mod properties;
#[cfg(test)]
#[path = "assignor_test.rs"]
mod tests;

//! Who reads what: the assignors of Kafka's consumers, by their names.
//!
//! The leader of a group assigns for all of its members, whoever wrote them. So what an assignor promises is a part of the
//! protocol, while how it gets there is its own affair:
//!
//! * `range` gives each member neighbouring partitions of every topic, by the order of the members' names. Whoever reads two
//!   topics that are partitioned alike has the same numbers of both.
//! * `cooperative-sticky` leaves everybody as much of what they have as a fair share allows. It gives nobody what somebody else
//!   still reads: that one lets go of it first, and joins again (KIP-429).
//!
//! Racks play no part here (KIP-881).

mod range;
mod sticky;

use super::config::Place;
use std::collections::{BTreeMap, BTreeSet};

/// How partitions are assigned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Assignor {
    /// `range`.
    Range,
    /// `cooperative-sticky`.
    CooperativeSticky,
}

/// What an assignor knows of a member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Subscriber {
    /// Its id.
    pub(super) member: String,
    /// Its instance id, if it is static.
    pub(super) instance: Option<String>,
    /// What it wants to read.
    pub(super) topics: BTreeSet<String>,
    /// What it reads.
    pub(super) owned: BTreeSet<Place>,
    /// The generation in which it was given that.
    pub(super) generation: i32,
}

/// What each member gets. Everybody has an entry.
pub(super) type Plan = BTreeMap<String, BTreeSet<Place>>;

impl Assignor {
    /// All that there are.
    pub(super) const ALL: [Assignor; 2] = [Assignor::Range, Assignor::CooperativeSticky];

    /// What it is called in the protocol.
    pub fn name(self) -> &'static str {
        match self {
            Assignor::Range => "range",
            Assignor::CooperativeSticky => "cooperative-sticky",
        }
    }

    /// The one of this name.
    pub fn by_name(name: &str) -> Option<Assignor> {
        Assignor::ALL.into_iter().find(|assignor| assignor.name() == name)
    }

    /// Whether members may read on while it assigns.
    pub(super) fn is_cooperative(self) -> bool {
        self == Assignor::CooperativeSticky
    }

    /// Assigns the partitions of these topics, of which there are so many.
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

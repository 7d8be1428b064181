//! The checkers of what the [administrators](sim_scenario::scenario::AdminTask) observe.

pub mod admin_responses;
pub mod balancing;
pub mod conformance;
pub mod group_descriptions;
pub mod offset_writes;
pub(crate) mod racks;
pub mod share_reads;

use super::audits::{Audited, Observation};
use super::{Rule, Seen, TopicPartition};

/// What an administrator has received.
#[derive(Clone, Debug)]
pub enum Observed {
    /// A response was compared with a rule of [`admin_responses`]. The text describes a difference.
    Compared(Rule, Option<String>),
    /// The same for a rule of [`conformance`].
    Conformance(Rule, Option<String>),
    Group(group_descriptions::Description),
    ShareRead(share_reads::ShareRead),
    /// A request for the offsets of this group has ended.
    Offsets(String, offset_writes::Step),
    /// A response lists a broker with this rack.
    Rack(i32, Option<String>),
    /// The controller chose the replicas of a partition while all of `brokers` were registered.
    Placed {
        partition: TopicPartition,
        replicas: Vec<i32>,
        brokers: Vec<i32>,
    },
    /// A leader returned a preferred read replica to a consumer in `rack`.
    Redirected {
        leader: i32,
        rack: String,
        to: i32,
    },
}

fn observed<'a>(seen: &Seen<'a>) -> Option<&'a Observed> {
    match seen {
        Seen::Audited(Audited { what: Observation::Admin(observed), .. }) => Some(observed),
        _ => None,
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;

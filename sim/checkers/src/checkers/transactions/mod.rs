//! The checkers of transactions.
//!
//! The transactional clients report what they send and receive as [`Observed`]. The `tracker` derives from
//! that how each transaction may end, and from its markers how it has ended.

#[cfg(test)]
mod builder;
pub(crate) mod decided_markers;
pub(crate) mod exactly_once;
pub(crate) mod fencing;
mod observed;
pub(crate) mod outcomes;
pub(crate) mod producer_errors;
pub(crate) mod tracker;

pub use observed::{Name, Observed, Processed, ProducerEpoch, Read, STATE_TOPIC, Unsequenced, key_of};

use super::Seen;
use super::audits::{Audited, Observation};
use model::Instant;

/// The observation of a transactional client, with the client's name and the start of its request.
pub(super) fn observed<'a>(seen: &Seen<'a>) -> Option<(&'a str, Instant, &'a Observed)> {
    match *seen {
        Seen::Audited(Audited { client, began, what: Observation::Transactional(what) }) => {
            Some((client, *began, what))
        }
        _ => None,
    }
}

//! The checkers of ACLs, logins and changes to both.

pub(crate) mod authentication;
pub(crate) mod authorization;
#[cfg(test)]
mod builder;
pub mod observed;
pub mod rules;
pub(crate) mod security_changes;
pub(crate) mod security_progress;
pub mod state;
pub(crate) mod tracker;

use super::Seen;
use super::audits::{Audited, Observation};
use model::Instant;
use observed::Observed;

/// The client, the start time and the contents of an observation about security.
pub(super) fn observed<'a>(seen: &Seen<'a>) -> Option<(&'a str, Instant, &'a Observed)> {
    match seen {
        Seen::Audited(Audited { client, began, what: Observation::Security(observed) }) => {
            Some((*client, *began, observed))
        }
        _ => None,
    }
}

//! The security workload: administrators that change ACLs, credentials and tokens, and restricted users whose
//! logins and requests the [checkers](sim_checkers::checkers::security) compare with the committed metadata.

pub(super) mod acls;
pub(super) mod admin;
mod connection;
mod recovery;
mod requests;
mod salted_passwords;
mod setup;
pub(super) mod user;

pub(crate) use recovery::Recovery;
pub(crate) use setup::{fill_topics, grant_workload};

use super::Client;
use model::Instant;
use sim_checkers::checkers::security::observed::Observed;
use sim_runtime::random::Stream;
use sim_scenario::scenario::security::RESTRICTED;

/// The SCRAM passwords that administrators assign. They are few, so that their hashes stay cached.
const PASSWORDS: [&str; 3] = ["password-1", "password-2", "password-3"];

impl Client {
    pub(super) fn report_security(&self, began: Instant, observed: Observed) {
        self.recorder().security(&self.name, began, observed);
    }

    /// The name and the address of each restricted user.
    fn restricted_users(&self) -> Vec<(String, String)> {
        let machines =
            self.context.world.nodes().into_iter().map(|node| (node.name(), node.ip().to_string()));
        machines.filter(|(name, _)| name.starts_with(RESTRICTED)).collect()
    }
}

fn one_of<T: Clone>(stream: &mut Stream, items: &[T]) -> T {
    items[stream.index(items.len())].clone()
}

fn percent(stream: &mut Stream, percent: u32) -> bool {
    stream.chance(10_000 * percent)
}

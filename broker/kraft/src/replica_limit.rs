//! The limit on the replicas of a node that is both the active controller and a broker. It keeps a mistyped
//! partition count from using up the node's memory.

use std::collections::BTreeSet;

/// Maximum number of replicas on the node.
const REPLICAS_MAX: u64 = 1_000_000;

/// Returns the topics that do not fit in addition to the `held` replicas. Each requested topic is a name and
/// a number of replicas; earlier topics take precedence.
pub(super) fn topics_over_limit<'a>(
    held: usize,
    requested: impl IntoIterator<Item = (&'a str, i32)>,
) -> BTreeSet<String> {
    let mut left = REPLICAS_MAX.saturating_sub(held as u64);
    let mut over_limit = BTreeSet::new();
    for (name, replicas) in requested {
        match left.checked_sub(u64::try_from(replicas).unwrap_or(0)) {
            Some(rest) => left = rest,
            None => drop(over_limit.insert(name.to_owned())),
        }
    }
    over_limit
}

/// The error message for a topic that does not fit.
pub(super) fn limit_error_message(held: usize) -> String {
    format!("A broker can have at most {REPLICAS_MAX} partitions, and this one already has {held}.")
}

#[cfg(test)]
#[path = "replica_limit_test.rs"]
mod tests;

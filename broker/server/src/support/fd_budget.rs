//! Divides the process's file descriptor limit between connections, partitions and a reserve.
//!
//! Each connection uses one descriptor, and each partition uses one for its active segment. The broker's
//! other work must never run out: an fsync that cannot open a directory fails the log directory. Index files
//! and sealed segments are open only while in use, and count against the reserve.

use std::collections::BTreeSet;

/// Descriptors that neither connections nor partitions may use. They cover the process itself (listener,
/// lock, poll, metadata log), each shard's segment rolls and group commits (three descriptors each) and log
/// opens (sixteen at a time), sealed segments that await an fsync, cold reads, and the log that is being
/// compacted.
const RESERVE: u64 = 256;

/// Minimum number of connections allowed on the controller listener.
const CONTROLLERS_MIN: u32 = 64;

/// Below this limit, descriptors run out before the machine's other resources do.
const LOW_LIMIT_THRESHOLD: u64 = 16_384;

/// The limits that follow from the process's file descriptor limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FdBudget {
    /// The process's limit on open files.
    limit: u64,
    /// Maximum concurrent client connections.
    pub connections_max: u32,
    /// Maximum connections from other nodes to the controller listener.
    pub controllers_max: u32,
    /// Maximum partitions.
    pub partitions_max: u64,
}

impl FdBudget {
    /// Divides `limit`. Connections get the requested number, up to half of what the reserve leaves, and
    /// partitions get the rest. The reserve is at most half of `limit`. `has_quorum` is true if the node has
    /// a controller listener for other nodes.
    pub fn new(limit: u64, connections_wanted: u32, has_quorum: bool) -> FdBudget {
        let shared = limit - RESERVE.min(limit / 2);
        let half = u32::try_from(shared / 2).unwrap_or(u32::MAX).max(1);
        let connections_max = connections_wanted.min(half);
        let controllers_max = if has_quorum { (connections_max / 4).max(CONTROLLERS_MIN) } else { 0 };
        let partitions_max = shared.saturating_sub(u64::from(connections_max) + u64::from(controllers_max));
        FdBudget { limit, connections_max, controllers_max, partitions_max }
    }

    /// Returns the topics that do not fit in addition to the `held` partitions. Each requested topic is a
    /// name and a partition count; earlier topics take precedence.
    pub fn topics_over_limit<'a>(
        &self,
        held: usize,
        requested: impl IntoIterator<Item = (&'a str, i32)>,
    ) -> BTreeSet<String> {
        let mut left = self.partitions_max.saturating_sub(held as u64);
        let mut over_limit = BTreeSet::new();
        for (name, partitions) in requested {
            match left.checked_sub(u64::try_from(partitions).unwrap_or(0)) {
                Some(rest) => left = rest,
                None => drop(over_limit.insert(name.to_owned())),
            }
        }
        over_limit
    }

    /// The warning to log at startup, if the limit is low enough to matter.
    pub fn warning(&self, connections_wanted: u32) -> Option<String> {
        let FdBudget { limit, connections_max, partitions_max, .. } = self;
        // Kafka's default means no limit, so reducing it needs no warning.
        if *connections_max < connections_wanted && connections_wanted < i32::MAX as u32 {
            return Some(format!(
                "max.connections is {connections_wanted}, but the open file limit of {limit} allows \
                 only {connections_max} connections"
            ));
        }
        (*limit < LOW_LIMIT_THRESHOLD).then(|| {
            format!(
                "the open file limit of {limit} allows {connections_max} connections and \
                 {partitions_max} partitions: raise it (ulimit -n, LimitNOFILE=) if that is too few"
            )
        })
    }

    /// The error message for a topic that does not fit.
    pub fn limit_error_message(&self, held: usize) -> String {
        let FdBudget { limit, partitions_max, .. } = self;
        format!(
            "The broker's open file limit of {limit} allows {partitions_max} partitions, and it \
             already has {held}: raise the limit (ulimit -n, LimitNOFILE=) or lower max.connections."
        )
    }
}

#[cfg(test)]
#[path = "fd_budget_test.rs"]
mod tests;

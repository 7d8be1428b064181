//! Divides the process's file descriptor limit between connections, segment files and a reserve.
//!
//! Each connection uses one descriptor, and so does each log that is being written
//! (`shard::store::open_files`). Index files and directories are open only while in use, and count against
//! the reserve.

use storage::fd_permits::PER_SHARD_MAX;

/// Descriptors that neither connections nor segment files may use. Half of them are for opens, closes, rolls
/// and group commits (`fd_permits`). The others cover the process itself (listeners, lock, poll, metadata
/// log, journal), cold reads, responses that send from a file, and the logs that are being compacted.
const RESERVE: u64 = 256;

/// The segment files of each shard that are never traded for more concurrent opens and rolls.
const SEGMENT_FILES_KEPT: u64 = 16;

/// Minimum number of connections allowed on the controller listener.
const CONTROLLERS_MIN: u32 = 64;

/// Maximum connections that wait at a connection limit, on all listeners together.
const OVER_LIMIT_MAX: u64 = 4096;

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
    /// Maximum connections that are not admitted: probes, and clients that wait at a connection limit.
    over_limit_max: u64,
    /// Maximum segment files that are open for writes or for their last fsync.
    pub segment_files_max: u64,
    /// Maximum descriptors of opens, closes, rolls and group commits.
    pub transient_max: u64,
}

impl FdBudget {
    /// Divides `limit`. Connections get the requested number, up to half of what the reserve leaves, and
    /// segment files get the rest. The reserve is at most half of `limit`. `has_quorum` is true if the node
    /// has a controller listener for other nodes.
    pub fn new(limit: u64, connections_wanted: u32, has_quorum: bool) -> FdBudget {
        let shared = limit - RESERVE.min(limit / 2);
        let half = u32::try_from(shared / 2).unwrap_or(u32::MAX).max(1);
        let connections_max = connections_wanted.min(half);
        let controllers_max = if has_quorum { (half / 4).max(CONTROLLERS_MIN) } else { 0 };
        let over_limit_max = (limit / 64).min(OVER_LIMIT_MAX);
        let segment_files_max =
            shared.saturating_sub(u64::from(connections_max) + u64::from(controllers_max) + over_limit_max);
        let transient_max = (limit - shared) / 2;
        FdBudget { limit, connections_max, controllers_max, over_limit_max, segment_files_max, transient_max }
    }

    /// Lets `shards` open, close and roll more logs at a time, with up to a quarter of the segment files
    /// beyond [`SEGMENT_FILES_KEPT`].
    pub fn with_shards(self, shards: u32) -> FdBudget {
        let wanted = (u64::from(shards) * PER_SHARD_MAX).saturating_sub(self.transient_max);
        let spare = self.segment_files_max.saturating_sub(u64::from(shards) * SEGMENT_FILES_KEPT);
        let moved = wanted.min(spare / 4);
        FdBudget {
            segment_files_max: self.segment_files_max - moved,
            transient_max: self.transient_max + moved,
            ..self
        }
    }

    /// The number of connections that each of `listeners` may have beyond the connection limits. A probe
    /// needs a place beside a waiting client, so with a very low limit the reserve pays for two.
    pub fn over_limit_per_listener(&self, listeners: usize) -> usize {
        (self.over_limit_max as usize / listeners).max(2)
    }

    /// The number of segment files that each of `shards` may keep open.
    pub fn segment_files_per_shard(&self, shards: u32) -> usize {
        usize::try_from(self.segment_files_max / u64::from(shards)).unwrap_or(usize::MAX)
    }

    /// The warning to log at startup, if the limit is low enough to matter.
    pub fn warning(&self, connections_wanted: u32) -> Option<String> {
        let FdBudget { limit, connections_max, segment_files_max, .. } = self;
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
                 {segment_files_max} open segment files: raise it (ulimit -n, LimitNOFILE=) if that is too few"
            )
        })
    }
}

#[cfg(test)]
#[path = "fd_budget_test.rs"]
mod tests;

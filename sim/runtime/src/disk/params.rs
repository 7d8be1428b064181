//! Disk parameters: latencies, capacity and injectable faults.

use crate::net::Latency;
use serde::{Deserialize, Serialize};

/// A disk's parameters. They can be changed at any time; in-flight operations keep their original latency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct DiskParams {
    /// Latency of a read.
    pub read: Latency,
    /// Latency of a write to the page cache.
    pub write: Latency,
    /// Latency of an fsync of files or a directory.
    pub sync: Latency,
    /// Latency of a name operation: open, create, rename, remove or list.
    pub name: Latency,
    /// Chance that a read, a write or a name operation completes within its first poll, in parts per million.
    pub instant_ppm: u32,
    /// Multiplier for all latencies, in percent: 100 is normal, 10,000 is a hundred times slower.
    pub slow_percent: u32,
    /// While set, fsyncs hang. They resume when it is cleared.
    pub hung_sync: bool,
    /// While set, writes hang, as when the kernel throttles a process that dirties pages. They resume when it
    /// is cleared.
    pub hung_write: bool,
    /// While set, fsyncs succeed but persist nothing, like a drive that acknowledges a flush from its
    /// volatile cache. Clearing it persists everything.
    pub lies: bool,
    /// While set, killing the process flips a bit in a record that the next startup validates in full.
    pub rots: bool,
    /// Chance that a read fails with an I/O error, in parts per million.
    pub read_error_ppm: u32,
    /// Chance that a write fails, possibly after a partial write, in parts per million.
    pub write_error_ppm: u32,
    /// Chance that an fsync fails (see the crash contract), in parts per million.
    pub sync_error_ppm: u32,
    /// Maximum total size of the live files, in bytes; 0 means unlimited. On a nearly full disk, creating a
    /// name may also fail.
    pub capacity_bytes: u64,
    /// Written and unsynced bytes per file before the kernel writes the oldest back on its own.
    pub dirty_bytes: u64,
}

impl Default for DiskParams {
    /// A healthy NVMe drive that honors flushes.
    fn default() -> DiskParams {
        DiskParams {
            read: Latency { min_us: 5, max_us: 100, tail_us: 2_000, tail_ppm: 5_000 },
            write: Latency { min_us: 2, max_us: 20, tail_us: 1_000, tail_ppm: 1_000 },
            sync: Latency { min_us: 100, max_us: 2_000, tail_us: 30_000, tail_ppm: 5_000 },
            name: Latency { min_us: 5, max_us: 50, tail_us: 2_000, tail_ppm: 1_000 },
            instant_ppm: 300_000,
            slow_percent: 100,
            hung_sync: false,
            hung_write: false,
            lies: false,
            rots: false,
            read_error_ppm: 0,
            write_error_ppm: 0,
            sync_error_ppm: 0,
            capacity_bytes: 0,
            dirty_bytes: 4 << 20,
        }
    }
}

impl DiskParams {
    /// Whether operations of this kind hang.
    pub(super) fn hangs(&self, op: DiskOp) -> bool {
        match op {
            DiskOp::Sync => self.hung_sync,
            DiskOp::Write => self.hung_write,
            DiskOp::Read | DiskOp::Name => false,
        }
    }
}

/// The kinds of operation into which a failure can be injected.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, strum::VariantNames,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum DiskOp {
    /// Reading a file.
    Read,
    /// Writing or setting the length of a file.
    Write,
    /// Syncing files or a directory.
    Sync,
    /// Open, create, rename, remove, list.
    Name,
}

/// A one-time injected failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NextFailure {
    /// The kind of operation that fails.
    pub op: DiskOp,
    /// A substring that the path must contain; empty matches any path.
    pub path_contains: String,
}

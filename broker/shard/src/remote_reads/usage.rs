//! What the object store has of a log.

use model::Offset;
use tiering::Tiers;

/// A number of segments, and their size.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Segments {
    pub count: u64,
    pub bytes: u64,
}

/// What the store has of a log.
#[derive(Clone, Copy, Debug)]
pub struct RemoteUsage {
    /// The offset up to which it has the log.
    pub copied_end: Offset,
    /// The finished copies. Offsets that two leaders have copied count twice.
    pub stored: Segments,
}

impl RemoteUsage {
    pub fn of(tiers: Tiers<'_>) -> RemoteUsage {
        let (count, bytes) = tiers.remote.finished_totals();
        RemoteUsage { copied_end: tiers.copied_end(), stored: Segments { count, bytes } }
    }
}

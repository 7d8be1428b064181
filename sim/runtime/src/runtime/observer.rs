//! Shows the harness what a machine does beyond its trace records. Nothing here changes the trace hash.

use crate::disk::Removal;
use ::runtime::ReplayCheck;

/// Observes one machine. The world is locked during each call, so an observer must not call it. Times are
/// true nanoseconds.
pub trait MachineObserver: Send {
    /// The process has compared its state with a replay.
    fn replay_checked(&mut self, now: u64, check: ReplayCheck);

    /// The process has removed, renamed or truncated a file, on a disk that honors fsync.
    fn removed(&mut self, now: u64, removal: &Removal<'_>);
}

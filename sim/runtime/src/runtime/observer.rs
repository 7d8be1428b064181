//! Shows the harness what a machine does beyond its trace records. Nothing here changes the trace hash.

use crate::disk::{DiskView, DiskViews, Removal};
use ::runtime::Event;
use std::path::Path;

/// Observes one machine. The world is locked during each call, so an observer must not call it. Times are
/// true nanoseconds.
pub trait MachineObserver: Send {
    /// The process has removed, renamed or truncated a file, on a disk that honors fsync.
    fn removed(&mut self, now: u64, removal: &Removal<'_>);

    /// The process has given a file the name `path`.
    fn renamed(&mut self, _now: u64, _path: &str, _disk: DiskView<'_>) {}

    /// The process begins a write. A position beyond those of the disks is the mount point of an absent one.
    fn writes(&mut self, _now: u64, _incarnation: u32, _disk: usize, _path: &Path) {}

    /// The process reports an event.
    fn reported(&mut self, _now: u64, _event: &Event, _disks: DiskViews<'_>) {}
}

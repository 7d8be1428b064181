//! A simulated disk that guarantees exactly the crash contract of `runtime::Disk` and nothing more.
//!
//! Every file has a live image (the page cache), a durable image, and the ordered list of changes between
//! them. Every directory has the same for its names. An fsync makes changes durable. After a power loss, the
//! seed decides which of the others survive, per sector and per name. A kill loses nothing.

mod adapter;
mod call;
mod control;
mod crash;
mod damage;
mod directory;
mod file;
mod image;
mod mount;
mod params;
mod perform;
mod removal;
mod restriction;
mod state;
mod tree;
mod view;

pub use adapter::{SimDisk, SimFile, SimLock};
pub use control::{DiskControl, Rot, Snapshot};
pub use params::{DiskOp, DiskParams, NextFailure};
pub use removal::Removal;
pub use restriction::Restriction;
pub use view::{DiskView, DiskViews};

pub(crate) use state::{DiskId, DiskState};

/// The device's atomic write unit, in bytes.
pub const SECTOR_BYTES: u64 = 512;

#[cfg(test)]
#[path = "kernel_test.rs"]
mod kernel_tests;
#[cfg(test)]
#[path = "disk_prop.rs"]
mod properties;
#[cfg(test)]
#[path = "state_test.rs"]
mod size_tests;
#[cfg(test)]
#[path = "disk_test.rs"]
mod tests;

//! The simulated disks.

pub use sim_runtime::disk::{
    DiskControl, DiskOp, DiskParams, NextFailure, Rot, SECTOR_BYTES, SimDisk, SimFile, SimLock, Snapshot,
};

#[doc(hidden)]
#[deprecated = "renamed to `DiskParams`"]
pub type DiskKnobs = DiskParams;

//! Decides how a log directory uses its device. It performs no I/O.
//!
//! | type | decides | instances |
//! |---|---|---|
//! | [`Scheduler`] | which appends are buffered or journaled, and when a log is written and fsynced | one for each shard of the directory, so that an append takes no lock |
//! | [`DeviceLoad`] | the latency of the device, and whether it is short of bandwidth; the others use this estimate | one in the budget |
//! | [`Linger`] | whether a round of the journal waits for more appends | one for the journal |
//! | [`IoBudget`] | how much background I/O may be in flight | one for the directory |

#![allow(missing_docs, reason = "only crates of this workspace use it")]

mod budget;
mod device;
mod linger;
mod load;
mod log_state;
mod pace;
mod scheduler;
mod snapshots;
mod syncs;
mod table;
mod writes;

pub use budget::{IoBudget, OPERATION_BYTES};
pub use device::DeviceLoad;
pub use linger::{Linger, Wait};
pub use log_state::{LogUsage, Priority};
pub use scheduler::{JOURNAL_FILES, JournalStatus, Logs, Scheduler, Settings};
pub use syncs::SyncResult;

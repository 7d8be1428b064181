//! The replicas: the state of each partition of a shard, with its role, its ISR and its high watermark. They
//! use the store, and report to the later parts through [`Change`].
//!
//! ```text
//!               ┌─ retried ─┐                      ┌─ a new role ─┐
//! assigned ─▶ Opening ◀─────┘ ─── opened ───────▶ Open ◀──────────┘
//!              │   ▲                               │ removed, as in any state
//!              ▼   │ repaired, or assigned again   ▼
//!             Corrupt ◀───── it was corrupt ─── Leaving ─▶ its files are unused: no state
//! ```
//!
//! Every replica's log is open in any role, so a follower becomes the leader without I/O.

mod corrupt_logs;
mod follower;
mod handover;
mod isr_checks;
mod leader;
mod moves;
mod open;
mod opening;
mod partition;
mod repair;
mod repair_plan;
mod replica;
mod roles;
mod state;

pub(crate) use leader::FollowerFetch;
pub(crate) use partition::Partition;
pub(crate) use repair::LogRepair;
pub(crate) use repair_plan::{Facts, Outcome as StepOutcome, Step as RepairStep};
pub(crate) use state::{Change, Offsets, Replicas};

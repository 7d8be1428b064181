//! Invariants on partition leaders, epochs and the ISR.

pub(crate) mod idle_logs;
pub(crate) mod in_sync;
pub(crate) mod one_leader;

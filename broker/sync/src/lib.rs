//! The shared-memory primitives that tasks may use to communicate.
//!
//! Normally one task owns each piece of state, and tasks use channels. The exceptions are a value that one
//! task publishes and many read ([`Snapshot`]), a monotonic counter ([`Counter`]), a shared limit
//! ([`Budget`]), bytes that connections lease ([`Pool`]), a cache of reusable objects ([`Spares`]), the
//! number of an owner's changes ([`Generations`]), a count of things in use ([`Permits`]), and the state that
//! the two halves of a connection share ([`Locked`]).
//! Mutex, RwLock and atomics are banned outside this crate. Loom checks the synchronization implemented here:
//! `RUSTFLAGS="--cfg loom" cargo test -p tidemark-sync --release`.

// The one place where atomics may be used.
#![allow(clippy::disallowed_types)]

mod budget;
mod counter;
mod generation;
mod locked;
mod permits;
mod pool;
mod snapshot;
mod spares;

pub use budget::Budget;
pub use counter::Counter;
pub use generation::{Generation, Generations};
pub use locked::Locked;
pub use permits::{Permit, Permits};
pub use pool::{Holder, Lease, Pool, Ticket, Usage};
pub use snapshot::Snapshot;
pub use spares::Spares;

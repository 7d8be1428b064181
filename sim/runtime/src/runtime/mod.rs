//! The simulated world: one clock, one network, the disks of each machine, and processes that start and die.

mod event_queue;
mod observer;
mod process;
mod scheduler;
mod seed;
mod sleep;
mod state;
mod world;

pub use observer::MachineObserver;
pub use process::Boxed;
pub use process::{SimRuntime, SimTask};
pub use scheduler::Scheduler;
pub use seed::{Finished, SeedFailure, message_of, run_seed};
pub use world::{ClockControl, NodeHandle, NodeId, World, WorldParams};

pub(crate) use event_queue::{EventQueue, Key};
pub(crate) use process::Process;
pub(crate) use state::{ScheduledEvent, State};
pub(crate) use world::Shared;

#[cfg(test)]
#[path = "determinism_test.rs"]
mod determinism;
#[cfg(test)]
#[path = "runtime_test.rs"]
mod tests;

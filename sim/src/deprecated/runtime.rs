//! The simulated world: one clock, one network, a disk per machine, and processes that start and die.

pub use sim_runtime::runtime::{
    ClockControl, Finished, NodeHandle, NodeId, Scheduler, SeedFailure, SimRuntime, SimTask, WorldParams,
};

use crate::net::NetControl;
use crate::random::Stream;
use crate::trace::{Record, TraceHash};
use sim_runtime::runtime as inner;
use std::time::Duration;

#[doc(hidden)]
#[deprecated = "renamed to `WorldParams`"]
pub type WorldKnobs = WorldParams;

/// A handle to the machines, the network and the true clock of one run.
#[derive(Clone)]
pub struct World(pub(crate) inner::World);

impl World {
    /// The machine of this name, created when there is none. Its address is 10.0.0.n in order of creation.
    pub fn node(&self, name: &str) -> NodeHandle {
        self.0.node(name)
    }

    /// All machines, in order of creation.
    pub fn nodes(&self) -> Vec<NodeHandle> {
        self.0.nodes()
    }

    /// The machine of this number. Panics when there is none.
    pub fn node_by_id(&self, id: NodeId) -> NodeHandle {
        self.0.node_by_id(id)
    }

    /// The seed.
    pub fn seed(&self) -> u64 {
        self.0.seed()
    }

    /// The random stream with this name.
    pub fn stream(&self, name: &str) -> Stream {
        self.0.stream(name)
    }

    /// True time: nanoseconds since the world began.
    pub fn now_nanos(&self) -> u64 {
        self.0.now_nanos()
    }

    /// Sleeps on the true clock.
    pub async fn sleep(&self, duration: Duration) {
        self.0.sleep(duration).await
    }

    /// Sleeps until a true time, in nanoseconds since the world began.
    pub async fn sleep_until(&self, at_nanos: u64) {
        self.0.sleep_until(at_nanos).await
    }

    /// Sets whether each segment's status becomes a record. Off by default: it is meant for timelines, and it
    /// changes the hash.
    pub fn watch_wire(&self, on: bool) {
        self.0.watch_wire(on)
    }

    /// Sets whether the machines' [schedulers](NodeHandle::set_scheduler) delay tasks. Off by default.
    pub fn delay_tasks(&self, on: bool) {
        self.0.delay_tasks(on)
    }

    /// Adds a harness note to the trace.
    pub fn note(&self, text: impl Into<String>) {
        self.0.note(text)
    }

    /// The hash over everything so far.
    pub fn hash(&self) -> TraceHash {
        self.0.hash()
    }

    /// The network's controls.
    pub fn net(&self) -> NetControl {
        self.0.net()
    }

    /// Spawns a task that belongs to no machine.
    pub fn spawn<F>(&self, future: F) -> SimTask<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        self.0.spawn(future)
    }

    /// Passes each new record to `subscriber` immediately, outside the world's lock. The subscriber may call
    /// any method except `subscribe`, including `kill`.
    pub fn subscribe(&self, mut subscriber: impl FnMut(&Record) + Send + 'static) {
        self.0.subscribe(move |record| Record::from_inner(record).iter().for_each(&mut subscriber));
    }
}

/// Runs `main` in a new world on its own thread and waits for it. All machines are killed at the end. Any
/// panic ends the seed and leaks the blocked tasks; running each seed in its own process frees them.
pub fn run_seed<T, F, Fut>(seed: u64, params: WorldParams, main: F) -> Result<Finished<T>, SeedFailure>
where
    F: FnOnce(World) -> Fut + Send + 'static,
    Fut: Future<Output = T>,
    T: Send + 'static,
{
    inner::run_seed(seed, params, |world| main(World(world)))
}

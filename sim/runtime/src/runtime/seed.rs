//! Runs each seed on a fresh thread, so that thread-local state (hash keys, generators) never leaks between
//! seeds.

use super::world::{World, WorldParams};
use crate::trace::TraceHash;
use std::any::Any;
use std::future::Future;
use std::pin::Pin;
use std::time::Duration;

/// The result of a seed that ran to completion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finished<T> {
    /// What `main` returned.
    pub value: T,
    /// The hash over everything that happened.
    pub hash: TraceHash,
    /// Simulated nanoseconds that it took.
    pub sim_nanos: u64,
}

/// A seed that panicked: a failed assertion in the broker, in a checker or in the harness.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("seed {seed}: {message}")]
pub struct SeedFailure {
    /// The seed.
    pub seed: u64,
    /// The panic's message.
    pub message: String,
}

/// Runs `main` in a new world on its own thread and waits for it. All machines are killed at the end. Any
/// panic ends the seed and leaks the blocked tasks; running each seed in its own process frees them.
pub fn run_seed<T, F, Fut>(seed: u64, params: WorldParams, main: F) -> Result<Finished<T>, SeedFailure>
where
    F: FnOnce(World) -> Fut + Send + 'static,
    Fut: Future<Output = T>,
    T: Send + 'static,
{
    let body = move || {
        let mut executor = madsim::runtime::Runtime::with_seed_and_config(seed, madsim::Config::default());
        if params.limit_s > 0 {
            executor.set_time_limit(Duration::from_secs(params.limit_s));
        }
        // Boxed, like `body`, so that the executor is compiled once per result type and not once per `main`.
        let run: Pin<Box<dyn Future<Output = Finished<T>> + '_>> = Box::pin(async move {
            let world = World::new(seed, params);
            let value = main(world.clone()).await;
            let (hash, sim_nanos) = (world.hash(), world.now_nanos());
            world.end().await;
            Finished { value, hash, sim_nanos }
        });
        executor.block_on(run)
    };
    let body: Box<dyn FnOnce() -> Finished<T> + Send> = Box::new(body);
    std::thread::Builder::new()
        .name(format!("seed-{seed}"))
        .stack_size(16 << 20)
        .spawn(body)
        .expect("cannot spawn the seed's thread")
        .join()
        .map_err(|panic| SeedFailure { seed, message: message_of(&*panic) })
}

/// The message of a caught panic.
pub fn message_of(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(|text| (*text).to_owned());
    text.or_else(|| panic.downcast_ref::<String>().cloned())
        .unwrap_or_else(|| "panic without a message".to_owned())
}

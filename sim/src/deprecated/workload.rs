//! The workload: real clients on simulated sockets that record their operations in the history.

pub use sim_harness::workload::code;

use super::convert;
use crate::harness::Recorder;
use crate::history::{Call, Reply};
use crate::runtime::{SimRuntime, World};
use crate::scenario::{ClientSpec, TopicSpec};
use model::Instant;
use sim_harness::workload::{self as inner, Batches, QuietPeriod, Session};
use std::net::SocketAddr;
use std::sync::Arc;

#[doc(hidden)]
#[deprecated = "renamed to `ClientContext`"]
pub type Surroundings = ClientContext;

/// The context that all clients share.
#[derive(Clone)]
pub struct ClientContext {
    /// The world, for its true clock.
    pub world: World,
    /// The recorder of the history.
    pub hub: Arc<Recorder>,
    /// Where the brokers listen.
    pub brokers: Arc<Vec<SocketAddr>>,
    /// The brokers' IDs.
    pub ids: Arc<Vec<i32>>,
    /// Topics that exist from the start.
    pub topics: Arc<Vec<TopicSpec>>,
    /// The shared cache of decoded batches.
    pub batches: Arc<Batches>,
    /// Brokers whose disks may be empty when they start.
    pub wiped: Arc<Vec<i32>>,
    /// When clients stop, in true nanoseconds.
    pub until: u64,
}

impl ClientContext {
    fn into_inner(self) -> inner::ClientContext {
        let ClientContext { world: World(world), hub, brokers, ids, topics, batches, wiped, until } = self;
        let (recorder, targets, until) = (hub.0.clone(), Arc::default(), Instant(until));
        inner::ClientContext { world, recorder, brokers, ids, topics, targets, batches, wiped, until }
    }
}

/// Runs a client until its deadline. This is the main function of a client's machine.
pub async fn run(spec: ClientSpec, context: ClientContext, runtime: SimRuntime) {
    inner::run(convert(&spec), context.into_inner(), runtime, QuietPeriod::default()).await
}

/// A running client.
pub struct Client {
    inner: inner::Client,
    recorder: Arc<Recorder>,
}

impl Client {
    /// Creates a client for the harness's own use, outside the workload.
    pub fn of_harness(name: &str, context: ClientContext, runtime: SimRuntime) -> Client {
        let recorder = context.hub.clone();
        Client { inner: inner::Client::of_harness(name, context.into_inner(), runtime), recorder }
    }

    /// The recorder of the history.
    pub fn recorder(&self) -> &Recorder {
        &self.recorder
    }

    #[doc(hidden)]
    #[deprecated = "renamed to `recorder`"]
    pub fn hub(&self) -> &Recorder {
        &self.recorder
    }

    /// The client's name.
    pub fn name(&self) -> &str {
        self.inner.name()
    }

    /// The runtime of the client's process.
    pub fn runtime(&self) -> &SimRuntime {
        self.inner.runtime()
    }

    /// Whether the client has reached its deadline or operation limit.
    pub fn over(&self) -> bool {
        self.inner.over()
    }

    /// The instant `ms` milliseconds from now, on the client's clock.
    pub fn after_ms(&self, ms: u64) -> Instant {
        self.inner.after_ms(ms)
    }

    /// Sleeps for a random time between 0.5 and 1.5 times `ms`.
    pub async fn rest_ms(&mut self, ms: u64) {
        self.inner.rest_ms(ms).await
    }

    /// Waits until the next operation is due: immediately within a burst, otherwise up to twice the mean gap.
    pub async fn next_operation(&mut self) {
        self.inner.next_operation().await
    }

    /// The number of brokers.
    pub fn brokers(&self) -> usize {
        self.inner.brokers()
    }

    /// A random partition of the initial topics that the broker of `session` leads; `None` if none is found.
    pub fn any_partition_led(&mut self, session: &Session) -> Option<(String, i32)> {
        self.inner.any_partition_led(session)
    }

    /// Whether a requested deletion of the topic may still take effect.
    pub fn may_vanish(&self, topic: &str) -> bool {
        self.inner.may_vanish(topic)
    }

    /// Records the start of an operation and returns its ID.
    pub fn invoke(&self, call: Call) -> u64 {
        self.inner.invoke(call)
    }

    /// Records that an operation succeeded.
    pub fn ok(&self, op: u64, reply: Reply) {
        self.inner.ok(op, reply)
    }

    /// Records that an operation definitely had no effect.
    pub fn fail(&self, op: u64, error: impl Into<String>) {
        self.inner.fail(op, error)
    }

    /// Records that an operation's outcome is unknown.
    pub fn info(&self, op: u64, error: impl Into<String>) {
        self.inner.info(op, error)
    }
}

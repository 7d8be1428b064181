//! What one of the user's clients or checks can use in a run.

use client::consumer::{Consumed, Consumer, ConsumerConfig, IsolationLevel, Start};
use client::{ClusterConfig, Endpoint, Security};
use runtime::Runtime;
use sim_harness::harness::extension::Program;
use sim_harness::workload::Client;
use sim_runtime::runtime::{Boxed, SimRuntime, message_of};
use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, PoisonError, TryLockError};
use std::task::Poll;
use std::time::Duration;

const METADATA_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_TIMEOUT: Duration = Duration::from_secs(1);

/// The result of a client or a check.
pub type Outcome<T = ()> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

pub(super) type Main<S> = Arc<dyn Fn(Process<S>) -> Boxed<Outcome> + Send + Sync>;

/// A running client or check.
pub struct Process<S> {
    client: Client,
    cluster: ClusterConfig,
    security: Security,
    state: Arc<Mutex<S>>,
}

impl<S> Process<S> {
    /// The simulated clock, tasks, sockets and random values.
    pub fn runtime(&self) -> &SimRuntime {
        self.client.runtime()
    }

    /// The brokers' addresses, for a producer, a consumer or an administrator of [`client`].
    pub fn cluster(&self) -> ClusterConfig {
        self.cluster.clone()
    }

    /// How to log in, if the scenario has a `[security]` table.
    pub fn security(&self) -> Security {
        self.security.clone()
    }

    /// Whether the faults have ended, so that a client should finish its work and return.
    pub fn should_stop(&self) -> bool {
        self.client.over()
    }

    /// Waits on the simulated clock.
    pub async fn sleep(&self, time: Duration) {
        self.runtime().sleep_until(self.runtime().now() + time).await;
    }

    /// Reads or changes the state of this run. It panics if `access` calls it again.
    pub fn state<T>(&self, access: impl FnOnce(&mut S) -> T) -> T {
        // A run has one thread, so waiting for the lock would never end.
        assert!(!matches!(self.state.try_lock(), Err(TryLockError::WouldBlock)), "nested calls of `state`");
        access(&mut self.state.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Adds a line to the report.
    pub fn note(&self, text: &str) {
        self.client.recorder().remark(format!("{}: {text}", self.client.name()));
    }

    /// The committed records of a topic, sorted by partition and offset. It waits for open transactions.
    pub async fn read_all(&self, topic: &str) -> Outcome<Vec<Consumed>> {
        let runtime = self.runtime();
        let [mut ends, mut consumer] =
            [IsolationLevel::ReadUncommitted, IsolationLevel::ReadCommitted].map(|isolation| {
                let config = ConsumerConfig::default();
                Consumer::secured(runtime.clone(), self.cluster(), self.security(), config, isolation)
            });
        let partitions = match consumer.partitions(topic, runtime.now() + METADATA_TIMEOUT).await {
            Ok(partitions) => {
                partitions.ok_or_else(|| format!("no broker has described the topic {topic}"))?
            }
            Err(code) => return Err(format!("cannot read the topic {topic}: {code:?}").into()),
        };
        for &partition in &partitions {
            ends.locate(topic, partition, Start::Latest);
            consumer.assign(topic, partition, Start::Earliest);
        }
        while !ends.located(runtime.now() + POLL_TIMEOUT).await? {}
        let mut records = Vec::new();
        while partitions.iter().any(|&at| consumer.position(topic, at) < ends.position(topic, at)) {
            records.extend(consumer.poll(runtime.now() + POLL_TIMEOUT).await?);
        }
        records.sort_by_key(|record| (record.partition, record.offset));
        Ok(records)
    }
}

pub(super) fn boxed<S, F>(main: impl Fn(Process<S>) -> F + Send + Sync + 'static) -> Main<S>
where
    F: Future<Output = Outcome> + Send + 'static,
{
    Arc::new(move |process| Box::pin(main(process)))
}

/// Binds a client or a check to the state of one run. Its panic becomes its error.
pub(super) fn program<S: Send + 'static>(name: &str, main: Main<S>, state: Arc<Mutex<S>>) -> Program {
    let start = move |client: Client, brokers: &[SocketAddr], security| -> Boxed<Result<(), String>> {
        let bootstrap =
            brokers.iter().map(|addr| Endpoint { host: addr.ip().to_string(), port: addr.port() });
        let cluster =
            ClusterConfig { create_topics: false, ..ClusterConfig::new(bootstrap.collect(), client.name()) };
        let (main, process) = (main.clone(), Process { client, cluster, security, state: state.clone() });
        let mut running = Box::pin(async move { main(process).await.map_err(|error| error.to_string()) });
        Box::pin(std::future::poll_fn(move |context| {
            catch_unwind(AssertUnwindSafe(|| running.as_mut().poll(context)))
                .unwrap_or_else(|panic| Poll::Ready(Err(format!("panicked: {}", message_of(&*panic)))))
        }))
    };
    Program { name: name.to_owned(), main: Arc::new(start) }
}

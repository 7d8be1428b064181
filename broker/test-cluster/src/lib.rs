//! A cluster of real brokers inside a test, on loopback ports and in a temporary directory.
//!
//! Any Kafka client can connect to [`TestCluster::bootstrap`]. `examples/failover.rs` uses Tidemark's own.

// This crate is outside the simulated core, so it may use real files, threads and clocks.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod error;
mod layout;
mod running;

pub use client;
pub use error::Error;
pub use runtime::Runtime;
pub use runtime_tokio::TokioRuntime;

use client::admin::Admin;
use client::{ClusterConfig, Endpoint};
use layout::Layout;
use running::RunningNode;
use runtime_tokio::Threads;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};
use std::{fmt, panic, thread};
use tempfile::TempDir;

/// The time that nodes get to start and to learn of each other.
const START_TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Brokers with the IDs 1 to n. The first five are also the voters of the metadata quorum.
///
/// The methods block, and may be called in an async test too. Dropping the cluster ends its threads, frees
/// its ports and deletes its data.
pub struct TestCluster {
    /// Declared first, so that the nodes end before their directory is deleted.
    running: BTreeMap<i32, RunningNode>,
    layout: Layout,
    dir: TempDir,
}

impl TestCluster {
    /// Starts from 1 to 100 nodes, and waits until each lists all of them in its metadata.
    ///
    /// By default a topic has up to three replicas, and accepts writes while one of several is down.
    pub fn start(nodes: usize) -> Result<TestCluster, Error> {
        TestCluster::start_with(nodes, &[])
    }

    /// Like [`TestCluster::start`], with further broker settings, such as `("num.partitions", "6")`. A name
    /// that is no broker setting is an error.
    pub fn start_with(nodes: usize, settings: &[(&str, &str)]) -> Result<TestCluster, Error> {
        let dir = tempfile::Builder::new().prefix("tidemark-test-").tempdir()?;
        let layout = Layout::new(nodes, dir.path(), settings)?;
        let mut cluster = TestCluster { running: BTreeMap::new(), layout, dir };
        for id in cluster.layout.ids() {
            cluster.spawn(id)?;
        }
        cluster.wait_until_ready()?;
        Ok(cluster)
    }

    /// The value for a client's `bootstrap.servers`. It has all nodes, and never changes.
    pub fn bootstrap(&self) -> String {
        self.layout.ids().map(|id| self.addr(id).to_string()).collect::<Vec<_>>().join(",")
    }

    /// A node's address for Kafka requests, and for HTTP requests such as those of the schema registry.
    ///
    /// Like the other methods that take an ID, it panics if the cluster has no such node.
    #[track_caller]
    pub fn addr(&self, id: i32) -> SocketAddr {
        self.layout.node(id).addr
    }

    /// A node's log directory.
    #[track_caller]
    pub fn data_dir(&self, id: i32) -> &Path {
        self.layout.node(id).settings.metadata_dir()
    }

    /// Ends a node without a shutdown, as `kill -9` does. It does nothing if the node is down.
    #[track_caller]
    pub fn kill(&mut self, id: i32) {
        self.running.remove(&self.layout.node(id).settings.node_id.0);
    }

    /// Starts a node on its old data and ports, after killing it if it runs.
    ///
    /// If a majority of the voters then runs, it waits until all running nodes serve clients. Their replicas
    /// may still be catching up.
    #[track_caller]
    pub fn restart(&mut self, id: i32) -> Result<(), Error> {
        self.kill(id);
        self.spawn(id)?;
        if self.layout.is_majority(self.running.keys().copied()) { self.wait_until_ready() } else { Ok(()) }
    }

    /// Runs code that uses [`client`] on a runtime of its own, and returns its result.
    ///
    /// Panics if the operating system cannot provide the runtime's threads or descriptors.
    pub fn run_client<T: Send>(&self, main: impl AsyncFnOnce(TokioRuntime, ClusterConfig) -> T + Send) -> T {
        let (config, dir) = (client_config(&self.bootstrap()), self.dir.path());
        let run = || Threads { workers: 1, ..Threads::default() }.run(dir, |runtime| main(runtime, config));
        // The caller's thread may belong to a tokio runtime, in which another one cannot block.
        let ended = thread::scope(|scope| scope.spawn(run).join());
        ended.unwrap_or_else(|cause| panic::resume_unwind(cause)).expect("cannot create the client's runtime")
    }

    fn spawn(&mut self, id: i32) -> Result<(), Error> {
        self.running.insert(id, RunningNode::spawn(self.layout.node(id).settings.clone())?);
        Ok(())
    }

    fn wait_until_ready(&self) -> Result<(), Error> {
        let deadline = Instant::now() + START_TIMEOUT;
        for (&id, node) in &self.running {
            loop {
                // A node that has failed may be the reason why this one waits.
                for (&id, other) in &self.running {
                    other.failure().map_or(Ok(()), |reason| Err(Error::Node { id, reason }))?;
                }
                if node.has_started() && self.lists_running_nodes(id) {
                    break;
                }
                if Instant::now() >= deadline {
                    return Err(Error::Node { id, reason: format!("not ready after {START_TIMEOUT:?}") });
                }
                thread::sleep(POLL_INTERVAL);
            }
        }
        Ok(())
    }

    fn lists_running_nodes(&self, id: i32) -> bool {
        let config = client_config(&self.addr(id).to_string());
        let listed: Option<BTreeSet<i32>> = self.run_client(async |runtime, _| {
            let brokers = Admin::connect(runtime, config).await.ok()?.brokers().await.ok()?;
            Some(brokers.iter().filter(|broker| !broker.is_fenced).map(|broker| broker.id).collect())
        });
        listed.is_some_and(|listed| self.running.keys().all(|id| listed.contains(id)))
    }
}

impl fmt::Debug for TestCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TestCluster")
            .field("bootstrap", &self.bootstrap())
            .field("running", &self.running.keys())
            .field("dir", &self.dir.path())
            .finish()
    }
}

fn client_config(bootstrap: &str) -> ClusterConfig {
    ClusterConfig::new(Endpoint::parse_list(bootstrap).expect("socket addresses are valid"), "test-cluster")
}

//! One incarnation of a node. It has a tokio runtime of its own, so that all its tasks can end at once.

use model::config::BrokerSettings;
use runtime_tokio::{Threads, TokioRuntime};
use std::io;
use std::sync::{Arc, OnceLock};
use std::thread::{self, JoinHandle};
use std::time::Duration;
use tokio::sync::Notify;

/// The time that a killed node's disk operations get to end. They must not overlap with its next start.
const DISK_TIMEOUT: Duration = Duration::from_secs(600);

/// Dropping it kills the node, and waits for its threads.
pub(crate) struct RunningNode {
    shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
}

#[derive(Default)]
struct Shared {
    started: OnceLock<()>,
    failure: OnceLock<String>,
    end: Notify,
}

impl RunningNode {
    pub(crate) fn spawn(settings: BrokerSettings) -> io::Result<RunningNode> {
        let shared = Arc::<Shared>::default();
        let for_thread = shared.clone();
        let thread = thread::Builder::new().name(format!("tidemark-node-{}", settings.node_id));
        Ok(RunningNode { shared, thread: Some(thread.spawn(move || run(settings, &for_thread))?) })
    }

    pub(crate) fn has_started(&self) -> bool {
        self.shared.started.get().is_some()
    }

    /// Why the node has ended by itself, if it has.
    pub(crate) fn failure(&self) -> Option<String> {
        self.shared.failure.get().cloned()
    }
}

impl Drop for RunningNode {
    fn drop(&mut self) {
        self.shared.end.notify_one();
        // The thread has already printed a panic, and a second one would abort a failing test.
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

fn run(settings: BrokerSettings, shared: &Arc<Shared>) {
    let (id, dir) = (settings.node_id, settings.metadata_dir().to_owned());
    // With one worker, no task runs after another has been dropped, so none can react to the kill.
    let threads = Threads { workers: 1, ..Threads::default() };
    let ended = threads.run_with_timeout(&dir, DISK_TIMEOUT, async |runtime| {
        let serving = tokio::spawn(serve(runtime, settings, shared.clone()));
        tokio::select! { biased;
            () = shared.end.notified() => None,
            failure = serving => Some(failure.unwrap_or_else(|panic| panic.to_string())),
        }
    });
    if let Some(failure) = ended.unwrap_or_else(|error| Some(format!("{}: {error}", dir.display()))) {
        // The test may never call a method that returns the failure.
        eprintln!("node {id} of the test cluster has ended: {failure}");
        shared.failure.get_or_init(|| failure);
    }
}

/// Runs the broker until it fails, and returns the reason.
async fn serve(runtime: TokioRuntime, settings: BrokerSettings, shared: Arc<Shared>) -> String {
    match node::start(runtime, settings, || ()).await {
        Ok(broker) => {
            shared.started.get_or_init(|| ());
            format!("the broker stopped: {:?}", broker.stopped().await)
        }
        Err(error) => error.to_string(),
    }
}

//! Code shared by the client commands: bootstrap servers, connecting, and common messages.

use super::progress::REPORT_AFTER;
use crate::arguments::Arguments;
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use clap::Args;
use client::admin::{Admin, AdminError};
use client::{ClusterConfig, Endpoint};
use model::time::Duration;
use runtime::Runtime;
use runtime_tokio::{Threads, TokioRuntime};
use std::future::Future;
use std::path::Path;

/// Connection setup timeout for one broker, after which the next broker is tried.
const SETUP_TIMEOUT: Duration = Duration::from_secs(5);

/// The `--bootstrap-server` option.
#[derive(Debug, Args)]
pub struct Bootstrap {
    /// Comma-separated list of brokers to connect to. At least one must be reachable.
    #[arg(
        short,
        long,
        value_name = "HOST:PORT,…",
        default_value = "127.0.0.1:9092",
        value_parser = parse_endpoints,
        global = true
    )]
    pub bootstrap_server: Brokers,
}

/// A list of broker endpoints.
#[derive(Clone, Debug)]
pub struct Brokers(Vec<Endpoint>);

impl Bootstrap {
    /// The connection config for a command with this `client_id`.
    pub fn cluster(&self, client_id: &str) -> ClusterConfig {
        let Brokers(brokers) = self.bootstrap_server.clone();
        ClusterConfig { setup_timeout: SETUP_TIMEOUT, ..ClusterConfig::new(brokers, client_id) }
    }
}

/// Runs a client command on a new runtime.
pub fn run<F: Future<Output = Result<(), Exit>>>(
    arguments: &Arguments,
    command: impl FnOnce(TokioRuntime) -> F,
) -> Result<(), Exit> {
    if arguments.config.is_some() {
        let why = "--config is a node's settings file and does not apply to client commands; to set a topic \
         config, use `tidemark topics create` with --set KEY=VALUE";
        return Err(Exit::Usage(why.to_owned()));
    }
    // A client stores nothing, but the runtime needs a directory, so use one that every user can open.
    let root = Path::new("/");
    let done = Threads::default().run(root, command);
    done.map_err(|error| Exit::Directory { path: root.to_owned(), why: error.to_string() })?
}

/// Rejects `--set` for a command that takes no settings.
pub fn reject_settings(arguments: &Arguments) -> Result<(), Exit> {
    match arguments.set.first() {
        None => Ok(()),
        Some((key, _)) => Err(Exit::Usage(format!(
            "--set {key}=…: --set applies only to nodes and to `tidemark topics create`"
        ))),
    }
}

/// Connects to one of the bootstrap brokers.
pub async fn connect(rt: &TokioRuntime, cluster: &ClusterConfig) -> Result<Admin<TokioRuntime>, Exit> {
    let connecting = Admin::connect(rt.clone(), cluster.clone());
    let connected =
        with_progress(rt, || format!("waiting for a broker to respond at {}", brokers(cluster)), connecting);
    connected.await.map_err(|error| {
        Exit::Client(format!(
            "{error}; no broker responded: start one with `tidemark`, or pass another address with \
             --bootstrap-server"
        ))
    })
}

/// Awaits `future`, and prints a progress message if it takes longer than a second.
pub async fn with_progress<T>(
    rt: &TokioRuntime,
    message: impl FnOnce() -> String,
    future: impl Future<Output = T>,
) -> T {
    let mut future = std::pin::pin!(future);
    tokio::select! { biased;
        done = &mut future => return done,
        () = rt.sleep_until(rt.now() + REPORT_AFTER) => eprintln_escaped!("{}", message()),
    }
    future.await
}

/// The bootstrap servers as a comma-separated list.
pub fn brokers(cluster: &ClusterConfig) -> String {
    let brokers: Vec<String> = cluster.bootstrap.iter().map(Endpoint::to_string).collect();
    brokers.join(",")
}

/// The progress message for a wait on a topic.
pub fn waiting_for(topic: &str) -> String {
    format!("waiting for topic {topic}")
}

/// The progress message for a wait on the controller.
pub fn waiting_for_controller() -> String {
    "waiting for the controller to respond".to_owned()
}

/// Converts an error about a topic into an exit with a message.
pub fn topic_error(name: &str, error: &AdminError) -> Exit {
    Exit::Client(match error.is_unknown_topic() {
        true => format!(
            "topic {name:?} does not exist: list topics with `tidemark topics`, or create it with \
             `tidemark topics create {name}`"
        ),
        false => format!("topic {name:?}: {error}"),
    })
}

fn parse_endpoints(text: &str) -> Result<Brokers, String> {
    Endpoint::parse_list(text).map(Brokers).map_err(|error| error.to_string())
}

#[cfg(test)]
#[path = "bootstrap_test.rs"]
mod tests;

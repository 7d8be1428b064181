//! Code shared by the client commands: bootstrap servers, connecting, and common messages.

use super::local::control;
use super::progress::REPORT_AFTER;
use crate::arguments::Arguments;
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use crate::settings::profiles::parse_name;
use crate::settings::{ClientOptions, ClientProperties, Redaction};
use clap::Args;
use client::admin::{Admin, AdminError};
use client::{CallError, ClusterConfig, Ending, Endpoint, Security};
use model::security::Secret;
use model::time::Duration;
use runtime::Runtime;
use runtime_tokio::{Threads, TokioRuntime};
use std::collections::BTreeMap;
use std::fmt;
use std::future::Future;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

/// Connection setup timeout for one broker, after which the next broker is tried.
const SETUP_TIMEOUT: Duration = Duration::from_secs(5);

/// The broker to connect to if neither the command line nor a file names one.
const DEFAULT_BROKER: &str = "127.0.0.1:9092";

/// The options of every client command: where to connect, and how.
#[derive(Debug, Args)]
pub struct Bootstrap {
    /// Comma-separated list of brokers to connect to. At least one must be reachable. Defaults to
    /// bootstrap.servers in --command-config or --profile, or else to $TIDEMARK_BOOTSTRAP_SERVER, or else to
    /// the brokers of the current profile, or else to 127.0.0.1:9092.
    #[arg(short, long, alias = "brokers", value_name = "HOST:PORT,…", value_parser = parse_endpoints, global = true)]
    pub bootstrap_server: Option<Brokers>,

    /// Read TLS and SASL settings from a client properties file, in the format of Kafka's tools or of kcat.
    /// Defaults to $TIDEMARK_COMMAND_CONFIG. A variable such as TIDEMARK_CLIENT_SASL_PASSWORD sets one
    /// property.
    #[arg(long, value_name = "FILE", aliases = ["producer.config", "consumer.config"], global = true)]
    pub command_config: Option<PathBuf>,

    /// Use the brokers, TLS settings and login of this profile. Defaults to $TIDEMARK_PROFILE. See `tidemark
    /// profiles`.
    #[arg(long, value_name = "NAME", value_parser = parse_name, global = true)]
    pub profile: Option<String>,
}

/// A list of broker endpoints.
#[derive(Clone, Debug)]
pub struct Brokers(Vec<Endpoint>);

impl fmt::Display for Brokers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.iter().map(Endpoint::to_string).collect::<Vec<_>>().join(","))
    }
}

/// Where the brokers of a command come from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BrokerSource {
    /// `--bootstrap-server`.
    Option,
    /// The client properties from these sources.
    Properties(String),
    /// The default broker, followed by the other nodes if it belongs to the local cluster.
    Default,
}

/// The cluster that a command works on.
#[derive(Clone, Debug)]
pub struct Target {
    pub cluster: ClusterConfig,
    pub broker_source: BrokerSource,
    pub security: Security,
    /// See [`ClientProperties::schema_registry`].
    pub registry_properties: BTreeMap<String, Secret>,
}

impl Bootstrap {
    /// Runs a client command with this `client_id` on a new runtime.
    pub fn run<F: Future<Output = Result<(), Exit>>>(
        &self,
        arguments: &Arguments,
        client_id: &str,
        command: impl FnOnce(TokioRuntime, Target) -> F,
    ) -> Result<(), Exit> {
        run(arguments, |rt| async move {
            let (target, redaction) = self.target(&rt, Some(arguments), client_id).await?;
            let security = target.security.clone();
            let done = command(rt, target).await.map_err(|exit| match (exit, security.last_failure()) {
                (Exit::Client(why), Some(cause)) => Exit::Client(cause.explain(&why)),
                (exit, _) => exit,
            });
            done.map_err(|exit| redaction.exit(exit))
        })
    }

    /// A second cluster for a command. No option and no variable changes the settings of its profile.
    pub async fn of_profile(rt: &TokioRuntime, profile: &str, client_id: &str) -> Result<Target, Exit> {
        let options =
            Bootstrap { bootstrap_server: None, command_config: None, profile: Some(profile.to_owned()) };
        Ok(options.target(rt, None, client_id).await?.0)
    }

    async fn target(
        &self,
        rt: &TokioRuntime,
        arguments: Option<&Arguments>,
        client_id: &str,
    ) -> Result<(Target, Redaction), Exit> {
        let mut brokers = self.bootstrap_server.clone().map(|Brokers(brokers)| brokers);
        let (mut client_id, mut security) = (client_id.to_owned(), Security::default());
        let (mut registry_properties, mut redaction) = (BTreeMap::new(), Redaction::default());
        let options = ClientOptions {
            file: self.command_config.as_deref(),
            profile: self.profile.as_deref(),
            properties: arguments.map_or(&[], |it| &it.properties),
            is_second_cluster: arguments.is_none(),
            has_brokers: brokers.is_some(),
        };
        let mut source = BrokerSource::Option;
        if let Some(properties) = ClientProperties::read(options).map_err(Exit::Usage)? {
            let invalid = |why: String| Exit::Usage(format!("{}: {why}", properties.origin()));
            if let Some(warning) = properties.warning() {
                eprintln_escaped!("{}: {warning}", properties.origin());
            }
            if brokers.is_none() {
                brokers = properties.bootstrap_servers().map_err(invalid)?;
                source = BrokerSource::Properties(properties.origin().to_owned());
            }
            client_id = properties.get("client.id").map_or(client_id, str::to_owned);
            security = properties.security(rt).await.map_err(invalid)?;
            registry_properties = properties.schema_registry();
            redaction = properties.redaction;
        }
        let broker_source = if brokers.is_some() { source } else { BrokerSource::Default };
        let brokers = brokers.unwrap_or_else(|| default_brokers(&control::addresses()));
        let cluster =
            ClusterConfig { setup_timeout: SETUP_TIMEOUT, ..ClusterConfig::new(brokers, &client_id) };
        Ok((Target { cluster, broker_source, security, registry_properties }, redaction))
    }
}

impl Target {
    /// Connects to one of the bootstrap brokers.
    pub async fn connect(&self, rt: &TokioRuntime) -> Result<Admin, Exit> {
        let connecting = Admin::connect_secured(rt.clone(), self.cluster.clone(), self.security.clone());
        let waiting = || format!("waiting for a broker to respond at {}", brokers(&self.cluster));
        with_progress(rt, waiting, connecting).await.map_err(|error| {
            Exit::Client(match error {
                AdminError::Refused { words: Some(cause), .. } => cause,
                AdminError::Unreachable(why) if why.contains("set security.protocol") => {
                    format!("{why} in a client properties file, and pass that with --command-config")
                }
                error => format!("{error}; no broker responded: {}", self.broker_source.remedy()),
            })
        })
    }
}

impl BrokerSource {
    /// What to do if none of the brokers responds.
    fn remedy(&self) -> String {
        match self {
            BrokerSource::Option => "check the addresses in --bootstrap-server".to_owned(),
            BrokerSource::Properties(origin) => {
                format!("check the addresses in {origin}, or pass others with --bootstrap-server")
            }
            BrokerSource::Default => {
                "pass the address of a running one with --bootstrap-server, or start one \
                                      with `tidemark`"
                    .to_owned()
            }
        }
    }
}

/// The default broker. If it is one of the `local` cluster's nodes, the others follow it, so that the
/// commands work while it is down.
fn default_brokers(local: &[String]) -> Vec<Endpoint> {
    let is_member = local.iter().any(|address| address == DEFAULT_BROKER);
    let others = local.iter().map(String::as_str).filter(|address| is_member && *address != DEFAULT_BROKER);
    let endpoints = [DEFAULT_BROKER].into_iter().chain(others).filter_map(|address| address.parse().ok());
    endpoints.filter(|endpoint: &Endpoint| endpoint.host == "127.0.0.1").collect()
}

/// Runs a client command on a new runtime.
pub fn run<F: Future<Output = Result<(), Exit>>>(
    arguments: &Arguments,
    command: impl FnOnce(TokioRuntime) -> F,
) -> Result<(), Exit> {
    if arguments.config.is_some() {
        let why = "--config is a node's settings file and does not apply to client commands; pass client \
                   properties with --command-config; to set a topic config, use `tidemark topics create` \
                   with --set KEY=VALUE";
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

/// Writes a command's result to standard output. A reader that has closed the pipe is not an error.
pub fn print(output: &str) -> Result<(), Exit> {
    match io::stdout().write_all(output.as_bytes()) {
        Err(why) if why.kind() != ErrorKind::BrokenPipe => {
            Err(Exit::Client(format!("cannot write to standard output: {why}")))
        }
        _ => Ok(()),
    }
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
    Brokers(cluster.bootstrap.clone()).to_string()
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
        false => format!("topic {name:?}: {}", admin_error(error)),
    })
}

/// Converts an error of the admin client into an exit with a message, and a remedy if there is one.
pub fn admin_error(error: &AdminError) -> Exit {
    Exit::Client(match error {
        // A SASL listener closes a connection that sends a request before its login.
        AdminError::Failed(CallError::Closed(Ending::There | Ending::Failed(ErrorKind::ConnectionReset))) => {
            format!(
                "{error}; if the listener requires a SASL login, pass the credentials with --command-config"
            )
        }
        _ if error.is_denied() => format!("{error}: an admin can allow it with `tidemark acls add`"),
        _ => error.uncertainty().map_or_else(|| error.to_string(), |advice| format!("{error}: {advice}")),
    })
}

/// Parses the value of `--bootstrap-server`.
pub fn parse_endpoints(text: &str) -> Result<Brokers, String> {
    Endpoint::parse_list(text).map(Brokers).map_err(|error| error.to_string())
}

#[cfg(test)]
#[path = "bootstrap_test.rs"]
mod tests;

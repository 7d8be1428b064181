//! `tidemark local`: plans and formats the nodes of a cluster on one machine, and starts their supervisor.

pub(crate) mod control;
pub(crate) mod node;
mod security;
mod supervisor;

use crate::arguments::{Arguments, Local, NODES_MAX};
use crate::exit::Exit;
use crate::settings;
use model::config::BrokerSettings;
use model::{BrokerId, ClusterId};
use runtime::Runtime;
use runtime_tokio::{Threads, TokioRuntime};
use security::SecurityFiles;
use server::{Formatting, random_cluster_id};
use std::collections::BTreeMap;
use std::net::TcpListener;
use std::path::{Path, PathBuf};

/// Default replication factor, if the cluster has enough nodes.
const REPLICAS: u16 = 3;

/// Runs the cluster until a signal stops it or all nodes have exited.
pub fn run(arguments: &Arguments, options: &Local) -> Result<(), Exit> {
    if let Some(action) = options.action {
        if arguments.config.is_some() || !arguments.set.is_empty() {
            let why = "a node keeps its settings: --config and --set apply only to the start of the cluster";
            return Err(Exit::Usage(why.to_owned()));
        }
        return control::run(&options.data, action);
    }
    let dir_error = |why: &str| Exit::Directory { path: options.data.clone(), why: why.to_owned() };
    if options.data.join("meta.properties").exists() {
        return Err(dir_error(
            "it holds the data of a single node, not of a local cluster: choose another directory with \
         --data",
        ));
    }
    let failed = |error: std::io::Error| dir_error(&error.to_string());
    // The first start creates all node directories before it formats any, so the highest one gives the
    // cluster's size.
    let existing = (1..=NODES_MAX).rev().find(|id| dir(&options.data, *id).exists()).unwrap_or(0);
    let formatted = (1..=existing).any(|id| dir(&options.data, id).join("meta.properties").exists());
    if existing > options.nodes || formatted && existing < options.nodes {
        return Err(dir_error(&format!(
            "it holds a cluster of {existing} nodes, and the set of controllers cannot change: pass \
             --nodes {existing}, or choose another directory with --data"
        )));
    }
    let security = SecurityFiles::of(&options.data, options.nodes, options.secure, formatted);
    let security = security.map_err(|why| dir_error(&why))?;
    let ports = ports(options).map_err(|error| Exit::Address(error.to_string()))?;
    check_free(&ports)?;
    let common = common(arguments, options.nodes, &settings::pairs(arguments.config.as_deref())?);
    let planned = |id| NodePlan::new(arguments, options, &common, &ports, security.as_ref(), id);
    let nodes: Vec<NodePlan> = (1..=options.nodes).map(planned).collect();
    Threads { workers: 1, ..Threads::default() }
        .run(&options.data, |rt| async move {
            format(&rt, arguments, &nodes, security.as_ref()).await?;
            supervisor::run(&options.data, nodes, security).await
        })
        .map_err(failed)?
}

/// Rejects a local cluster's directory as the data directory of a single node, which would mistake the node
/// directories for partitions.
pub fn reject_cluster_dir(data_dir: &Path) -> Result<(), Exit> {
    let is_formatted = |dir: &Path| dir.join("meta.properties").exists();
    if is_formatted(data_dir) || !is_formatted(&dir(data_dir, 1)) {
        return Ok(());
    }
    let why = format!(
        "it holds a local cluster: start that with `tidemark local --data {}`, or set log.dirs to \
         another directory",
        data_dir.display()
    );
    Err(Exit::Directory { path: data_dir.to_owned(), why })
}

/// The settings that all nodes get in addition to `file`: those of the command line, and replication defaults
/// where neither sets them. With three or more nodes, the defaults tolerate the loss of one.
fn common(arguments: &Arguments, nodes: u16, file: &[(String, String)]) -> Vec<(String, String)> {
    let replicas = nodes.min(REPLICAS);
    let defaults = [("default.replication.factor", replicas), ("min.insync.replicas", (replicas - 1).max(1))];
    let is_in_file = |name: &str| file.iter().any(|(key, _)| key == name);
    let defaults = defaults.into_iter().filter(|(name, _)| !is_in_file(name));
    let defaults = defaults.map(|(name, value)| (name.to_owned(), value.to_string()));
    defaults.chain(arguments.set.iter().cloned()).collect()
}

/// The configuration of a node to start.
pub struct NodePlan {
    pub id: u16,
    dir: PathBuf,
    /// The client port.
    pub port: u16,
    /// The settings that the node gets in addition to the file.
    settings: Vec<(String, String)>,
    pub arguments: Vec<String>,
    /// The environment variables that pass secret settings, which a command line would show to all users.
    pub secrets: Vec<(String, String)>,
}

impl NodePlan {
    fn new(
        arguments: &Arguments,
        options: &Local,
        common: &[(String, String)],
        ports: &[u16],
        security: Option<&SecurityFiles>,
        id: u16,
    ) -> NodePlan {
        let (clients, controllers) = ports.split_at(options.nodes.into());
        let at = |ports: &[u16], id: u16| ports[usize::from(id) - 1];
        let voters: Vec<String> =
            (1..=options.nodes).map(|id| format!("{id}@127.0.0.1:{}", at(controllers, id))).collect();
        let (port, controller) = (at(clients, id), at(controllers, id));
        let dir = dir(&options.data, id);
        let listener = if security.is_some() { security::LISTENER } else { "PLAINTEXT" };
        let own = [
            ("process.roles", "broker,controller".to_owned()),
            ("node.id", id.to_string()),
            ("controller.quorum.voters", voters.join(",")),
            ("listeners", format!("{listener}://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}")),
            // Override the address from a settings file that was written for a single broker.
            ("advertised.listeners", format!("{listener}://127.0.0.1:{port}")),
            ("inter.broker.listener.name", listener.to_owned()),
            ("controller.quorum.bootstrap.servers", String::new()),
            ("controller.listener.names", "CONTROLLER".to_owned()),
            ("log.dirs", dir.display().to_string()),
        ];
        let mut settings = common.to_vec();
        let own = own.into_iter().chain(security.map(|files| files.settings(id)).unwrap_or_default());
        settings.extend(own.map(|(name, value)| (name.to_owned(), value)));
        let (mut args, mut secrets) = (Vec::new(), Vec::new());
        if let Some(file) = &arguments.config {
            args.extend(["--config".to_owned(), file.display().to_string()]);
        }
        for (name, value) in &settings {
            match settings::secret_variable(name) {
                Some(variable) => secrets.push((variable, value.clone())),
                None => args.extend(["--set".to_owned(), format!("{name}={value}")]),
            }
        }
        NodePlan { id, dir, port, settings, arguments: args, secrets }
    }

    /// Resolves the settings as the node will.
    fn read(&self, arguments: &Arguments) -> Result<BrokerSettings, Exit> {
        settings::for_local_node(arguments.config.as_deref(), self.settings.clone())
    }
}

fn dir(data: &Path, id: u16) -> PathBuf {
    data.join(format!("node-{id}"))
}

/// The client ports, followed by the controller ports.
fn ports(options: &Local) -> std::io::Result<Vec<u16>> {
    let count = 2 * options.nodes;
    if options.port > 0 {
        let out_of_range = || {
            std::io::Error::other(format!(
                "the cluster needs {count} consecutive ports, but --port {} is too high for that",
                options.port
            ))
        };
        let last = options.port.checked_add(count - 1).ok_or_else(out_of_range)?;
        return Ok((options.port..=last).collect());
    }
    // Keep all sockets bound until the end, so that the ports are distinct.
    let bound = (0..count).map(|_| TcpListener::bind(("127.0.0.1", 0)));
    let bound: Vec<TcpListener> = bound.collect::<Result<_, _>>()?;
    bound.iter().map(|listener| Ok(listener.local_addr()?.port())).collect()
}

/// Fails if a port is in use. A node would fail too, but its message would suggest `listeners` instead of
/// `--port`.
fn check_free(ports: &[u16]) -> Result<(), Exit> {
    for port in ports {
        if let Err(why) = TcpListener::bind(("127.0.0.1", *port)) {
            let why = format!("cannot listen on 127.0.0.1:{port}: {why}; choose other ports with --port");
            return Err(Exit::Address(why));
        }
    }
    Ok(())
}

/// Formats the nodes' directories. In an existing cluster, an unformatted directory is formatted as a
/// replacement disk.
async fn format(
    rt: &TokioRuntime,
    arguments: &Arguments,
    nodes: &[NodePlan],
    security: Option<&SecurityFiles>,
) -> Result<(), Exit> {
    let failed = |node: &NodePlan, why: String| Exit::Directory { path: node.dir.clone(), why };
    let mut known: BTreeMap<u16, (TokioRuntime, Option<ClusterId>)> = BTreeMap::new();
    for node in nodes {
        let disk = TokioRuntime::new(&node.dir).map_err(|error| failed(node, error.to_string()))?;
        let meta = server::identity(&disk).await.map_err(|error| Exit::start(&error, &node.dir))?;
        known.insert(node.id, (disk, meta.map(|meta| meta.cluster)));
    }
    let old = known.values().find_map(|(_, cluster)| cluster.clone());
    let replacement = old.is_some();
    let cluster = old.unwrap_or_else(|| random_cluster_id(|| rt.draw()));
    let users = security.filter(|_| !replacement).map(|files| files.create(rt)).transpose();
    let users =
        users.map_err(|error| failed(&nodes[0], format!("cannot write the security files: {error}")))?;
    for node in nodes {
        let (disk, found) = &known[&node.id];
        let mut settings = node.read(arguments)?;
        assert_eq!(settings.node_id, BrokerId(node.id.into()), "per-node settings override the common ones");
        if let Some(found) = found {
            if *found != cluster {
                return Err(failed(
                    node,
                    format!("it belongs to cluster {found}, but other nodes belong to cluster {cluster}"),
                ));
            }
            continue;
        }
        settings.cluster_id = Some(cluster.clone());
        let formatting = Formatting { replacement, ignore_formatted: false };
        let formatted =
            server::format_with_users(disk, &settings, formatting, users.as_deref().unwrap_or_default())
                .await;
        formatted.map_err(|error| Exit::start(&error, &node.dir))?;
    }
    Ok(())
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;

//! The directories, ports and settings of the nodes of a local cluster.
//!
//! The nodes of the first start are brokers and controllers, in `DIR/node-N`. A node that `tidemark local
//! add` has added is only a broker, in `DIR/broker-N`, so the number of controllers never changes.

use super::security::{self, SecurityFiles};
use crate::arguments::{Arguments, Local};
use crate::exit::Exit;
use crate::settings;
use model::config::BrokerSettings;
use std::net::TcpListener;
use std::path::{Path, PathBuf};

/// Default replication factor, if the cluster has enough nodes.
const REPLICAS: u16 = 3;

/// What the nodes of a cluster have in common.
pub struct Layout {
    pub data: PathBuf,
    pub security: Option<SecurityFiles>,
    /// The settings file of all nodes.
    config: Option<PathBuf>,
    /// The settings that all nodes get in addition to the file.
    common: Vec<(String, String)>,
    /// The number of nodes that are also controllers.
    controllers: u16,
    /// `--port`.
    first_port: u16,
    /// The client ports of those nodes, followed by their controller ports.
    pub ports: Vec<u16>,
}

/// The configuration of a node to start.
pub struct NodePlan {
    pub id: u16,
    pub dir: PathBuf,
    /// The client port.
    pub port: u16,
    /// The settings that the node gets in addition to the file.
    settings: Vec<(String, String)>,
    pub arguments: Vec<String>,
    /// The environment variables that pass secret settings, which a command line would show to all users.
    pub secrets: Vec<(String, String)>,
}

impl Layout {
    /// `in_file` are the settings of the file that `arguments` names.
    pub fn new(
        arguments: &Arguments,
        options: &Local,
        in_file: &[(String, String)],
        security: Option<SecurityFiles>,
    ) -> Result<Layout, Exit> {
        Ok(Layout {
            data: options.data.clone(),
            security,
            config: arguments.config.clone(),
            common: common(arguments, options.nodes, in_file),
            controllers: options.nodes,
            first_port: options.port,
            ports: ports(options.port, 0, 2 * options.nodes, &[])?,
        })
    }

    /// Plans a node. An added broker gets a port after the controller ports, or a free one that none of the
    /// `others` has.
    pub fn plan(&self, id: u16, others: &[u16]) -> Result<NodePlan, Exit> {
        let (clients, controllers) = self.ports.split_at(self.controllers.into());
        let index = usize::from(id) - 1;
        let (port, dir, roles) = match clients.get(index) {
            Some(port) => (*port, node_dir(&self.data, id), "broker,controller"),
            None => {
                let port =
                    ports(self.first_port, self.controllers + id - 1, 1, &[&self.ports, others].concat())?;
                (port[0], broker_dir(&self.data, id), "broker")
            }
        };
        let voters: Vec<String> =
            (1..).zip(controllers).map(|(id, port)| format!("{id}@127.0.0.1:{port}")).collect();
        let controller = controllers.get(index).map(|port| format!(",CONTROLLER://127.0.0.1:{port}"));
        let listener = if self.security.is_some() { security::LISTENER } else { "PLAINTEXT" };
        let own = [
            ("process.roles", roles.to_owned()),
            ("node.id", id.to_string()),
            ("controller.quorum.voters", voters.join(",")),
            ("listeners", format!("{listener}://127.0.0.1:{port}{}", controller.unwrap_or_default())),
            // Override the address from a settings file that was written for a single broker.
            ("advertised.listeners", format!("{listener}://127.0.0.1:{port}")),
            ("inter.broker.listener.name", listener.to_owned()),
            ("controller.quorum.bootstrap.servers", String::new()),
            ("controller.listener.names", "CONTROLLER".to_owned()),
            ("log.dirs", dir.display().to_string()),
        ];
        let mut settings = self.common.clone();
        let own = own.into_iter().chain(self.security.iter().flat_map(|files| files.settings(id)));
        settings.extend(own.map(|(name, value)| (name.to_owned(), value)));
        // The node reports invalid settings itself.
        let resolved = settings::for_local_node(self.config.as_deref(), settings.clone()).ok();
        let store =
            resolved.zip(std::path::absolute(&self.data).ok()).map(|(it, data)| it.default_store(&data));
        settings.extend(store.into_iter().flatten().map(|(name, value)| (name.to_owned(), value)));
        let (mut arguments, mut secrets) = (Vec::new(), Vec::new());
        if let Some(file) = &self.config {
            arguments.extend(["--config".to_owned(), file.display().to_string()]);
        }
        for (name, value) in &settings {
            match settings::secret_variable(name) {
                Some(variable) => secrets.push((variable, value.clone())),
                None => arguments.extend(["--set".to_owned(), format!("{name}={value}")]),
            }
        }
        Ok(NodePlan { id, dir, port, settings, arguments, secrets })
    }

    /// Resolves the settings as the node will.
    pub fn settings(&self, node: &NodePlan) -> Result<BrokerSettings, Exit> {
        let settings = settings::for_local_node(self.config.as_deref(), node.settings.clone())?;
        if settings.metadata_dir() != node.dir {
            let why = "the nodes of a local cluster cannot share metadata.log.dir: remove the setting";
            return Err(Exit::Usage(why.to_owned()));
        }
        Ok(settings)
    }
}

/// The directory of a node that is a broker and a controller.
pub fn node_dir(data: &Path, id: u16) -> PathBuf {
    data.join(format!("node-{id}"))
}

/// The directory of an added broker.
pub fn broker_dir(data: &Path, id: u16) -> PathBuf {
    data.join(format!("broker-{id}"))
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

/// `count` consecutive ports from `first + skipped`. If `first` is 0, they are free ports that are not
/// `used`.
fn ports(first: u16, skipped: u16, count: u16, used: &[u16]) -> Result<Vec<u16>, Exit> {
    if first > 0 {
        let needed = skipped + count;
        let why =
            format!("the cluster needs {needed} consecutive ports, but --port {first} is too high for that");
        let last = first.checked_add(needed - 1).ok_or(Exit::Address(why))?;
        return Ok((first + skipped..=last).collect());
    }
    // Keep all sockets bound until the end, so that the ports are distinct.
    let (mut bound, mut ports) = (Vec::new(), Vec::new());
    while ports.len() < count.into() {
        let listener = TcpListener::bind(("127.0.0.1", 0)).and_then(|it| Ok((it.local_addr()?.port(), it)));
        let (port, listener) = listener.map_err(|error| Exit::Address(error.to_string()))?;
        ports.extend(Some(port).filter(|port| !used.contains(port)));
        bound.push(listener);
    }
    Ok(ports)
}

/// Fails if a port is in use. A node would fail too, but its message would suggest `listeners` instead of
/// `--port`.
pub fn check_free(port: u16) -> Result<(), Exit> {
    TcpListener::bind(("127.0.0.1", port)).map(drop).map_err(|why| {
        Exit::Address(format!("cannot listen on 127.0.0.1:{port}: {why}; choose other ports with --port"))
    })
}

#[cfg(test)]
#[path = "layout_test.rs"]
mod tests;

//! Builds a node's settings as `key=value` strings, and passes them as a file or as arguments.

use crate::Error;
use std::fmt::Display;
use std::path::Path;

/// The value of `controller.quorum.voters` for controllers at these addresses, with IDs from 1.
pub fn voters(addresses: impl IntoIterator<Item = impl Display>) -> String {
    let voters: Vec<String> = (1..).zip(addresses).map(|(id, address)| format!("{id}@{address}")).collect();
    voters.join(",")
}

/// Like [`voters`], for controllers on these loopback ports.
pub fn loopback_voters(ports: &[u16]) -> String {
    voters(ports.iter().map(|port| format!("127.0.0.1:{port}")))
}

/// The settings that make a node a member of a cluster with static voters.
pub fn member(id: usize, voters: &str) -> Vec<String> {
    vec![
        format!("node.id={id}"),
        format!("controller.quorum.voters={voters}"),
        "controller.listener.names=CONTROLLER".to_owned(),
        // Kafka's defaults, so that a test has the same topics on both.
        "default.replication.factor=1".to_owned(),
        "min.insync.replicas=1".to_owned(),
    ]
}

/// The settings of a member with a plaintext listener on the loopback `port`. `controllers` has the
/// controller ports of the nodes 1, 2 and so on. A node with a higher ID is only a broker.
pub fn loopback_member(id: usize, port: u16, controllers: &[u16]) -> Vec<String> {
    let (roles, controller) = match controllers.get(id - 1) {
        Some(port) => ("broker,controller", format!(",CONTROLLER://127.0.0.1:{port}")),
        None => ("broker", String::new()),
    };
    let mut settings = member(id, &loopback_voters(controllers));
    settings.push(format!("process.roles={roles}"));
    settings.push(format!("listeners=PLAINTEXT://127.0.0.1:{port}{controller}"));
    settings
}

/// The settings as arguments of Tidemark. A later setting overrides an earlier one.
pub fn arguments(settings: &[String]) -> impl Iterator<Item = &str> {
    settings.iter().flat_map(|setting| ["--set", setting])
}

/// Writes the settings as a `server.properties`.
pub fn write(file: &Path, settings: &[String]) -> Result<(), Error> {
    std::fs::write(file, settings.join("\n") + "\n").map_err(|why| Error::file(file, why))
}

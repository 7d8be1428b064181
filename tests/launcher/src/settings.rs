//! Builds a node's settings as `key=value` strings.

use std::fmt::Display;

/// The defaults in which a cluster of Kafka differs. With them, a test has the same topics on both.
pub const KAFKA_DEFAULTS: [&str; 2] = ["default.replication.factor=1", "min.insync.replicas=1"];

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
        KAFKA_DEFAULTS[0].to_owned(),
        KAFKA_DEFAULTS[1].to_owned(),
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

/// The settings of a node that is only a controller, and the only voter, on this loopback port.
pub fn only_controller(id: usize, port: u16) -> Vec<String> {
    vec![
        format!("node.id={id}"),
        "process.roles=controller".to_owned(),
        format!("controller.quorum.voters={id}@127.0.0.1:{port}"),
        "controller.listener.names=CONTROLLER".to_owned(),
        format!("listeners=CONTROLLER://127.0.0.1:{port}"),
    ]
}

/// The only setting of a Tidemark node that is a cluster by itself.
pub fn single(port: u16) -> Vec<String> {
    vec![format!("listeners=PLAINTEXT://127.0.0.1:{port}")]
}

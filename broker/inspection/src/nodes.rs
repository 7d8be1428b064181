//! What `tidemark doctor` needs to know of each node's process and machine.

use serde::{Deserialize, Serialize};

/// The facts of the brokers and the controllers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Nodes {
    /// In the order of their IDs.
    pub nodes: Vec<NodeFacts>,
    /// The nodes that did not respond, or whose release lacks this query.
    pub silent: Vec<i32>,
}

/// The facts of one node. They contain no secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeFacts {
    /// `node.id`.
    pub id: i32,
    /// The version of its binary.
    pub version: String,
    /// Its clock when it responded, in milliseconds since the epoch.
    pub wall_ms: i64,
    /// The least by which its clock is ahead of that of the broker that collected the facts, in
    /// milliseconds. It is negative for a clock that is behind.
    pub clock_offset_ms: i64,
    /// Its open file descriptors and their limit, if the platform reports them.
    pub descriptors: Option<(u64, u64)>,
    /// Its broker and controller listeners, and its further ports for HTTP.
    pub listeners: Vec<ListenerFacts>,
    /// Whether it enforces ACLs.
    pub has_authorizer: bool,
    /// `allow.everyone.if.no.acl.found`.
    pub allows_without_acl: bool,
    /// Whether `super.users` has `User:ANONYMOUS`.
    pub is_anonymous_super_user: bool,
    /// The path of each online log directory with the type of its file system, if the platform reports it.
    pub file_systems: Vec<(String, String)>,
}

/// The security of one listener.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListenerFacts {
    /// As in `listeners`, such as `PLAINTEXT://10.0.0.1:9092`.
    pub listener: String,
    /// Whether only the node's own machine can connect.
    pub is_loopback: bool,
    /// Whether a client needs a login or a certificate.
    pub authenticates: bool,
    /// When its certificate expires, in milliseconds since the epoch. `None` without TLS.
    pub expires_ms: Option<i64>,
}

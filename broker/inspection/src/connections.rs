//! The open Kafka connections of the brokers.

use serde::{Deserialize, Serialize};
use std::net::SocketAddr;

/// Maximum of [`ConnectionQuery::skip`] plus [`ConnectionQuery::limit`]. A search finds the other
/// connections.
pub const CONNECTIONS_LISTED_MAX: usize = 5_000;

/// Selects a page of connections.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConnectionQuery {
    /// Text that the principal, address, client ID, software or listener contains, ignoring case.
    pub search: String,
    /// The only broker to query.
    pub node: Option<i32>,
    /// Whether to include the connections of replica fetchers.
    pub includes_followers: bool,
    /// The order of the list.
    pub order: ConnectionOrder,
    /// The connections before the page.
    pub skip: usize,
    /// The size of the page.
    pub limit: usize,
}

/// What comes first in a list of connections.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ConnectionOrder {
    /// The most requests.
    #[default]
    Requests,
    /// The most bytes of requests.
    BytesIn,
    /// The most bytes of responses.
    BytesOut,
    /// The longest total throttle time.
    Throttled,
    /// The newest connection.
    Newest,
}

/// A page of connections.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Connections {
    /// The number of connections that match the query.
    pub total: usize,
    /// The page.
    pub connections: Vec<Connection>,
    /// The IDs of all registered brokers.
    pub brokers: Vec<i32>,
    /// The brokers that did not respond.
    pub silent: Vec<i32>,
}

/// One connection. Its totals begin after the login.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Connection {
    /// The broker that accepted it.
    pub node: i32,
    /// The client's address. The port is 0 if the client uses the broker through HTTP.
    pub address: SocketAddr,
    /// The listener's name.
    pub listener: String,
    /// The principal, such as `User:alice`.
    pub principal: String,
    /// The client ID of the latest request.
    pub client_id: String,
    /// The client's software name and version (KIP-511). Empty if the client has not sent them.
    pub software: String,
    /// The time since the connection was accepted, in milliseconds.
    pub age_ms: u64,
    /// The time since its latest request arrived, in milliseconds.
    pub idle_ms: u64,
    /// The API key and version of that request.
    pub last_request: Option<(i16, i16)>,
    /// The number of requests.
    pub requests: u64,
    /// Bytes of requests.
    pub bytes_in: u64,
    /// Bytes of responses.
    pub bytes_out: u64,
    /// The total time for which a quota has muted the connection, in milliseconds.
    pub throttled_ms: u64,
    /// Whether it is muted now.
    pub is_throttled: bool,
}

//! The load that each client causes, and the metrics that it pushes (KIP-714).

use serde::{Deserialize, Serialize};
use std::ops::AddAssign;

/// Selects and orders clients. A client is a user with a client ID.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientQuery {
    /// The only user.
    pub user: Option<String>,
    /// The only client ID.
    pub client_id: Option<String>,
    /// Text that the user, client ID, software or address contains, ignoring case.
    pub search: String,
    /// Which clients are added up.
    pub grouping: ClientGrouping,
    /// The order of the list.
    pub order: ClientOrder,
    /// The time over which the rates are averaged.
    pub window: LoadWindow,
    /// The most entries in the result.
    pub limit: usize,
}

/// What one entry of a list stands for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ClientGrouping {
    /// A user with a client ID.
    #[default]
    Client,
    /// A user with all its client IDs.
    User,
    /// A client ID with all its users.
    ClientId,
}

/// The rate whose highest value comes first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ClientOrder {
    /// The bytes in both directions.
    #[default]
    Bytes,
    /// [`Rates::bytes_in`].
    BytesIn,
    /// [`Rates::bytes_out`].
    BytesOut,
    /// [`Rates::requests`].
    Requests,
    /// [`Rates::errors`].
    Errors,
    /// [`Rates::throttled_ms`].
    Throttled,
}

/// The time over which rates are averaged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum LoadWindow {
    /// The last 10 seconds.
    #[default]
    Short,
    /// The last 5 minutes.
    Long,
}

impl LoadWindow {
    /// Its length.
    pub const fn seconds(self) -> u64 {
        match self {
            LoadWindow::Short => 10,
            LoadWindow::Long => 300,
        }
    }
}

/// Amounts per second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Rates {
    /// Bytes of requests.
    pub bytes_in: f64,
    /// Bytes of responses.
    pub bytes_out: f64,
    /// Requests.
    pub requests: f64,
    /// Responses with at least one error.
    pub errors: f64,
    /// Milliseconds for which a quota has muted a connection, summed over the connections.
    pub throttled_ms: f64,
}

impl Rates {
    /// The rate that `order` compares.
    pub fn of(&self, order: ClientOrder) -> f64 {
        match order {
            ClientOrder::Bytes => self.bytes_in + self.bytes_out,
            ClientOrder::BytesIn => self.bytes_in,
            ClientOrder::BytesOut => self.bytes_out,
            ClientOrder::Requests => self.requests,
            ClientOrder::Errors => self.errors,
            ClientOrder::Throttled => self.throttled_ms,
        }
    }
}

impl AddAssign for Rates {
    fn add_assign(&mut self, other: Rates) {
        self.bytes_in += other.bytes_in;
        self.bytes_out += other.bytes_out;
        self.requests += other.requests;
        self.errors += other.errors;
        self.throttled_ms += other.throttled_ms;
    }
}

/// The load of one client, or of the clients that a [`ClientGrouping`] adds up.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ClientLoad {
    /// `None` stands for several users.
    pub user: Option<String>,
    /// `None` stands for several client IDs.
    pub client_id: Option<String>,
    /// The software of the connection with the latest request, if the client has named it (KIP-511).
    pub software: String,
    /// The IP address of that connection.
    pub address: String,
    /// The open connections. A client without any has left.
    pub connections: usize,
    /// The time since the latest request, in milliseconds.
    pub idle_ms: u64,
    /// The averages over the query's window.
    pub rates: Rates,
}

/// The result of a [`ClientQuery`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Clients {
    /// The number of entries that match, before the limit.
    pub total: usize,
    /// The sum of their rates.
    pub sum: Rates,
    /// The first entries.
    pub clients: Vec<ClientLoad>,
    /// Whether a broker had too many entries, and left out its last ones.
    pub is_partial: bool,
    /// The brokers that did not respond, or whose release lacks this query.
    pub silent: Vec<i32>,
}

/// The metrics that the instances of one client have pushed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Telemetry {
    /// The instances with the latest pushes, in the order of their IDs.
    pub instances: Vec<ClientInstance>,
    /// Whether the client has further instances.
    pub is_partial: bool,
    /// As [`Clients::silent`].
    pub silent: Vec<i32>,
}

/// One producer, consumer or admin client.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ClientInstance {
    /// Its client instance ID.
    pub id: String,
    /// The time since its latest push, in milliseconds.
    pub age_ms: u64,
    /// The values of that push, in the order of their names and labels.
    pub metrics: Vec<PushedMetric>,
}

/// One series of a push.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PushedMetric {
    /// Its name, such as `org.apache.kafka.producer.request.latency.avg`.
    pub name: String,
    /// Its attributes, sorted. Their names are valid in Prometheus.
    pub labels: Vec<(String, String)>,
    /// A finite number.
    pub value: f64,
    /// Whether the value is a total that only grows.
    pub is_total: bool,
}

impl PushedMetric {
    /// The value with at most three decimals.
    pub fn shown(&self) -> String {
        format!("{:.3}", self.value).trim_end_matches('0').trim_end_matches('.').to_owned()
    }
}

//! What this crate needs from the node that it runs on.

use crate::inspection::Inspection;
use crate::login::Login;
use crate::monitoring::{Readiness, StorageHealth};
use crate::registry_service::RegistryService;
use model::security::KafkaPrincipal;
use model::time::{Duration, Instant};
use std::future::Future;
use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncWrite};

/// The future of a method of an object-safe trait.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The read half of a connection.
pub type Reader = Box<dyn AsyncRead + Send + Unpin>;
/// The write half of a connection. Dropping it ends the peer's input.
pub type Writer = Box<dyn AsyncWrite + Send + Unpin>;

/// Both halves of a connection.
pub struct Duplex {
    /// The read half.
    pub reader: Reader,
    /// The write half.
    pub writer: Writer,
}

/// The client of a request, as ACLs, quotas and Metadata responses see it. Requests with equal identities may
/// share connections to the brokers.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Identity {
    /// The principal that logged in, or `User:ANONYMOUS`.
    pub principal: KafkaPrincipal,
    /// The client's address.
    pub address: IpAddr,
    /// The name of the Kafka listener whose security applies.
    pub listener: Arc<str>,
}

/// The node that serves HTTP.
pub trait Node: Send + Sync + 'static {
    /// The node's `node.id`.
    fn id(&self) -> i32;

    /// The cluster's ID.
    fn cluster_id(&self) -> String;

    /// The monotonic clock.
    fn now(&self) -> Instant;

    /// The wall clock, in milliseconds since the Unix epoch.
    fn wall_ms(&self) -> i64;

    /// Completes at or after `deadline`.
    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'static, ()>;

    /// Runs `future` as a new task.
    fn spawn(&self, name: &'static str, future: BoxFuture<'static, ()>);

    /// 64 random bits.
    fn draw(&self) -> u64;

    /// Completes when the node begins to shut down. A response without an end, and a long poll, must end
    /// then.
    fn stopping(&self) -> BoxFuture<'static, ()>;

    /// The conditions for `/ready`.
    fn readiness(&self) -> Readiness;

    /// Whether the node is in contact with an active controller.
    fn has_active_controller(&self) -> bool;

    /// The Kafka Connect cluster of `tidemark.connect.url`, if that is set.
    fn kafka_connect(&self) -> BoxFuture<'_, Option<Result<client::connect::Connect, String>>>;

    /// The state of the node's disk and logs, for `/ready`.
    fn storage_health(&self) -> StorageHealth;

    /// Runs CPU-bound `work` on a thread that serves no requests, after the work of earlier calls.
    fn compute(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'_, ()>;

    /// What the node has yet to fetch since its start, for `/caught-up`. The text names no topic.
    fn catching_up(&self) -> BoxFuture<'_, Option<String>>;

    /// Records the time from a request's head until its response began.
    fn observe_response(&self, elapsed: Duration);

    /// The ID of the broker that advertises this host and port for `listener`.
    fn broker_at(&self, listener: &str, host: &str, port: u16) -> Option<i32>;

    /// Opens a Kafka connection to a broker, which handles its requests as those of `identity`.
    fn connect(&self, identity: &Identity, broker: i32) -> BoxFuture<'static, io::Result<Duplex>>;

    /// The schema registry.
    fn registry(&self) -> &dyn RegistryService;

    /// What only the nodes know, for the console.
    fn inspection(&self) -> &dyn Inspection;
}

/// The values of the `WWW-Authenticate` headers of a 401 response.
pub type Challenges = Vec<&'static str>;

/// The client of one connection, with the security of the listener that accepted it.
pub trait Client: Send + Sync + 'static {
    /// Whether the connection is encrypted.
    fn uses_tls(&self) -> bool;

    /// Whether the listener is a broker's. A controller listener has only the monitoring pages.
    fn is_on_broker_listener(&self) -> bool;

    /// Authenticates a request that has this `Authorization` header. The [`Login`] checks whether the
    /// credentials are still valid.
    fn log_in<'a>(
        &'a self,
        authorization: Option<&'a [u8]>,
    ) -> BoxFuture<'a, Result<(Arc<Identity>, Login), Challenges>>;

    /// The page for `/metrics`, or `None` if `identity` may not read it.
    fn metrics<'a>(&'a self, identity: &'a Identity) -> BoxFuture<'a, Option<String>>;
}

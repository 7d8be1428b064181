//! HTTP on the ports of the broker: the schema registry, REST and monitoring.
//!
//! The crate has no type parameters. It reaches the broker through the object-safe traits [`Node`] and
//! [`RegistryService`], which `server` implements.
//!
//! A request passes these steps:
//!
//! 1. `connection` reads it, and `transport` limits the time and memory that a slow client can take.
//! 2. `monitoring` responds to the probes and `/metrics`.
//! 3. For any other path, `origin` checks `Host` and `Origin`, and the node logs the [`Client`] in.
//! 4. A route of `registry` or `rest` handles the request with a `Session` of the client's principal.
//!    `login` ends the request when the client's credentials are no longer valid.
//!
//! The web console is a [`Frontend`]. It takes its requests after step 2, and does step 3 itself.

mod body;
mod connection;
mod error;
mod extract;
#[cfg(test)]
#[path = "fixture_test.rs"]
mod fixture;
mod frontend;
pub mod inspection;
mod login;
mod monitoring;
mod node;
mod openapi;
mod origin;
mod registry;
mod registry_service;
mod request_body;
mod response;
mod response_body;
mod rest;
mod routes;
mod service;
mod session;
mod session_runtime;
mod socket;
mod stats;
mod transport;

pub use body::RequestBody;
pub use connection::is_request;
pub use error::ApiError;
pub use frontend::{Frontend, Gateway};
pub use login::Login;
pub use monitoring::{Readiness, StorageHealth, is_probe};
pub use node::{BoxFuture, Challenges, Client, Duplex, Identity, Node, Reader, Writer};
pub use origin::AllowedHosts;
pub use registry_service::{RegistryService, SubjectSchema};
pub use response::{BodySender, Closed, stream};
pub use rest::{Framed, InvalidTimestamp, Millis, ReadLimit, ReadPermit, SchemaCache, Side};
pub use service::{Config, Service};
pub use session::Session;
pub use session_runtime::SessionRuntime;
pub use socket::{Socket, SocketWriter};
pub use stats::Stats;

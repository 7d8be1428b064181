//! Connects the `http` crate to this node: hands connections over to it, and implements its traits.

mod client;
mod node;
mod pipe;
mod registry;
mod relay;
mod sessions;
mod socket;

use self::client::HttpClient;
use super::acceptor::ConnectionPermits;
use super::connection::Port;
use super::login::LoginClient;
use super::login::pending::PendingLogin;
use crate::context::Context;
use http::{AllowedHosts, Config, Duplex, Frontend, Service, Socket};
use kraft::node_security::NodeSecurity;
use model::time::Duration;
use node::HttpNode;
use runtime::{Runtime, Stream};
use sessions::Sessions;
use std::net::IpAddr;
use std::sync::Arc;
use tokio::sync::{Semaphore, SetOnce};
use tracing::warn;

/// Maximum wait at shutdown for HTTP requests in progress, while their sessions can still reach the brokers.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(3);

/// The HTTP server of a node.
pub(crate) struct HttpServer {
    context: Arc<Context>,
    service: Arc<Service>,
    /// Has no permits, and is closed when the node begins to shut down.
    running: Arc<Semaphore>,
}

/// A connection that speaks HTTP.
pub(crate) struct HttpConnection {
    socket: Socket,
    /// The bytes that have already been read.
    ahead: Vec<u8>,
    /// Set on a secured listener.
    pub(super) login: Option<LoginClient>,
    /// The connection's place among those that have not logged in.
    pub(super) pending: Option<PendingLogin>,
}

impl HttpConnection {
    pub(super) fn new<S: Stream>(stream: S, ahead: Vec<u8>) -> Box<HttpConnection> {
        HttpConnection::of_halves::<S>(stream.into_split(), ahead)
    }

    pub(super) fn of_halves<S: Stream>(
        halves: (S::Reader, S::Writer),
        ahead: Vec<u8>,
    ) -> Box<HttpConnection> {
        Box::new(HttpConnection { socket: socket::socket::<S>(halves), ahead, login: None, pending: None })
    }
}

/// Erases the type of a stream.
fn duplex(stream: impl Stream) -> Duplex {
    let (reader, writer) = stream.into_split();
    Duplex { reader: Box::new(reader), writer: Box::new(writer) }
}

impl HttpServer {
    /// Creates the server. The connections of sessions take `permits`, as those of the broker listeners do.
    pub(crate) fn new<R: Runtime>(
        rt: &R,
        context: &Arc<Context>,
        security: NodeSecurity,
        permits: ConnectionPermits,
        force_close: Arc<SetOnce<()>>,
        console: Option<Arc<dyn Frontend>>,
    ) -> HttpServer {
        let (settings, http) = (&context.settings, context.settings.http());
        let own = settings.listeners.iter().chain(&settings.advertised_listeners).chain(&http.listeners);
        let config = Config {
            serves_api: http.is_enabled,
            hosts: AllowedHosts::new(own.map(|listener| listener.endpoint.host.clone()), http.allowed_hosts),
            body_bytes_max: http.body_bytes_max,
            memory_bytes: http.memory_bytes,
            idle_max: super::connection::idle_max(context),
        };
        let running = Arc::new(Semaphore::new(0));
        let sessions = Sessions::new(rt.clone(), context.clone(), security.clone(), permits, force_close);
        let node = HttpNode::new(rt.clone(), context.clone(), sessions, security, running.clone());
        let service = Service::new(Arc::new(node), config);
        let service = match console.filter(|_| http.has_console) {
            Some(console) => service.with_frontend(console),
            None => service,
        };
        HttpServer { context: context.clone(), service: Arc::new(service), running }
    }

    /// Serves a connection of this listener until it ends.
    pub(super) async fn serve<R: Runtime>(
        &self,
        rt: &R,
        connection: Box<HttpConnection>,
        peer: IpAddr,
        port: Port,
    ) {
        let HttpConnection { socket, ahead, login, pending } = *connection;
        let (context, service) = (self.context.clone(), self.service.clone());
        let client = Arc::new(HttpClient::new(rt.clone(), context, service, peer, port, login));
        let evicted = async {
            if let Some(pending) = pending {
                tokio::select! { biased;
                    () = client.logged_in() => {}
                    () = pending.evicted() => return,
                }
            }
            std::future::pending::<()>().await;
        };
        tokio::select! { biased;
            () = self.service.serve(socket, ahead, client.clone()) => {}
            () = evicted => {}
        }
    }

    /// Closes the idle connections, and waits briefly for the requests in progress.
    pub(crate) async fn stop(&self) {
        self.running.close();
        tokio::select! { biased;
            () = self.service.drained() => {}
            () = self.context.sleep_until(self.context.now() + DRAIN_TIMEOUT) => {
                warn!("stopping although HTTP requests are still in progress");
            }
        }
    }
}

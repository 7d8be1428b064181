//! Accepts connections on the listeners of one type (broker or controller) and enforces the connection
//! limits.
//!
//! A connection over a broker-wide limit waits (`max.connections`, `max.connection.creation.rate`). A
//! connection over a per-IP limit is closed (`max.connections.per.ip` and its overrides, the
//! `connection_creation_rate` quota). All of these are dynamic and apply to new connections. As in Kafka,
//! controller listeners are exempt from all of them, and a dedicated inter-broker listener is exempt from the
//! broker-wide ones. Every listener is also limited by its share of the file descriptors (`fd_budget`).
//! On a secured listener, connections that have not logged in get at most half of them (`login::pending`).

use super::connection::Port;
use super::connections_per_ip::{ConnectionsPerIp, IpPermit};
use super::http::HttpServer;
use super::login::LoginClient;
use super::login::pending::{Admission, PendingLogin, PendingLogins};
use super::{connection, connection_quota};
use crate::context::Context;
use crate::handlers::ListenerType;
use model::config::ConnectionLimits;
use model::time::Duration;
use runtime::{Event, Listener, Runtime, Task};
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use tokio::sync::{Semaphore, SetOnce};
use tracing::{debug, warn};

/// How long accepting pauses when the system is out of descriptors or the broker is at `max.connections`.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);
/// How long accepting pauses while too many connections are logging in.
const LOGIN_BACKOFF: Duration = Duration::from_millis(5);
/// Timeout for resolving all hosts in `max.connections.per.ip.overrides`.
const RESOLVE_TIMEOUT: Duration = Duration::from_secs(5);

/// One permit for each descriptor that the connections of one listener type may use.
#[derive(Clone)]
pub struct ConnectionPermits {
    pub(super) free: Arc<Semaphore>,
    pub(super) max: u32,
}

impl ConnectionPermits {
    /// Permits for `max` connections.
    pub fn new(max: u32) -> ConnectionPermits {
        let max = max.min(Semaphore::MAX_PERMITS as u32);
        ConnectionPermits { free: Arc::new(Semaphore::new(max as usize)), max }
    }
}

/// The accept tasks of one listener type, and the permits of their connections.
pub struct Acceptors<R: Runtime> {
    accepting: Vec<R::Task<()>>,
    /// A listener takes a permit before it accepts.
    permits: ConnectionPermits,
}

impl<R: Runtime> Acceptors<R> {
    /// Starts accepting on `listeners`, which are of one type. Setting `force_close` closes all connections
    /// immediately.
    pub fn open(
        rt: &R,
        listeners: Vec<(R::Listener, Port)>,
        permits: ConnectionPermits,
        context: &Arc<Context>,
        http: &Arc<HttpServer>,
        force_close: &Arc<SetOnce<()>>,
    ) -> Acceptors<R> {
        let (connection_refs, acceptor_count) = (Arc::new(()), listeners.len());
        let open = |(listener, port)| {
            let acceptor = Acceptor {
                rt: rt.clone(),
                port,
                context: context.clone(),
                http: http.clone(),
                force_close: force_close.clone(),
                permits: permits.clone(),
                connection_refs: connection_refs.clone(),
                acceptor_count,
                pending_logins: PendingLogins::default(),
                per_ip: ConnectionsPerIp::default(),
                overrides: PerIpOverrides::default(),
            };
            rt.spawn("accept", acceptor.accept(listener))
        };
        Acceptors { accepting: listeners.into_iter().map(open).collect(), permits }
    }

    /// Stops accepting connections.
    pub fn close(&self) {
        self.accepting.iter().for_each(Task::abort);
    }

    /// Waits until all connections have ended. Call `close` first.
    pub async fn wait_until_drained(&self) {
        let _ = self.permits.free.acquire_many(self.permits.max).await;
    }
}

/// The task of one listener.
struct Acceptor<R: Runtime> {
    rt: R,
    port: Port,
    context: Arc<Context>,
    http: Arc<HttpServer>,
    force_close: Arc<SetOnce<()>>,
    permits: ConnectionPermits,
    /// Counts connections: each connection of this listener type holds one reference, and so does each
    /// acceptor.
    connection_refs: Arc<()>,
    acceptor_count: usize,
    pending_logins: PendingLogins,
    per_ip: ConnectionsPerIp,
    overrides: PerIpOverrides,
}

/// A connection's address has its share of the listener's pending logins.
struct TooManyLogins;

/// `max.connections.per.ip.overrides`. As in Kafka, names are resolved when they are set.
#[derive(Default)]
struct PerIpOverrides {
    configured: Vec<(String, usize)>,
    by_ip: BTreeMap<IpAddr, usize>,
}

impl<R: Runtime> Acceptor<R> {
    /// Accepts connections until the task is aborted.
    async fn accept(mut self, mut listener: R::Listener) {
        loop {
            let permit =
                self.permits.free.clone().acquire_owned().await.expect("the semaphore is never closed");
            let (stream, peer) = match listener.accept().await {
                Ok(accepted) => accepted,
                Err(error) => {
                    debug!(%error, "failed to accept a connection");
                    self.rt.sleep_until(self.rt.now() + ACCEPT_BACKOFF).await;
                    continue;
                }
            };
            let Some((ip_permit, throttle)) = self.admit(peer).await else {
                debug!(%peer, "closing connection: max.connections.per.ip is reached");
                continue;
            };
            let held = (permit, ip_permit, self.connection_refs.clone());
            let (rt, context, force_close, port) =
                (self.rt.clone(), self.context.clone(), self.force_close.clone(), self.port);
            if !throttle.is_zero() {
                debug!(%peer, "closing connection after a delay: connection_creation_rate is exceeded");
                self.rt.spawn_detached("throttled", async move {
                    // Delay the close, or the client would reconnect immediately.
                    tokio::select! { biased;
                        () = context.closing() => {}
                        () = rt.sleep_until(rt.now() + throttle) => {}
                    }
                    drop((stream, held));
                });
                continue;
            }
            let Ok(login) = self.admit_login(peer).await else {
                debug!(%peer, "closing connection: too many connections from its address are logging in");
                continue;
            };
            let http = self.http.clone();
            self.rt.spawn_detached("connection", async move {
                tokio::select! { biased;
                    () = connection::serve(rt.clone(), stream, peer, context, http, port, login) => {}
                    // Pending responses continue in their own task, which ends with the process.
                    () = force_close.wait() => rt.observe(Event::Disconnected),
                }
                drop(held);
            });
        }
    }

    /// Waits until the broker-wide limits allow one more connection. Returns its per-IP permit and its
    /// throttle time for `connection_creation_rate`, or `None` if its address is at the limit.
    async fn admit(&mut self, peer: SocketAddr) -> Option<(IpPermit, Duration)> {
        let ip = peer.ip().to_canonical();
        if self.port.listener_type == ListenerType::Controller {
            return Some((self.per_ip.admit(ip, usize::MAX)?, Duration::ZERO));
        }
        if !self.is_inter_broker_listener() {
            self.wait_for_connection_slot().await;
        }
        let limits = self.limits();
        if limits.overrides != self.overrides.configured {
            self.overrides = resolve(&self.rt, limits.overrides).await;
        }
        let ip_permit =
            self.per_ip.admit(ip, self.overrides.by_ip.get(&ip).copied().unwrap_or(limits.per_ip))?;
        Some((ip_permit, connection_quota::connect(&self.context, ip).await))
    }

    /// On a secured listener, waits for a place among the connections that have not logged in.
    async fn admit_login(
        &mut self,
        peer: SocketAddr,
    ) -> Result<Option<Box<(LoginClient, PendingLogin)>>, TooManyLogins> {
        let listener = match self.port.listener_type {
            ListenerType::Broker => &self.context.logins.broker_listeners[self.port.listener],
            ListenerType::Controller => &self.context.logins.controller_listener,
        };
        let Some(listener) = listener.clone() else { return Ok(None) };
        let connections_max =
            if self.port.listener_type == ListenerType::Broker { self.limits().max } else { usize::MAX };
        let slots = connections_max.min(self.permits.max as usize) / self.acceptor_count;
        loop {
            match self.pending_logins.admit(peer.ip(), self.rt.now(), slots) {
                Admission::Admitted(pending) => {
                    return Ok(Some(Box::new((LoginClient::new(listener, peer, &pending), pending))));
                }
                Admission::Rejected => return Err(TooManyLogins),
                Admission::Wait => self.rt.sleep_until(self.rt.now() + LOGIN_BACKOFF).await,
            }
        }
    }

    /// Whether this is a dedicated inter-broker listener, separate from the clients' listener.
    fn is_inter_broker_listener(&self) -> bool {
        let (settings, Port { listener, is_http_only, .. }) = (&self.context.settings, self.port);
        !is_http_only
            && settings.listeners.len() > 1
            && settings.listeners[listener].name == settings.inter_broker_listener
    }

    async fn wait_for_connection_slot(&self) {
        if let Some(per_second) = self.limits().per_second {
            let wait = connection_quota::accept(&self.context, per_second).await;
            self.rt.sleep_until(self.rt.now() + wait).await;
        }
        // At least one connection is always allowed, so that an operator who set the limit to 0 can raise it
        // again.
        while Arc::strong_count(&self.connection_refs).saturating_sub(self.acceptor_count)
            >= self.limits().max.max(1)
        {
            self.rt.sleep_until(self.rt.now() + ACCEPT_BACKOFF).await;
        }
    }

    fn limits(&self) -> ConnectionLimits {
        let settings = &self.context.settings;
        ConnectionLimits::of(&self.context.image().layers_below(settings.node_id, &settings.given))
    }
}

async fn resolve<R: Runtime>(rt: &R, configured: Vec<(String, usize)>) -> PerIpOverrides {
    let (mut by_ip, deadline) = (BTreeMap::new(), rt.now() + RESOLVE_TIMEOUT);
    for (host, count) in &configured {
        let found = tokio::select! { biased;
            found = rt.resolve(host, 0) => found.unwrap_or_default(),
            () = rt.sleep_until(deadline) => Vec::new(),
        };
        if found.is_empty() {
            warn!(host, "cannot resolve a host in max.connections.per.ip.overrides; skipping it");
        }
        by_ip.extend(found.iter().map(|addr| (addr.ip().to_canonical(), *count)));
    }
    PerIpOverrides { configured, by_ip }
}

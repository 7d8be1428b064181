//! Decides whether the connection limits allow a listener one more connection.
//!
//! A connection over a limit of the broker or of its listener waits (`max.connections`,
//! `max.connection.creation.rate`). A connection over a per-IP limit is closed (`max.connections.per.ip` and
//! its overrides, the `connection_creation_rate` quota). All of these are dynamic and apply to new
//! connections. As in Kafka, controller listeners have only the limits with their own prefix, and a dedicated
//! inter-broker listener is exempt from the broker-wide ones. Every listener is also limited by its share of
//! the file descriptors (`fd_budget`). On a secured listener, connections that have not logged in get at most
//! half of them (`login::pending`).

use super::acceptor::ConnectionPermits;
use super::connection::Port;
use super::connection_quota;
use super::connections_per_ip::ConnectionsPerIp;
use super::login::pending::{PendingLogin, PendingLogins};
use crate::context::Context;
use crate::handlers::ListenerType;
use model::Instant;
use model::config::{ConnectionLimits, ListenerLimits};
use model::time::Duration;
use runtime::Runtime;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use sync::{Permit, Permits};
use tokio::sync::OwnedSemaphorePermit;
use tracing::{debug, warn};

/// Timeout for resolving all hosts in `max.connections.per.ip.overrides`.
const RESOLVE_TIMEOUT: Duration = Duration::from_secs(5);

/// The connections of all listeners of one type.
#[derive(Clone)]
pub(super) struct ListenerGroup {
    pub(super) connections: Permits,
    pub(super) listeners: usize,
}

/// At least one connection is always allowed, so that an operator who set the limit to 0 can raise it again.
fn has_reached(connections: &Permits, max: usize) -> bool {
    connections.in_use() >= max.max(1)
}

/// What an admitted connection holds until it ends.
pub(super) struct Slot {
    _descriptor: OwnedSemaphorePermit,
    _of_address: Permit,
    _counts: [Permit; 2],
}

/// What becomes of a connection.
pub(super) enum Verdict {
    /// It is served. On a secured listener, it has a place among the pending logins.
    Admitted(Slot, Option<PendingLogin>),
    /// It is over a limit of its address, and is closed at this time unless it is a probe.
    OverAddressLimit(Instant),
    /// It is closed at once.
    Rejected,
}

/// The limits of one listener, and what counts against them.
pub(super) struct Admission<R> {
    rt: R,
    port: Port,
    context: Arc<Context>,
    permits: ConnectionPermits,
    of_type: ListenerGroup,
    of_listener: Permits,
    /// Once the next connection has been charged to the creation rates, the time at which they allow it.
    allowed_at: Option<Instant>,
    pending_logins: PendingLogins,
    per_ip: ConnectionsPerIp,
    overrides: PerIpOverrides,
}

/// `max.connections.per.ip.overrides`. As in Kafka, names are resolved when they are set.
#[derive(Default)]
struct PerIpOverrides {
    configured: Vec<(String, usize)>,
    by_ip: BTreeMap<IpAddr, usize>,
}

impl<R: Runtime> Admission<R> {
    pub(super) fn new(
        rt: R,
        port: Port,
        context: Arc<Context>,
        permits: ConnectionPermits,
        of_type: ListenerGroup,
    ) -> Admission<R> {
        Admission {
            rt,
            port,
            context,
            permits,
            of_type,
            of_listener: Permits::default(),
            allowed_at: None,
            pending_logins: PendingLogins::default(),
            per_ip: ConnectionsPerIp::default(),
            overrides: PerIpOverrides::default(),
        }
    }

    /// Decides on a connection from `ip`. Returns `None` if it must wait.
    pub(super) async fn decide(&mut self, ip: IpAddr) -> Option<Verdict> {
        let (broker, listener) = self.limits();
        if !self.is_within_rates(&broker, listener).await
            || has_reached(&self.of_type.connections, broker.max)
            || listener.max.is_some_and(|max| has_reached(&self.of_listener, max))
        {
            return None;
        }
        let descriptor = self.permits.free.clone().try_acquire_owned().ok()?;
        self.allowed_at = None;
        let slots = broker.max.min(self.permits.max as usize) / self.of_type.listeners;
        let slots = listener.max.map_or(slots, |max| slots.min(max));
        let of_address = match self.admit_address(ip, broker).await {
            Ok(permit) => permit,
            Err(verdict) => return Some(verdict),
        };
        let counts = [self.of_type.connections.take(), self.of_listener.take()];
        let slot = Slot { _descriptor: descriptor, _of_address: of_address, _counts: counts };
        if self.port.secured_listener(&self.context).is_none() {
            return Some(Verdict::Admitted(slot, None));
        }
        let Some(pending) = self.pending_logins.wait_for_place(&self.rt, ip, slots).await else {
            debug!(%ip, "closing connection: too many connections from its address are logging in");
            return Some(Verdict::Rejected);
        };
        Some(Verdict::Admitted(slot, Some(pending)))
    }

    /// The limits that apply to this listener: those of the broker, and its own.
    fn limits(&self) -> (ConnectionLimits, ListenerLimits) {
        let (settings, image) = (&self.context.settings, self.context.image());
        let layers = image.layers_below(settings.node_id, &settings.given);
        let name = self.port.listener_name(settings);
        let unlimited =
            ConnectionLimits { max: usize::MAX, per_ip: usize::MAX, overrides: Vec::new(), per_second: None };
        let is_between_brokers =
            !self.port.is_http_only && settings.listeners.len() > 1 && name == settings.inter_broker_listener;
        let broker = match self.port.listener_type {
            ListenerType::Controller => unlimited,
            ListenerType::Broker if is_between_brokers => {
                ConnectionLimits { max: usize::MAX, per_second: None, ..ConnectionLimits::of(&layers) }
            }
            ListenerType::Broker => ConnectionLimits::of(&layers),
        };
        (broker, ListenerLimits::of(&layers, name))
    }

    /// Whether the creation rates allow the next connection now. Each connection is charged once.
    async fn is_within_rates(&mut self, broker: &ConnectionLimits, listener: ListenerLimits) -> bool {
        if self.allowed_at.is_none() {
            let name = self.port.listener_name(&self.context.settings);
            let mut wait = Duration::ZERO;
            for (name, per_second) in [(None, broker.per_second), (Some(name), listener.per_second)] {
                let Some(per_second) = per_second else { continue };
                wait = wait.max(connection_quota::accept(&self.context, name, per_second).await);
            }
            self.allowed_at = Some(self.rt.now() + wait);
        }
        self.allowed_at <= Some(self.rt.now())
    }

    async fn admit_address(&mut self, ip: IpAddr, limits: ConnectionLimits) -> Result<Permit, Verdict> {
        if limits.overrides != self.overrides.configured {
            self.overrides = resolve(&self.rt, limits.overrides).await;
        }
        let max = self.overrides.by_ip.get(&ip).copied().unwrap_or(limits.per_ip);
        let Some(permit) = self.per_ip.admit(ip, max) else {
            debug!(%ip, "closing connection: max.connections.per.ip is reached");
            // A limit of 0 locks the address out, also from the probes.
            return Err(if max == 0 { Verdict::Rejected } else { Verdict::OverAddressLimit(self.rt.now()) });
        };
        if self.port.listener_type == ListenerType::Controller {
            return Ok(permit);
        }
        let throttle = connection_quota::connect(&self.context, ip).await;
        if throttle.is_zero() {
            return Ok(permit);
        }
        debug!(%ip, "closing connection after a delay: connection_creation_rate is exceeded");
        // Without the delay, the client would reconnect immediately.
        Err(Verdict::OverAddressLimit(self.rt.now() + throttle))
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

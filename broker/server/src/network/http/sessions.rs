//! Opens the Kafka connections of HTTP sessions.
//!
//! A connection to this broker is a pipe that the ordinary connection task serves. A connection to another
//! broker uses the inter-broker listener: this node logs in as itself, and its first request binds the
//! connection to the session's client (`handlers::bind_session`). Either way the handlers, the authorizer and
//! the quotas see the client's principal and address.

use super::client::principal_of;
use super::pipe::pipe;
use super::relay::relay;
use crate::context::Context;
use crate::handlers::bind_session::Binding;
use crate::handlers::{ConnectionState, ListenerType};
use crate::network::acceptor::ConnectionPermits;
use crate::network::connection::serve_requests;
use crate::network::connections_per_ip::ConnectionsPerIp;
use crate::support::incidents::Incident;
use client::RawConnection;
use http::{BoxFuture, Duplex, Identity};
use kraft::node_client::NodeClient;
use kraft::node_security::NodeSecurity;
use model::BrokerId;
use model::time::Duration;
use protocol::ErrorCode;
use runtime::Runtime;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use sync::Locked;
use sync::Permit;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SetOnce};
use tracing::warn;

/// Timeout for opening and binding a connection to another broker.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Opens the connections of all sessions. Together they may take half of the broker's connections, and those
/// of one client address a quarter.
pub(super) struct Sessions<R> {
    rt: R,
    context: Arc<Context>,
    security: NodeSecurity,
    permits: ConnectionPermits,
    share: Arc<Semaphore>,
    per_address: Locked<ConnectionsPerIp>,
    force_close: Arc<SetOnce<()>>,
    failures: Incident,
}

/// What one connection holds until it ends.
type Permits = (Permit, OwnedSemaphorePermit, OwnedSemaphorePermit);

/// Why a session has no connection.
#[derive(Debug, thiserror::Error)]
enum ConnectError {
    #[error("its sessions have their share of max.connections, or of the open file limit")]
    Limit,
    #[error("the broker is not reachable on the inter-broker listener")]
    Unreachable,
    #[error("the broker closed the connection; it may run Apache Kafka or an older Tidemark")]
    Unsupported,
    #[error("the broker responded with {0}")]
    Rejected(ErrorCode),
}

impl<R: Runtime> Sessions<R> {
    pub(super) fn new(
        rt: R,
        context: Arc<Context>,
        security: NodeSecurity,
        permits: ConnectionPermits,
        force_close: Arc<SetOnce<()>>,
    ) -> Sessions<R> {
        let share = Arc::new(Semaphore::new(permits.max.div_ceil(2) as usize));
        let (per_address, failures) = (Locked::new(ConnectionsPerIp::default()), Incident::default());
        Sessions { rt, context, security, permits, share, per_address, force_close, failures }
    }

    /// Opens a connection on which `broker` handles requests as those of `identity`.
    pub(super) async fn connect(self: Arc<Self>, identity: Identity, broker: BrokerId) -> io::Result<Duplex> {
        let connected = async {
            let permits = self.admit(identity.address).ok_or(ConnectError::Limit)?;
            let (client, serving) = match broker == self.context.settings.node_id {
                true => self.to_this_broker(&identity),
                false => self.to_other_broker(&identity, broker).await?,
            };
            let force_close = self.force_close.clone();
            self.rt.spawn_detached("session", async move {
                tokio::select! { biased;
                    () = serving => {}
                    () = force_close.wait() => {}
                }
                drop(permits);
            });
            Ok(client)
        };
        connected.await.map_err(|cause: ConnectError| {
            // Other parts of the broker report an unreachable node.
            if !matches!(cause, ConnectError::Unreachable) && self.failures.count(self.rt.now()).is_some() {
                warn!(%broker, client = %identity.address, %cause, "cannot connect to a broker for an HTTP client");
            }
            io::Error::other(cause)
        })
    }

    fn admit(&self, address: IpAddr) -> Option<Permits> {
        let of_address =
            self.per_address.with(|it| it.admit(address, self.permits.max.div_ceil(4) as usize))?;
        let of_sessions = self.share.clone().try_acquire_owned().ok()?;
        Some((of_address, of_sessions, self.permits.free.clone().try_acquire_owned().ok()?))
    }

    /// The client's end of a connection, and the future that serves it.
    fn to_this_broker(&self, identity: &Identity) -> (Duplex, BoxFuture<'static, ()>) {
        let (rt, context) = (self.rt.clone(), self.context.clone());
        let listener = context.settings.listeners.iter().position(|it| *it.name == *identity.listener);
        let listener = listener.expect("only broker listeners have sessions");
        let mut connection =
            ConnectionState::new(rt.draw(), identity.address, ListenerType::Broker, listener);
        connection.set_principal(principal_of(identity));
        let ((client, server), peer) = (pipe::<R::Stream>(), SocketAddr::new(identity.address, 0));
        let serving = async move {
            serve_requests(&rt, (server, Vec::new()), peer, &context, ListenerType::Broker, None, connection)
                .await;
        };
        (client, Box::pin(serving))
    }

    async fn to_other_broker(
        &self,
        identity: &Identity,
        broker: BrokerId,
    ) -> Result<(Duplex, BoxFuture<'static, ()>), ConnectError> {
        let (stream, renew_at) = self.open_bound(identity, broker).await?.into_parts();
        let (client, server) = pipe::<R::Stream>();
        let (rt, context) = (self.rt.clone(), self.context.clone());
        let end = async move {
            tokio::select! { biased;
                () = context.closing() => {}
                () = async { rt.sleep_until(renew_at.unwrap_or_default()).await }, if renew_at.is_some() => {}
            }
        };
        Ok((client, Box::pin(relay(super::duplex(server), super::duplex(stream), end))))
    }

    async fn open_bound(&self, identity: &Identity, broker: BrokerId) -> Result<RawConnection, ConnectError> {
        let (settings, deadline) = (&self.context.settings, self.rt.now() + CONNECT_TIMEOUT);
        let target = self.context.image().broker(broker).cloned().ok_or(ConnectError::Unreachable)?;
        let endpoint = target.endpoint(&settings.inter_broker_listener).ok_or(ConnectError::Unreachable)?;
        let client_id = format!("broker-{}-http", settings.node_id);
        let client = NodeClient::for_broker(self.rt.clone(), &self.security, endpoint.clone(), client_id);
        let mut connection = client.into_raw(deadline).await.map_err(|_| ConnectError::Unreachable)?;
        if self.is_same_as_this_node(identity) {
            return Ok(connection);
        }
        let binding = Binding {
            incarnation: target.incarnation,
            principal: principal_of(identity),
            address: identity.address,
            listener: identity.listener.to_string(),
        };
        let request = binding.encode();
        let response = tokio::select! { biased;
            response = connection.call(0, &request) => response.map_err(|_| ConnectError::Unsupported)?,
            () = self.rt.sleep_until(deadline) => return Err(ConnectError::Unreachable),
        };
        match ErrorCode::from_code(response.error_code) {
            ErrorCode::None => Ok(connection),
            code => Err(ConnectError::Rejected(code)),
        }
    }

    /// Whether other brokers treat this node as they would the client: both are anonymous on the same
    /// listener, and no ACL depends on their addresses. Such a session also works with Apache Kafka's
    /// brokers.
    fn is_same_as_this_node(&self, identity: &Identity) -> bool {
        let Context { settings, logins, authorizer, .. } = &*self.context;
        let mut listeners = settings.listeners.iter().zip(&logins.broker_listeners);
        *identity.listener == *settings.inter_broker_listener
            && listeners.any(|(listener, secured)| *listener.name == *identity.listener && secured.is_none())
            && !authorizer.is_enforced()
    }
}

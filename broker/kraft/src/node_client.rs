//! Client for another node: a connection that is opened on demand, with the API versions that the node
//! supports.
//!
//! A failed TLS handshake or login is [`Failure::Lost`], never [`Failure::Refused`]: the node's process is
//! running.

use super::capabilities::{Capability, NODE_SOFTWARE};
use super::known_history::{KnownHistory, Mismatch};
use super::node_security::NodeSecurity;
use client::{
    CallError, ClientRuntime, ConnectError, Connection, Ending, OpenError, Pending, RawConnection, Security,
    ToClientRuntime,
};
use controller::NodeEndpoint;
use futures_util::future::BoxFuture;
use model::Instant;
use model::time::Duration;
use protocol::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use protocol::{ApiKey, ErrorCode, Request};
use raft::Failure;
use runtime::Stream;
use std::io;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::sync::Arc;
use sync::Snapshot;
use tracing::{debug, warn};

/// Version of the initial ApiVersions request. Every broker since Kafka 2.4 supports it.
const API_VERSIONS_VERSION: i16 = 3;

/// A client for one node. At most one `call` is in progress.
pub struct NodeClient {
    connector: Connector,
    open: Option<OpenConnection>,
    /// This node's history, and the least severe mismatch with it for which the controller is refused.
    history: Option<(Arc<Snapshot<KnownHistory>>, Mismatch)>,
    /// Why the last attempt to connect has refused the controller.
    refusal: Option<Mismatch>,
}

/// Opens connections to one node.
struct Connector {
    rt: ClientRuntime,
    to: NodeEndpoint,
    client_id: String,
    node_security: NodeSecurity,
    security: Security,
    /// The reason why `security` suffices only for a probe.
    missing_settings: Option<String>,
    /// The size of the socket's receive buffer in bytes, unless the kernel adjusts it.
    receive_buffer: Option<u32>,
}

/// Why a connection could not be opened.
enum ConnectFailure {
    Network(Failure),
    /// The node accepted the connection of a ping, but did not respond by this time.
    Unanswered(Instant),
    /// The connection ended during the TLS handshake or the login.
    Interrupted(String),
    /// One side rejected the other's protocol, certificate or credentials.
    Rejected(String),
}

impl From<OpenError> for ConnectFailure {
    fn from(error: OpenError) -> ConnectFailure {
        match error {
            OpenError::Connect(error) => ConnectFailure::Network(match error {
                ConnectError::Failed(io::ErrorKind::ConnectionRefused) => Failure::Refused,
                ConnectError::Failed(_) => Failure::Lost,
                ConnectError::TimedOut => Failure::TimedOut,
            }),
            OpenError::Interrupted(cause) => ConnectFailure::Interrupted(cause),
            OpenError::Rejected(cause) => ConnectFailure::Rejected(cause.to_string()),
        }
    }
}

struct OpenConnection {
    connection: Connection,
    api_versions: ApiVersionsResponse,
}

/// Why a call failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeClientError {
    /// There was no response.
    Failed(Failure),
    /// The node supports no suitable version of the API.
    UnsupportedVersion,
}

impl From<Failure> for NodeClientError {
    fn from(failure: Failure) -> NodeClientError {
        NodeClientError::Failed(failure)
    }
}

impl NodeClient {
    /// Creates a client for a broker's registered endpoint, without connecting.
    pub fn for_broker(
        rt: impl ToClientRuntime,
        node_security: &NodeSecurity,
        to: NodeEndpoint,
        client_id: String,
    ) -> NodeClient {
        let rt = rt.to_client_runtime();
        let ((security, missing_settings), node_security) =
            (node_security.for_broker(&to), node_security.clone());
        let connector =
            Connector { rt, to, client_id, node_security, security, missing_settings, receive_buffer: None };
        NodeClient { connector, open: None, history: None, refusal: None }
    }

    /// Creates a client for a controller listener, without connecting.
    pub fn for_controller(
        rt: impl ToClientRuntime,
        node_security: &NodeSecurity,
        to: NodeEndpoint,
        client_id: String,
    ) -> NodeClient {
        let rt = rt.to_client_runtime();
        let (security, node_security) = (node_security.for_controller(), node_security.clone());
        let connector = Connector {
            rt,
            to,
            client_id,
            node_security,
            security,
            missing_settings: None,
            receive_buffer: None,
        };
        NodeClient { connector, open: None, history: None, refusal: None }
    }

    /// Sets the size of the receive buffer of its connections, in bytes.
    pub fn with_receive_buffer(mut self, bytes: Option<u32>) -> NodeClient {
        self.connector.receive_buffer = bytes;
        self
    }

    /// Sends no request to a controller whose history has this `mismatch` with `own`, or a worse one.
    pub fn refusing(self, mismatch: Mismatch, own: &Arc<Snapshot<KnownHistory>>) -> NodeClient {
        NodeClient { history: Some((own.clone(), mismatch)), ..self }
    }

    /// Why the last attempt to connect has refused the controller, if it has.
    pub fn refusal(&self) -> Option<Mismatch> {
        self.refusal
    }

    fn connect(&mut self, deadline: Instant) -> BoxFuture<'_, Result<OpenConnection, Failure>> {
        Box::pin(async move {
            // Read first, because more records may be committed after the controller has responded.
            let own =
                self.history.as_ref().map(|(own, refused)| (KnownHistory::clone(&own.load()), *refused));
            self.refusal = None;
            let open = self.connector.connect(deadline).await?;
            self.refusal =
                own.and_then(|(own, refused)| own.mismatch(&open.api_versions).filter(|it| *it >= refused));
            if self.refusal.is_some() { Err(Failure::Lost) } else { Ok(open) }
        })
    }

    /// Whether the history that this node has learned since it connected is not the controller's.
    fn is_foreign(&self, open: &OpenConnection) -> bool {
        let mismatch = self.history.as_ref().and_then(|(own, _)| own.load().mismatch(&open.api_versions));
        mismatch == Some(Mismatch::Foreign)
    }

    /// Sends a request and waits for the response until `deadline`. `make` gets the highest version in
    /// `versions` that the node supports, which is also returned. After a failed or cancelled call, the next
    /// call reconnects.
    pub async fn call<Q: Request>(
        &mut self,
        versions: RangeInclusive<i16>,
        deadline: Instant,
        make: impl FnOnce(i16) -> Option<Q>,
    ) -> Result<(i16, Q::Response), NodeClientError> {
        let mut open = match self.open.take().filter(|open| !self.is_foreign(open)) {
            Some(open) => open,
            None => self.connect(deadline).await?,
        };
        let request = open.version(Q::KEY, versions).and_then(|version| Some((version, make(version)?)));
        let Some((version, request)) = request else {
            self.open = Some(open);
            return Err(NodeClientError::UnsupportedVersion);
        };
        let response =
            open.connection.call(version, &request, deadline).await.map_err(|error| failure(&error))?;
        self.open = Some(open);
        Ok((version, response))
    }

    /// As [`NodeClient::call`], for an API that only Tidemark serves on this listener and that it does not
    /// advertise. The caller must have called `ready`.
    pub async fn call_unadvertised<Q: Request>(
        &mut self,
        version: i16,
        request: &Q,
        deadline: Instant,
    ) -> Result<Q::Response, Failure> {
        let serves = |open: &OpenConnection| Capability::BrokerEnvelope.is_in(&open.api_versions);
        let mut open = self.open.take().filter(serves).ok_or(Failure::Lost)?;
        let response =
            open.connection.call(version, request, deadline).await.map_err(|error| failure(&error))?;
        self.open = Some(open);
        Ok(response)
    }

    /// Connects if necessary. If this fails, no request has reached the node.
    pub async fn ready(&mut self, deadline: Instant) -> Result<(), Failure> {
        if !self.open.as_ref().is_some_and(|open| open.connection.is_open()) {
            self.open = Some(self.connect(deadline).await?);
        }
        Ok(())
    }

    /// Sends a request and returns a handle to its response. The caller must have called `ready`.
    pub async fn send<Q: Request>(
        &mut self,
        versions: RangeInclusive<i16>,
        make: impl FnOnce(i16) -> Option<Q>,
    ) -> Result<(i16, Pending<Q>), NodeClientError> {
        let open = self.open.as_mut().ok_or(NodeClientError::Failed(Failure::Lost))?;
        let version = open.version(Q::KEY, versions).ok_or(NodeClientError::UnsupportedVersion)?;
        let request = make(version).ok_or(NodeClientError::UnsupportedVersion)?;
        let sent = open.connection.send(version, &request).await;
        Ok((version, sent.map_err(|error| failure(&error))?))
    }

    /// Connects and logs in, for a caller that relays frames.
    pub fn into_raw(self, deadline: Instant) -> BoxFuture<'static, Result<RawConnection, Failure>> {
        Box::pin(async move {
            let connector = self.connector;
            let Connector { rt, to, client_id, security, .. } = &connector;
            let open = |addr, by| async move {
                Ok(RawConnection::open(rt, addr, &to.host, client_id, security, by).await?)
            };
            connector.connect_with(deadline, open).await
        })
    }

    /// Whether the link is connected to a node that has `capability`.
    pub fn has(&self, capability: Capability) -> bool {
        self.api_versions().is_some_and(|response| capability.is_in(response))
    }

    /// What the node reported when the link connected.
    pub fn api_versions(&self) -> Option<&ApiVersionsResponse> {
        self.open.as_ref().map(|open| &open.api_versions)
    }

    /// The finalized features and their levels, as the node reported them when the link connected.
    pub fn finalized_features(&self) -> impl Iterator<Item = (&str, i16)> {
        let finalized = self.open.iter().flat_map(|open| &open.api_versions.finalized_features);
        finalized.map(|feature| (feature.name.as_str(), feature.max_version_level))
    }

    /// The node's endpoint.
    pub fn to(&self) -> &NodeEndpoint {
        &self.connector.to
    }

    /// Whether connections begin with a TLS handshake.
    pub fn uses_tls(&self) -> bool {
        self.connector.security.protocol().uses_tls()
    }

    /// Checks that the node responds to ApiVersions on a new connection, without a login. A rejected TLS
    /// handshake is a response too. The ping waits beyond `deadline` if the TCP handshake shows that the node
    /// is too far away to respond by then. After a timeout, `deadline` is the time at which the wait ended.
    pub(crate) async fn ping(&mut self, deadline: &mut Instant) -> Result<(), Failure> {
        self.connector.ping(deadline).await
    }

    /// The deadline for a call that starts now.
    pub fn deadline(&self, timeout: Duration) -> Instant {
        self.connector.rt.now() + timeout
    }
}

impl Connector {
    async fn ping(&self, deadline: &mut Instant) -> Result<(), Failure> {
        let Connector { rt, to, client_id, .. } = self;
        let security = &self.security.without_login();
        let uses_tls = security.protocol().uses_tls();
        let attempt = |addr, by| async move {
            let began = rt.now();
            let stream = Connection::connect(rt, addr, by).await.map_err(OpenError::from)?;
            let by = ping_deadline(began, rt.now(), by, uses_tls);
            let pinged = match Connection::open_on(rt, stream, &to.host, client_id, security, by).await {
                // Opening a connection with TLS and no login includes an ApiVersions request.
                Ok(_) if uses_tls => Ok(()),
                Ok(connection) => Self::request_versions(connection, by).await.map(drop),
                Err(error) => Err(error.into()),
            };
            pinged.map_err(|failure| match failure {
                ConnectFailure::Network(Failure::TimedOut) => ConnectFailure::Unanswered(by),
                failure => failure,
            })
        };
        match self.first_address(*deadline, attempt).await {
            Ok(()) | Err(ConnectFailure::Rejected(_)) => Ok(()),
            Err(ConnectFailure::Interrupted(_)) => Err(Failure::Lost),
            Err(ConnectFailure::Network(failure)) => Err(failure),
            Err(ConnectFailure::Unanswered(by)) => {
                *deadline = by.max(*deadline);
                Err(Failure::TimedOut)
            }
        }
    }

    async fn connect(&self, deadline: Instant) -> Result<OpenConnection, Failure> {
        self.connect_with(deadline, |addr, by| self.connect_to(addr, by)).await
    }

    /// Opens a connection with `attempt`, unless a login has failed recently. Logs a failed login.
    async fn connect_with<T, F: Future<Output = Result<T, ConnectFailure>>>(
        &self,
        deadline: Instant,
        attempt: impl Fn(SocketAddr, Instant) -> F,
    ) -> Result<T, Failure> {
        let failures = self.node_security.failures();
        if failures.is_backing_off(&self.to, self.rt.now()) {
            return Err(Failure::Lost);
        }
        let connected = match &self.missing_settings {
            Some(why) => Err(ConnectFailure::Rejected(why.clone())),
            None => self.first_address(deadline, attempt).await,
        };
        connected.map_err(|failure| match failure {
            ConnectFailure::Network(failure) => failure,
            ConnectFailure::Unanswered(_) => Failure::TimedOut,
            ConnectFailure::Interrupted(cause) | ConnectFailure::Rejected(cause) => {
                if failures.record(&self.to, self.rt.now()) {
                    let (host, port) = (&self.to.host, self.to.port);
                    warn!(host, port, cause, "authentication with another node failed; retrying");
                }
                Failure::Lost
            }
        })
    }

    /// Calls `attempt` with each address of the node and a deadline, until one call succeeds.
    async fn first_address<T, F: Future<Output = Result<T, ConnectFailure>>>(
        &self,
        deadline: Instant,
        attempt: impl Fn(SocketAddr, Instant) -> F,
    ) -> Result<T, ConnectFailure> {
        let resolved = tokio::select! { biased;
            resolved = self.rt.resolve(&self.to.host, self.to.port) => resolved,
            () = self.rt.sleep_until(deadline) => return Err(ConnectFailure::Network(Failure::TimedOut)),
        };
        let addrs = resolved.map_err(|_| ConnectFailure::Network(Failure::Lost))?;
        let mut failed = None;
        // A node need not listen at every address of its name.
        for (tried, addr) in addrs.iter().enumerate() {
            let share = client::attempt_deadline(self.rt.now(), deadline, addrs.len() - tried);
            match attempt(*addr, share).await {
                result @ (Ok(_) | Err(ConnectFailure::Rejected(_))) => return result,
                // Report `Refused` only if every address refuses.
                Err(ConnectFailure::Network(Failure::Refused)) if failed.is_some() => {}
                Err(failure) => failed = Some(failure),
            }
        }
        Err(failed.unwrap_or(ConnectFailure::Network(Failure::Lost)))
    }

    async fn connect_to(
        &self,
        addr: SocketAddr,
        deadline: Instant,
    ) -> Result<OpenConnection, ConnectFailure> {
        let Connector { rt, to, client_id, security, .. } = self;
        let stream = Connection::connect(rt, addr, deadline).await.map_err(OpenError::from)?;
        if let Err(error) = stream.set_buffer_sizes(None, self.receive_buffer) {
            debug!(%addr, %error, "cannot set the size of a socket's receive buffer");
        }
        let connection = Connection::open_on(rt, stream, &to.host, client_id, security, deadline).await?;
        Self::request_versions(connection, deadline).await
    }

    async fn request_versions(
        mut connection: Connection,
        deadline: Instant,
    ) -> Result<OpenConnection, ConnectFailure> {
        let request = ApiVersionsRequest {
            client_software_name: NODE_SOFTWARE.to_owned(),
            client_software_version: env!("CARGO_PKG_VERSION").to_owned(),
            ..ApiVersionsRequest::default()
        };
        let response = connection.call(API_VERSIONS_VERSION, &request, deadline).await;
        let response = response.map_err(|error| match error {
            CallError::Closed(Ending::Length(prefix)) if tls::is_tls_record(&prefix.to_be_bytes()) => {
                ConnectFailure::Rejected(
                    "its listener uses TLS: check listener.security.protocol.map".to_owned(),
                )
            }
            error => ConnectFailure::Network(failure(&error)),
        })?;
        if response.error_code != ErrorCode::None as i16 {
            return Err(ConnectFailure::Network(Failure::Lost));
        }
        Ok(OpenConnection { connection, api_versions: response })
    }
}

impl OpenConnection {
    fn version(&self, api: ApiKey, ours: RangeInclusive<i16>) -> Option<i16> {
        let api_versions =
            self.api_versions.api_keys.iter().find(|api_versions| api_versions.api_key == api as i16)?;
        let version = api_versions.max_version.min(*ours.end());
        (version >= api_versions.min_version.max(*ours.start())).then_some(version)
    }
}

/// The deadline of a ping whose TCP handshake lasted from `began` to `connected`. Each remaining round trip
/// may take twice as long. A handshake that ends after `deadline` measures a stall of this process instead.
fn ping_deadline(began: Instant, connected: Instant, deadline: Instant, uses_tls: bool) -> Instant {
    if connected > deadline {
        return deadline;
    }
    let round_trips = if uses_tls { 2 } else { 1 };
    deadline.max(connected + (connected - began) * 2 * round_trips)
}

fn failure(error: &CallError) -> Failure {
    match error {
        CallError::TimedOut => Failure::TimedOut,
        CallError::Closed(
            Ending::Here | Ending::There | Ending::Failed(_) | Ending::Length(_) | Ending::Order { .. },
        )
        | CallError::Encode(_)
        | CallError::Unspoken
        | CallError::Busy
        | CallError::Answer(_) => Failure::Lost,
    }
}

#[cfg(test)]
#[path = "node_client_test.rs"]
mod tests;

//! A connection with negotiated API versions. Its first request is ApiVersions.

use crate::connection::{Connection, Pending, attempt_deadline};
use crate::endpoint::Endpoint;
use crate::environment::{ClientRuntime, ToClientRuntime};
use crate::error::{CallError, ConnectError};
use crate::security::{AuthenticationError, OpenError, Security};
use futures_util::future::BoxFuture;
use model::time::{Duration, Instant};
use protocol::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use protocol::{ErrorCode, Message, Request};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::{fmt, io};

/// The client software name sent in ApiVersions (KIP-511).
const SOFTWARE: &str = "tidemark";

/// An open connection and the API versions that the broker supports.
pub struct Link {
    connection: Connection,
    /// The broker's minimum and maximum version, by API key.
    supported_versions: BTreeMap<i16, (i16, i16)>,
    /// The cluster's finalized feature levels when the connection was opened, by name (KIP-584).
    features: BTreeMap<String, i16>,
}

/// The reason a [`Link`] could not be opened.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LinkError {
    /// The host name could not be resolved.
    Name(io::ErrorKind),
    /// The TCP connection failed.
    Connect(ConnectError),
    /// The ApiVersions request got no valid response.
    Hello(CallError),
    /// The broker rejected the ApiVersions request with this error code.
    Refused(ErrorCode),
}

/// The reason a [`Link`] with TLS or SASL could not be opened.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SecuredLinkError {
    /// A failure that a plaintext link can have too.
    #[error(transparent)]
    Link(#[from] LinkError),
    /// See [`OpenError::Interrupted`].
    #[error("{0}")]
    Interrupted(String),
    /// See [`OpenError::Rejected`].
    #[error(transparent)]
    Rejected(AuthenticationError),
}

impl From<OpenError> for SecuredLinkError {
    fn from(error: OpenError) -> SecuredLinkError {
        match error {
            OpenError::Connect(error) => SecuredLinkError::Link(LinkError::Connect(error)),
            OpenError::Interrupted(why) => SecuredLinkError::Interrupted(why),
            OpenError::Rejected(error) => SecuredLinkError::Rejected(error),
        }
    }
}

impl Link {
    /// Connects and negotiates API versions, or times out at `deadline`.
    pub async fn open(
        runtime: &dyn ToClientRuntime,
        endpoint: &Endpoint,
        client_id: &str,
        deadline: Instant,
    ) -> Result<Link, LinkError> {
        let opened = Link::open_secured(runtime, endpoint, client_id, &Security::default(), deadline).await;
        opened.map_err(|error| match error {
            SecuredLinkError::Link(error) => error,
            error => unreachable!("a plaintext connection has no handshake: {error}"),
        })
    }

    /// Like [`Link::open`], with the TLS handshake and the login that `security` asks for.
    pub fn open_secured<'a>(
        runtime: &'a dyn ToClientRuntime,
        endpoint: &'a Endpoint,
        client_id: &'a str,
        security: &'a Security,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<Link, SecuredLinkError>> {
        Box::pin(async move {
            let runtime = &runtime.to_client_runtime();
            let addresses = tokio::select! {
                biased;
                found = runtime.resolve(&endpoint.host, endpoint.port) => {
                    found.map_err(|error| LinkError::Name(error.kind()))?
                }
                () = runtime.sleep_until(deadline) => {
                    return Err(LinkError::Connect(ConnectError::TimedOut).into());
                }
            };
            let mut failed = LinkError::Name(io::ErrorKind::NotFound).into();
            // The broker may listen on only some addresses of its name, and another one may never respond.
            for (tried, address) in addresses.iter().enumerate() {
                let attempt_deadline = attempt_deadline(runtime.now(), deadline, addresses.len() - tried);
                match Link::open_at(runtime, *address, &endpoint.host, client_id, security, attempt_deadline)
                    .await
                {
                    Ok(link) => return Ok(link),
                    Err(error @ SecuredLinkError::Rejected(_)) => return Err(error),
                    Err(error) => failed = error,
                }
            }
            Err(failed)
        })
    }

    async fn open_at(
        runtime: &ClientRuntime,
        address: SocketAddr,
        host: &str,
        client_id: &str,
        security: &Security,
        deadline: Instant,
    ) -> Result<Link, SecuredLinkError> {
        let connection =
            Connection::open_secured(runtime, address, host, client_id, security, deadline).await?;
        Ok(Link::negotiate_versions(connection, deadline).await?)
    }

    async fn negotiate_versions(mut connection: Connection, deadline: Instant) -> Result<Link, LinkError> {
        // An older broker rejects an unknown version with a version 0 response, which the newer version
        // cannot decode.
        let newest = ApiVersionsRequest::SCHEMA.versions.max;
        for version in [newest, 0] {
            match connection.call(version, &api_versions_request(), deadline).await {
                Ok(response) if response.error_code == 0 => {
                    let supported_versions = supported_versions(&response);
                    let features = response.finalized_features.into_iter();
                    let features = features.map(|level| (level.name, level.max_version_level)).collect();
                    return Ok(Link { connection, supported_versions, features });
                }
                Ok(response) if version == 0 => {
                    return Err(LinkError::Refused(ErrorCode::from_code(response.error_code)));
                }
                Err(error) if version == 0 || !matches!(error, CallError::Answer(_)) => {
                    return Err(LinkError::Hello(error));
                }
                Ok(_) | Err(_) => {}
            }
        }
        unreachable!("the attempt with version 0 always returns")
    }

    /// Whether the connection is still open, as far as this side knows.
    pub fn is_open(&self) -> bool {
        self.connection.is_open()
    }

    /// The highest version of a request that both sides support, up to `newest`.
    pub fn version<Q: Request>(&self, newest: i16) -> Option<i16> {
        let (min, max) = self.supported_versions.get(&(Q::KEY as i16)).copied()?;
        let version = max.min(Q::SCHEMA.versions.max).min(newest);
        (version >= min.max(Q::SCHEMA.versions.min)).then_some(version)
    }

    /// The finalized level of a feature when the connection was opened, or 0 if the broker reported none.
    pub fn feature_level(&self, feature: &str) -> i16 {
        self.features.get(feature).copied().unwrap_or(0)
    }

    /// Sends a request at a version returned by [`Link::version`].
    pub fn post<Q: Request>(&mut self, version: i16, request: &Q) -> Result<Pending<Q>, CallError> {
        self.connection.post(version, request)
    }

    /// Sends a request that has no response.
    pub fn post_unanswered<Q: Request>(&mut self, version: i16, request: &Q) -> Result<(), CallError> {
        self.connection.post_unanswered(version, request)
    }

    /// Sends a request at the highest common version and waits for the response. Returns `None` if there is
    /// no common version.
    pub async fn call<Q: Request>(
        &mut self,
        request: &Q,
        timeout: Duration,
    ) -> Option<Result<Q::Response, CallError>> {
        let version = self.version::<Q>(i16::MAX)?;
        let deadline = self.connection.runtime.now() + timeout;
        Some(self.connection.call(version, request, deadline).await)
    }
}

pub(crate) fn api_versions_request() -> ApiVersionsRequest {
    ApiVersionsRequest {
        client_software_name: SOFTWARE.into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..Default::default()
    }
}

fn supported_versions(response: &ApiVersionsResponse) -> BTreeMap<i16, (i16, i16)> {
    response.api_keys.iter().map(|api| (api.api_key, (api.min_version, api.max_version))).collect()
}

impl fmt::Display for LinkError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LinkError::Name(why) => write!(f, "cannot resolve the host name: {why}"),
            LinkError::Connect(why) => why.fmt(f),
            // A broker that has not yet joined its cluster accepts connections but delays its responses.
            LinkError::Hello(CallError::TimedOut) => f.write_str(
                "connected, but the request timed out: if the broker is still starting, see its /ready \
                 page",
            ),
            LinkError::Hello(CallError::Closed(ending)) if ending.is_tls_record() => ending.fmt(f),
            LinkError::Hello(why) => {
                write!(f, "connected, but ApiVersions failed ({why}): is it a Kafka listener?")
            }
            LinkError::Refused(code) => write!(f, "the broker rejected the ApiVersions request: {code:?}"),
        }
    }
}

#[cfg(test)]
#[path = "link_test.rs"]
mod tests;

//! The access of one request to the cluster, as the principal that logged in.

use crate::error::ApiError;
use crate::login::Login;
use crate::node::{BoxFuture, Identity, Node};
use crate::registry_service::{RegistryService, SubjectSchema};
use crate::session_runtime::SessionRuntime;
use axum::extract::FromRequestParts;
use axum::http::HeaderValue;
use axum::http::request::Parts;
use client::{ClientRuntime, ClusterConfig};
use schema::Schema;
use schema::wire::SchemaKey;
use std::sync::Arc;

/// A client's access to the cluster. A handler takes it as an argument. It is cheap to clone, holds no
/// connection, and may outlive its request. It loses its access when its login ends.
#[derive(Clone)]
pub struct Session {
    node: Arc<dyn Node>,
    identity: Arc<Identity>,
    login: Login,
    uses_tls: bool,
    host: Option<HeaderValue>,
}

impl Session {
    /// Creates the session of a client that has logged in.
    pub(crate) fn new(
        node: Arc<dyn Node>,
        identity: Arc<Identity>,
        login: Login,
        uses_tls: bool,
        host: Option<HeaderValue>,
    ) -> Session {
        Session { node, identity, login, uses_tls, host }
    }

    pub(crate) fn login(&self) -> &Login {
        &self.login
    }

    /// The same client with another login, for state that several of its requests share.
    pub(crate) fn with_login(&self, login: Login) -> Session {
        Session { login, ..self.clone() }
    }

    /// The same client with access that does not end with its login, for a short series of requests of which
    /// one may change the client's own credentials.
    pub fn outlasting_login(&self) -> Session {
        self.with_login(Login::default())
    }

    /// The scheme and the authority by which the client has addressed this node, without a final slash. It is
    /// empty if the request has no `Host`.
    pub fn base_url(&self) -> String {
        let scheme = if self.uses_tls { "https" } else { "http" };
        let host = self.host.as_ref().and_then(|host| host.to_str().ok());
        host.map(|host| format!("{scheme}://{host}")).unwrap_or_default()
    }

    /// The client. It is the key under which a route may keep a producer or a connection for later requests.
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// The node's ID, the cluster's ID, time and tasks.
    pub fn node(&self) -> &Arc<dyn Node> {
        &self.node
    }

    /// The runtime for the types of `client`, without a `Security`. Each of its connections runs as this
    /// session's principal.
    pub fn runtime(&self) -> ClientRuntime {
        ClientRuntime::new(SessionRuntime::new(self.node.clone(), self.identity.clone(), self.login.clone()))
    }

    /// The config for [`Session::runtime`]. Its one bootstrap server is this node.
    pub fn cluster_config(&self, client_id: &str) -> ClusterConfig {
        ClusterConfig::new(vec![SessionRuntime::local_endpoint()], client_id)
    }

    /// Completes when the node begins to shut down.
    pub fn stopping(&self) -> BoxFuture<'static, ()> {
        self.node.stopping()
    }

    /// Sends a request to the schema registry.
    pub async fn registry(
        &self,
        request: ::registry::Request,
    ) -> Result<::registry::Response, ::registry::Error> {
        self.registry_service()?.request(&self.identity, request).await
    }

    /// The parsed schema that a record names. Each context has its own IDs, so a reader or writer must give
    /// the subject of the record if it knows one.
    pub async fn schema_by_key(
        &self,
        key: SchemaKey,
        subject: Option<&str>,
    ) -> Result<Schema, ::registry::Error> {
        // Big-endian numbers often begin with five zero bytes, and no registry assigns such an ID.
        if let SchemaKey::Id(id @ ..=0) = key {
            return Err(::registry::Error::SchemaNotFound(Some(id.to_string())));
        }
        self.registry_service()?.schema_by_key(&self.identity, key, subject).await
    }

    /// The latest version of a subject, or `None` if it has none.
    pub async fn latest_schema(&self, subject: &str) -> Result<Option<SubjectSchema>, ::registry::Error> {
        self.registry_service()?.latest_schema(&self.identity, subject).await
    }

    fn registry_service(&self) -> Result<&dyn RegistryService, ::registry::Error> {
        self.login.check().map_err(|ended| ::registry::Error::Forbidden(ended.message))?;
        Ok(self.node.registry())
    }
}

impl<S: Sync> FromRequestParts<S> for Session {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Session, ApiError> {
        Ok(parts.extensions.get::<Session>().expect("the service adds a session before routing").clone())
    }
}

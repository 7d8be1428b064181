//! The interface for pages that browsers show. A browser logs in with a form and a cookie, and needs its
//! errors as pages, so a [`Frontend`] calls the checks of the service itself.

use crate::error::ApiError;
use crate::login::{LatestLogin, Login};
use crate::node::{BoxFuture, Challenges, Client, Node};
use crate::service::Service;
use crate::session::Session;
use axum::extract::Request;
use axum::http::HeaderMap;
use axum::http::header::HOST;
use axum::response::Response;
use std::sync::Arc;

/// Pages beside the routes of the API.
pub trait Frontend: Send + Sync + 'static {
    /// Whether a request is for one of its pages.
    fn serves(&self, request: &Request) -> bool;

    /// Responds to a request that has not been checked or logged in.
    fn respond(&self, gateway: Gateway, request: Request) -> BoxFuture<'_, Response>;
}

/// The service and the connection of a request, as a [`Frontend`] may use them.
#[derive(Clone)]
pub struct Gateway {
    service: Arc<Service>,
    client: Arc<dyn Client>,
    /// The request ends with this login.
    login: LatestLogin,
}

impl Gateway {
    pub(crate) fn new(service: Arc<Service>, client: Arc<dyn Client>, login: LatestLogin) -> Gateway {
        Gateway { service, client, login }
    }

    /// The node.
    pub fn node(&self) -> &Arc<dyn Node> {
        &self.service.node
    }

    /// Whether the connection is encrypted.
    pub fn uses_tls(&self) -> bool {
        self.client.uses_tls()
    }

    /// Checks that a request addresses this node by one of its names.
    pub fn check_host(&self, headers: &HeaderMap) -> Result<(), ApiError> {
        self.service.config.hosts.check_host(headers)
    }

    /// Checks that a request does not come from a page of another site.
    pub fn check_origin(&self, headers: &HeaderMap) -> Result<(), ApiError> {
        self.service.config.hosts.check_origin(headers)
    }

    /// Fails until the broker has joined the cluster.
    pub fn check_open(&self) -> Result<(), ApiError> {
        self.service.check_open()
    }

    /// Logs in a request with these `headers`, as if it had this `Authorization` header. The login also ends
    /// with `outer`, such as a session of the frontend.
    pub async fn log_in(
        &self,
        headers: &HeaderMap,
        authorization: Option<&[u8]>,
        outer: Login,
    ) -> Result<Session, Challenges> {
        let (identity, login) = self.client.log_in(authorization).await?;
        let login = login.and(outer);
        self.login.set(login.clone());
        Ok(Session::new(self.node().clone(), identity, login, self.uses_tls(), headers.get(HOST).cloned()))
    }
}

//! The HTTP service of one node: the state that its connections share, and the path of a request to its
//! route.
//!
//! A request that is rejected before its route ends the connection. So a client that has not logged in gets
//! one request on each connection.

use crate::body::BodyLimits;
use crate::error::ApiError;
use crate::frontend::{Frontend, Gateway};
use crate::login::{LatestLogin, Login, respond_during};
use crate::monitoring;
use crate::node::{Client, Identity, Node};
use crate::origin::AllowedHosts;
use crate::routes::RouteSet;
use crate::session::Session;
use crate::stats::Stats;
use axum::extract::Request;
use axum::http::header::{AUTHORIZATION, CONNECTION, HOST, WWW_AUTHENTICATE, X_CONTENT_TYPE_OPTIONS};
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use model::time::Duration;
use std::sync::Arc;
use tokio::sync::{OnceCell, Semaphore};
use tower_service::Service as _;

/// More connections than a node can have.
const CONNECTIONS_MAX: u32 = 1 << 28;

/// The settings of the HTTP service.
#[derive(Clone, Debug)]
pub struct Config {
    /// Whether there are routes besides the monitoring pages.
    pub serves_api: bool,
    /// The names that a request may have as its `Host`.
    pub hosts: AllowedHosts,
    /// Maximum size of a request body.
    pub body_bytes_max: usize,
    /// The memory for request bodies, and the memory for unread responses.
    pub memory_bytes: usize,
    /// How long a connection may stay without a request.
    pub idle_max: Duration,
}

/// The HTTP service of one node. It has no task, and builds its routes for the first request that needs them.
pub struct Service {
    pub(crate) node: Arc<dyn Node>,
    pub(crate) config: Config,
    pub(crate) routes: OnceCell<RouteSet>,
    frontend: Option<Arc<dyn Frontend>>,
    pub(crate) stats: Arc<Stats>,
    /// Each connection that hyper serves holds a permit.
    pub(crate) connections: Semaphore,
}

impl Service {
    /// Creates the service.
    pub fn new(node: Arc<dyn Node>, config: Config) -> Service {
        let stats = Arc::new(Stats::new(config.memory_bytes));
        let connections = Semaphore::new(CONNECTIONS_MAX as usize);
        Service { node, config, routes: OnceCell::new(), frontend: None, stats, connections }
    }

    /// Adds pages for browsers.
    pub fn with_frontend(self, frontend: Arc<dyn Frontend>) -> Service {
        Service { frontend: Some(frontend), ..self }
    }

    /// The counters for `/metrics`.
    pub fn stats(&self) -> &Stats {
        &self.stats
    }

    /// Waits until the requests in progress have their responses. Call it after [`Node::stopping`] has
    /// completed.
    pub async fn drained(&self) {
        drop(self.connections.acquire_many(CONNECTIONS_MAX).await);
    }

    /// Responds to a request on a connection that hyper serves.
    pub(crate) async fn respond(
        self: &Arc<Self>,
        client: &Arc<dyn Client>,
        mut request: Request,
    ) -> Response {
        let (method, path) = (request.method().as_str().as_bytes(), request.uri().path().as_bytes());
        if monitoring::is_responsible(method, path) {
            let authorization = request.headers().get(AUTHORIZATION).map(HeaderValue::as_bytes);
            let text = monitoring::respond(&*self.node, &**client, method, path, authorization);
            return closing(text.await);
        }
        if let Some(uri) = without_extra_slashes(request.uri()) {
            *request.uri_mut() = uri;
        }
        let mut response = match self.frontend.as_ref().filter(|frontend| frontend.serves(&request)) {
            Some(frontend) => {
                // The frontend logs the request in itself.
                let latest = LatestLogin::new(Login::default());
                let login = latest.as_login();
                let gateway = Gateway::new(self.clone(), client.clone(), latest);
                request.extensions_mut().insert(self.body_limits(&login));
                respond_during(&self.node, login, request, |request| frontend.respond(gateway, request)).await
            }
            None => {
                let (parts, body) = request.into_parts();
                match self.admit(&**client, parts.uri.path(), &parts.headers).await {
                    Ok((identity, login)) => {
                        self.route(identity, login, client.uses_tls(), Request::from_parts(parts, body)).await
                    }
                    Err(response) => closing(*response),
                }
            }
        };
        // Records and schemas are text from clients, which a browser must not run as a page.
        response.headers_mut().insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        response
    }

    /// The checks before a route. The error is the response.
    async fn admit(
        &self,
        client: &dyn Client,
        path: &str,
        headers: &HeaderMap,
    ) -> Result<(Arc<Identity>, Login), Box<Response>> {
        let reject = |error: ApiError| Box::new(error.into_response());
        if !self.routes().await.operations.iter().any(|operation| operation.has_path(path)) {
            return Err(reject(ApiError::of_status(StatusCode::NOT_FOUND)));
        }
        self.config.hosts.check(headers).map_err(reject)?;
        self.check_open().map_err(reject)?;
        let authorization = headers.get(AUTHORIZATION).map(HeaderValue::as_bytes);
        client.log_in(authorization).await.map_err(|challenges| {
            let message = "log in as a Kafka client of this listener would";
            let mut response = reject(ApiError::new(StatusCode::UNAUTHORIZED, message));
            for challenge in challenges {
                response.headers_mut().append(WWW_AUTHENTICATE, HeaderValue::from_static(challenge));
            }
            response
        })
    }

    /// Fails until the broker has joined the cluster.
    pub(crate) fn check_open(&self) -> Result<(), ApiError> {
        let readiness = self.node.readiness();
        match readiness.not_ready_reason().filter(|_| !readiness.is_open) {
            Some(why) => Err(ApiError::new(StatusCode::SERVICE_UNAVAILABLE, why)),
            None => Ok(()),
        }
    }

    fn body_limits(&self, login: &Login) -> BodyLimits {
        BodyLimits {
            node: self.node.clone(),
            login: login.clone(),
            memory: self.stats.request_memory.clone(),
            bytes_max: self.config.body_bytes_max,
            idle_max: self.config.idle_max,
        }
    }

    /// Passes the request of a client that has logged in to its route.
    pub(crate) async fn route(
        &self,
        identity: Arc<Identity>,
        login: Login,
        uses_tls: bool,
        mut request: Request,
    ) -> Response {
        let host = request.headers().get(HOST).cloned();
        let session = Session::new(self.node.clone(), identity, login.clone(), uses_tls, host);
        request.extensions_mut().insert(session);
        request.extensions_mut().insert(self.body_limits(&login));
        let mut router = self.routes().await.router.clone();
        let handler = |request| async move {
            let Ok(response) = router.call(request).await;
            response
        };
        respond_during(&self.node, login, request, handler).await
    }

    pub(crate) async fn routes(&self) -> &RouteSet {
        let build = || async { crate::registry::routes().merge(crate::rest::routes(&self.node)).finish() };
        self.routes.get_or_init(build).await
    }
}

/// A response after which the connection is closed.
pub(crate) fn closing(response: impl IntoResponse) -> Response {
    let mut response = response.into_response();
    response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    response
}

/// `uri` with one slash at the start of its path and none at the end, if it has more. Confluent's servers
/// ignore them, and clients that join a base URL to a path rely on it.
fn without_extra_slashes(uri: &Uri) -> Option<Uri> {
    let path = uri.path().trim_matches('/');
    if path.len() + 1 >= uri.path().len() {
        return None;
    }
    uri.query().map_or_else(|| format!("/{path}"), |query| format!("/{path}?{query}")).parse().ok()
}

//! The pages for monitoring: `/metrics`, and the probes `/health`, `/ready` and `/caught-up`.
//!
//! They support GET, HEAD and OPTIONS, accept any `Host`, and close the connection after the response.
//!
//! `/health` reports that the process is alive, as soon as it has opened its metadata log. `/ready` reports
//! whether the node can serve requests and, if not, why. Do not restart a node because it is not ready: it
//! might never become ready. `/caught-up` also requires that the node has fetched what it missed while it was
//! down, so that the next node may be stopped.
//!
//! On a secured listener, `/metrics` needs the listener's login. It names topics and groups, so an authorizer
//! also requires Describe on the cluster.

use crate::node::{Client, Node};
use crate::response;
use crate::routes::Operation;
use axum::http::{HeaderValue, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use client::admin::DiskState;

const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// The header that lists the methods which the pages support.
const ALLOW: (&str, &str) = ("Allow", "GET, HEAD, OPTIONS");

/// The methods of RFC 9110 and RFC 5789.
pub(crate) const METHODS: [&str; 9] =
    ["GET", "HEAD", "POST", "PUT", "DELETE", "CONNECT", "OPTIONS", "TRACE", "PATCH"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Page {
    Metrics,
    Health,
    Ready,
    CaughtUp,
}

const PAGES: [(Page, &str, &str); 4] = [
    (Page::CaughtUp, "/caught-up", "Whether the node is ready and has caught up since its start"),
    (Page::Health, "/health", "Whether the process is alive"),
    (Page::Metrics, "/metrics", "Metrics in Prometheus' text format"),
    (Page::Ready, "/ready", "Whether the node can serve requests, and if not, why"),
];

/// The pages, for the OpenAPI document.
pub(crate) fn operations() -> [Operation; 4] {
    PAGES.map(|(_, path, summary)| Operation {
        response_types: &["text/plain"],
        ..Operation::new(Method::GET, path, "Node", summary)
    })
}

/// Whether this module responds to a request, even if the node has other routes.
pub(crate) fn is_responsible(method: &[u8], path: &[u8]) -> bool {
    route(method, path).err().is_none_or(|text| text.status != StatusCode::NOT_FOUND)
}

/// Whether the first bytes of a connection begin a probe, or `None` if that depends on the next byte. For
/// such a request, the node sends a short response and closes the connection.
pub fn is_probe(start: &[u8]) -> Option<bool> {
    let paths = PAGES.iter().filter(|(page, ..)| *page != Page::Metrics).map(|(_, path, _)| path);
    let forms = [("GET", ' '), ("GET", '?'), ("HEAD", ' '), ("HEAD", '?')];
    let mut probes = paths.flat_map(|path| forms.map(|(method, end)| format!("{method} {path}{end}")));
    match probes.find(|probe| probe.bytes().zip(start).all(|(expected, byte)| expected == *byte)) {
        Some(probe) => (start.len() >= probe.len()).then_some(true),
        None => Some(false),
    }
}

/// A response in plain text.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Text {
    pub status: StatusCode,
    headers: Vec<(&'static str, &'static str)>,
    body: Bytes,
}

impl Text {
    pub fn new(status: StatusCode, body: impl Into<Bytes>) -> Text {
        Text { status, headers: Vec::new(), body: body.into() }
    }

    /// The head and the body, for a connection that hyper does not serve.
    pub fn encode(self) -> [Bytes; 2] {
        let mut head = format!("HTTP/1.1 {}\r\n", self.status);
        head.extend(self.headers.iter().flat_map(|(name, value)| [*name, ": ", *value, "\r\n"]));
        let length = self.body.len();
        head +=
            &format!("Content-Type: {CONTENT_TYPE}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n");
        [head.into(), self.body]
    }
}

impl IntoResponse for Text {
    fn into_response(self) -> Response {
        let mut response = response::bytes(self.status, CONTENT_TYPE, self.body);
        for (name, value) in self.headers {
            response.headers_mut().append(name, HeaderValue::from_static(value));
        }
        response
    }
}

/// The response to a request. `path` has no query string.
pub(crate) async fn respond(
    node: &dyn Node,
    client: &dyn Client,
    method: &[u8],
    path: &[u8],
    authorization: Option<&[u8]>,
) -> Text {
    match route(method, path) {
        Ok(Page::Metrics) => metrics(client, authorization).await,
        Ok(Page::Health) => Text::new(StatusCode::OK, "alive\n"),
        Ok(Page::Ready) => probe(node.readiness(), node.storage_health(), Ok("ready")),
        Ok(Page::CaughtUp) => {
            let behind = node.catching_up().await.map(|what| format!("catching up: {what}"));
            probe(node.readiness(), node.storage_health(), behind.map_or(Ok("caught up"), Err))
        }
        Err(response) => response,
    }
}

/// The response to a probe whose result is `if_ready` on a ready node. Further lines warn about the storage.
/// A node with a full disk stays ready, because consumers and the operator who frees it must reach it.
fn probe(readiness: Readiness, storage: StorageHealth, if_ready: Result<&str, String>) -> Text {
    let StorageHealth { disk, leaders_not_open: leaders, followers_not_open: followers } = storage;
    let (status, mut body) = match (readiness.not_ready_reason(), if_ready) {
        (Some(why), _) => (StatusCode::SERVICE_UNAVAILABLE, format!("{why}\n")),
        _ if leaders > 0 => (
            StatusCode::SERVICE_UNAVAILABLE,
            format!("not open: {leaders} of the partitions that this broker leads\n"),
        ),
        (None, Err(why)) => (StatusCode::SERVICE_UNAVAILABLE, format!("{why}\n")),
        (None, Ok(result)) => (StatusCode::OK, format!("{result}\n")),
    };
    if followers > 0 {
        body += &format!("not open: {followers} of the replicas that this broker does not lead\n");
    }
    body += match disk {
        Some(DiskState::Full) => "disk full: records are rejected\n",
        Some(DiskState::Low) => "disk almost full\n",
        Some(DiskState::Ok) | None => "",
    };
    Text::new(status, body)
}

async fn metrics(client: &dyn Client, authorization: Option<&[u8]>) -> Text {
    match client.log_in(authorization).await {
        Ok((identity, _)) => match client.metrics(&identity).await {
            Some(page) => Text::new(StatusCode::OK, page),
            None => Text::new(StatusCode::FORBIDDEN, "/metrics needs Describe on the cluster\n"),
        },
        Err(challenges) => Text {
            headers: challenges.into_iter().map(|value| ("WWW-Authenticate", value)).collect(),
            ..Text::new(StatusCode::UNAUTHORIZED, "log in as a Kafka client of this listener would\n")
        },
    }
}

/// The page that a request names, or the response for a request that returns no page.
fn route(method: &[u8], path: &[u8]) -> Result<Page, Text> {
    if METHODS.iter().all(|known| known.as_bytes() != method) {
        return Err(Text::new(StatusCode::NOT_IMPLEMENTED, "unknown method\n"));
    }
    let page = PAGES.iter().find(|(_, at, _)| at.as_bytes() == path).map(|(page, ..)| *page);
    let allowing = |status, body| Err(Text { headers: vec![ALLOW], ..Text::new(status, body) });
    match (method, path, page) {
        (b"GET" | b"HEAD", _, Some(page)) => Ok(page),
        (b"OPTIONS", _, Some(_)) | (b"OPTIONS", b"*", _) => allowing(StatusCode::OK, ""),
        (_, _, Some(_)) => allowing(StatusCode::METHOD_NOT_ALLOWED, "use GET or HEAD\n"),
        (_, _, None) => {
            Err(Text::new(StatusCode::NOT_FOUND, "there are /metrics, /health, /ready and /caught-up\n"))
        }
    }
}

/// The state of a node's disk and logs.
#[derive(Clone, Copy, Debug, Default)]
pub struct StorageHealth {
    /// How full the disk is, if that is known.
    pub disk: Option<DiskState>,
    /// The partitions that the node leads and whose logs are not open.
    pub leaders_not_open: usize,
    /// Its other replicas whose logs are not open.
    pub followers_not_open: usize,
}

/// The conditions that determine whether a node is ready.
#[derive(Clone, Copy, Debug)]
pub struct Readiness {
    /// Whether the node has the broker role.
    pub is_broker: bool,
    /// Whether the node knows an active controller.
    pub has_controller: bool,
    /// Whether the node has joined the cluster since it started, and serves clients.
    pub is_open: bool,
    /// Whether the broker is active, according to its own metadata image.
    pub is_active: bool,
}

impl Readiness {
    /// Why the node is not ready. A serving broker stays ready without a controller: its partitions can still
    /// be written and read, and routing clients away from it would cause an outage.
    pub(crate) fn not_ready_reason(self) -> Option<&'static str> {
        match self {
            Readiness { is_broker: true, is_open: true, is_active: true, .. }
            | Readiness { is_broker: false, has_controller: true, .. } => None,
            Readiness { has_controller: false, .. } => Some(
                "no active controller: a majority of the controllers must be running and able to reach \
                 each other",
            ),
            Readiness { is_open: false, .. } => {
                Some("starting: the broker is registering or recovering its logs")
            }
            Readiness { .. } => Some("fenced: the controller does not consider this broker active"),
        }
    }
}

#[cfg(test)]
#[path = "monitoring_test.rs"]
mod tests;

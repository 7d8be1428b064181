//! Serves HTTP on the Kafka protocol port, for monitoring: `/metrics`, `/health` and `/ready`.
//!
//! The first four bytes of an HTTP method, read as a frame length, exceed a gigabyte. A client that begins
//! with them speaks HTTP, so HTTP needs no port of its own. The broker responds once and closes the
//! connection. The routes support GET, HEAD and OPTIONS.
//!
//! `/health` reports that the process is alive, as soon as it has opened its metadata log. `/ready` reports
//! whether the node can serve requests and, if not, why. Do not restart a node because it is not ready: it
//! might never become ready.
//!
//! On a secured listener, `/metrics` needs the listener's login (`login::http`). It names topics and groups,
//! so an authorizer also requires Describe on the cluster.

use super::connection::{FrameError, FrameReader};
use super::login::{self, LoginClient};
use crate::context::Context;
use crate::metrics;
use bytes::Bytes;
use model::security::AclOperation;
use protocol::{ApiKey, FrameLengthError};
use runtime::RuntimeMetrics;
use tokio::io::AsyncRead;

/// The API key that represents HTTP in events and metrics.
pub(crate) const NO_API: i16 = -1;

/// Maximum bytes of the request line and headers. Enough for browsers, which send more than monitoring tools.
pub(super) const HEAD_MAX: usize = 16 * 1024;

/// The methods of RFC 9110 and RFC 5789, each with the space that follows it in a request line.
const METHODS: [&str; 9] =
    ["GET ", "HEAD ", "POST ", "PUT ", "DELETE ", "CONNECT ", "OPTIONS ", "TRACE ", "PATCH "];

/// The header that lists the methods which the routes support.
const ALLOW: &str = "Allow: GET, HEAD, OPTIONS\r\n";

/// Whether an invalid frame length is the beginning of an HTTP request.
pub(crate) fn is_request(length: &FrameLengthError) -> bool {
    METHODS.iter().any(|method| method.as_bytes().starts_with(&length.claimed.to_be_bytes()))
}

/// Reads the request and returns the response.
pub(crate) async fn handle<S: AsyncRead + Unpin>(
    reader: &mut FrameReader<S>,
    context: &Context,
    client: Option<&LoginClient>,
    metrics_snapshot: impl FnOnce() -> RuntimeMetrics,
) -> Result<Vec<Bytes>, FrameError> {
    let head = reader.until(b"\r\n\r\n", HEAD_MAX).await?;
    Ok(respond(head, context, client, metrics_snapshot).await)
}

/// The response to a request's line and headers, which are `None` if they are too long. `client` is set on a
/// secured listener.
pub(super) async fn respond(
    head: Option<Bytes>,
    context: &Context,
    client: Option<&LoginClient>,
    metrics_snapshot: impl FnOnce() -> RuntimeMetrics,
) -> Vec<Bytes> {
    let Some(head) = head else {
        return response("431 Request Header Fields Too Large", "", "too long\n".to_owned());
    };
    let mut parts = match route(&head) {
        Ok(Route::Metrics) => match check_access(&head, context, client).await {
            Ok(()) => response("200 OK", "", metrics::page(context, &metrics_snapshot()).await),
            Err(response) => response,
        },
        Ok(Route::Health) => response("200 OK", "", "alive\n".to_owned()),
        Ok(Route::Ready) => match Readiness::of(context).not_ready_reason() {
            None => response("200 OK", "", "ready\n".to_owned()),
            Some(why) => response("503 Service Unavailable", "", format!("{why}\n")),
        },
        Err(response) => response,
    };
    if head.starts_with(b"HEAD ") {
        parts.truncate(1);
    }
    parts
}

/// Checks that the client may read the metrics. The error is the response.
async fn check_access(
    head: &[u8],
    context: &Context,
    client: Option<&LoginClient>,
) -> Result<(), Vec<Bytes>> {
    let Some(client) = client else { return Ok(()) };
    let principal = match login::http::log_in(context, client, header(head, "Authorization")).await {
        Ok(principal) => principal,
        Err(challenges) => {
            let headers = challenges.iter().map(|value| format!("WWW-Authenticate: {value}\r\n"));
            let body = "log in as a Kafka client of this listener would\n".to_owned();
            return Err(response("401 Unauthorized", &headers.collect::<Vec<_>>().concat(), body));
        }
    };
    let access = context.authorizer.access(&principal, client.address(), ApiKey::DescribeCluster);
    match access.authorize_cluster(AclOperation::Describe) {
        true => Ok(()),
        false => Err(response("403 Forbidden", "", "/metrics needs Describe on the cluster\n".to_owned())),
    }
}

/// The value of the first header with this name.
fn header<'a>(head: &'a [u8], name: &str) -> Option<&'a [u8]> {
    head.split(|byte| *byte == b'\n').skip(1).find_map(|line| {
        let (start, rest) = line.split_at_checked(name.len())?;
        rest.strip_prefix(b":")
            .filter(|_| start.eq_ignore_ascii_case(name.as_bytes()))
            .map(<[u8]>::trim_ascii)
    })
}

/// A page that GET and HEAD return.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Route {
    Metrics,
    Health,
    Ready,
}

/// The page that a request names, or the complete response for a request that returns no page.
fn route(head: &[u8]) -> Result<Route, Vec<Bytes>> {
    let Some(method) = METHODS.into_iter().find(|method| head.starts_with(method.as_bytes())) else {
        return Err(response("501 Not Implemented", "", "unknown method\n".to_owned()));
    };
    let route = match path(head) {
        Some(b"/metrics") => Some(Route::Metrics),
        Some(b"/health") => Some(Route::Health),
        Some(b"/ready") => Some(Route::Ready),
        Some(b"*") if method == "OPTIONS " => None,
        _ => {
            return Err(response("404 Not Found", "", "there are /metrics, /health and /ready\n".to_owned()));
        }
    };
    match (method, route) {
        ("GET " | "HEAD ", Some(route)) => Ok(route),
        ("OPTIONS ", _) => Err(response("200 OK", ALLOW, String::new())),
        _ => Err(response("405 Method Not Allowed", ALLOW, "use GET or HEAD\n".to_owned())),
    }
}

/// The conditions that determine whether a node is ready.
#[derive(Clone, Copy, Debug)]
struct Readiness {
    /// Whether the node has the broker role.
    is_broker: bool,
    /// Whether the node knows an active controller.
    has_controller: bool,
    /// Whether the node has joined the cluster since it started, and serves clients.
    is_open: bool,
    /// Whether the broker is active, according to its own metadata image.
    is_active: bool,
}

impl Readiness {
    fn of(context: &Context) -> Readiness {
        let me = context.settings.node_id;
        Readiness {
            is_broker: context.settings.roles.broker,
            has_controller: context.metadata.leadership().active().is_some(),
            is_open: context.is_open(),
            is_active: context.image().broker(me).is_some_and(|broker| broker.is_active()),
        }
    }

    /// Why the node is not ready. A serving broker stays ready without a controller: its partitions can still
    /// be written and read, and routing clients away from it would cause an outage.
    fn not_ready_reason(self) -> Option<&'static str> {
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

/// The request's path, without the query string.
fn path(head: &[u8]) -> Option<&[u8]> {
    let target = head.split(|byte| *byte == b' ').nth(1)?;
    target.split(|byte| *byte == b'?').next()
}

/// The head and the body of a response. Each line of `headers` ends in CRLF.
fn response(status: &str, headers: &str, body: String) -> Vec<Bytes> {
    let kind = "text/plain; version=0.0.4; charset=utf-8";
    let length = body.len();
    let head = format!(
        "HTTP/1.1 {status}\r\n{headers}Content-Type: {kind}\r\nContent-Length: {length}\r\n\
         Connection: close\r\n\r\n"
    );
    vec![head.into(), body.into()]
}

#[cfg(test)]
#[path = "http_test.rs"]
mod tests;

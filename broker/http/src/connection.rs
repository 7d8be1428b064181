//! Serves one HTTP connection.
//!
//! The first four bytes of an HTTP method, read as the length of a Kafka frame, exceed a gigabyte. A client
//! that begins with them speaks HTTP, so HTTP needs no port of its own.
//!
//! This file reads the first request line itself. A probe or a scrape gets its response from `monitoring` at
//! once, so a node that is only monitored never builds the routes. Any other connection goes to hyper, which
//! is set up to use neither the system's clock nor tokio's.

use crate::monitoring::{self, METHODS, Text};
use crate::node::{BoxFuture, Client};
use crate::request_body;
use crate::response_body::ResponseBody;
use crate::service::{Service, closing};
use crate::socket::Socket;
use crate::transport::{HEAD_TIMEOUT, READ_BYTES_MAX, Timeout, Transport, Watch};
use axum::http::{Method, Request, Response, StatusCode, Version};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use model::time::{Duration, Instant};
use std::convert::Infallible;
use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use sync::Counter;
use tracing::debug;

/// Maximum bytes of the request line and headers. Enough for browsers, which send more than other clients.
const HEAD_BYTES_MAX: usize = 16 << 10;

/// Maximum time to discard what a client still sends after the last response. Closing a socket with unread
/// bytes resets the connection, and the client could lose that response.
const LINGER_MAX: Duration = Duration::from_secs(2);

/// The time before a reset, in which the kernel can still send the line that gives the cause.
const RESET_DELAY: Duration = Duration::from_millis(200);

/// Whether the first bytes of a connection are the beginning of an HTTP request.
pub fn is_request(prefix: [u8; 4]) -> bool {
    METHODS.iter().any(|method| method.bytes().chain(*b" ").take(4).eq(prefix))
}

/// Counts a connection as closed when it is dropped, which is how the node cancels one.
struct Open<'a>(&'a Counter);

impl Drop for Open<'_> {
    fn drop(&mut self) {
        self.0.add(1);
    }
}

impl Service {
    /// Serves a connection until it ends. `ahead` are the bytes that the caller has already read.
    pub async fn serve(self: &Arc<Self>, socket: Socket, ahead: Vec<u8>, client: Arc<dyn Client>) {
        self.stats.opened.add(1);
        let _open = Open(&self.stats.closed);
        let watch = Watch::new(self.node.clone(), self.stats.response_memory.clone(), self.config.idle_max);
        let watch = Arc::new(watch);
        let mut transport = Transport::new(socket, watch.clone());
        match watch.run(self.serve_requests(&mut transport, ahead, client)).await {
            Ok(Ok(())) if transport.resets() => self.node.sleep_until(self.node.now() + RESET_DELAY).await,
            Ok(Ok(())) => self.linger(transport).await,
            Ok(Err(error)) => debug!(%error, "HTTP connection closed"),
            Err(why) => {
                self.stats.stalled.add(u64::from(why != Timeout::Idle));
                debug!(%why, "closing an HTTP connection");
            }
        }
    }

    async fn serve_requests(
        self: &Arc<Self>,
        transport: &mut Transport,
        mut bytes: Vec<u8>,
        client: Arc<dyn Client>,
    ) -> io::Result<()> {
        let arrived = self.node.now();
        let length = tokio::select! { biased;
            length = read_head(transport, &mut bytes) => length?,
            () = self.node.stopping() => return Ok(()),
        };
        let Some(head) = length.map(|length| &bytes[..length]) else {
            let text = Text::new(StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE, "too long\n");
            self.count(text.status, arrived);
            return transport.send(&text.encode()).await;
        };
        let (method, path) = request_line(head);
        if self.config.serves_api
            && client.is_on_broker_listener()
            && !monitoring::is_responsible(method, path)
        {
            transport.ahead = bytes.into();
            // Boxed, so that a probe does not allocate hyper's state.
            Box::pin(self.serve_with_hyper(transport, client)).await;
            return Ok(());
        }
        transport.watch.begin_response(true);
        let text = tokio::select! { biased;
            text = monitoring::respond(&*self.node, &*client, method, path, header(head, "Authorization")) => text,
            () = self.node.sleep_until(arrived + HEAD_TIMEOUT) => return Err(io::ErrorKind::TimedOut.into()),
        };
        self.count(text.status, arrived);
        transport.send(&text.encode()[..if method == b"HEAD" { 1 } else { 2 }]).await
    }

    async fn serve_with_hyper(self: &Arc<Self>, transport: &mut Transport, client: Arc<dyn Client>) {
        let Ok(_permit) = self.connections.try_acquire() else { return };
        let handler = Handler { service: self.clone(), client, watch: transport.watch.clone() };
        let mut builder = http1::Builder::new();
        builder.auto_date_header(false).header_read_timeout(None).title_case_headers(true);
        builder.max_header_size(HEAD_BYTES_MAX).max_buf_size(READ_BYTES_MAX);
        let mut connection = pin!(builder.serve_connection(transport, handler));
        let result = tokio::select! { biased;
            result = connection.as_mut() => result,
            () = self.node.stopping() => {
                connection.as_mut().graceful_shutdown();
                connection.await
            }
        };
        if let Err(error) = result {
            debug!(%error, "HTTP connection closed");
        }
    }

    fn count(&self, status: StatusCode, arrived: Instant) {
        self.stats.count_response(status);
        self.node.observe_response(self.node.now().since(arrived));
    }

    /// Ends the output, and discards the input until the client closes the connection.
    async fn linger(&self, mut transport: Transport) {
        let discard = async {
            // This fails if hyper has already done it.
            let _ = transport.shut_down().await;
            while let Ok(1..) = poll_fn(|cx| transport.poll_bytes(cx, READ_BYTES_MAX, <[u8]>::len)).await {
                runtime::yield_now().await;
            }
        };
        tokio::select! { biased;
            () = discard => {}
            () = self.node.stopping() => {}
            () = self.node.sleep_until(self.node.now() + LINGER_MAX) => {}
        }
    }
}

/// Reads until `bytes` has a request line and headers. Returns their length, or `None` if they are too long.
async fn read_head(transport: &mut Transport, bytes: &mut Vec<u8>) -> io::Result<Option<usize>> {
    const END: &[u8] = b"\r\n\r\n";
    let mut searched = 0;
    loop {
        if let Some(at) = bytes[searched..].windows(END.len()).position(|window| window == END) {
            return Ok(Some(searched + at + END.len()));
        }
        if bytes.len() >= HEAD_BYTES_MAX {
            return Ok(None);
        }
        let length = bytes.len();
        poll_fn(|cx| transport.poll_bytes(cx, HEAD_BYTES_MAX - length, |more| bytes.extend_from_slice(more)))
            .await?;
        if bytes.len() == length {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        searched = length.saturating_sub(END.len());
    }
}

/// The method, and the path without the query string.
fn request_line(head: &[u8]) -> (&[u8], &[u8]) {
    let mut words = head.split(|byte| *byte == b' ');
    let (method, target) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
    (method, target.split(|byte| *byte == b'?').next().unwrap_or_default())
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

/// Receives the requests of one connection from hyper.
#[derive(Clone)]
struct Handler {
    service: Arc<Service>,
    client: Arc<dyn Client>,
    watch: Arc<Watch>,
}

impl hyper::service::Service<Request<Incoming>> for Handler {
    type Response = Response<ResponseBody>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response<ResponseBody>, Infallible>>;

    fn call(&self, request: Request<Incoming>) -> Self::Future {
        let Handler { service, client, watch } = self.clone();
        let (method, path) = (request.method().as_str().as_bytes(), request.uri().path().as_bytes());
        watch.begin_response(monitoring::is_responsible(method, path));
        let lacks_chunks = request.version() == Version::HTTP_10 && request.method() != Method::HEAD;
        Box::pin(async move {
            let arrived = service.node.now();
            let (request, tracker) = request_body::track(request);
            let mut response = service.respond(&client, request).await;
            let is_reusable = match tracker {
                Some(tracker) => tracker.before_response(&service.node, &watch).await,
                None => true,
            };
            if !is_reusable || watch.is_near_send_limit() {
                response = closing(response);
            }
            service.count(response.status(), arrived);
            Ok(response.map(|body| ResponseBody::new(body, watch, lacks_chunks)))
        })
    }
}

#[cfg(test)]
#[path = "connection_test.rs"]
mod tests;

//! Serves one client connection: one task reads and applies requests, and another writes responses.
//!
//! ```text
//! socket ─▶ FrameReader ─▶ handlers::apply ──Outcome──▶ queue (in order, bounded) ─▶ await, write ─▶ socket
//!            one request at a time                        only the waits overlap
//! ```
//!
//! A request starts when the previous one has been applied. A produce request can follow earlier ones into
//! the shards' queues, and any other waits for their results. Responses are sent in request order.
//!
//! A request that cannot be parsed closes the connection, because the bytes after it cannot be trusted.
//! `http` takes over a connection with an HTTP request, even before the broker has joined the cluster; Kafka
//! requests from clients wait until then. Memory that the client can hold is leased from `client_pools`, and
//! `progress.rs` reports when the client stalls. On a secured listener, `login` runs first.

use super::acceptor::Shared;
use super::admission::Slot;
use super::frame_reader::{FrameError, FrameReader};
use super::http::HttpConnection;
use super::lingering_close;
use super::login::pending::PendingLogin;
use super::login::{self, LoginClient, Protocol, Session};
use super::progress::Peer;
use super::request_loop::{CloseReason, RequestLoop};
use super::response_queue::{Ended, Responder};
use crate::context::Context;
use crate::diagnostics::counts::ListenerIndex;
use crate::handlers::{ConnectionState, ListenerType};
use crate::security::listener::SecuredListener;
use model::config::BrokerSettings;
use model::time::Duration;
use runtime::{Event, Runtime, Stream, Task};
use std::net::SocketAddr;
use std::sync::Arc;
use sync::Holder;
use tls::MaybeTls;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::mpsc;
use tracing::{debug, info};

/// Maximum requests of one connection that are applied and await their responses. At the limit, reading
/// stops.
const IN_FLIGHT_MAX: usize = 256;

/// The range of the random delay, in milliseconds, for which an evicted connection stays open without any
/// memory. Clients that reconnect at once and stall again would otherwise keep the broker's threads busy, and
/// they would return in bursts.
const CLOSE_DELAY_MS: std::ops::Range<u64> = 1_000..5_000;

/// Timeout for sending the remaining responses after the client has stopped sending.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(60);

/// Minimum interval between log messages about clients that send invalid requests.
const INVALID_REQUEST_LOG_INTERVAL: Duration = Duration::from_secs(60);

/// The idle timeout when none is configured.
const FOREVER: Duration = Duration::from_secs(10 * 365 * 24 * 3600);

/// The socket that accepted a connection.
#[derive(Clone, Copy)]
pub struct Port {
    /// The type of its listener.
    pub listener_type: ListenerType,
    /// The index of its listener among those of that type.
    pub listener: usize,
    /// Whether it is one of `tidemark.http.listeners`, which have the security of `listener` but serve no
    /// Kafka requests.
    pub is_http_only: bool,
}

impl Port {
    /// The name of its listener.
    pub(super) fn listener_name(self, settings: &BrokerSettings) -> &str {
        match self.listener_type {
            ListenerType::Broker => &settings.listeners[self.listener].name,
            ListenerType::Controller => &settings.controller_listeners[self.listener].name,
        }
    }

    /// The security of its listener, unless that is PLAINTEXT.
    pub(super) fn secured_listener(self, context: &Context) -> Option<Arc<SecuredListener>> {
        match self.listener_type {
            ListenerType::Broker => context.logins.broker_listeners[self.listener].clone(),
            ListenerType::Controller => context.logins.controller_listeners[self.listener].clone(),
        }
    }
}

/// The stream of an admitted connection.
pub(super) enum Accepted<S: Stream> {
    /// Nothing has been read.
    New(S),
    /// The connection has waited at a limit. Any TLS handshake is complete, and these bytes have been read.
    Started(MaybeTls<S>, Vec<u8>),
}

/// `connections.max.idle.ms`.
pub(super) fn idle_max(context: &Context) -> Duration {
    context.settings.connections_idle_ms_max.map_or(FOREVER, Duration::from_millis)
}

/// Serves one connection until it ends or the node closes it. `login` is set if its listener is secured.
pub(super) async fn run<R: Runtime>(
    shared: Shared<R>,
    accepted: Accepted<R::Stream>,
    peer: SocketAddr,
    slot: Slot,
    login: Option<Box<(LoginClient, PendingLogin)>>,
) {
    tokio::select! { biased;
        () = serve(&shared, accepted, peer, login) => {}
        // Pending responses continue in their own task, which ends with the process.
        () = shared.force_close.wait() => {}
    }
    shared.rt.report(Event::Disconnected);
    drop(slot);
}

async fn serve<R: Runtime>(
    &Shared { ref rt, port, ref context, ref http, .. }: &Shared<R>,
    accepted: Accepted<R::Stream>,
    peer: SocketAddr,
    login: Option<Box<(LoginClient, PendingLogin)>>,
) {
    rt.report(Event::Connected);
    let (address, Port { listener_type, listener, is_http_only }) = (peer.ip().to_canonical(), port);
    let _counted = context.diagnostics.listeners.open(match listener_type {
        ListenerType::Broker => ListenerIndex::Broker(listener),
        ListenerType::Controller => ListenerIndex::Controller(listener),
    });
    let mut connection = ConnectionState::new(rt.draw(), address, listener_type, listener);
    let protocol = match login {
        None => {
            let (stream, ahead) = match accepted {
                Accepted::New(stream) => (MaybeTls::Plain(stream), Vec::new()),
                Accepted::Started(stream, ahead) => (stream, ahead),
            };
            Some(match is_http_only {
                true => Protocol::Http(HttpConnection::new(stream, ahead)),
                false => Protocol::Kafka(stream, ahead, None),
            })
        }
        // Boxed, so that the login's state does not enlarge every connection's task.
        Some(login) => Box::pin(login::log_in(rt, accepted, context, port, &mut connection, *login)).await,
    };
    let handed_over = match protocol {
        Some(Protocol::Kafka(stream, ahead, session)) => {
            serve_requests(rt, (stream, ahead), peer, context, listener_type, session, connection).await
        }
        Some(Protocol::Http(handed_over)) => Some(handed_over),
        None => None,
    };
    if let Some(handed_over) = handed_over {
        Box::pin(http.serve(rt, handed_over, address, port)).await;
    }
}

/// Serves Kafka requests until the connection ends. `ahead` has been read from the stream already. Returns
/// the connection if it continues with HTTP.
pub(super) async fn serve_requests<R: Runtime, S: Stream>(
    rt: &R,
    (stream, ahead): (S, Vec<u8>),
    peer: SocketAddr,
    context: &Arc<Context>,
    listener_type: ListenerType,
    mut session: Option<Box<Session>>,
    mut connection: ConnectionState,
) -> Option<Box<HttpConnection>> {
    let _registration = (listener_type == ListenerType::Broker).then(|| {
        let rt = rt.clone();
        context.diagnostics.connections.register(connection.stats.clone(), peer.port(), move || rt.now())
    });
    let (reader, writer) = stream.into_split();
    let (queue, responses) = mpsc::channel(IN_FLIGHT_MAX);
    let mut reader =
        FrameReader::new(reader, context.settings.request_bytes_max as usize, context.frames.clone());
    reader.prepend(&ahead);
    let idle_max = idle_max(context);
    let client = Peer { addr: peer, holder: Holder::default() };
    let history = connection.fetches.history();
    let responder = Responder::<R, S> {
        rt: rt.clone(),
        writer,
        context: context.clone(),
        peer: client.clone(),
        history,
        stats: connection.stats.clone(),
        idle_max,
    };
    let mut responder_task = rt.spawn("responder", rt.inline(responder.run(responses)));
    let requests = RequestLoop::new(rt, context, listener_type, &client, queue);
    let end = requests.run(&mut reader, &mut session, &mut connection, idle_max).await;
    // Any other connection frees its buffers now.
    let reads_on = matches!(end, CloseReason::Http | CloseReason::SendLimit(_));
    let reader = reads_on.then_some(reader).map(FrameReader::into_parts);
    log_end(rt, context, peer, &end);
    if let (Some(broker), CloseReason::Frame(_)) = (connection.heartbeat_sender, &end) {
        context.metadata.heartbeat_connection_closed(broker);
    }
    match end {
        // The client may still be reading, so send the pending responses.
        CloseReason::Frame(FrameError::Closed | FrameError::Length(_))
        | CloseReason::Malformed(_)
        | CloseReason::Closing
        | CloseReason::Login
        | CloseReason::SendLimit(_)
        | CloseReason::Http => {
            let ended = await_responder(rt, &mut responder_task, idle_max.min(DRAIN_TIMEOUT)).await;
            let ((reader, ahead), Ended::Drained(writer)) = reader.zip(ended)? else { return None };
            if let CloseReason::Http = end {
                let mut handed_over = HttpConnection::of_halves::<S>((reader, writer), ahead);
                handed_over.login = session.map(|session| session.client);
                return Some(handed_over);
            }
            Box::pin(linger(rt, context, reader, writer)).await;
        }
        CloseReason::Frame(FrameError::Broken(_)) | CloseReason::Idle | CloseReason::NotReady => {
            responder_task.abort()
        }
        CloseReason::Unwritable => {
            drop(connection);
            // The responder has closed the queue, so it has ended.
            if let Ok(Some(Ended::Evicted(_socket))) = responder_task.await {
                delay_close(rt, context).await;
            }
        }
    }
    None
}

/// The result of the responder's task. Aborts the task after `timeout`.
async fn await_responder<R: Runtime, T: Send + 'static>(
    rt: &R,
    task: &mut R::Task<Option<T>>,
    timeout: Duration,
) -> Option<T> {
    tokio::select! { biased;
        ended = &mut *task => ended.ok().flatten(),
        () = rt.sleep_until(rt.now() + timeout) => {
            task.abort();
            None
        }
    }
}

async fn delay_close<R: Runtime>(rt: &R, context: &Context) {
    let ms = CLOSE_DELAY_MS.start + rt.draw() % (CLOSE_DELAY_MS.end - CLOSE_DELAY_MS.start);
    tokio::select! { biased;
        () = context.closing() => {}
        () = rt.sleep_until(rt.now() + Duration::from_millis(ms)) => {}
    }
}

async fn linger<R: Runtime>(
    rt: &R,
    context: &Context,
    reader: impl AsyncRead + Unpin,
    writer: impl AsyncWrite + Unpin,
) {
    tokio::select! { biased;
        () = context.closing() => {}
        () = rt.sleep_until(rt.now() + DRAIN_TIMEOUT) => {}
        () = lingering_close::close(reader, writer) => {}
    }
}

/// Logs why a connection reads no further Kafka requests.
fn log_end<R: Runtime>(rt: &R, context: &Context, peer: SocketAddr, end: &CloseReason) {
    match end {
        CloseReason::Http => {}
        CloseReason::SendLimit(_) => info!(%peer, %end, "closing connection after its pending responses"),
        _ => debug!(%peer, %end, "connection closed"),
    }
    if let CloseReason::Frame(FrameError::Length(_)) | CloseReason::Malformed(_) = end {
        log_invalid_request(rt, context, peer, end);
    }
}

/// Logs, with a rate limit, that a client sent an invalid request. The usual cause is TLS, and the client
/// sees only a closed connection.
fn log_invalid_request<R: Runtime>(rt: &R, context: &Context, peer: SocketAddr, end: &CloseReason) {
    let Ok(permit) = context.invalid_request_log_permit.clone().try_acquire_owned() else { return };
    info!(%peer, %end, "closing connection: invalid or unsupported request; the client may be using TLS on a plaintext \
     listener");
    let (waiting, next) = (rt.clone(), rt.now() + INVALID_REQUEST_LOG_INTERVAL);
    rt.spawn_detached("rejection-log-limit", async move {
        waiting.sleep_until(next).await;
        drop(permit);
    });
}

//! Serves one client connection: one task reads and applies requests, and another writes responses.
//!
//! ```text
//! socket ─▶ FrameReader ─▶ handlers::apply ──Outcome──▶ queue (in order, bounded) ─▶ await, write ─▶ socket
//!            one request at a time                        only the waits overlap
//! ```
//!
//! A request starts when the previous one has been applied, and responses are sent in request order. A
//! request that cannot be parsed closes the connection, because the bytes after it cannot be trusted. `http`
//! takes over a connection with an HTTP request, even before the broker has joined the cluster; Kafka
//! requests from clients wait until then. Memory that the client can hold is leased from `client_pools`, and
//! `progress.rs` reports when the client stalls. On a secured listener, `login` runs first.

pub use super::frame_reader::{FrameError, FrameReader};

use super::http::{HttpConnection, HttpServer, duplex};
use super::login::pending::PendingLogin;
use super::login::{self, LoginClient, Protocol, Reply, Session};
use super::progress::{Peer, Progress};
use super::response_queue::{AppliedRequest, Ended, InFlight, Responder};
use crate::context::Context;
use crate::handlers;
use crate::handlers::{ConnectionState, EncodedResponse, ListenerType, Outcome, RequestError};
use crate::support::client_pools::{Class, UNPOOLED_BYTES, pool_time};
use crate::support::deadline_timer::DeadlineTimer;
use bytes::Bytes;
use http::Duplex;
use model::Instant;
use model::time::Duration;
use runtime::{Event, Runtime, Stream, Task};
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use sync::{Holder, Lease};
use tls::MaybeTls;
use tokio::io::AsyncRead;
use tokio::sync::{Semaphore, mpsc};
use tracing::{debug, info};

/// Maximum requests of one connection that are applied and await their responses. At the limit, reading
/// stops.
const IN_FLIGHT_MAX: usize = 256;

/// Maximum total frame size of one connection's pending requests. A longer request waits until the earlier
/// ones are complete.
const PENDING_KIB_MAX: u32 = 1024;

/// The least that a request counts towards [`PENDING_KIB_MAX`] if its response is prepared in advance: a
/// connection has at most four of them pending.
const PREPARED_KIB_MIN: u32 = PENDING_KIB_MAX / 4;

/// The range of the random delay, in milliseconds, for which an evicted connection stays open without any
/// memory. Clients that reconnect at once and stall again would otherwise keep the broker's threads busy, and
/// they would return in bursts.
const CLOSE_DELAY_MS: std::ops::Range<u64> = 1_000..5_000;

/// Timeout for sending the remaining responses after the client has stopped sending.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(60);

/// Maximum time a request waits for the broker to join the cluster, equal to most clients' request timeout.
/// Without it, the connections of clients that have timed out would stay open until the broker joins.
const STARTUP_WAIT_MAX: Duration = Duration::from_secs(30);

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

/// `connections.max.idle.ms`.
pub(super) fn idle_max(context: &Context) -> Duration {
    context.settings.connections_idle_ms_max.map_or(FOREVER, Duration::from_millis)
}

/// Serves one connection until it ends. `login` is set if its listener is secured.
pub async fn serve<R: Runtime>(
    rt: R,
    stream: R::Stream,
    peer: SocketAddr,
    (context, http): (Arc<Context>, Arc<HttpServer>),
    port: Port,
    login: Option<Box<(LoginClient, PendingLogin)>>,
) {
    rt.observe(Event::Connected);
    let (address, Port { listener_type, listener, is_http_only }) = (peer.ip().to_canonical(), port);
    let mut connection = ConnectionState::new(rt.draw(), address, listener_type, listener);
    let protocol = match login {
        None if is_http_only => Some(Protocol::Http(HttpConnection::new(duplex(stream), Vec::new()))),
        None => Some(Protocol::Kafka(MaybeTls::Plain(stream), None)),
        // Boxed, so that the login's state does not enlarge every connection's task.
        Some(login) => Box::pin(login::log_in(&rt, stream, &context, port, &mut connection, *login)).await,
    };
    let handed_over = match protocol {
        Some(Protocol::Kafka(stream, session)) => {
            serve_requests(&rt, stream, peer, &context, (listener_type, session), connection).await
        }
        Some(Protocol::Http(handed_over)) => Some(handed_over),
        None => None,
    };
    if let Some(handed_over) = handed_over {
        Box::pin(http.serve(&rt, handed_over, address, (listener_type, listener))).await;
    }
    rt.observe(Event::Disconnected);
}

/// Serves Kafka requests until the connection ends. Returns the connection if it continues with HTTP.
pub(super) async fn serve_requests<R: Runtime, S: Stream>(
    rt: &R,
    stream: S,
    peer: SocketAddr,
    context: &Arc<Context>,
    (listener_type, mut session): (ListenerType, Option<Box<Session>>),
    mut connection: ConnectionState,
) -> Option<Box<HttpConnection>> {
    let _registration = (listener_type == ListenerType::Broker)
        .then(|| context.diagnostics.connections.register(connection.stats.clone(), peer.port(), rt.now()));
    let (reader, writer) = stream.into_split();
    let (queue, responses) = mpsc::channel(IN_FLIGHT_MAX);
    let mut reader =
        FrameReader::new(reader, context.settings.request_bytes_max as usize, context.frames.clone());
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
    let mut responder_task = rt.spawn("answers", responder.run(responses));
    let origin = (listener_type, &client, &mut session);
    let end = read_requests(rt, &mut reader, context, origin, queue, idle_max, &mut connection).await;
    // Any other connection frees its buffers now.
    let http_reader = matches!(end, CloseReason::Http).then_some(reader).map(FrameReader::into_parts);
    if http_reader.is_none() {
        debug!(%peer, %end, "connection closed");
    }
    if let CloseReason::Frame(FrameError::Length(_)) | CloseReason::Malformed(_) = &end {
        log_invalid_request(rt, context, peer, &end);
    }
    if let (Some(broker), CloseReason::Frame(_)) = (connection.heartbeat_sender, &end) {
        context.metadata.heartbeat_connection_closed(broker);
    }
    match end {
        // The client may still be reading, so send the pending responses.
        CloseReason::Frame(FrameError::Closed | FrameError::Length(_))
        | CloseReason::Malformed(_)
        | CloseReason::Closing
        | CloseReason::Login
        | CloseReason::Http => {
            let timeout = rt.sleep_until(rt.now() + idle_max.min(DRAIN_TIMEOUT));
            tokio::select! { biased;
                ended = &mut responder_task => {
                    if let (Some((reader, ahead)), Ok(Some(Ended::Drained(writer)))) = (http_reader, ended) {
                        let stream = Duplex { reader: Box::new(reader), writer: Box::new(writer) };
                        let mut handed_over = HttpConnection::new(stream, ahead);
                        handed_over.login = session.map(|session| session.client);
                        return Some(handed_over);
                    }
                }
                () = timeout => responder_task.abort(),
            }
        }
        CloseReason::Frame(FrameError::Broken(_)) | CloseReason::Idle | CloseReason::NotReady => {
            responder_task.abort()
        }
        CloseReason::Unwritable => {
            drop(connection);
            // The responder has closed the queue, so it has ended.
            if let Ok(Some(Ended::Evicted(_socket))) = responder_task.await {
                let ms = CLOSE_DELAY_MS.start + rt.draw() % (CLOSE_DELAY_MS.end - CLOSE_DELAY_MS.start);
                tokio::select! { biased;
                    () = context.closing() => {}
                    () = rt.sleep_until(rt.now() + Duration::from_millis(ms)) => {}
                }
            }
        }
    }
    None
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

/// Why a connection stopped reading requests.
enum CloseReason {
    /// The next frame could not be read.
    Frame(FrameError),
    /// A frame is not a valid request.
    Malformed(RequestError),
    /// No request arrived within `connections.max.idle.ms`.
    Idle,
    /// The broker has not joined the cluster yet.
    NotReady,
    /// The broker is shutting down.
    Closing,
    /// The session has expired, or a re-authentication has failed.
    Login,
    /// The client has begun an HTTP request.
    Http,
    /// A response could not be written, or a pool evicted the connection.
    Unwritable,
}

impl std::fmt::Display for CloseReason {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            CloseReason::Frame(error) => write!(f, "{error}"),
            CloseReason::Malformed(why) => write!(f, "malformed request: {why}"),
            CloseReason::Idle => f.write_str("idle for too long"),
            CloseReason::NotReady => f.write_str("the broker has not joined the cluster yet"),
            CloseReason::Closing => f.write_str("the broker is shutting down"),
            CloseReason::Login => f.write_str("the client is no longer logged in"),
            CloseReason::Http => f.write_str("the client continues with HTTP"),
            CloseReason::Unwritable => f.write_str("the client stalled or does not read responses"),
        }
    }
}

/// Reads and applies requests until the connection must end.
async fn read_requests<R: Runtime, S: AsyncRead + Unpin>(
    rt: &R,
    reader: &mut FrameReader<S>,
    context: &Arc<Context>,
    (listener_type, peer, session): (ListenerType, &Peer, &mut Option<Box<Session>>),
    queue: mpsc::Sender<InFlight>,
    idle_max: Duration,
    connection: &mut ConnectionState,
) -> CloseReason {
    let waiting = Arc::new(Semaphore::new(PENDING_KIB_MAX as usize));
    // Every request waits on these two, and they rarely fire. Reusing them is cheaper than creating them for
    // each request.
    let mut closing = pin!(context.closing());
    let mut idle = DeadlineTimer::new(rt);
    let mut class = Class::New;
    loop {
        if let Some(until) = connection.muted_until.take() {
            connection.stats.activity.with(|activity| activity.muted(rt.now(), until));
            tokio::select! { biased;
                () = &mut closing => return CloseReason::Closing,
                () = queue.closed() => return CloseReason::Unwritable,
                () = rt.sleep_until(until) => {}
            }
        }
        let idle_until = rt.now() + idle_max;
        let (frame, mut lease) = tokio::select! { biased;
            () = &mut closing => return CloseReason::Closing,
            frame = next_frame(rt, reader, context, peer, &mut class) => match frame {
                Ok(frame) => frame,
                Err(CloseReason::Frame(FrameError::Length(error))) if http::is_request(error.claimed.to_be_bytes()) => {
                    return CloseReason::Http;
                }
                Err(end) => return end,
            },
            () = queue.closed() => return CloseReason::Unwritable,
            () = idle_timeout(&mut idle, idle_until, context, connection) => return CloseReason::Idle,
        };
        if listener_type == ListenerType::Broker && !context.is_open() {
            lease.iter_mut().for_each(|lease| lease.stall(&peer.holder, pool_time(rt.now())));
            if let Some(end) = wait_until_open(rt, context, &queue).await {
                return end;
            }
        }
        let arrived = rt.now();
        if let Some(session) = session.as_mut().filter(|session| !session.admits(&frame, arrived)) {
            match Box::pin(reauthenticate(rt, context, session, connection, frame.clone(), &queue)).await {
                Ok(true) => continue,
                Ok(false) => {}
                Err(end) => return end,
            }
        }
        let parsed = match handlers::parse(frame) {
            Ok(parsed) => parsed,
            Err(why) => return CloseReason::Malformed(why),
        };
        parsed.count(&connection.stats, connection.is_follower, arrived);
        let least = if parsed.prepares_response() { PREPARED_KIB_MIN } else { 0 };
        let mut pending_bytes = parsed.retained_bytes();
        let kib = pending_kib(pending_bytes).max(least);
        // Try the semaphore first: polling the other branches registers in wait lists that all connections
        // share.
        let mut permit = tokio::select! { biased;
            permit = waiting.clone().acquire_many_owned(kib) => permit.expect("the semaphore is never closed"),
            () = context.closing() => return CloseReason::Closing,
            () = queue.closed() => return CloseReason::Unwritable,
            never = behind_responses(rt, context, peer, class, lease.as_mut()) => match never {},
        };
        lease.iter_mut().for_each(Lease::resume);
        // Reserve before decoding, which may need many times the frame's length. The reservation is held
        // until the request has been applied; by then its bytes are in a log or freed.
        connection.memory = tokio::select! { biased;
            memory = context.request_memory.take(parsed.kind(listener_type), parsed.memory()) => memory,
            () = context.closing() => return CloseReason::Closing,
        };
        drop(lease);
        let (api, version) = (parsed.api, parsed.version);
        let applied = handlers::apply(context, connection, parsed, arrived).await;
        drop(std::mem::take(&mut connection.memory));
        let outcome = match applied {
            Ok(outcome) => outcome,
            Err(why) => return CloseReason::Malformed(why),
        };
        if let Outcome::Ready(Ok(response)) = &outcome {
            pending_bytes = response.parts.iter().map(Bytes::len).sum();
        }
        // The client decides how long a request stays pending, by its timeouts or by not reading. So the pool
        // may evict it.
        let total_pending = (PENDING_KIB_MAX as usize - waiting.available_permits()) * 1024;
        let is_pooled = pending_bytes > 0 && total_pending.max(pending_bytes) > UNPOOLED_BYTES;
        let is_node = connection.is_node();
        let pool = &context.pools.of_fetch(is_node).pending;
        let pending =
            is_pooled.then(|| pool.charge_stalled(pending_bytes, &peer.holder, pool_time(rt.now())));
        // A response that is longer than its request takes the difference, so that the connection is not read
        // meanwhile.
        let more = pending_kib(pending_bytes).saturating_sub(kib);
        if more > 0 {
            // If the responder ends, it drops the queue and with it all other permits.
            permit.merge(
                waiting.clone().acquire_many_owned(more).await.expect("the semaphore is never closed"),
            );
        }
        // While the queue is full the responder is writing, and its wait for the client has a timeout.
        let in_flight = Box::new(AppliedRequest {
            api,
            version,
            arrived,
            outcome,
            permit: Some(permit),
            pending,
            is_node,
        });
        if queue.send(in_flight).await.is_err() {
            return CloseReason::Unwritable;
        }
    }
}

/// What `bytes` count towards [`PENDING_KIB_MAX`].
fn pending_kib(bytes: usize) -> u32 {
    u32::try_from(bytes.div_ceil(1024)).unwrap_or(u32::MAX).min(PENDING_KIB_MAX)
}

/// Completes when a connection has been idle for too long. Meanwhile its fetch session may be evicted.
async fn idle_timeout<R: Runtime>(
    timer: &mut DeadlineTimer<'_, R>,
    idle_until: Instant,
    context: &Context,
    connection: &mut ConnectionState,
) {
    while let Some(stale_at) = connection.fetches.stale_at().filter(|at| *at < idle_until) {
        timer.until(stale_at).await;
        connection.fetches.evict(context);
    }
    timer.until(idle_until).await;
}

/// Waits until the broker has joined the cluster. Returns the reason if the connection ends first.
async fn wait_until_open<R: Runtime>(
    rt: &R,
    context: &Context,
    queue: &mpsc::Sender<InFlight>,
) -> Option<CloseReason> {
    let timeout = rt.sleep_until(rt.now() + STARTUP_WAIT_MAX);
    tokio::select! { biased;
        () = context.opened() => None,
        () = context.closing() => Some(CloseReason::Closing),
        () = queue.closed() => Some(CloseReason::Unwritable),
        () = timeout => Some(CloseReason::NotReady),
    }
}

/// Passes a frame that `session` does not admit to the login. Returns false if the ordinary handler is to
/// respond.
async fn reauthenticate<R: Runtime>(
    rt: &R,
    context: &Context,
    session: &mut Session,
    connection: &mut ConnectionState,
    frame: Bytes,
    queue: &mpsc::Sender<InFlight>,
) -> Result<bool, CloseReason> {
    let arrived = rt.now();
    let api =
        handlers::parse(frame.clone()).map(|it| (it.api, it.version)).map_err(CloseReason::Malformed)?;
    let (response, result) = match session.process(rt, context, frame).await {
        Reply::Serve => return Ok(false),
        Reply::Send(response) => (response, Ok(true)),
        Reply::LoggedIn(response, principal) => {
            connection.set_principal(principal);
            (response, Ok(true))
        }
        Reply::Close(response) => (response, Err(CloseReason::Login)),
    };
    if !response.is_empty() {
        enqueue(queue, api, arrived, response).await?;
    }
    result
}

/// Queues a response that no handler has built, behind those to earlier requests.
async fn enqueue(
    queue: &mpsc::Sender<InFlight>,
    (api, version): (i16, i16),
    arrived: Instant,
    parts: Vec<Bytes>,
) -> Result<(), CloseReason> {
    let response = EncodedResponse {
        parts,
        files: Vec::new(),
        events: Vec::new(),
        not_controller: false,
        lease: None,
        charge: None,
    };
    let outcome = Outcome::Ready(Ok(response));
    let applied =
        AppliedRequest { api, version, arrived, outcome, permit: None, pending: None, is_node: false };
    queue.send(Box::new(applied)).await.map_err(|_| CloseReason::Unwritable)
}

/// Watches the lease of a frame that has arrived and waits for the responses to earlier requests. Never
/// completes.
async fn behind_responses<R: Runtime>(
    rt: &R,
    context: &Context,
    peer: &Peer,
    class: Class,
    lease: Option<&mut Lease>,
) -> std::convert::Infallible {
    if lease.is_none() {
        return std::future::pending().await;
    }
    let problem = "a request waits for the responses to earlier ones";
    Progress::new(rt, peer, &context.incidents, class, problem).watch(lease).await
}

/// The next frame and its lease, if it needs one. Updates the connection's `class` for request memory.
async fn next_frame<R: Runtime, S: AsyncRead + Unpin>(
    rt: &R,
    reader: &mut FrameReader<S>,
    context: &Context,
    peer: &Peer,
    class: &mut Class,
) -> Result<(Bytes, Option<Lease>), CloseReason> {
    let length = reader.length().await.map_err(CloseReason::Frame)?;
    if let Some(frame) = reader.whole(length) {
        *class = Class::Known.min(*class);
        return Ok((frame, None));
    }
    let mut lease = reader.begin(length, *class);
    let problem = "the client has sent only part of a request";
    let mut progress = Progress::new(rt, peer, &context.incidents, *class, problem);
    loop {
        if lease.is_none() && reader.needs_lease() {
            lease = Some(reader.lease(length, *class, rt.now()).await);
            progress.restart();
        }
        tokio::select! { biased;
            read = reader.read(length) => progress.moved(read.map_err(CloseReason::Frame)?, lease.as_mut()),
            never = progress.watch(lease.as_mut()) => match never {},
        }
        if let Some(frame) = reader.finish(length) {
            *class = match (progress.has_stalled(), &lease) {
                (true, _) => Class::Known,
                (false, Some(_)) => Class::Proven,
                (false, None) => Class::Known.min(*class),
            };
            return Ok((frame, lease));
        }
    }
}

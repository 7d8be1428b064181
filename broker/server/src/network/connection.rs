//! Serves one client connection: one task reads and applies requests, and another writes responses.
//!
//! ```text
//! socket ─▶ FrameReader ─▶ handlers::apply ──Outcome──▶ queue (in order, bounded) ─▶ await, write ─▶ socket
//!            one request at a time                        only the waits overlap
//! ```
//!
//! A request starts when the previous one has been applied, and responses are sent in request order. A
//! request that cannot be parsed closes the connection, because the bytes after it cannot be trusted. `http`
//! serves HTTP requests, even before the broker has joined the cluster; Kafka requests from clients wait
//! until then. Memory that the client can hold is leased from `pools.rs`, and `progress.rs` reports when the
//! client stalls.

pub use super::frame_reader::{FrameError, FrameReader};

use super::http;
use super::progress::{Peer, Progress};
use super::response_queue::{Applied, InFlight, Responder};
use crate::context::Context;
use crate::handlers;
use crate::handlers::Conversation;
use crate::handlers::RequestError;
use crate::handlers::Side;
use crate::handlers::{Answer, Outcome};
use crate::support::client_pools::{Class, UNPOOLED_BYTES, pool_time};
use crate::support::deadline_timer::Timer;
use bytes::Bytes;
use model::Instant;
use model::time::Duration;
use runtime::{Event, Runtime, Stream, Task};
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use sync::{Holder, Lease};
use tokio::io::AsyncRead;
use tokio::sync::{Semaphore, mpsc};
use tracing::{debug, info};

/// Maximum requests of one connection that are applied and await their responses. At the limit, reading
/// stops.
const IN_FLIGHT_MAX: usize = 256;

/// Maximum total frame size of one connection's pending requests. A longer request waits until the earlier
/// ones are complete.
const KEPT_KIB_MAX: u32 = 1024;

/// The least that a request counts towards [`PENDING_KIB_MAX`] if its response is prepared in advance: a
/// connection has at most four of them pending.
const PREPARED_KIB_MIN: u32 = KEPT_KIB_MAX / 4;

/// Timeout for reading an HTTP request and building its response.
const HTTP_WITHIN: Duration = Duration::from_secs(10);

/// The range of the random delay, in milliseconds, for which an evicted connection stays open without any
/// memory. Clients that reconnect at once and stall again would otherwise keep the broker's threads busy, and
/// they would return in bursts.
const CLOSE_DELAY_MS: std::ops::Range<u64> = 1_000..5_000;

/// Timeout for sending the remaining responses after the client has stopped sending.
const LAST_ANSWERS_MAX: Duration = Duration::from_secs(60);

/// Maximum time a request waits for the broker to join the cluster, equal to most clients' request timeout.
/// Without it, the connections of clients that have timed out would stay open until the broker joins.
const KEPT_OUT_MAX: Duration = Duration::from_secs(30);

/// Minimum interval between log messages about clients that send invalid requests.
const TELL_EVERY: Duration = Duration::from_secs(60);

/// The idle timeout when none is configured.
const FOREVER: Duration = Duration::from_secs(10 * 365 * 24 * 3600);

/// Serves one connection until it ends. `listener` is the index of the accepting listener among those of its
/// type.
pub async fn serve<R: Runtime>(
    rt: R,
    stream: R::Stream,
    peer: SocketAddr,
    context: Arc<Context>,
    (side, listener): (Side, usize),
) {
    rt.observe(Event::Connected);
    let (reader, writer) = stream.into_split();
    let (queue, answers) = mpsc::channel(IN_FLIGHT_MAX);
    let reader =
        FrameReader::new(reader, context.settings.request_bytes_max as usize, context.frames.clone());
    let idle_max = context.settings.connections_idle_ms_max.map_or(FOREVER, Duration::from_millis);
    let mut conversation = Conversation::new(rt.draw(), peer.ip().to_canonical(), side, listener);
    let client = Peer { addr: peer, holder: Holder::default() };
    let history = conversation.fetches.history();
    let responder = Responder {
        rt: rt.clone(),
        writer,
        context: context.clone(),
        peer: client.clone(),
        side,
        history,
        idle_max,
    };
    let mut answering = rt.spawn("answers", responder.run(answers));
    let end = request(&rt, reader, &context, (side, &client), queue, idle_max, &mut conversation).await;
    debug!(%peer, %end, "connection ends");
    if let End::Frame(FrameError::Length(_)) | End::Malformed(_) = &end {
        tell_of_stranger(&rt, &context, peer, &end);
    }
    if let (Some(broker), End::Frame(_)) = (conversation.heartbeats, &end) {
        context.metadata.cut_off(broker);
    }
    match end {
        // The client may still be reading, so send the pending responses.
        End::Frame(FrameError::Closed | FrameError::Length(_))
        | End::Malformed(_)
        | End::Closing
        | End::Http => {
            let patience = rt.sleep_until(rt.now() + idle_max.min(LAST_ANSWERS_MAX));
            tokio::select! { biased;
                _ = &mut answering => {}
                () = patience => answering.abort(),
            }
        }
        End::Frame(FrameError::Broken(_)) | End::Stalled | End::Idle | End::Early => answering.abort(),
        End::Unwritable => {
            drop(conversation);
            // The responder has closed the queue, so it has ended.
            if let Ok(Some(_socket)) = answering.await {
                let ms = CLOSE_DELAY_MS.start + rt.draw() % (CLOSE_DELAY_MS.end - CLOSE_DELAY_MS.start);
                tokio::select! { biased;
                    () = context.closing() => {}
                    () = rt.sleep_until(rt.now() + Duration::from_millis(ms)) => {}
                }
            }
        }
    }
    rt.observe(Event::Disconnected);
}

/// Logs, with a rate limit, that a client sent an invalid request. The usual cause is TLS, and the client
/// sees only a closed connection.
fn tell_of_stranger<R: Runtime>(rt: &R, context: &Context, peer: SocketAddr, end: &End) {
    let Ok(turn) = context.strangers.clone().try_acquire_owned() else { return };
    info!(%peer, %end, "a client is cut off whose requests can't be taken");
    let (waiting, next) = (rt.clone(), rt.now() + TELL_EVERY);
    rt.spawn_detached("stranger", async move {
        waiting.sleep_until(next).await;
        drop(turn);
    });
}

/// Why a connection stopped reading requests.
enum End {
    /// The next frame could not be read.
    Frame(FrameError),
    /// A frame is not a valid request.
    Malformed(RequestError),
    /// An HTTP request did not arrive in time.
    Stalled,
    /// No request arrived within `connections.max.idle.ms`.
    Idle,
    /// The broker has not joined the cluster yet.
    Early,
    /// The broker is shutting down.
    Closing,
    /// The client sent an HTTP request, and its response is queued.
    Http,
    /// A response could not be written, or a pool evicted the connection.
    Unwritable,
}

impl std::fmt::Display for End {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            End::Frame(error) => write!(f, "{error}"),
            End::Malformed(why) => write!(f, "malformed request: {why}"),
            End::Stalled => f.write_str("the HTTP request timed out"),
            End::Idle => f.write_str("idle for too long"),
            End::Early => f.write_str("the broker has no place in the cluster yet"),
            End::Closing => f.write_str("the broker stops"),
            End::Http => f.write_str("it was HTTP"),
            End::Unwritable => f.write_str("the client stalled or does not take responses"),
        }
    }
}

/// Reads and applies requests until the connection must end.
async fn request<R: Runtime>(
    rt: &R,
    mut reader: FrameReader<<R::Stream as Stream>::Reader>,
    context: &Arc<Context>,
    (side, peer): (Side, &Peer),
    queue: mpsc::Sender<InFlight>,
    idle_max: Duration,
    conversation: &mut Conversation,
) -> End {
    let waiting = Arc::new(Semaphore::new(KEPT_KIB_MAX as usize));
    // Every request waits on these two, and they rarely fire. Reusing them is cheaper than creating them for
    // each request.
    let mut closing = pin!(context.closing());
    let mut idle = Timer::new(rt);
    let mut class = Class::New;
    loop {
        if let Some(until) = conversation.muted_until.take() {
            tokio::select! { biased;
                () = &mut closing => return End::Closing,
                () = queue.closed() => return End::Unwritable,
                () = rt.sleep_until(until) => {}
            }
        }
        let idle_until = rt.now() + idle_max;
        let (frame, mut lease) = tokio::select! { biased;
            () = &mut closing => return End::Closing,
            frame = next_frame(rt, &mut reader, context, peer, &mut class) => match frame {
                Ok(frame) => frame,
                Err(End::Frame(FrameError::Length(error))) if http::is_request(&error) => {
                    return Box::pin(talk_http(rt, reader, context, queue)).await;
                }
                Err(end) => return end,
            },
            () = queue.closed() => return End::Unwritable,
            () = rest(&mut idle, idle_until, context, conversation) => return End::Idle,
        };
        if side == Side::Broker && !context.is_open() {
            lease.iter_mut().for_each(|lease| lease.stall(&peer.holder, pool_time(rt.now())));
            if let Some(end) = kept_out(rt, context, &queue).await {
                return end;
            }
        }
        let arrived = rt.now();
        let parsed = match handlers::parse(frame) {
            Ok(parsed) => parsed,
            Err(why) => return End::Malformed(why),
        };
        let least = if parsed.prepares_response() { PREPARED_KIB_MIN } else { 0 };
        let mut pending_bytes = parsed.kept();
        let kib = kept_kib(pending_bytes).max(least);
        // Try the semaphore first: polling the other branches registers in wait lists that all connections
        // share.
        let mut kept = tokio::select! { biased;
            kept = waiting.clone().acquire_many_owned(kib) => kept.expect("the semaphore is never closed"),
            () = context.closing() => return End::Closing,
            () = queue.closed() => return End::Unwritable,
            never = behind_responses(rt, context, peer, class, lease.as_mut()) => match never {},
        };
        lease.iter_mut().for_each(Lease::resume);
        // Reserve before decoding, which may need many times the frame's length. The reservation is held
        // until the request has been applied; by then its bytes are in a log or freed.
        conversation.memory = tokio::select! { biased;
            memory = context.request_memory.take(parsed.kind(side), parsed.memory()) => memory,
            () = context.closing() => return End::Closing,
        };
        drop(lease);
        let (api, version) = (parsed.api, parsed.version);
        conversation.heartbeats = handlers::heartbeat_of(side, &parsed).or(conversation.heartbeats);
        let applied = handlers::apply(context, conversation, parsed, arrived).await;
        drop(std::mem::take(&mut conversation.memory));
        let outcome = match applied {
            Ok(outcome) => outcome,
            Err(why) => return End::Malformed(why),
        };
        if let Outcome::Ready(Ok(answer)) = &outcome {
            pending_bytes = answer.parts.iter().map(Bytes::len).sum();
        }
        // The client decides how long a request stays pending, by its timeouts or by not reading. So the pool may evict it.
        let all_kept = (KEPT_KIB_MAX as usize - waiting.available_permits()) * 1024;
        let is_pooled = pending_bytes > 0 && all_kept.max(pending_bytes) > UNPOOLED_BYTES;
        let is_node = side == Side::Controller || conversation.is_follower;
        let pool = &context.pools.of_fetch(is_node).pending;
        let pending =
            is_pooled.then(|| pool.charge_stalled(pending_bytes, &peer.holder, pool_time(rt.now())));
        // A response that is longer than its request takes the difference, so that the connection is not read meanwhile.
        let more = kept_kib(pending_bytes).saturating_sub(kib);
        if more > 0 {
            // If the responder ends, it drops the queue and with it all other permits.
            kept.merge(
                waiting.clone().acquire_many_owned(more).await.expect("the semaphore is never closed"),
            );
        }
        // While the queue is full the responder is writing, and its wait for the client has a timeout.
        let in_flight = Box::new(Applied { api, version, arrived, outcome, kept: Some(kept), pending });
        if queue.send(in_flight).await.is_err() {
            return End::Unwritable;
        }
    }
}

/// What `bytes` count towards [`PENDING_KIB_MAX`].
fn kept_kib(bytes: usize) -> u32 {
    u32::try_from(bytes.div_ceil(1024)).unwrap_or(u32::MAX).min(KEPT_KIB_MAX)
}

/// Completes when a connection has been idle for too long. Meanwhile its fetch session may be evicted.
async fn rest<R: Runtime>(
    timer: &mut Timer<'_, R>,
    idle_until: Instant,
    context: &Context,
    conversation: &mut Conversation,
) {
    while let Some(stale_at) = conversation.fetches.stale_at().filter(|at| *at < idle_until) {
        timer.until(stale_at).await;
        conversation.fetches.evict(context);
    }
    timer.until(idle_until).await;
}

/// Waits until the broker has joined the cluster. Returns the reason if the connection ends first.
async fn kept_out<R: Runtime>(rt: &R, context: &Context, queue: &mpsc::Sender<InFlight>) -> Option<End> {
    let patience = rt.sleep_until(rt.now() + KEPT_OUT_MAX);
    tokio::select! { biased;
        () = context.opened() => None,
        () = context.closing() => Some(End::Closing),
        () = queue.closed() => Some(End::Unwritable),
        () = patience => Some(End::Early),
    }
}

/// Serves an HTTP request.
async fn talk_http<R: Runtime>(
    rt: &R,
    mut reader: FrameReader<<R::Stream as Stream>::Reader>,
    context: &Context,
    queue: mpsc::Sender<InFlight>,
) -> End {
    let arrived = rt.now();
    let parts = tokio::select! { biased;
        () = context.closing() => return End::Closing,
        parts = http::answer(&mut reader, context, || rt.figures()) => match parts {
            Ok(parts) => parts,
            Err(error) => return End::Frame(error),
        },
        () = rt.sleep_until(arrived + HTTP_WITHIN) => return End::Stalled,
    };
    let answer = Answer { parts, events: Vec::new(), not_controller: false, holds: None, bill: None };
    let outcome = Outcome::Ready(Ok(answer));
    let applied = Applied { api: http::NO_API, version: 0, arrived, outcome, kept: None, pending: None };
    match queue.send(Box::new(applied)).await {
        Ok(()) => End::Http,
        Err(_) => End::Unwritable,
    }
}

/// Watches the lease of a frame that has arrived and waits for the responses to earlier requests. Never completes.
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
) -> Result<(Bytes, Option<Lease>), End> {
    let length = reader.length().await.map_err(End::Frame)?;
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
            read = reader.read(length) => progress.moved(read.map_err(End::Frame)?, lease.as_mut()),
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

//! One client connection: a task that reads and applies requests, and a task that writes answers.
//!
//! ```text
//! socket ─▶ FrameReader ─▶ handlers::apply ──Outcome──▶ queue (in order, bounded) ─▶ await, write ─▶ socket
//!             one request at a time                        only the waits overlap
//! ```
//!
//! The next request starts when the one before it has taken effect; answers leave in the order of their
//! requests. A request that can't be parsed ends the connection, because nothing after it can be trusted either.
//! Whoever speaks HTTP instead is answered by `http`, also before the broker has its place in the cluster: clients' requests wait for
//! that.

mod frame;
mod http;
mod vectored;

pub use frame::{FrameError, FrameReader, Room};
pub use vectored::write_all;

use crate::context::Context;
use crate::handlers::{self, Answer, Conversation, Outcome, Side, measured};
use crate::memory;
use crate::timer::Timer;
use bytes::Bytes;
use model::Instant;
use model::time::Duration;
use runtime::{Event, Runtime, Stream, Task};
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use tokio::io::AsyncRead;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tracing::{debug, info, warn};

/// Requests of one connection that may be applied but not answered; then it is no longer read from.
const IN_FLIGHT_MAX: usize = 256;

/// What requests of one connection may hold together, as they came, while they wait to be answered: a longer one waits until those
/// before it are.
const KEPT_KIB_MAX: u32 = 1024;

/// When room for arriving frames is short, a connection that holds some must bring so many bytes of its frame in each
/// so long, or it is ended: that is the line of a bad modem. So it is with memory for answers, and taking them.
const PROGRESS_BYTES_MIN: usize = 32 * 1024;
const PROGRESS_WITHIN: Duration = Duration::from_secs(10);

/// How long answers may take to leave once a client has stopped sending.
const LAST_ANSWERS_MAX: Duration = Duration::from_secs(60);

/// How long a request may wait until the broker has its place in the cluster: as long as most clients wait for an answer. Those who have
/// gone by then would hold their connections until it has.
const KEPT_OUT_MAX: Duration = Duration::from_secs(30);

/// Between two clients that are told of in the log because they speak something else than Kafka's protocol.
const TELL_EVERY: Duration = Duration::from_secs(60);

/// An idle limit that is none.
const FOREVER: Duration = Duration::from_secs(10 * 365 * 24 * 3600);

/// A request on its way to being answered. In a box: a queue holds places for dozens of what it carries, also while it is empty.
type InFlight = Box<Applied>;

/// A request that has taken effect.
struct Applied {
    api: i16,
    version: i16,
    arrived: Instant,
    outcome: Outcome,
    /// Its part of [`KEPT_KIB_MAX`].
    kept: Option<OwnedSemaphorePermit>,
}

/// Serves one connection until it ends. `listener`: which one of its side has accepted it.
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
    let reader = FrameReader::new(reader, context.settings.request_bytes_max as usize, context.room.clone());
    let idle_max = context.settings.connections_idle_ms_max.map_or(FOREVER, Duration::from_millis);
    let mut answering = rt.spawn("answers", answer(rt.clone(), writer, answers, idle_max));
    let mut conversation = Conversation::new(rt.draw(), peer.ip().to_canonical(), listener);
    let end = request(&rt, reader, &context, side, queue, idle_max, &mut conversation).await;
    debug!(%peer, %end, "connection ends");
    if let End::Frame(FrameError::Length(_)) | End::Malformed(_) = &end {
        tell_of_stranger(&rt, &context, peer, &end);
    }
    if let (Some(broker), End::Frame(_)) = (conversation.heartbeats, &end) {
        context.metadata.cut_off(broker);
    }
    match end {
        // Whoever has stopped sending may still be listening: what was asked is answered.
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
        End::Frame(FrameError::Broken(_)) | End::Stalled | End::Idle | End::Early | End::Unwritable => {
            answering.abort();
        }
    }
    rt.observe(Event::Disconnected);
}

/// Tells of a client that speaks something else, TLS most often: it sees no more than the end of its connection.
fn tell_of_stranger<R: Runtime>(rt: &R, context: &Context, peer: SocketAddr, end: &End) {
    let Ok(turn) = context.strangers.clone().try_acquire_owned() else { return };
    info!(%peer, %end, "a client is cut off whose requests can't be taken");
    let (waiting, next) = (rt.clone(), rt.now() + TELL_EVERY);
    rt.spawn_detached("stranger", async move {
        waiting.sleep_until(next).await;
        drop(turn);
    });
}

/// Why a connection's requests end.
enum End {
    /// No further frame.
    Frame(FrameError),
    /// A frame that is no request.
    Malformed(String),
    /// Its frame held room that others need, and did not get on.
    Stalled,
    /// Nothing came for `connections.max.idle.ms`.
    Idle,
    /// The broker has no place in the cluster yet.
    Early,
    /// The broker is about to stop.
    Closing,
    /// It was HTTP, and is answered.
    Http,
    /// Answers can't be written any more.
    Unwritable,
}

impl std::fmt::Display for End {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            End::Frame(error) => write!(f, "{error}"),
            End::Malformed(why) => write!(f, "malformed request: {why}"),
            End::Stalled => f.write_str("a large request does not get on, and its memory is needed"),
            End::Idle => f.write_str("idle for too long"),
            End::Early => f.write_str("the broker has no place in the cluster yet"),
            End::Closing => f.write_str("the broker stops"),
            End::Http => f.write_str("it was HTTP"),
            End::Unwritable => f.write_str("the client takes no answers"),
        }
    }
}

/// Takes requests until there is no further one.
async fn request<R: Runtime>(
    rt: &R,
    mut reader: FrameReader<<R::Stream as Stream>::Reader>,
    context: &Arc<Context>,
    side: Side,
    queue: mpsc::Sender<InFlight>,
    idle_max: Duration,
    conversation: &mut Conversation,
) -> End {
    let waiting = Arc::new(Semaphore::new(KEPT_KIB_MAX as usize));
    // Both are waited for with each request, and hardly ever come: to begin anew each time would cost more.
    let mut closing = pin!(context.closing());
    let mut idle = Timer::new(rt);
    loop {
        if let Some(until) = conversation.muted_until.take() {
            tokio::select! { biased;
                () = &mut closing => return End::Closing,
                () = queue.closed() => return End::Unwritable,
                () = rt.sleep_until(until) => {}
            }
        }
        let idle_until = rt.now() + idle_max;
        let frame = tokio::select! { biased;
            () = &mut closing => return End::Closing,
            frame = next_frame(rt, &mut reader, &context.room) => match frame {
                Ok(frame) => frame,
                Err(End::Frame(FrameError::Length(error))) if http::is_request(&error) => {
                    return Box::pin(talk_http(rt, reader, context, queue)).await;
                }
                Err(end) => return end,
            },
            () = queue.closed() => return End::Unwritable,
            () = rest(&mut idle, idle_until, context, conversation) => return End::Idle,
        };
        if side == Side::Broker
            && !context.is_open()
            && let Some(end) = kept_out(rt, reader.progress().0, context, &queue).await
        {
            return end;
        }
        let arrived = rt.now();
        let parsed = match handlers::parse(frame) {
            Ok(parsed) => parsed,
            Err(why) => return End::Malformed(why),
        };
        let kept = u32::try_from(parsed.kept().div_ceil(1024)).unwrap_or(u32::MAX).min(KEPT_KIB_MAX);
        // What is free is taken before anything else is asked: whoever waits enters lists that all connections share.
        let kept = tokio::select! { biased;
            kept = waiting.clone().acquire_many_owned(kept) => kept.ok(),
            () = context.closing() => return End::Closing,
            () = queue.closed() => return End::Unwritable,
            () = others_wait(rt, reader.progress().0, &context.room) => return End::Stalled,
        };
        // Before the body is decoded, which may take many times its length, and held until the request has taken
        // effect: by then its bytes are in a log, or nowhere.
        let memory = tokio::select! { biased;
            memory = context.request_memory.take(parsed.kind(side), parsed.memory()) => memory,
            () = context.closing() => return End::Closing,
        };
        reader.let_go();
        let (api, version) = (parsed.api, parsed.version);
        conversation.heartbeats = handlers::heartbeat_of(side, &parsed).or(conversation.heartbeats);
        let outcome = match handlers::apply(context, conversation, side, parsed, arrived).await {
            Ok(outcome) => outcome,
            Err(why) => return End::Malformed(why),
        };
        drop(memory);
        // While the queue is full the answering task is at work, and its patience with the client is limited.
        let in_flight = Box::new(Applied { api, version, arrived, outcome, kept });
        if queue.send(in_flight).await.is_err() {
            return End::Unwritable;
        }
    }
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

/// Waits until the broker has its place in the cluster. Why the connection ends before that, if it does.
async fn kept_out<R: Runtime>(
    rt: &R,
    holds: bool,
    context: &Context,
    queue: &mpsc::Sender<InFlight>,
) -> Option<End> {
    let patience = rt.sleep_until(rt.now() + KEPT_OUT_MAX);
    tokio::select! { biased;
        () = context.opened() => None,
        () = context.closing() => Some(End::Closing),
        () = queue.closed() => Some(End::Unwritable),
        () = others_wait(rt, holds, &context.room) => Some(End::Stalled),
        () = patience => Some(End::Early),
    }
}

/// Answers a client that speaks HTTP.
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
        () = rt.sleep_until(arrived + PROGRESS_WITHIN) => return End::Stalled,
    };
    let answer = Answer { parts, events: Vec::new(), not_controller: false, holds: None, bill: None };
    let outcome = Outcome::Ready(Ok(answer));
    let applied = Applied { api: http::NO_API, version: 0, arrived, outcome, kept: None };
    match queue.send(Box::new(applied)).await {
        Ok(()) => End::Http,
        Err(_) => End::Unwritable,
    }
}

/// Completes when a frame that has arrived, and waits until earlier requests of its connection are answered, holds room that others need.
async fn others_wait<R: Runtime>(rt: &R, holds: bool, room: &Room) {
    if !holds {
        return std::future::pending().await;
    }
    loop {
        rt.sleep_until(rt.now() + PROGRESS_WITHIN).await;
        if room.is_short() {
            return;
        }
    }
}

/// The next frame, whatever it holds. Memory for those that are still arriving is for those that get on.
async fn next_frame<R: Runtime, S: AsyncRead + Unpin>(
    rt: &R,
    reader: &mut FrameReader<S>,
    room: &Room,
) -> Result<Bytes, End> {
    let length = reader.length().await.map_err(End::Frame)?;
    if let Some(frame) = reader.whole(length) {
        return Ok(frame);
    }
    let mut arrived = 0;
    loop {
        let judged = rt.now() + PROGRESS_WITHIN;
        let arriving = async {
            loop {
                if let Some(frame) = reader.step(length).await? {
                    return Ok(frame);
                }
            }
        };
        tokio::select! { biased;
            frame = arriving => return frame.map_err(End::Frame),
            () = rt.sleep_until(judged) => {}
        }
        // Whoever waits for room in vain while holding some does not get on either: so not everybody waits for everybody.
        let (holds, now) = reader.progress();
        if holds && room.is_short() && now - arrived < PROGRESS_BYTES_MIN {
            return Err(End::Stalled);
        }
        arrived = now;
    }
}

async fn answer<R: Runtime>(
    rt: R,
    mut writer: <R::Stream as Stream>::Writer,
    mut queue: mpsc::Receiver<InFlight>,
    idle_max: Duration,
) {
    while let Some(applied) = queue.recv().await.map(|in_flight| *in_flight) {
        let Applied { api, version, arrived, outcome, kept } = applied;
        let answer = match outcome {
            Outcome::Ready(answered) => Some(answered),
            Outcome::Later(answered) => Some(answered.await),
            Outcome::Silent(done) => {
                done.await;
                None
            }
        };
        drop(kept);
        if let Some(answered) = answer {
            let Answer { mut parts, events, holds, mut bill, .. } = match answered {
                Ok(answer) => answer,
                Err(why) => {
                    warn!(api, version, why, "a request can't be answered");
                    return;
                }
            };
            for event in events {
                rt.observe(event);
            }
            let writing = write(&rt, &mut writer, &mut parts, holds.as_ref(), idle_max);
            let taken = bill.as_mut().map(|bill| &mut bill.taken);
            let written = measured(pin!(writing), taken, || rt.now()).await;
            drop(holds);
            if !written {
                return;
            }
            if let Some(bill) = bill {
                // On the heap: hardly anybody has one, and each connection's task would have room for it.
                Box::pin(bill.pay()).await;
            }
        }
        let nanos = u64::try_from(rt.now().since(arrived).as_nanos()).unwrap_or(u64::MAX);
        rt.observe(Event::Answered(runtime::Answer { api, version, nanos }));
    }
}

/// Writes an answer that `holds` memory. Whether its client has taken it: memory that is short is for those that get on.
async fn write<R: Runtime>(
    rt: &R,
    writer: &mut <R::Stream as Stream>::Writer,
    parts: &mut [Bytes],
    holds: Option<&OwnedSemaphorePermit>,
    idle_max: Duration,
) -> bool {
    let left = |parts: &[Bytes]| parts.iter().map(Bytes::len).sum::<usize>();
    let idle_until = rt.now() + idle_max;
    loop {
        let before = left(parts);
        tokio::select! { biased;
            written = write_all(writer, parts) => return written.is_ok(),
            () = rt.sleep_until(idle_until.min(rt.now() + PROGRESS_WITHIN)) => {}
        }
        let is_stalled = before - left(parts) < PROGRESS_BYTES_MIN;
        if rt.now() >= idle_until || is_stalled && holds.is_some_and(memory::is_short) {
            return false;
        }
    }
}

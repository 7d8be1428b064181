//! The task of a connection that awaits responses and writes them, in the order of the requests.
//!
//! One fsync, or one fetch of a follower, completes many produce requests. Consecutive responses to them that
//! are ready share one write.
//!
//! It also ends the connection when a pool evicts one of its leases. The task that reads requests then finds
//! the queue closed, so a request is never cancelled while it takes effect.

use super::progress::{Peer, Progress};
use super::vectored_write::Unwritten;
use crate::context::Context;
use crate::diagnostics::connections::ConnectionStats;
use crate::handlers::{EncodedResponse, Outcome, measured};
use crate::support::client_pools::{ReadHistory, UNPOOLED_BYTES};
use bytes::Bytes;
use http::Login;
use model::Instant;
use model::time::Duration;
use protocol::ApiKey;
use runtime::{Event, Runtime, SEND_LIMIT, Stream};
use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use sync::{Lease, Snapshot};
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tracing::{debug, warn};

/// A response that is not written after this long is copied, so that it holds exactly the memory that it
/// leases.
const DETACH_AFTER: Duration = Duration::from_millis(500);

/// Responses are written once they have this many bytes together, even if the next is ready.
const SHARED_WRITE_BYTES: usize = 4096;

/// A request that has taken effect. Boxed, because the queue allocates dozens of slots even while it is
/// empty.
pub(crate) type InFlight = Box<AppliedRequest>;

/// An applied request that awaits its response.
pub(crate) struct AppliedRequest {
    pub api: i16,
    pub version: i16,
    pub arrived: Instant,
    pub outcome: Outcome,
    /// Its part of the connection's limit on pending requests.
    pub permit: Option<OwnedSemaphorePermit>,
    /// Its part of the pool of pending requests, if it needs one.
    pub pending: Option<Lease>,
    /// Whether the client is a node. Its responses share the followers' pool: other clients must not close
    /// the quorum's connections.
    pub is_node: bool,
    /// The time after which the connection is closed instead, because its session has ended.
    pub deadline: Option<Instant>,
    /// The login of a fetch, or of a request for a token. If it has ended when the response is ready, the
    /// connection is closed instead.
    pub login: Option<Login>,
}

impl AppliedRequest {
    /// Whether this is a produce request whose response can be written now. Other requests are not polled
    /// before their turn: a fetch would take memory while an earlier response waits for the client.
    async fn is_ready_produce(&mut self) -> bool {
        if self.api != ApiKey::Produce as i16 || self.deadline.is_some() {
            return false;
        }
        if let Outcome::Delayed(delayed) = &mut self.outcome
            && let Poll::Ready(response) = poll_fn(|cx| Poll::Ready(delayed.as_mut().poll(cx))).await
        {
            self.outcome = Outcome::Ready(response);
        }
        matches!(self.outcome, Outcome::Ready(Ok(_)))
    }
}

/// Responses to produce requests that will be written together with the next one.
#[derive(Default)]
struct HeldResponses {
    parts: Vec<Bytes>,
    bytes: usize,
    /// How many of them have an error.
    errors: u64,
    /// The version and the arrival of each request.
    requests: Vec<(i16, Instant)>,
}

/// How a responder ended without an error, with its half of the socket.
pub(crate) enum Ended<W> {
    /// All responses are written.
    Drained(W),
    /// A pool needs the connection's memory.
    Evicted(W),
}

/// The state of the task that writes a connection's responses.
pub(crate) struct Responder<R: Runtime, S: Stream> {
    pub rt: R,
    pub writer: S::Writer,
    pub context: Arc<Context>,
    pub peer: Peer,
    /// Published for the connection's fetches.
    pub history: Arc<Snapshot<ReadHistory>>,
    pub stats: Arc<ConnectionStats>,
    /// How long one response may take: `connections.max.idle.ms`.
    pub idle_max: Duration,
}

impl<R: Runtime, S: Stream> Responder<R, S> {
    /// Runs until the queue is closed and empty, a write fails, or the connection is evicted. Except after a
    /// failure it returns the socket, which is still open.
    pub(crate) async fn run(mut self, queue: mpsc::Receiver<InFlight>) -> Option<Ended<S::Writer>> {
        let holder = self.peer.holder.clone();
        let pool = tokio::select! { biased;
            pool = holder.evicted() => pool,
            is_complete = self.respond(queue) => return is_complete.then_some(Ended::Drained(self.writer)),
        };
        if let Some(total) = self.context.incidents.evicted.count(self.rt.now()) {
            let peer = self.peer.addr;
            warn!(%peer, pool, total, "closing a stalled connection: other clients need its memory");
        }
        Some(Ended::Evicted(self.writer))
    }

    /// Returns whether it has written all responses.
    async fn respond(&mut self, mut queue: mpsc::Receiver<InFlight>) -> bool {
        let rt = self.rt.clone();
        let (mut next, mut held) = (None, HeldResponses::default());
        loop {
            let applied = if next.is_some() { next.take() } else { queue.recv().await };
            let Some(applied) = applied.map(|in_flight| *in_flight) else { return true };
            let AppliedRequest { api, version, arrived, outcome, permit, pending, is_node, deadline, login } =
                applied;
            let response = match outcome {
                Outcome::Ready(response_result) => Some(response_result),
                Outcome::Delayed(response_result) => Some(response_result.await),
                Outcome::NoResponse(done) => {
                    done.await;
                    None
                }
            };
            drop((permit, pending));
            if deadline.is_some_and(|at| rt.now() > at) || login.is_some_and(|login| !login.is_valid()) {
                debug!(peer = %self.peer.addr, "closing connection: a request has outlasted its login");
                return false;
            }
            if let Some(response_result) = response {
                let EncodedResponse { mut parts, files, events, errors, lease, mut charge, .. } =
                    match response_result {
                        Ok(response) => response,
                        Err(why) => {
                            warn!(api, version, %why, "closing connection: cannot build a response");
                            return false;
                        }
                    };
                self.context.diagnostics.errors.count(api, &errors);
                held.errors += u64::from(!errors.is_empty());
                for event in events {
                    rt.report(event);
                }
                if api == ApiKey::Produce as i16 && lease.is_none() && charge.is_none() {
                    held.bytes += parts.iter().map(Bytes::len).sum::<usize>();
                    next = queue.try_recv().ok();
                    if let Some(next) = next.as_mut().filter(|_| held.bytes < SHARED_WRITE_BYTES)
                        && next.is_ready_produce().await
                    {
                        held.parts.append(&mut parts);
                        held.requests.push((version, arrived));
                        continue;
                    }
                }
                parts.splice(..0, std::mem::take(&mut held.parts));
                let thread_time = charge.as_mut().map(|charge| &mut charge.thread_time);
                let unwritten = Unwritten::new(parts, files);
                self.stats.activity.with(|it| it.responded(unwritten.bytes(), held.errors, rt.now()));
                let written = self.write(unwritten, lease, is_node);
                if !measured(pin!(written), thread_time, || rt.now()).await {
                    return false;
                }
                if let Some(charge) = charge {
                    // Boxed: few connections have a request quota, and the future would enlarge every
                    // connection's task.
                    Box::pin(charge.record()).await;
                }
            }
            let now = rt.now();
            for (version, arrived) in
                std::mem::take(&mut held).requests.into_iter().chain([(version, arrived)])
            {
                let nanos = u64::try_from(now.since(arrived).as_nanos()).unwrap_or(u64::MAX);
                rt.report(Event::Answered(runtime::CompletedRequest { api, version, nanos }));
            }
        }
    }

    /// Writes one response, and returns whether the socket has taken all of it. A fetch brings its `lease`;
    /// any other long response is charged here.
    async fn write(&mut self, mut rest: Unwritten, mut lease: Option<Lease>, is_node: bool) -> bool {
        let Responder { rt, writer, context, peer, history, idle_max, .. } = self;
        let bytes = rest.bytes();
        match &mut lease {
            Some(lease) => lease.resize(bytes),
            None if bytes > UNPOOLED_BYTES => {
                lease = Some(context.pools.of_fetch(is_node).responses.charge(bytes))
            }
            None => {}
        }
        let (before, began) = (*history.load(), rt.now());
        let problem = "the client does not read its response";
        let mut progress = Progress::new(&*rt, peer, &context.incidents, before.class, problem);
        let timeout_at = began + *idle_max;
        let mut deadline = timeout_at.min(began + DETACH_AFTER);
        while !rest.is_sent() {
            tokio::select! { biased;
                written = rest.write::<S>(writer) => match written {
                    Ok(written) => progress.moved(written, lease.as_mut()),
                    Err(error) => {
                        log_write_error(peer, &error);
                        return false;
                    }
                },
                never = progress.watch(lease.as_mut()) => match never {},
                () = async { rt.sleep_until(deadline).await } => {
                    if deadline == timeout_at {
                        return false;
                    }
                    rest.detach();
                    lease.iter_mut().for_each(|lease| lease.resize(rest.bytes()));
                    deadline = timeout_at;
                }
            }
        }
        let after = before.after(bytes, progress.has_stalled());
        if after != before {
            history.publish(after);
        }
        true
    }
}

/// Any error but the stream's own limit means that the client or the network has ended the connection.
fn log_write_error(peer: &Peer, error: &io::Error) {
    match error.kind() {
        SEND_LIMIT => warn!(peer = %peer.addr, %error, "closing connection: cannot send all responses"),
        _ => debug!(peer = %peer.addr, %error, "closing connection: cannot write a response"),
    }
}

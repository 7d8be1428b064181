//! Reads the requests of one connection, applies them one at a time, and queues their outcomes for the task
//! that writes the responses.

use super::frame_reader::{FrameError, FrameReader};
use super::login::{Reply, Session};
use super::progress::{Peer, Progress};
use super::response_queue::{AppliedRequest, InFlight};
use crate::context::Context;
use crate::handlers;
use crate::handlers::{ConnectionState, EncodedResponse, ListenerType, Outcome, ParsedRequest, RequestError};
use crate::support::client_pools::{Class, UNPOOLED_BYTES, pool_time};
use bytes::Bytes;
use http::Login;
use model::Instant;
use model::time::Duration;
use protocol::ApiKey;
use runtime::{Runtime, SEND_LIMIT};
use std::io;
use std::pin::pin;
use std::sync::Arc;
use storage::deadline_timer::DeadlineTimer;
use sync::Lease;
use tokio::io::AsyncRead;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

/// Maximum total frame size of one connection's pending requests. A longer request waits until the earlier
/// ones are complete.
const PENDING_KIB_MAX: u32 = 1024;

/// The least that a request counts towards [`PENDING_KIB_MAX`] if its response is prepared in advance: a
/// connection has at most four of them pending.
const PREPARED_KIB_MIN: u32 = PENDING_KIB_MAX / 4;

/// Maximum time a request waits for the broker to join the cluster, equal to most clients' request timeout.
/// Without it, the connections of clients that have timed out would stay open until the broker joins.
const STARTUP_WAIT_MAX: Duration = Duration::from_secs(30);

/// Interval at which a connection without requests checks whether its credential has been withdrawn.
const LOGIN_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Time for which a client that has withdrawn its own SCRAM credential may still change credentials. One
/// request changes only one mechanism of a user, so the others would otherwise keep the old password.
const OWN_CHANGE_GRACE: Duration = Duration::from_secs(30);

/// Why a connection stopped reading requests.
pub(super) enum CloseReason {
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
    /// The session has expired, its credential was withdrawn, or a re-authentication has failed.
    Login,
    /// The client has begun an HTTP request.
    Http,
    /// The stream may send little more than the responses to the requests that were applied.
    SendLimit(io::Error),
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
            CloseReason::SendLimit(error) => write!(f, "{error}"),
            CloseReason::Unwritable => f.write_str("the client stalled or does not read responses"),
        }
    }
}

impl CloseReason {
    /// Whether the bytes in place of a frame's length begin an HTTP request.
    fn is_http_request(&self) -> bool {
        let CloseReason::Frame(FrameError::Length(error)) = self else { return false };
        http::is_request(error.claimed.to_be_bytes())
    }
}

/// The reading side of a connection.
pub(super) struct RequestLoop<'a, R> {
    rt: &'a R,
    context: &'a Arc<Context>,
    listener_type: ListenerType,
    peer: &'a Peer,
    /// The connection's class for request memory.
    class: Class,
    /// The unused part of [`PENDING_KIB_MAX`].
    budget: Arc<Semaphore>,
    queue: mpsc::Sender<InFlight>,
    /// The end of [`OWN_CHANGE_GRACE`].
    grace_until: Instant,
    /// Whether the last request was a produce request.
    follows_produce: bool,
}

impl<'a, R: Runtime> RequestLoop<'a, R> {
    pub(super) fn new(
        rt: &'a R,
        context: &'a Arc<Context>,
        listener_type: ListenerType,
        peer: &'a Peer,
        queue: mpsc::Sender<InFlight>,
    ) -> RequestLoop<'a, R> {
        let budget = Arc::new(Semaphore::new(PENDING_KIB_MAX as usize));
        RequestLoop {
            rt,
            context,
            listener_type,
            peer,
            class: Class::New,
            budget,
            queue,
            grace_until: Instant::default(),
            follows_produce: false,
        }
    }

    /// Reads and applies requests until the connection must end.
    pub(super) async fn run<S: AsyncRead + Unpin>(
        mut self,
        reader: &mut FrameReader<S>,
        session: &mut Option<Box<Session>>,
        connection: &mut ConnectionState,
        idle_max: Duration,
    ) -> CloseReason {
        let RequestLoop { rt, context, listener_type, peer, .. } = self;
        // Every request waits on these two, and they rarely fire. Reusing them is cheaper than creating them
        // for each request.
        let mut closing = pin!(context.closing());
        let mut idle = DeadlineTimer::new(rt);
        loop {
            if let Some(until) = connection.muted_until.take() {
                connection.stats.activity.with(|activity| activity.muted(rt.now(), until));
                tokio::select! { biased;
                    () = &mut closing => return CloseReason::Closing,
                    () = self.queue.closed() => return CloseReason::Unwritable,
                    () = rt.sleep_until(until) => {}
                }
            }
            let idle_until = rt.now() + idle_max;
            let login = session.as_ref().map(|session| session.login()).filter(|login| login.may_end());
            let (frame, mut lease) = tokio::select! { biased;
                () = &mut closing => return CloseReason::Closing,
                frame = next_frame(rt, reader, context, peer, &mut self.class) => match frame {
                    Ok(frame) => frame,
                    Err(end) if end.is_http_request() => return CloseReason::Http,
                    Err(CloseReason::Frame(FrameError::Broken(error))) if error.kind() == SEND_LIMIT => {
                        return CloseReason::SendLimit(error);
                    }
                    Err(end) => return end,
                },
                () = self.queue.closed() => return CloseReason::Unwritable,
                end = watch_idle(&mut idle, idle_until, context, connection, login, self.grace_until) => return end,
            };
            if listener_type == ListenerType::Broker && !context.is_open() {
                lease.iter_mut().for_each(|lease| lease.stall(&peer.holder, pool_time(rt.now())));
                if let Some(end) = wait_until_open(rt, context, &self.queue).await {
                    return end;
                }
            }
            let arrived = rt.now();
            let alters_users = frame.starts_with(&(ApiKey::AlterUserScramCredentials as i16).to_be_bytes());
            let is_withdrawn = login.is_some_and(|login| !login.is_valid());
            if is_withdrawn && !(alters_users && arrived < self.grace_until) {
                return CloseReason::Login;
            }
            if let Some(session) = session.as_mut().filter(|session| !session.admits(&frame, arrived)) {
                let queue = &self.queue;
                match Box::pin(reauthenticate(rt, context, session, connection, frame.clone(), queue)).await {
                    Ok(true) => continue,
                    Ok(false) => {}
                    Err(end) => return end,
                }
            }
            connection.session_end = session.as_ref().and_then(|session| session.end());
            let login = session.as_ref().map(|session| session.login());
            if let Err(end) = self.apply(connection, login, frame, lease, arrived).await {
                return end;
            }
            if alters_users && !is_withdrawn && login.is_some_and(|login| !login.is_valid()) {
                self.grace_until = rt.now() + OWN_CHANGE_GRACE;
            }
        }
    }

    /// Waits for a request's part of the budget. As in Kafka, a request of another kind sees the writes
    /// before it, so it waits until they have returned all of theirs.
    async fn await_turn(
        &mut self,
        parsed: &ParsedRequest,
        lease: &mut Option<Lease>,
    ) -> Result<OwnedSemaphorePermit, CloseReason> {
        let is_produce = parsed.api == ApiKey::Produce as i16;
        let ends_writes = std::mem::replace(&mut self.follows_produce, is_produce) && !is_produce;
        let RequestLoop { rt, context, peer, class, ref budget, ref queue, .. } = *self;
        let least = if parsed.prepares_response() { PREPARED_KIB_MIN } else { u32::from(is_produce) };
        let kib = pending_kib(parsed.retained_bytes()).max(least);
        let all = if ends_writes { PENDING_KIB_MAX } else { kib };
        // Try the semaphore first: polling the other branches registers in wait lists that all connections
        // share.
        let mut permit = tokio::select! { biased;
            permit = budget.clone().acquire_many_owned(all) => permit.expect("the semaphore is never closed"),
            () = context.closing() => return Err(CloseReason::Closing),
            () = queue.closed() => return Err(CloseReason::Unwritable),
            never = behind_responses(rt, context, peer, class, lease.as_mut()) => match never {},
        };
        drop(permit.split((all - kib) as usize));
        lease.iter_mut().for_each(Lease::resume);
        Ok(permit)
    }

    /// Reserves memory for one request, applies it, and queues its outcome. `lease` is that of the frame.
    async fn apply(
        &mut self,
        connection: &mut ConnectionState,
        login: Option<&Login>,
        frame: Bytes,
        mut lease: Option<Lease>,
        arrived: Instant,
    ) -> Result<(), CloseReason> {
        let parsed = handlers::parse(frame).map_err(CloseReason::Malformed)?;
        parsed.count(&self.context.diagnostics.connections, &connection.stats, arrived);
        let was_follower = connection.is_follower;
        let mut pending_bytes = parsed.retained_bytes();
        let mut permit = self.await_turn(&parsed, &mut lease).await?;
        let RequestLoop { rt, context, listener_type, peer, ref budget, ref queue, .. } = *self;
        // Reserve before decoding, which may need many times the frame's length. The reservation is held
        // until the request has been applied; by then its bytes are in a log or freed.
        connection.memory = tokio::select! { biased;
            memory = context.request_memory.take(parsed.kind(listener_type), parsed.memory()) => memory,
            () = context.closing() => return Err(CloseReason::Closing),
        };
        drop(lease);
        let (api, version) = (parsed.api, parsed.version);
        let applied = handlers::apply(context, connection, parsed, arrived).await;
        drop(std::mem::take(&mut connection.memory));
        let outcome = applied.map_err(CloseReason::Malformed)?;
        if connection.is_follower != was_follower {
            connection.stats.activity.with(|activity| activity.is_follower = connection.is_follower);
        }
        if let Outcome::Ready(Ok(response)) = &outcome {
            pending_bytes = response.parts.iter().map(Bytes::len).sum();
        }
        // The client decides how long a request stays pending, by its timeouts or by not reading. So the pool
        // may evict it.
        let total_pending = (PENDING_KIB_MAX as usize - budget.available_permits()) * 1024;
        let is_pooled = pending_bytes > 0 && total_pending.max(pending_bytes) > UNPOOLED_BYTES;
        let is_node = connection.is_node();
        let pool = &context.pools.of_fetch(is_node).pending;
        let pending =
            is_pooled.then(|| pool.charge_stalled(pending_bytes, &peer.holder, pool_time(rt.now())));
        // A response that is longer than its request takes the difference, so that the connection is not read
        // meanwhile.
        let more = pending_kib(pending_bytes).saturating_sub(permit.num_permits() as u32);
        if more > 0 {
            // If the responder ends, it drops the queue and with it all other permits.
            let more = budget.clone().acquire_many_owned(more).await;
            permit.merge(more.expect("the semaphore is never closed"));
        }
        // A token that the controller creates just after its requester's deletion is not removed with it.
        let needs_login = handlers::returns_records(api) || api == ApiKey::CreateDelegationToken as i16;
        // While the queue is full the responder is writing, and its wait for the client has a timeout.
        let in_flight = Box::new(AppliedRequest {
            api,
            version,
            arrived,
            outcome,
            permit: Some(permit),
            pending,
            is_node,
            deadline: connection.response_deadline(api),
            login: login.filter(|_| needs_login).cloned(),
        });
        queue.send(in_flight).await.map_err(|_| CloseReason::Unwritable)
    }
}

/// What `bytes` count towards [`PENDING_KIB_MAX`].
fn pending_kib(bytes: usize) -> u32 {
    u32::try_from(bytes.div_ceil(1024)).unwrap_or(u32::MAX).min(PENDING_KIB_MAX)
}

/// Completes when a connection has been idle for too long, or when its `login` has ended and `grace_until`
/// has passed. Meanwhile its fetch session may be evicted.
async fn watch_idle<R: Runtime>(
    timer: &mut DeadlineTimer<'_, R>,
    idle_until: Instant,
    context: &Context,
    connection: &mut ConnectionState,
    login: Option<&Login>,
    grace_until: Instant,
) -> CloseReason {
    loop {
        let check_at = login.map(|_| grace_until.max(context.now() + LOGIN_CHECK_INTERVAL));
        let stale_at = connection.fetches.stale_at();
        let wake_at = [check_at, stale_at].into_iter().flatten().fold(idle_until, Instant::min);
        timer.until(wake_at).await;
        if wake_at == idle_until {
            return CloseReason::Idle;
        }
        if Some(wake_at) == stale_at {
            connection.fetches.evict(context);
        } else if login.is_some_and(|login| !login.is_valid()) {
            return CloseReason::Login;
        }
    }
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
    context: &Arc<Context>,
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
        errors: Vec::new(),
        not_controller: false,
        lease: None,
        charge: None,
    };
    let outcome = Outcome::Ready(Ok(response));
    let applied = AppliedRequest {
        api,
        version,
        arrived,
        outcome,
        permit: None,
        pending: None,
        is_node: false,
        deadline: None,
        login: None,
    };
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

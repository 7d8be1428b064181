//! The task that runs one coordinator: one partition in one leader epoch.
//!
//! ```text
//!          log is read           an append fails, or its result is unknown
//! loading ────────────▶ serving ──────────────────────────────────────────▶ loading
//!    └─ the leadership ends ─▶ stopped ◀─┘
//! ```
//!
//! The loop drains requests in batches and appends the records of a batch together, in the order of the
//! decisions. It holds responses until their records are committed, and meanwhile handles further requests on
//! the uncommitted state. After a failed append that state differs from the log, so the loop drops it and
//! loads the log again. The waiting clients get NOT_COORDINATOR, and writes pause ([`WriteBackoff`]).
//!
//! While the ISR is too small, the leader appends records but commits none. The loop keeps its state, so
//! group members stay alive. A response that waits too long becomes an error, although its records may still
//! be committed. Records above the high watermark at the end of a load count as uncommitted in the same way.
//!
//! The shard may reject a batch that is written for a transactional producer (`txn_writes.rs`). The loop
//! sends consecutive such batches together, and waits for the shard before it handles any other request.
//!
//! If clients may write to the partition too, the loop replays their records before each batch of requests.
//! It then appends only at the offset up to which it has read. If a client's append came first, it reloads.

use super::coordinator::{Coordinator, Output, Release, Time, Token};
use super::partition_log::{CoordinatorLog, LogTail, PendingAppend, ReloadNeeded, SentBatch};
use super::replay_check::ReplayChecker;
use super::router::{Inbox, QueuedRequest, Responder};
use super::txn_writes::TxnWrite;
use super::write_backoff::WriteBackoff;
use bytes::Bytes;
use model::limits::limits;
use model::time::Duration;
use model::{Instant, Offset, Timestamp};
use protocol::ErrorCode;
use records::batch::BatchHeader;
use runtime::Runtime;
use std::collections::{BTreeMap, VecDeque};
use std::convert::Infallible;
use tracing::debug;

/// Maximum requests that wait for other clients. The loop rejects further ones.
const WAITING_MAX: usize = 100_000;
/// Maximum uncommitted appends. At this limit the loop serves only requests that wait for no commit, such as
/// heartbeats.
const UNCOMMITTED_MAX: usize = 10_000;
/// Time for which requests wait for a load before they get COORDINATOR_LOAD_IN_PROGRESS. Most loads are
/// shorter.
const LOAD_GRACE: Duration = Duration::from_millis(200);
/// Backoff after a failed load. It doubles each time, because the log may be long and permanently corrupt.
const LOAD_BACKOFF: Duration = Duration::from_millis(50);
/// Maximum backoff after a failed load.
const LOAD_BACKOFF_MAX: Duration = Duration::from_secs(5);

/// The state of a coordinator's task that outlives a reload.
pub struct EventLoop<R, C> {
    rt: R,
    coordinator: C,
    log: CoordinatorLog,
    /// Maximum time for which a response waits for a commit.
    commit_timeout: Duration,
    write_backoff: WriteBackoff,
}

/// The leadership has ended, or the broker is shutting down.
struct Stopped;

/// Why the loop drops a loaded state.
enum Unload {
    /// The state may differ from the log.
    Reload,
    Stop,
}

/// The requests and appends that are in progress on one loaded state.
struct InFlight<Response> {
    /// Requests to which the coordinator has not responded. Size limit: [`WAITING_MAX`] plus one batch.
    waiting: BTreeMap<Token, Responder<Response>>,
    next_token: Token,
    /// In commit order. Size limit: [`UNCOMMITTED_MAX`], plus the appends that timers cause.
    uncommitted: VecDeque<UncommittedAppend<Response>>,
    /// One past the last record in the state. Tracked only if clients may write to the partition.
    log_end: Option<Offset>,
    /// Present if the runtime checks replays.
    checker: Option<ReplayChecker>,
}

struct UncommittedAppend<Response> {
    append: PendingAppend,
    /// The responses that wait for this append, oldest first.
    responses: Vec<HeldResponse<Response>>,
}

struct HeldResponse<Response> {
    since: Instant,
    responder: Responder<Response>,
    response: Response,
}

/// A transactional write whose batch, if it has one, is on its way to the shard.
struct SentTxnWrite<Response> {
    batch: Option<SentBatch>,
    held: HeldResponse<Response>,
}

impl<R: Runtime, C: Coordinator> EventLoop<R, C> {
    /// Creates the task for the partition and leader epoch of `log`.
    pub fn new(rt: R, coordinator: C, log: CoordinatorLog, commit_timeout: Duration) -> EventLoop<R, C> {
        EventLoop { rt, coordinator, log, commit_timeout, write_backoff: WriteBackoff::default() }
    }

    /// Runs until the router closes `inbox`.
    pub async fn run(mut self, mut inbox: Inbox<C::Request, C::Response>) {
        loop {
            let Ok((loader, tail)) = self.load(&mut inbox).await else { return };
            debug!(partition = %self.log.partition(), "coordinator loaded");
            match self.serve(loader, tail, &mut inbox).await {
                Err(Unload::Stop) => return,
                Err(Unload::Reload) => self.write_backoff.on_failure(self.rt.now()),
            }
            debug!(partition = %self.log.partition(), "an append may have failed; reloading the coordinator");
        }
    }

    /// Reads the log. Returns the loader and the records at the end that may be uncommitted.
    async fn load(
        &mut self,
        inbox: &mut Inbox<C::Request, C::Response>,
    ) -> Result<(C::Loader, LogTail), Stopped> {
        let (rt, log) = (&self.rt, &self.log);
        let grace_end = rt.now() + LOAD_GRACE;
        let (mut backoff, mut delay) = (LOAD_BACKOFF, None);
        loop {
            let mut loader = self.coordinator.loader();
            let attempt = async move {
                if let Some(delay) = delay {
                    rt.sleep_until(rt.now() + delay).await;
                }
                log.read(rt, None, &mut loader).await.map(|tail| (loader, tail))
            };
            let mut attempt = std::pin::pin!(attempt);
            let result = loop {
                tokio::select! { biased;
                    result = &mut attempt => break result,
                    queued = async { rt.sleep_until(grace_end).await; inbox.recv().await } => {
                        let QueuedRequest { request, responder } = queued.ok_or(Stopped)?;
                        if self.coordinator.defer(request).is_some() {
                            let _ = responder.send(Err(ErrorCode::CoordinatorLoadInProgress));
                        }
                    }
                }
            };
            if let Ok(loaded) = result {
                return Ok(loaded);
            }
            delay = Some(backoff);
            backoff = (backoff * 2).min(LOAD_BACKOFF_MAX);
        }
    }

    /// Serves requests until an append may have failed, or the leadership ends.
    async fn serve(
        &mut self,
        loader: C::Loader,
        tail: LogTail,
        inbox: &mut Inbox<C::Request, C::Response>,
    ) -> Result<Infallible, Unload> {
        let uncommitted = tail.uncommitted.map(UncommittedAppend::new).into_iter().collect();
        let (mut state, output) = self.coordinator.loaded(loader, self.time());
        let log_end = C::client_records(&mut state).map(|_| tail.end);
        let checker = self.rt.checks_replay().then(ReplayChecker::default);
        let mut in_flight =
            InFlight { waiting: BTreeMap::new(), next_token: 0, uncommitted, log_end, checker };
        in_flight.copy_batches(&tail.batches);
        self.carry_out(&mut in_flight, vec![output]).await?;
        let mut batch = Vec::with_capacity(limits().inbox_messages);
        loop {
            // Timers generate records, so they wait for the end of a write backoff.
            let timer = self.coordinator.next_deadline(&state).map(|at| at.max(self.write_backoff.ends_at()));
            let deadline = timer
                .into_iter()
                .chain(in_flight.next_timeout(self.commit_timeout))
                .fold(Instant(u64::MAX), Instant::min);
            tokio::select! { biased;
                committed = async { in_flight.uncommitted[0].append.committed(&self.log, &self.rt).await },
                    if !in_flight.uncommitted.is_empty() =>
                {
                    committed?;
                    self.write_backoff.on_success();
                    let oldest = in_flight.uncommitted.pop_front().expect("the loop waited for this append");
                    self.coordinator.committed(&mut state, oldest.append.records);
                    send_all(oldest.responses);
                    continue;
                }
                received = inbox.recv_many(&mut batch, limits().inbox_messages) => {
                    if received == 0 {
                        return Err(Unload::Stop);
                    }
                }
                () = self.rt.sleep_until(deadline) => {}
            }
            if let Some(loader) = C::client_records(&mut state) {
                let tail = self.log.read(&self.rt, in_flight.log_end, loader).await?;
                in_flight.log_end = Some(tail.end);
                in_flight.uncommitted.extend(tail.uncommitted.map(UncommittedAppend::new));
                in_flight.copy_batches(&tail.batches);
            }
            let time = self.time();
            self.process(&mut state, &mut in_flight, &mut batch, time).await?;
            in_flight.time_out(time.now, self.commit_timeout);
            if let Some(checker) = &mut in_flight.checker {
                checker.check(&self.rt, self.log.partition(), &self.coordinator, &state, time);
            }
        }
    }

    /// Passes a batch of requests and the expired timers to the coordinator, and carries out its decisions.
    async fn process(
        &mut self,
        state: &mut C::State,
        in_flight: &mut InFlight<C::Response>,
        batch: &mut Vec<QueuedRequest<C::Request, C::Response>>,
        time: Time,
    ) -> Result<(), Unload> {
        let may_write = time.now >= self.write_backoff.ends_at();
        let mut outputs = Vec::with_capacity(batch.len() + 2);
        let mut txn_writes = Vec::new();
        if may_write {
            outputs.push(self.coordinator.apply_deferred(state, in_flight.token(), time));
        }
        for QueuedRequest { request, responder } in batch.drain(..) {
            let Some(request) = (if may_write { Some(request) } else { self.coordinator.defer(request) })
            else {
                continue;
            };
            let class = C::classify(&request);
            let rejected = (class.writes && !may_write)
                || (class.waits_for_commit && in_flight.uncommitted.len() >= UNCOMMITTED_MAX)
                // Only requests that wait count here, so a flood of joins does not block heartbeats.
                || (class.waits_for_clients && in_flight.waiting.len() >= WAITING_MAX);
            if rejected {
                let _ = responder.send(Err(ErrorCode::CoordinatorNotAvailable));
                continue;
            }
            let request = match self.coordinator.txn_write(state, request, time) {
                Err(request) => request,
                Ok(TxnWrite { batch, response }) => {
                    // The log must have the records in the order of the decisions.
                    self.carry_out(in_flight, std::mem::take(&mut outputs)).await?;
                    let batch = match batch {
                        Some(batch) => Some(self.log.send_txn(batch, time.wall).await),
                        None => None,
                    };
                    let held = HeldResponse { since: self.rt.now(), responder, response };
                    txn_writes.push(SentTxnWrite { batch, held });
                    continue;
                }
            };
            self.apply_txn_writes(state, in_flight, &mut txn_writes).await;
            let token = in_flight.token();
            in_flight.waiting.insert(token, responder);
            outputs.push(self.coordinator.handle(state, token, request, time));
        }
        self.apply_txn_writes(state, in_flight, &mut txn_writes).await;
        if may_write {
            outputs.push(self.coordinator.tick(state, time));
        }
        self.carry_out(in_flight, outputs).await
    }

    /// Waits for the shard to handle each write, and applies those that it has appended.
    async fn apply_txn_writes(
        &mut self,
        state: &mut C::State,
        in_flight: &mut InFlight<C::Response>,
        writes: &mut Vec<SentTxnWrite<C::Response>>,
    ) {
        for SentTxnWrite { batch, held } in writes.drain(..) {
            if let Some(sent) = batch {
                let (batch, append) = match sent.appended().await {
                    Ok(appended) => appended,
                    Err(code) => {
                        let _ = held.responder.send(Err(code));
                        continue;
                    }
                };
                let header = BatchHeader::parse(&batch).expect("the runtime built the batch");
                self.coordinator.txn_appended(state, &header, &batch);
                in_flight.uncommitted.push_back(UncommittedAppend::new(append));
                in_flight.copy_batches(&[batch]);
            }
            in_flight.hold(vec![held]);
        }
    }

    /// Appends the records of `outputs`, and sends or holds their responses.
    async fn carry_out(
        &self,
        in_flight: &mut InFlight<C::Response>,
        outputs: Vec<Output<C::Response>>,
    ) -> Result<(), Unload> {
        let check_leader = outputs
            .iter()
            .flat_map(|output| &output.responses)
            .any(|(.., response)| C::needs_current_leader(response));
        if check_leader && !self.log.leads().await {
            // A new leader may have acknowledged writes before this broker publishes the image that names it.
            // The log may also be between two log directories, and then the leader epoch continues.
            return Err(Unload::Reload);
        }
        let Time { now, wall } = self.time();
        let (mut records, mut held) = (Vec::new(), Vec::new());
        for output in outputs {
            records.extend(output.records);
            for (token, release, response) in output.responses {
                let Some(responder) = in_flight.waiting.remove(&token) else { continue };
                match release {
                    Release::Now => drop(responder.send(Ok(response))),
                    Release::OnCommit => held.push(HeldResponse { since: now, responder, response }),
                }
            }
        }
        if let Some(checker) = &mut in_flight.checker {
            checker.log.push_records(&records, wall);
        }
        let appends = match &mut in_flight.log_end {
            Some(end) => self.log.append_at(end, records, wall).await?,
            None => self.log.append(records, wall).await,
        };
        in_flight.uncommitted.extend(appends.into_iter().map(UncommittedAppend::new));
        in_flight.hold(held);
        Ok(())
    }

    fn time(&self) -> Time {
        Time { now: self.rt.now(), wall: Timestamp(self.rt.wall_ms()) }
    }
}

impl From<ReloadNeeded> for Unload {
    fn from(_: ReloadNeeded) -> Unload {
        Unload::Reload
    }
}

impl<Response> InFlight<Response> {
    fn token(&mut self) -> Token {
        self.next_token += 1;
        self.next_token - 1
    }

    /// Passes batches that the state has applied to the replay checks.
    fn copy_batches(&mut self, batches: &[Bytes]) {
        if let Some(checker) = &mut self.checker {
            batches.iter().for_each(|batch| checker.log.push_batch(batch));
        }
    }

    /// Holds responses until all appends so far are committed.
    fn hold(&mut self, mut responses: Vec<HeldResponse<Response>>) {
        match self.uncommitted.back_mut() {
            Some(last) => last.responses.append(&mut responses),
            None => send_all(responses),
        }
    }

    /// The time at which the oldest held response times out.
    fn next_timeout(&self, timeout: Duration) -> Option<Instant> {
        let oldest = self.uncommitted.iter().find_map(|append| append.responses.first())?;
        Some(oldest.since + timeout)
    }

    /// Fails the responses that have timed out. Their records may still be committed.
    fn time_out(&mut self, now: Instant, timeout: Duration) {
        for append in &mut self.uncommitted {
            let expired = append.responses.partition_point(|held| held.since + timeout <= now);
            for held in append.responses.drain(..expired) {
                let _ = held.responder.send(Err(ErrorCode::CoordinatorNotAvailable));
            }
            if !append.responses.is_empty() {
                return;
            }
        }
    }
}

impl<Response> UncommittedAppend<Response> {
    fn new(append: PendingAppend) -> UncommittedAppend<Response> {
        UncommittedAppend { append, responses: Vec::new() }
    }
}

fn send_all<Response>(responses: Vec<HeldResponse<Response>>) {
    for held in responses {
        // The client may have disconnected.
        let _ = held.responder.send(Ok(held.response));
    }
}

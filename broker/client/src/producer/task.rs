//! The producer's background task: sends the core's requests to the brokers and passes the responses back.
//! A transactional producer has its own loop around the same [`Task`].

use super::batch::ProducerIdAndEpoch;
use super::config::{Acks, ProducerConfig};
use super::core::{Core, Moment};
use super::handle::Command;
use super::partition_queue::RecordOutcome;
use super::record::{Cause, Delivered, Undelivered};
use super::requests;
use super::retry_policy::Attempt;
use super::transaction::CoordinatorResponse;
use crate::broker_rotation::BrokerRotation;
use crate::cluster::{Cluster, ClusterConfig, Peer};
use crate::environment::ClientRuntime;
use crate::error::CallError;
use crate::security::Security;
use crate::timer::Timer;
use model::ProducerId;
use model::time::Instant;
use protocol::ErrorCode;
use protocol::messages::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use protocol::messages::produce::ProduceResponse;
use std::collections::BTreeMap;
use tokio::sync::{mpsc, oneshot};

/// Maximum number of commands to accept before the task checks for due work.
const COMMANDS_PER_STEP_MAX: usize = 256;

/// A response to one of the task's requests.
pub(super) enum TaskResponse {
    Produce {
        request: u64,
        result: Result<ProduceResponse, CallError>,
    },
    InitProducerId(Result<InitProducerIdResponse, CallError>),
    /// A response for the transaction manager.
    Coordinator(CoordinatorResponse),
}

/// The input that woke the task.
pub(super) enum Step {
    Event(crate::cluster::Event<TaskResponse>),
    Command(Option<Command>),
    Time,
}

pub(super) struct Task {
    runtime: ClientRuntime,
    timer: Timer,
    pub(super) cluster: Cluster<TaskResponse>,
    pub(super) core: Core,
    /// For a transactional producer, its ID and the highest Produce version of its transaction protocol.
    pub(super) transaction: Option<(String, i16)>,
    /// The senders for pending outcomes, by ticket.
    pending: BTreeMap<u64, oneshot::Sender<Result<Delivered, Undelivered>>>,
    /// The pending flushes. Each completes once all records before its ticket have an outcome.
    flushes: Vec<(u64, oneshot::Sender<()>)>,
    next_ticket: u64,
    /// The brokers that have been tried for InitProducerId.
    producer_id_rotation: BrokerRotation,
    /// The time of the last metadata refresh caused by an unresponsive broker.
    last_suspected: Instant,
    /// The time up to which the timers have been processed. A timer that expires after it must wake the
    /// task, even if it has expired by the time that the wait begins.
    processed_until: Instant,
    /// The failed login or certificate check that has ended the producer.
    rejection: Option<Cause>,
}

pub(super) async fn run(
    runtime: ClientRuntime,
    cluster: ClusterConfig,
    security: Security,
    config: ProducerConfig,
    mut commands: mpsc::Receiver<Command>,
) {
    let mut task = Task::new(runtime, cluster, security, Core::new(config));
    loop {
        if let Some(error) = task.cluster.take_authentication_error() {
            task.rejection = Some(Cause::Refused { code: error.code(), words: Some(error.to_string()) });
        }
        let moment = task.moment();
        task.tick(moment);
        task.send_requests(moment);
        let outcomes = task.core.take_outcomes();
        task.report(outcomes);
        match task.step(&mut commands, None).await {
            Step::Time => {}
            Step::Event(event) => {
                if let Some(response) = task.cluster.handle(event) {
                    task.handle_response(response);
                }
            }
            Step::Command(None) => return task.close(),
            Step::Command(Some(command)) => task.accept(command, &mut commands),
        }
    }
}

impl Task {
    pub(super) fn new(
        runtime: ClientRuntime,
        cluster: ClusterConfig,
        security: Security,
        core: Core,
    ) -> Task {
        Task {
            cluster: Cluster::secured(runtime.clone(), cluster, security),
            timer: runtime.timer(),
            runtime,
            core,
            transaction: None,
            pending: BTreeMap::new(),
            flushes: Vec::new(),
            next_ticket: 0,
            producer_id_rotation: BrokerRotation::default(),
            last_suspected: Instant(0),
            processed_until: Instant(0),
            rejection: None,
        }
    }

    /// Applies a command, and further queued ones while the buffer has space. They share one reading of the
    /// clocks.
    pub(super) fn accept(&mut self, command: Command, commands: &mut mpsc::Receiver<Command>) {
        let (now, wall_ms) = (self.runtime.now(), self.runtime.wall_ms());
        self.command_at(command, now, wall_ms);
        for _ in 1..COMMANDS_PER_STEP_MAX {
            let Ok(command) = commands.try_recv() else { break };
            let had_space = self.has_buffer_space();
            self.command_at(command, now, wall_ms);
            if !had_space {
                break;
            }
        }
    }

    /// Fails the records that have no outcome yet.
    pub(super) fn close(&mut self) {
        self.core.abort(&Cause::Closed);
        let outcomes = self.core.take_outcomes();
        self.report(outcomes);
    }

    /// Processes the core's timers, and refreshes the metadata if that is due.
    pub(super) fn tick(&mut self, moment: Moment) {
        self.processed_until = moment.now;
        if let Some(cause) = &self.rejection {
            return self.core.abort(cause);
        }
        self.core.tick(self.cluster.metadata(), moment);
        let unresponsive = self.core.unresponsive_brokers(moment.now);
        if !unresponsive.is_empty() && self.last_suspected + self.core.config().patience <= moment.now {
            self.last_suspected = moment.now;
            self.cluster.suspect(unresponsive);
        }
        // A producer sends no requests before its first record.
        if self.next_ticket > 0 {
            self.cluster.refresh_metadata();
        }
    }

    /// Sends all requests that are ready.
    pub(super) fn send_requests(&mut self, moment: Moment) {
        if self.core.needs_producer_id(moment.now) {
            self.request_producer_id(moment);
        }
        for node in self.core.nodes(self.cluster.metadata(), moment) {
            if self.cluster.ready(node) {
                self.produce(node, moment);
            }
        }
    }

    /// Waits for the next input, but no longer than `deadline`. This method is cancel-safe.
    pub(super) async fn step(
        &mut self,
        commands: &mut mpsc::Receiver<Command>,
        deadline: Option<Instant>,
    ) -> Step {
        let (has_buffer_space, wake) =
            (self.has_buffer_space(), self.wake().into_iter().chain(deadline).min());
        tokio::select! {
            biased;
            event = self.cluster.event() => Step::Event(event),
            command = commands.recv(), if has_buffer_space => Step::Command(command),
            () = self.timer.sleep_until(wake) => Step::Time,
        }
    }

    fn wake(&self) -> Option<Instant> {
        let now = self.processed_until;
        let nodes = self.core.nodes(self.cluster.metadata(), Moment { now, random: 0 });
        let retries = nodes.into_iter().filter_map(|node| self.cluster.retry_at(node));
        let cluster = (self.next_ticket > 0).then(|| self.cluster.wake());
        let producer_id_retry = self.core.needs_producer_id(now).then(|| self.cluster.retry_any_at());
        let unresponsive = self.core.unresponsive_brokers(now);
        let recheck = (!unresponsive.is_empty()).then(|| self.last_suspected + self.core.config().patience);
        // Work that is already due but blocked waits for an event.
        self.core
            .wake(now)
            .into_iter()
            .chain(retries)
            .chain(cluster)
            .chain(recheck)
            .chain(producer_id_retry)
            .filter(|at| *at > now)
            .min()
    }

    fn has_buffer_space(&self) -> bool {
        self.core.charge() < self.core.config().buffer_bytes_max
    }

    pub(super) fn command(&mut self, command: Command) {
        self.command_at(command, self.runtime.now(), self.runtime.wall_ms());
    }

    fn command_at(&mut self, command: Command, now: Instant, wall_ms: i64) {
        match command {
            Command::Send { record, outcome } => {
                let moment = Moment { now, random: self.runtime.draw() };
                let ticket = self.core.push(record, wall_ms, self.cluster.metadata_mut(), moment);
                self.next_ticket = ticket + 1;
                self.pending.insert(ticket, outcome);
            }
            Command::Flush { done } => {
                self.flushes.push((self.next_ticket, done));
                self.core.flush(true);
            }
        }
    }

    fn request_producer_id(&mut self, moment: Moment) {
        let Some(peer) = self.cluster.ready_in(&mut self.producer_id_rotation) else { return };
        self.core.producer_id_requested(moment.now);
        let body = InitProducerIdRequest {
            transactional_id: None,
            transaction_timeout_ms: i32::MAX,
            ..InitProducerIdRequest::default()
        };
        if let Err(error) = self.cluster.send(peer, i16::MAX, &body, TaskResponse::InitProducerId) {
            self.core.on_producer_id(Err(permanent_send_error(&error)), moment);
        }
    }

    /// Sends a broker all requests that are ready.
    fn produce(&mut self, node: i32, moment: Moment) {
        let no_acks = self.core.config().acks == Acks::None;
        while let Some(outgoing) = self.core.request(node, self.cluster.metadata(), moment) {
            let request = outgoing.request;
            let (mut body, mut newest) =
                requests::build(outgoing, self.core.config(), self.cluster.metadata());
            if let Some((transactional_id, version_max)) = &self.transaction {
                (body.transactional_id, newest) = (Some(transactional_id.clone()), newest.min(*version_max));
            }
            let peer = Peer::Node(node);
            let sent = match no_acks {
                true => self.cluster.send_without_response(peer, newest, &body),
                false => self
                    .cluster
                    .send(peer, newest, &body, move |result| TaskResponse::Produce { request, result }),
            };
            let attempt = match (sent, no_acks) {
                (Ok(()), false) => continue,
                (Ok(()), true) => Attempt::Acknowledged { base: None },
                (Err(error), _) => match permanent_send_error(&error) {
                    Some(code) => Attempt::Rejected { code, message: Some(error.to_string()) },
                    None => Attempt::Unsent,
                },
            };
            let failed = attempt == Attempt::Unsent;
            self.core.handle_response(request, BTreeMap::new(), &attempt, moment);
            if failed {
                break;
            }
        }
    }

    pub(super) fn handle_response(&mut self, response: TaskResponse) {
        let moment = self.moment();
        match response {
            TaskResponse::Produce { request, result } => {
                let attempts = match result {
                    Ok(response) => requests::read(&response, self.cluster.metadata_mut()),
                    Err(_) => BTreeMap::new(),
                };
                self.core.handle_response(request, attempts, &Attempt::Lost, moment);
            }
            TaskResponse::InitProducerId(Ok(init)) => {
                let response = match ErrorCode::from_code(init.error_code) {
                    ErrorCode::None => Ok(ProducerIdAndEpoch {
                        id: ProducerId(init.producer_id),
                        epoch: init.producer_epoch,
                    }),
                    code => Err(Some(code)),
                };
                self.core.on_producer_id(response, moment);
            }
            TaskResponse::InitProducerId(Err(_)) => self.core.on_producer_id(Err(None), moment),
            TaskResponse::Coordinator(_) => unreachable!("the transaction task handles its own responses"),
        }
    }

    /// Reports outcomes to the callers and completes finished flushes.
    pub(super) fn report(&mut self, outcomes: Vec<RecordOutcome>) {
        for (ticket, outcome) in outcomes {
            let waiting = self.pending.remove(&ticket).expect("a record has exactly one outcome");
            // The caller may have dropped its `Delivery`.
            let _ = waiting.send(outcome);
        }
        let first_pending = self.pending.first_key_value().map_or(self.next_ticket, |(ticket, _)| *ticket);
        let (done, waiting) =
            std::mem::take(&mut self.flushes).into_iter().partition(|(until, _)| *until <= first_pending);
        self.flushes = waiting;
        let done: Vec<(u64, oneshot::Sender<()>)> = done;
        if !done.is_empty() && self.flushes.is_empty() {
            self.core.flush(false);
        }
        for (_, done) in done {
            let _ = done.send(());
        }
    }

    pub(super) fn moment(&self) -> Moment {
        Moment { now: self.runtime.now(), random: self.runtime.draw() }
    }
}

/// Maps a permanent failure to send a request to an error code. Returns `None` for a transient failure.
pub(super) fn permanent_send_error(error: &CallError) -> Option<ErrorCode> {
    match error {
        CallError::Unspoken => Some(ErrorCode::UnsupportedVersion),
        CallError::Encode(_) => Some(ErrorCode::InvalidRequest),
        _ => None,
    }
}

#[cfg(test)]
#[path = "task_test.rs"]
mod tests;

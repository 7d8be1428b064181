//! The transactional producer's background task: runs the producer's task, and sends the transaction
//! manager's requests to the coordinators over the same connections.

use super::config::{TransactionConfig, TransactionError};
use super::handle::CallCommand;
use super::manager::{Manager, Request, Response, Target};
use super::requests::{self, WireRequest};
use crate::broker_rotation::BrokerRotation;
use crate::cluster::{ClusterConfig, Peer};
use crate::coordinator::parse_find_coordinator;
use crate::environment::ClientRuntime;
use crate::error::CallError;
use crate::producer::config::ProducerConfig;
use crate::producer::core::{Core, Moment};
use crate::producer::handle::Command;
use crate::producer::task::{Step, Task, TaskResponse, permanent_send_error};
use crate::security::Security;
use model::time::Instant;
use protocol::ErrorCode;
use tokio::sync::{mpsc, oneshot};

/// The feature that selects the transaction protocol.
const TRANSACTION_VERSION: &str = "transaction.version";

/// A response for the transaction manager.
pub(in crate::producer) enum CoordinatorResponse {
    /// The coordinator's node ID, host and port, or an error code. `Err(None)` means that no response
    /// arrived.
    Lookup(Target, Result<(i32, String, i32), Option<ErrorCode>>),
    Request(u64, Response),
}

struct TransactionTask {
    producer: Task,
    manager: Manager,
    /// The brokers that have been tried for FindCoordinator.
    lookup_rotation: BrokerRotation,
    /// The deadline and the reply of the call in which the application is waiting.
    waiting: Option<(Instant, oneshot::Sender<Result<(), TransactionError>>)>,
}

pub(super) async fn run(
    runtime: ClientRuntime,
    cluster: ClusterConfig,
    security: Security,
    config: ProducerConfig,
    transactions: TransactionConfig,
    mut commands: mpsc::Receiver<Command>,
    mut calls: mpsc::Receiver<CallCommand>,
) {
    let mut task = TransactionTask {
        manager: Manager::new(transactions, config.backoff),
        producer: Task::new(runtime, cluster, security, Core::transactional(config)),
        lookup_rotation: BrokerRotation::default(),
        waiting: None,
    };
    loop {
        let wake = task.run_once();
        tokio::select! {
            biased;
            call = calls.recv() => match call {
                Some(call) => task.call(call, &mut commands),
                None => return task.producer.close(),
            },
            step = task.producer.step(&mut commands, wake) => match step {
                Step::Time => {}
                Step::Event(event) => match task.producer.cluster.handle(event) {
                    Some(TaskResponse::Coordinator(response)) => task.handle_response(response),
                    Some(response) => task.producer.handle_response(response),
                    None => {}
                },
                Step::Command(Some(command)) => task.producer.accept(command, &mut commands),
                Step::Command(None) => return task.producer.close(),
            },
        }
    }
}

impl TransactionTask {
    /// Does all work that is possible now. Returns the time of the next timer for the transaction.
    fn run_once(&mut self) -> Option<Instant> {
        let moment = self.producer.moment();
        let now = moment.now;
        if let Some(error) = self.producer.cluster.take_authentication_error() {
            self.manager.authentication_failed(error.code(), &mut self.producer.core);
        }
        self.producer.tick(moment);
        self.manager.tick(&mut self.producer.core, now);
        let mut lookup_retry = None;
        if let Some(target) = self.manager.target(&self.producer.core, now) {
            self.send_to_coordinator(&target, moment);
            lookup_retry = self.find_coordinator(&target, moment);
        }
        let version = requests::produce_version(self.manager.protocol());
        let new = || (self.manager.config().transactional_id.clone(), version);
        self.producer.transaction.get_or_insert_with(new).1 = version;
        self.producer.send_requests(moment);
        let outcomes = self.manager.take_outcomes(&mut self.producer.core);
        self.producer.report(outcomes);
        self.reply(now);
        let deadline = self.waiting.as_ref().map(|(deadline, _)| *deadline);
        [self.manager.wake(now), lookup_retry, deadline].into_iter().flatten().min()
    }

    fn call(
        &mut self,
        CallCommand { call, deadline, reply }: CallCommand,
        commands: &mut mpsc::Receiver<Command>,
    ) {
        // The application sent these records before the call, so they belong to the transaction.
        while let Ok(command) = commands.try_recv() {
            self.producer.command(command);
        }
        match self.manager.call(call, &mut self.producer.core) {
            Ok(()) => self.waiting = Some((deadline, reply)),
            Err(error) => _ = reply.send(Err(error)),
        }
    }

    /// Completes the application's call with its result, or at its deadline.
    fn reply(&mut self, now: Instant) {
        let Some((deadline, reply)) = self.waiting.take() else { return };
        // The send fails only if the application has cancelled the call.
        match self.manager.take_result() {
            Some(result) => _ = reply.send(result),
            None if deadline <= now => _ = reply.send(Err(TransactionError::TimedOut)),
            None => self.waiting = Some((deadline, reply)),
        }
    }

    /// Sends FindCoordinator if that is due. Returns the time to try again if no broker is connected.
    fn find_coordinator(&mut self, target: &Target, moment: Moment) -> Option<Instant> {
        if !self.manager.coordinator(target).needs_lookup(moment.now) {
            return None;
        }
        let cluster = &mut self.producer.cluster;
        let Some(peer) = cluster.ready_in(&mut self.lookup_rotation) else {
            return Some(cluster.retry_any_at());
        };
        self.manager.coordinator(target).lookup_sent(moment.now);
        let (body, wanted) = (requests::find(target, self.manager.config()), target.clone());
        let sent = cluster.send(peer, i16::MAX, &body, |result| {
            let found =
                result.map_err(|_| None).and_then(|found| parse_find_coordinator(found).map_err(Some));
            TaskResponse::Coordinator(CoordinatorResponse::Lookup(wanted, found))
        });
        if let Err(error) = sent {
            let code = permanent_send_error(&error);
            self.manager.coordinator_not_found(target, code, &mut self.producer.core, moment);
        }
        None
    }

    fn send_to_coordinator(&mut self, target: &Target, moment: Moment) {
        let Some(node) = self.manager.coordinator(target).node() else { return };
        let cluster = &mut self.producer.cluster;
        if !cluster.ready(node) {
            if !cluster.metadata().nodes().contains_key(&node) || cluster.retry_at(node).is_some() {
                self.manager.lose_coordinator(target, moment);
            }
            return;
        }
        if let (Target::Transaction, Some(level)) = (target, cluster.feature_level(node, TRANSACTION_VERSION))
        {
            self.manager.set_transaction_version(level);
        }
        let Some((id, request)) = self.manager.next_request(&self.producer.core, moment.now) else { return };
        if let Err(error) = self.send(node, id, request) {
            let response = permanent_send_error(&error).map_or(Response::Lost, Response::Error);
            self.manager.handle_response(id, response, &mut self.producer.core, moment);
        }
    }

    fn send(&mut self, node: i32, id: u64, request: Request) -> Result<(), CallError> {
        let (body, newest) = requests::build(request, self.manager.config(), self.manager.protocol());
        match body {
            WireRequest::InitProducerId(body) => {
                self.send_typed(node, id, newest, &body, requests::parse_init)
            }
            WireRequest::AddPartitions(body) => {
                self.send_typed(node, id, newest, &body, requests::parse_add_partitions)
            }
            WireRequest::AddOffsets(body) => {
                self.send_typed(node, id, newest, &body, requests::parse_add_offsets)
            }
            WireRequest::CommitOffsets(body) => {
                self.send_typed(node, id, newest, &body, requests::parse_commit_offsets)
            }
            WireRequest::End(body) => self.send_typed(node, id, newest, &body, requests::parse_end),
        }
    }

    fn send_typed<Q: protocol::Request>(
        &mut self,
        node: i32,
        id: u64,
        newest: i16,
        body: &Q,
        parse: fn(Q::Response) -> Response,
    ) -> Result<(), CallError> {
        self.producer.cluster.send(Peer::Node(node), newest, body, move |result| {
            TaskResponse::Coordinator(CoordinatorResponse::Request(id, result.map_or(Response::Lost, parse)))
        })
    }

    fn handle_response(&mut self, response: CoordinatorResponse) {
        let moment = self.producer.moment();
        let records = &mut self.producer.core;
        match response {
            CoordinatorResponse::Lookup(target, Ok((node, host, port))) => {
                self.producer.cluster.metadata_mut().hint_node(node, &host, port);
                self.manager.coordinator_found(&target, node);
            }
            CoordinatorResponse::Lookup(target, Err(code)) => {
                self.manager.coordinator_not_found(&target, code, records, moment)
            }
            CoordinatorResponse::Request(id, response) => {
                self.manager.handle_response(id, response, records, moment)
            }
        }
    }
}

#[cfg(test)]
#[path = "task_test.rs"]
mod tests;

//! The member's background task: sends the core's requests to the coordinator and reads the assigned
//! partitions.
//!
//! The task keeps sending heartbeats while the application processes records. It reads records only while the
//! application waits in a poll, so positions cover exactly what polls have returned, and those are not
//! auto-committed before the next poll.

use super::config::{
    Assignment, Change, CommitError, GroupConfig, MemberError, Offsets, Polled, TopicPartition,
};
use super::handle::Command;
use super::membership::{CommitReason, GroupRequest, GroupResponse, Membership, NumberedRequest};
use super::requests;
use crate::broker_rotation::BrokerRotation;
use crate::cluster::{Cluster, ClusterConfig, Peer};
use crate::consumer::{
    ConsumeError, ConsumeErrorKind, Consumed, Consumer, ConsumerConfig, IsolationLevel, Reset, Start,
};
use crate::coordinator::parse_find_coordinator;
use crate::environment::ClientRuntime;
use crate::error::CallError;
use crate::security::Security;
use model::time::{Duration, Instant};
use protocol::{ErrorCode, Request};
use std::collections::{BTreeSet, VecDeque};
use tokio::sync::{mpsc, oneshot};

/// The margin that the JoinGroup request timeout adds to the rebalance timeout.
const JOIN_TIMEOUT_MARGIN: Duration = Duration::from_secs(5);

/// A response to one of the task's requests.
enum TaskResponse {
    /// The coordinator's node ID, host and port, or an error code. `Err(None)` means that no response
    /// arrived.
    FindCoordinator(Result<(i32, String, i32), Option<ErrorCode>>),
    Group {
        request: u64,
        outcome: GroupResponse,
    },
}

/// The input that woke the task.
enum Step {
    Event(crate::cluster::Event<TaskResponse>),
    Command(Option<Command>),
    Read(Result<Vec<Consumed>, ConsumeError>),
    Time,
}

/// A poll in which the application is waiting.
struct Poll {
    deadline: Instant,
    /// Whether the application wants records too, and not only assignment changes.
    reads: bool,
    polled: oneshot::Sender<Result<Polled, MemberError>>,
}

struct Task {
    runtime: ClientRuntime,
    /// Connections for the coordinator and for the group leader's metadata. The consumer has its own, because
    /// a broker responds in order and may delay a fetch or a join for a long time.
    cluster: Cluster<TaskResponse>,
    reader: Consumer,
    core: Membership,
    reset: Reset,
    /// The partitions assigned to `reader`.
    reading: BTreeSet<TopicPartition>,
    /// Partition errors that have not been reported yet.
    errors: VecDeque<ConsumeError>,
    /// The brokers that have been tried for FindCoordinator.
    lookup_rotation: BrokerRotation,
    /// The coordinator to which requests were last sent.
    coordinator: Option<i32>,
    poll: Option<Poll>,
    commit: Option<(Instant, oneshot::Sender<Result<(), CommitError>>)>,
    leave: Option<(Instant, oneshot::Sender<()>)>,
    /// The time up to which the timers have been processed. A timer that expires after it must wake the
    /// task, even if it has expired by the time that the wait begins.
    processed_until: Instant,
}

pub(super) async fn run(
    runtime: ClientRuntime,
    cluster: ClusterConfig,
    security: Security,
    consumer: ConsumerConfig,
    group: GroupConfig,
    isolation: IsolationLevel,
    mut commands: mpsc::Receiver<Command>,
) {
    let mut task = Task {
        cluster: Cluster::secured(runtime.clone(), cluster.clone(), security.clone()),
        reset: consumer.reset,
        reader: Consumer::secured(runtime.clone(), cluster, security, consumer, isolation),
        core: Membership::new(group, runtime.now()),
        runtime,
        reading: BTreeSet::new(),
        errors: VecDeque::new(),
        lookup_rotation: BrokerRotation::default(),
        coordinator: None,
        poll: None,
        commit: None,
        leave: None,
        processed_until: Instant(0),
    };
    while !task.run_once() {
        match task.step(&mut commands).await {
            Step::Time => {}
            Step::Event(event) => {
                if let Some(response) = task.cluster.handle(event) {
                    task.handle_response(response);
                }
            }
            Step::Read(Ok(records)) => task.complete_poll(Ok(Polled::Records(records))),
            Step::Read(Err(error)) => {
                // The topic may have been deleted, which the group leader must notice.
                task.cluster.metadata_mut().stale();
                task.complete_poll(Err(MemberError::Partition(error)));
            }
            Step::Command(Some(command)) => task.command(command),
            // The handle was dropped. Exit without a LeaveGroup request, as after a crash.
            Step::Command(None) => return,
        }
    }
}

impl Task {
    /// Does all work that is possible now. Returns true once the member has finished leaving.
    fn run_once(&mut self) -> bool {
        let (now, random) = (self.runtime.now(), self.runtime.draw());
        self.processed_until = now;
        if self.has_left(now) {
            return true;
        }
        self.report_rejection();
        self.serve_poll(now);
        self.core.tick(now, random);
        self.stop_reading_released();
        if (self.poll.is_some() || self.leave.is_some())
            && let Some(reason) = self.core.wants_commit(now)
        {
            self.core.commit(reason, self.progress(), now);
        }
        for topic in self.core.topics() {
            // A topic beyond the tracking limit stays unknown and is not read.
            self.cluster.metadata_mut().want(&topic);
        }
        self.cluster.refresh_metadata();
        self.core.on_metadata(self.cluster.metadata());
        self.find_coordinator(now, random);
        self.send_to_coordinator(now, random);
        self.report_commit(now);
        false
    }

    /// Fails the waiting call after a failed login or certificate check, or if a subscribed topic is denied.
    fn report_rejection(&mut self) {
        if let Some(error) = self.cluster.take_authentication_error() {
            self.complete_poll(Err(MemberError::Refused(error.code())));
            if let Some((_, committed)) = self.commit.take_if(|_| self.core.cancel_commit()) {
                let _ = committed.send(Err(CommitError::Refused(error.code())));
            }
        }
        let (metadata, denied) = (self.cluster.metadata_mut(), ErrorCode::TopicAuthorizationFailed);
        let mut topics = self.core.config().topics.iter();
        // An assignment that is being computed needs the error, which stands for a topic with no partitions.
        if self.poll.is_some()
            && !self.core.is_assigning()
            && let Some(topic) = topics.find(|topic| metadata.error(topic) == Some(denied))
        {
            metadata.clear_error(topic);
            self.complete_poll(Err(MemberError::Refused(denied)));
        }
    }

    /// Completes a waiting poll with an error, an assignment change or a timeout. These take priority over
    /// records.
    fn serve_poll(&mut self, now: Instant) {
        if self.poll.is_none() {
            return;
        }
        if let Some(code) = self.core.fatal_error() {
            return self.complete_poll(Err(MemberError::Refused(code)));
        }
        if let Some(change) = self.core.next_change(now) {
            if let Change::Assigned(assignment) = &change {
                self.start_reading(assignment);
            }
            return self.complete_poll(Ok(Polled::Change(change)));
        }
        if let Some(error) = self.errors.pop_front() {
            return self.complete_poll(Err(MemberError::Partition(error)));
        }
        if self.poll.as_ref().is_some_and(|poll| poll.deadline <= now) {
            self.complete_poll(Ok(Polled::Records(Vec::new())));
        }
    }

    fn complete_poll(&mut self, polled: Result<Polled, MemberError>) {
        if let Some(poll) = self.poll.take() {
            // A dropped handle is detected when the command channel closes.
            let _ = poll.polled.send(polled);
        }
    }

    /// Starts reading newly assigned partitions at their committed offsets.
    fn start_reading(&mut self, assignment: &Assignment) {
        for (key, read) in &assignment.added {
            let start = match (read, self.reset) {
                (Some(read), _) => Ok(Start::After(*read)),
                (None, Reset::Earliest) => Ok(Start::Earliest),
                (None, Reset::Latest) => Ok(Start::Latest),
                (None, Reset::Error) => Err(ConsumeErrorKind::NothingCommitted),
            };
            let begun = start.and_then(|start| match self.reader.assign(&key.0, key.1, start) {
                true => Ok(()),
                false => Err(ConsumeErrorKind::Refused(ErrorCode::InvalidRequest)),
            });
            if let Err(kind) = begun {
                let (topic, partition) = key.clone();
                self.errors.push_back(ConsumeError { topic, partition, offset: -1, trouble: kind });
            }
            self.reading.insert(key.clone());
        }
    }

    /// Stops reading the partitions that the member no longer owns.
    fn stop_reading_released(&mut self) {
        let Task { reader, core, reading, errors, .. } = self;
        reading.retain(|key| {
            let held = core.held().contains(key);
            if !held {
                reader.unassign(&key.0, key.1);
                errors.retain(|error| (&error.topic, error.partition) != (&key.0, key.1));
            }
            held
        });
    }

    /// The current positions of all owned partitions.
    fn progress(&self) -> Offsets {
        let read = |key: &TopicPartition| Some((key.clone(), self.reader.progress(&key.0, key.1)?));
        self.core.held().iter().filter_map(read).collect()
    }

    fn find_coordinator(&mut self, now: Instant, random: u64) {
        if !self.core.coordinator().needs_lookup(now) {
            return;
        }
        let Some(peer) = self.cluster.ready_in(&mut self.lookup_rotation) else { return };
        self.core.coordinator().lookup_sent(now);
        let body = requests::find(self.core.config());
        let sent = self.cluster.send(peer, i16::MAX, &body, |result| {
            TaskResponse::FindCoordinator(
                result.map_err(|_| None).and_then(|response| parse_find_coordinator(response).map_err(Some)),
            )
        });
        if let Err(error) = sent {
            self.core.coordinator_not_found(permanent_send_error(&error), now, random);
        }
    }

    fn send_to_coordinator(&mut self, now: Instant, random: u64) {
        let node = self.core.coordinator().node();
        if let Some(before) = self.coordinator.take_if(|before| Some(*before) != node) {
            // Close the old connection, so that its in-flight requests cannot interleave with those to the
            // new coordinator.
            self.cluster.disconnect(before);
        }
        let Some(node) = node else { return };
        self.coordinator = Some(node);
        if !self.cluster.ready(node) {
            let is_known = self.cluster.metadata().nodes().contains_key(&node);
            if !is_known || self.cluster.retry_at(node).is_some() {
                self.core.lose_coordinator(now, random);
            }
            return;
        }
        while let Some(request) = self.core.next_request_to_send(now) {
            self.send_request(node, request, now, random);
        }
    }

    fn send_request(
        &mut self,
        node: i32,
        NumberedRequest { id: request, body }: NumberedRequest,
        now: Instant,
        random: u64,
    ) {
        let config = self.core.config().clone();
        let timeout =
            self.cluster.config().request_timeout.max(config.poll_interval_max + JOIN_TIMEOUT_MARGIN);
        let newest = requests::NAMED_VERSION;
        let sent = match body {
            GroupRequest::Join(identity, subscriptions) => {
                let body = requests::join(&config, identity, subscriptions);
                self.send_typed(node, request, i16::MAX, timeout, &body, requests::parse_join)
            }
            GroupRequest::Sync(identity, assignor, assignments) => {
                let body = requests::sync(&config, identity, assignor, assignments);
                self.send_typed(node, request, i16::MAX, timeout, &body, requests::parse_sync)
            }
            GroupRequest::Heartbeat(identity) => {
                let body = requests::heartbeat(&config, identity);
                self.send_typed(node, request, i16::MAX, timeout, &body, requests::parse_heartbeat)
            }
            GroupRequest::Leave(identity) => {
                let body = requests::leave(&config, identity);
                self.send_typed(node, request, i16::MAX, timeout, &body, requests::parse_leave)
            }
            GroupRequest::Commit(identity, offsets) => {
                let body = requests::commit(&config, identity, offsets);
                self.send_typed(node, request, newest, timeout, &body, requests::parse_commit)
            }
            GroupRequest::FetchOffsets(keys) => {
                let body = requests::fetch(&config, keys);
                self.send_typed(node, request, newest, timeout, &body, requests::parse_offset_fetch)
            }
        };
        if let Err(error) = sent {
            let outcome =
                permanent_send_error(&error).map_or(GroupResponse::NoResponse, GroupResponse::Error);
            self.core.handle_response(request, outcome, now, random);
        }
    }

    fn send_typed<Q: Request>(
        &mut self,
        node: i32,
        request: u64,
        newest: i16,
        timeout: Duration,
        body: &Q,
        read: fn(Q::Response) -> GroupResponse,
    ) -> Result<(), CallError> {
        self.cluster.send_with_timeout(timeout, Peer::Node(node), newest, body, move |result| {
            TaskResponse::Group { request, outcome: result.map_or(GroupResponse::NoResponse, read) }
        })
    }

    fn handle_response(&mut self, response: TaskResponse) {
        let (now, random) = (self.runtime.now(), self.runtime.draw());
        match response {
            TaskResponse::FindCoordinator(Ok((node, host, port))) => {
                self.cluster.metadata_mut().hint_node(node, &host, port);
                self.core.coordinator_found(node, now);
            }
            TaskResponse::FindCoordinator(Err(code)) => self.core.coordinator_not_found(code, now, random),
            TaskResponse::Group { request, outcome } => {
                self.core.handle_response(request, outcome, now, random)
            }
        }
    }

    fn command(&mut self, command: Command) {
        let now = self.runtime.now();
        match command {
            Command::Poll { deadline, reads, polled } => {
                self.core.polled(now);
                self.poll = Some(Poll { deadline, reads, polled });
            }
            Command::Commit { offsets, deadline, committed } => {
                self.commit = Some((deadline, committed));
                if deadline > now {
                    self.core.commit(CommitReason::Application, offsets, now);
                }
            }
            Command::Starts { reply } => {
                let found =
                    |key: &TopicPartition| Some((key.clone(), self.reader.resolved_start(&key.0, key.1)?));
                // A dropped handle is detected when the command channel closes.
                let _ = reply.send(self.core.held().iter().filter_map(found).collect());
            }
            Command::GroupMetadata { reply } => _ = reply.send(self.core.group_metadata()),
            Command::Leave { deadline, left } => {
                (self.poll, self.leave) = (None, Some((deadline, left)));
            }
        }
    }

    /// Reports the result of the application's commit, or that it could not be sent before its deadline.
    fn report_commit(&mut self, now: Instant) {
        let Some((deadline, _)) = self.commit else { return };
        let outcome = self.core.committed().or_else(|| {
            let unsent = deadline <= now && self.core.cancel_commit();
            unsent.then_some(Err(CommitError::Unsent))
        });
        if let (Some(outcome), Some((_, committed))) = (outcome, self.commit.take_if(|_| outcome.is_some())) {
            let _ = committed.send(outcome);
        }
    }

    fn has_left(&mut self, now: Instant) -> bool {
        let Task { core, leave, .. } = self;
        let Some((_, left)) = leave.take_if(|(deadline, _)| core.leave(now) || *deadline <= now) else {
            return false;
        };
        let _ = left.send(());
        true
    }

    async fn step(&mut self, commands: &mut mpsc::Receiver<Command>) -> Step {
        let wake = self.wake();
        let reads = self.poll.as_ref().filter(|poll| poll.reads && self.core.may_return_records());
        let reads = reads.map(|poll| poll.deadline);
        let sleep = self.runtime.clone();
        tokio::select! {
            biased;
            event = self.cluster.event() => Step::Event(event),
            command = commands.recv() => Step::Command(command),
            read = self.reader.poll(reads.unwrap_or_default()), if reads.is_some() => Step::Read(read),
            () = sleep.sleep_until(wake) => Step::Time,
        }
    }

    /// The time of the next timer.
    fn wake(&mut self) -> Instant {
        let now = self.processed_until;
        let finding = self.core.coordinator().needs_lookup(now).then(|| self.cluster.retry_any_at());
        let deadlines = [
            self.poll.as_ref().map(|poll| poll.deadline),
            self.commit.as_ref().map(|(deadline, _)| *deadline),
            self.leave.as_ref().map(|(deadline, _)| *deadline),
        ];
        let others = [self.core.wake(now), finding, Some(self.cluster.wake())];
        // Work that is already due but blocked waits for an event.
        deadlines
            .into_iter()
            .chain(others)
            .flatten()
            .filter(|at| *at > now)
            .min()
            .unwrap_or(Instant(u64::MAX))
    }
}

/// Maps a permanent failure to send a request to an error code. Returns `None` for a transient failure.
fn permanent_send_error(error: &CallError) -> Option<ErrorCode> {
    match error {
        CallError::Unspoken | CallError::Encode(_) => Some(ErrorCode::UnsupportedVersion),
        _ => None,
    }
}

#[cfg(test)]
#[path = "task_test.rs"]
mod tests;

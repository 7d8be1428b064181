//! The member's background task: sends the core's requests to the coordinator and reads the assigned
//! partitions.
//!
//! The task keeps sending heartbeats while the application processes records. It reads records only while the
//! application waits in a poll, so positions cover exactly what polls have returned, and those are not
//! auto-committed before the next poll.

use super::config::{Assignment, Change, CommitError, GroupConfig, MemberError, Offsets, Place, Polled};
use super::handle::Command;
use super::membership::{Ask, Membership, Question, Told, Why};
use super::requests;
use crate::broker_rotation::Round;
use crate::cluster::{Cluster, ClusterConfig, Peer};
use crate::consumer::{ConsumeError, Consumed, Consumer, ConsumerConfig, Reset, Start, Trouble};
use crate::error::CallError;
use model::time::{Duration, Instant};
use protocol::{ErrorCode, Request};
use runtime::Runtime;
use std::collections::{BTreeSet, VecDeque};
use tokio::sync::{mpsc, oneshot};

/// The margin that the JoinGroup request timeout adds to the rebalance timeout.
const JOIN_LAPSE: Duration = Duration::from_secs(5);

/// A response to one of the task's requests.
enum Answer {
    /// The coordinator's node ID, host and port, or an error code. `Err(None)` means that no response
    /// arrived.
    Found(Result<(i32, String, i32), Option<ErrorCode>>),
    Told {
        request: u64,
        told: Told,
    },
}

/// The input that woke the task.
enum Step<R: Runtime> {
    Event(crate::cluster::Event<R, Answer>),
    Command(Option<Command>),
    Read(Result<Vec<Consumed>, ConsumeError>),
    Time,
}

/// A poll in which the application is waiting.
struct Poll {
    deadline: Instant,
    polled: oneshot::Sender<Result<Polled, MemberError>>,
}

struct Task<R: Runtime> {
    runtime: R,
    /// Connections for the coordinator and for the group leader's metadata. The consumer has its own, because
    /// a broker responds in order and may delay a fetch or a join for a long time.
    cluster: Cluster<R, Answer>,
    reader: Consumer<R>,
    core: Membership,
    reset: Reset,
    /// The partitions assigned to `reader`.
    reading: BTreeSet<Place>,
    /// Partition errors that have not been reported yet.
    errors: VecDeque<ConsumeError>,
    /// The brokers that have been tried for FindCoordinator.
    finders: Round,
    /// The coordinator to which requests were last sent.
    coordinator: Option<i32>,
    poll: Option<Poll>,
    commit: Option<(Instant, oneshot::Sender<Result<(), CommitError>>)>,
    leave: Option<(Instant, oneshot::Sender<()>)>,
}

pub(super) async fn run<R: Runtime>(
    runtime: R,
    cluster: ClusterConfig,
    consumer: ConsumerConfig,
    group: GroupConfig,
    mut commands: mpsc::Receiver<Command>,
) {
    let mut task = Task {
        cluster: Cluster::new(runtime.clone(), cluster.clone()),
        reset: consumer.reset,
        reader: Consumer::new(runtime.clone(), cluster, consumer),
        core: Membership::new(group, runtime.now()),
        runtime,
        reading: BTreeSet::new(),
        errors: VecDeque::new(),
        finders: Round::default(),
        coordinator: None,
        poll: None,
        commit: None,
        leave: None,
    };
    while !task.turn() {
        match task.step(&mut commands).await {
            Step::Time => {}
            Step::Event(event) => {
                if let Some(answer) = task.cluster.handle(event) {
                    task.answered(answer);
                }
            }
            Step::Read(Ok(records)) => task.answer_poll(Ok(Polled::Records(records))),
            Step::Read(Err(error)) => {
                // The topic may have been deleted, which the group leader must notice.
                task.cluster.metadata_mut().stale();
                task.answer_poll(Err(MemberError::Partition(error)));
            }
            Step::Command(Some(command)) => task.command(command),
            // The handle was dropped. Exit without a LeaveGroup request, as after a crash.
            Step::Command(None) => return,
        }
    }
}

impl<R: Runtime> Task<R> {
    /// Does all work that is possible now. Returns true once the member has finished leaving.
    fn turn(&mut self) -> bool {
        let (now, draw) = (self.runtime.now(), self.runtime.draw());
        if self.has_left(now) {
            return true;
        }
        self.serve_owner(now);
        self.core.tick(now, draw);
        self.let_go();
        if (self.poll.is_some() || self.leave.is_some())
            && let Some(why) = self.core.wants_commit(now)
        {
            self.core.commit(why, self.progress(), now);
        }
        for topic in self.core.topics() {
            // A topic beyond the tracking limit stays unknown and is not read.
            self.cluster.metadata_mut().want(&topic);
        }
        self.cluster.turn();
        self.core.learn(self.cluster.metadata());
        self.find_coordinator(now, draw);
        self.ask_coordinator(now, draw);
        self.tell_commit(now);
        false
    }

    /// Completes a waiting poll with an error, an assignment change or a timeout. These take priority over
    /// records.
    fn serve_owner(&mut self, now: Instant) {
        if self.poll.is_none() {
            return;
        }
        if let Some(code) = self.core.refusal() {
            return self.answer_poll(Err(MemberError::Refused(code)));
        }
        if let Some(change) = self.core.news(now) {
            if let Change::Assigned(assignment) = &change {
                self.begin(assignment);
            }
            return self.answer_poll(Ok(Polled::Change(change)));
        }
        if let Some(error) = self.errors.pop_front() {
            return self.answer_poll(Err(MemberError::Partition(error)));
        }
        if self.poll.as_ref().is_some_and(|poll| poll.deadline <= now) {
            self.answer_poll(Ok(Polled::Records(Vec::new())));
        }
    }

    fn answer_poll(&mut self, polled: Result<Polled, MemberError>) {
        if let Some(poll) = self.poll.take() {
            // A dropped handle is detected when the command channel closes.
            let _ = poll.polled.send(polled);
        }
    }

    /// Starts reading newly assigned partitions at their committed offsets.
    fn begin(&mut self, assignment: &Assignment) {
        for (place, read) in &assignment.added {
            let start = match (read, self.reset) {
                (Some(read), _) => Ok(Start::After(*read)),
                (None, Reset::Earliest) => Ok(Start::Earliest),
                (None, Reset::Latest) => Ok(Start::Latest),
                (None, Reset::Error) => Err(Trouble::NothingCommitted),
            };
            let begun = start.and_then(|start| match self.reader.assign(&place.0, place.1, start) {
                true => Ok(()),
                false => Err(Trouble::Refused(ErrorCode::InvalidRequest)),
            });
            if let Err(trouble) = begun {
                let (topic, partition) = place.clone();
                self.errors.push_back(ConsumeError { topic, partition, offset: -1, trouble });
            }
            self.reading.insert(place.clone());
        }
    }

    /// Stops reading the partitions that the member no longer owns.
    fn let_go(&mut self) {
        let Task { reader, core, reading, errors, .. } = self;
        reading.retain(|place| {
            let held = core.held().contains(place);
            if !held {
                reader.unassign(&place.0, place.1);
                errors.retain(|error| (&error.topic, error.partition) != (&place.0, place.1));
            }
            held
        });
    }

    /// The current positions of all owned partitions.
    fn progress(&self) -> Offsets {
        let read = |place: &Place| Some((place.clone(), self.reader.progress(&place.0, place.1)?));
        self.core.held().iter().filter_map(read).collect()
    }

    fn find_coordinator(&mut self, now: Instant, draw: u64) {
        if !self.core.coordinator().is_wanted(now) {
            return;
        }
        let Some(peer) = self.cluster.ready_in(&mut self.finders) else { return };
        self.core.coordinator().asked(now);
        let question = requests::find(self.core.config());
        let asked = self.cluster.ask(peer, i16::MAX, &question, |result| {
            Answer::Found(result.map_err(|_| None).and_then(|answer| requests::found(answer).map_err(Some)))
        });
        if let Err(error) = asked {
            self.core.coordinator_not_found(unasked(&error), now, draw);
        }
    }

    fn ask_coordinator(&mut self, now: Instant, draw: u64) {
        let node = self.core.coordinator().node();
        if let Some(before) = self.coordinator.take_if(|before| Some(*before) != node) {
            // Close the old connection, so that its in-flight requests cannot interleave with those to the
            // new coordinator.
            self.cluster.hang_up(before);
        }
        let Some(node) = node else { return };
        self.coordinator = Some(node);
        if !self.cluster.ready(node) {
            let is_known = self.cluster.metadata().nodes().contains_key(&node);
            if !is_known || self.cluster.retry_at(node).is_some() {
                self.core.lose_coordinator(now, draw);
            }
            return;
        }
        while let Some(ask) = self.core.ask(now) {
            self.ask(node, ask, now, draw);
        }
    }

    fn ask(&mut self, node: i32, Ask { request, question }: Ask, now: Instant, draw: u64) {
        let config = self.core.config().clone();
        let patience = self.cluster.config().request_timeout.max(config.poll_interval_max + JOIN_LAPSE);
        let newest = requests::NAMED_VERSION;
        let asked = match question {
            Question::Join(who, subscriptions) => {
                let question = requests::join(&config, who, subscriptions);
                self.put(node, request, i16::MAX, patience, &question, requests::joined)
            }
            Question::Sync(who, assignor, assignments) => {
                let question = requests::sync(&config, who, assignor, assignments);
                self.put(node, request, i16::MAX, patience, &question, requests::synced)
            }
            Question::Heartbeat(who) => {
                let question = requests::heartbeat(&config, who);
                self.put(node, request, i16::MAX, patience, &question, requests::beaten)
            }
            Question::Leave(who) => {
                let question = requests::leave(&config, who);
                self.put(node, request, i16::MAX, patience, &question, requests::left)
            }
            Question::Commit(who, offsets) => {
                let question = requests::commit(&config, who, offsets);
                self.put(node, request, newest, patience, &question, requests::committed)
            }
            Question::Fetch(places) => {
                let question = requests::fetch(&config, places);
                self.put(node, request, newest, patience, &question, requests::fetched)
            }
        };
        if let Err(error) = asked {
            let told = unasked(&error).map_or(Told::Nothing, Told::Refused);
            self.core.answered(request, told, now, draw);
        }
    }

    fn put<Q: Request>(
        &mut self,
        node: i32,
        request: u64,
        newest: i16,
        patience: Duration,
        question: &Q,
        read: fn(Q::Response) -> Told,
    ) -> Result<(), CallError> {
        self.cluster.ask_within(patience, Peer::Node(node), newest, question, move |result| Answer::Told {
            request,
            told: result.map_or(Told::Nothing, read),
        })
    }

    fn answered(&mut self, answer: Answer) {
        let (now, draw) = (self.runtime.now(), self.runtime.draw());
        match answer {
            Answer::Found(Ok((node, host, port))) => {
                self.cluster.metadata_mut().hint_node(node, &host, port);
                self.core.coordinator_found(node, now);
            }
            Answer::Found(Err(code)) => self.core.coordinator_not_found(code, now, draw),
            Answer::Told { request, told } => self.core.answered(request, told, now, draw),
        }
    }

    fn command(&mut self, command: Command) {
        let now = self.runtime.now();
        match command {
            Command::Poll { deadline, polled } => {
                self.core.polled(now);
                self.poll = Some(Poll { deadline, polled });
            }
            Command::Commit { offsets, deadline, committed } => {
                self.commit = Some((deadline, committed));
                if deadline > now {
                    self.core.commit(Why::Owner, offsets, now);
                }
            }
            Command::Starts { told } => {
                let found = |place: &Place| Some((place.clone(), self.reader.found(&place.0, place.1)?));
                // A dropped handle is detected when the command channel closes.
                let _ = told.send(self.core.held().iter().filter_map(found).collect());
            }
            Command::Leave { deadline, left } => {
                (self.poll, self.leave) = (None, Some((deadline, left)));
            }
        }
    }

    /// Reports the result of the application's commit, or that it could not be sent before its deadline.
    fn tell_commit(&mut self, now: Instant) {
        let Some((deadline, _)) = self.commit else { return };
        let outcome = self.core.committed().or_else(|| {
            let unsent = deadline <= now && self.core.withdraw();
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

    async fn step(&mut self, commands: &mut mpsc::Receiver<Command>) -> Step<R> {
        let wake = self.wake();
        let reads = self.poll.as_ref().filter(|_| self.core.reads_on()).map(|poll| poll.deadline);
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
        let now = self.runtime.now();
        let finding = self.core.coordinator().is_wanted(now).then(|| self.cluster.retry_any_at());
        let owner = [
            self.poll.as_ref().map(|poll| poll.deadline),
            self.commit.as_ref().map(|(deadline, _)| *deadline),
            self.leave.as_ref().map(|(deadline, _)| *deadline),
        ];
        let others = [self.core.wake(now), finding, Some(self.cluster.wake())];
        // Work that is already due but blocked waits for an event.
        owner.into_iter().chain(others).flatten().filter(|at| *at > now).min().unwrap_or(Instant(u64::MAX))
    }
}

/// Maps a permanent failure to send a request to an error code. Returns `None` for a transient failure.
fn unasked(error: &CallError) -> Option<ErrorCode> {
    match error {
        CallError::Unspoken | CallError::Encode(_) => Some(ErrorCode::UnsupportedVersion),
        _ => None,
    }
}

#[cfg(test)]
#[path = "task_test.rs"]
mod tests;

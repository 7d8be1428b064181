//! Sends requests to leaders and coordinators, retries them, and makes some of them arrive late.
//!
//! For a late request, the client gives up the connection as if the request had timed out. A task writes the
//! request to that connection after a delay, while the client continues on a new one. Or the task writes it
//! at once, and the client continues while the broker handles it.

use super::requests::Api;
use crate::workload::{Client, Session, coordinators};
use client::single::Topic;
use model::time::Duration;
use protocol::{ApiKey, ErrorCode, Request};
use runtime::Runtime;
use sim_checkers::checkers::TopicPartition;
use sim_checkers::checkers::transactions::Name;
use sim_runtime::runtime::SimTask;
use std::collections::BTreeMap;

/// Timeout of one attempt.
pub(in crate::workload) const REQUEST_MS: u64 = 3_000;
/// Time limit for all attempts of a request.
const RETRIES_MS: u64 = 8_000;
const BACKOFF_MS_MAX: u64 = 400;
/// A late request is delayed by up to two to this power microseconds.
const DELAY_BITS_MAX: u64 = 21;
/// Percentage of late requests that the client does not retry.
const GIVE_UP_PERCENT: u32 = 40;
/// Percentage of late requests that are sent at once, and the bits of the client's delay after them.
const AT_ONCE_PERCENT: u32 = 50;
const WAIT_BITS_MAX: u64 = 15;
/// InitProducerId and TxnOffsetCommit are rare, so they are late this many times as often, up to a
/// percentage.
const RARE_FACTOR: u32 = 4;
const RARE_PERCENT_MAX: u32 = 60;

/// The receiver of a request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::workload) enum Target {
    Leader(TopicPartition),
    TransactionCoordinator(String),
    GroupCoordinator(String),
}

/// Why a request did not succeed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::workload) enum Failure {
    /// The broker knows a later epoch.
    Fenced,
    Rejected(ErrorCode),
    /// The client stopped retrying.
    Unanswered,
}

/// One connection for each target.
pub(in crate::workload) struct Router {
    sessions: BTreeMap<Target, Session>,
    topics: BTreeMap<String, Topic>,
    /// Whether the requests use the versions of the new protocol.
    pub(in crate::workload) new_protocol: bool,
    late_percent: u32,
    late: Vec<SimTask<()>>,
}

impl Router {
    /// Waits until a broker knows the client's topics. Returns `None` at the client's deadline.
    pub(in crate::workload) async fn open(client: &mut Client, late_percent: u32) -> Option<Router> {
        loop {
            let session = Session::open(client).await?;
            let known = client.context.topics.iter().map(|spec| session.topic(&spec.name));
            if let Some(topics) = known.map(|topic| Some((topic?.name.clone(), topic?.clone()))).collect() {
                let (sessions, late) = (BTreeMap::new(), Vec::new());
                return Some(Router { sessions, topics, new_protocol: false, late_percent, late });
            }
            client.rest_ms(100).await;
        }
    }

    /// One of the client's topics.
    pub(in crate::workload) fn topic(&self, name: &str) -> &Topic {
        &self.topics[name]
    }

    /// Closes the connection to a target, so that the next request looks for it again.
    pub(in crate::workload) fn forget(&mut self, target: &Target) {
        self.sessions.remove(target);
    }

    /// The session with a target. Makes one attempt to open it.
    pub(in crate::workload) async fn session(
        &mut self,
        client: &mut Client,
        target: &Target,
    ) -> Option<&mut Session> {
        if !self.sessions.contains_key(target) {
            let session = match target {
                Target::Leader((topic, partition)) => {
                    Session::open(client).await?.with_leader(client, topic, *partition).await?
                }
                Target::TransactionCoordinator(id) => coordinators::transaction_session(client, id).await?,
                Target::GroupCoordinator(group) => coordinators::session(client, group).await?,
            };
            self.sessions.insert(target.clone(), session);
        }
        self.sessions.get_mut(target)
    }

    /// Makes one attempt in the session's version, but at least in `version_min`.
    pub(in crate::workload) async fn call<Q: Request>(
        &mut self,
        client: &mut Client,
        target: &Target,
        version_min: i16,
        request: &Q,
    ) -> Option<Q::Response> {
        let session = self.session(client, target).await?;
        let version = session.version::<Q>().max(version_min);
        let response = session.connection.call(version, request, client.after_ms(REQUEST_MS)).await.ok();
        if response.is_none() {
            self.forget(target);
        }
        response
    }

    /// Sends one request until it succeeds. The checkers learn of each attempt of a `transaction`'s request.
    pub(in crate::workload) async fn send<Q: Api>(
        &mut self,
        client: &mut Client,
        target: &Target,
        transaction: Option<Name>,
        request: Q,
    ) -> Result<Q::Response, Failure> {
        self.send_all(client, target, transaction, &[request]).await.map(|mut responses| responses.remove(0))
    }

    /// Like [`Router::send`], with all requests in flight at once. A retry starts at the first that failed.
    pub(in crate::workload) async fn send_all<Q: Api>(
        &mut self,
        client: &mut Client,
        target: &Target,
        transaction: Option<Name>,
        requests: &[Q],
    ) -> Result<Vec<Q::Response>, Failure> {
        let late_percent = match Q::KEY {
            ApiKey::InitProducerId | ApiKey::TxnOffsetCommit => {
                (RARE_FACTOR * self.late_percent).min(RARE_PERCENT_MAX)
            }
            _ => self.late_percent,
        };
        if client.percent(late_percent) {
            self.send_late(client, target, transaction, requests[0].clone()).await;
            if client.percent(GIVE_UP_PERCENT) {
                return Err(Failure::Unanswered);
            }
        }
        let (deadline, mut backoff_ms) = (client.after_ms(RETRIES_MS), 5);
        let mut responses = Vec::new();
        loop {
            let left = &requests[responses.len()..];
            match self.attempt(client, target, transaction, left, &mut responses).await {
                Some(ErrorCode::None) => return Ok(responses),
                Some(ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch) => {
                    return Err(Failure::Fenced);
                }
                Some(ErrorCode::ConcurrentTransactions | ErrorCode::CoordinatorLoadInProgress) => {}
                Some(code) if !is_retriable(code) => return Err(Failure::Rejected(code)),
                _ => self.forget(target),
            }
            if client.over() || client.runtime.now() > deadline {
                return Err(Failure::Unanswered);
            }
            client.rest_ms(backoff_ms).await;
            backoff_ms = BACKOFF_MS_MAX.min(2 * backoff_ms);
        }
    }

    /// Adds the responses before the first error, and returns that error. Returns `None` without a response.
    pub(in crate::workload) async fn attempt<Q: Api>(
        &mut self,
        client: &mut Client,
        target: &Target,
        transaction: Option<Name>,
        requests: &[Q],
        responses: &mut Vec<Q::Response>,
    ) -> Option<ErrorCode> {
        let new_protocol = self.new_protocol;
        let session = self.session(client, target).await?;
        let (deadline, mut pending) = (client.after_ms(REQUEST_MS), Vec::new());
        for request in requests {
            let (requested, responded) = request.attempt(transaction).unzip();
            requested.into_iter().for_each(|observed| client.report(observed));
            let version = request.version(session.version::<Q>(), new_protocol);
            pending.push((responded, session.connection.post(version, request).ok()?));
        }
        let mut first_error = ErrorCode::None;
        for (responded, pending) in pending {
            let response = pending.response(deadline).await.ok()?;
            responded.into_iter().for_each(|observed| client.report(observed));
            if first_error == ErrorCode::None {
                first_error = Q::error(&response).map_or(ErrorCode::UnknownServerError, ErrorCode::from_code);
                responses.extend((first_error == ErrorCode::None).then_some(response));
            }
        }
        Some(first_error)
    }

    async fn send_late<Q: Api>(
        &mut self,
        client: &mut Client,
        target: &Target,
        transaction: Option<Name>,
        request: Q,
    ) {
        let _ = self.session(client, target).await;
        let Some(mut session) = self.sessions.remove(target) else { return };
        let version = request.version(session.version::<Q>(), self.new_protocol);
        let (now, at_once) = (client.runtime.now(), client.percent(AT_ONCE_PERCENT));
        let bits = client.stream.between(7, if at_once { WAIT_BITS_MAX } else { DELAY_BITS_MAX });
        let later = now + Duration::from_micros(client.stream.below(1 << bits));
        let (at, continues_at) = if at_once { (now, later) } else { (later, now) };
        let (requested, responded) = request.attempt(transaction).unzip();
        requested.into_iter().for_each(|observed| client.report(observed));
        let (runtime, context, name) = (client.runtime.clone(), client.context.clone(), client.name.clone());
        self.late.retain(|task| !task.is_finished());
        self.late.push(client.runtime.spawn("late-request", async move {
            runtime.sleep_until(at).await;
            let deadline = at + Duration::from_millis(REQUEST_MS);
            let is_answered = session.connection.call(version, &request, deadline).await.is_ok();
            if let Some(responded) = responded.filter(|_| is_answered) {
                context.recorder.transactional(&name, context.world.now(), responded);
            }
        }));
        client.runtime.sleep_until(continues_at).await;
    }

    /// Waits for the late requests.
    pub(super) async fn close(self) {
        for task in self.late {
            // A task is aborted only when this machine is going down.
            let _ = task.await;
        }
    }
}

/// Whether the client must look for the target again and retry.
fn is_retriable(code: ErrorCode) -> bool {
    use ErrorCode::*;
    matches!(
        code,
        NotLeaderOrFollower
            | UnknownTopicOrPartition
            | UnknownTopicId
            | RequestTimedOut
            | NetworkException
            | KafkaStorageError
            | NotEnoughReplicas
            | NotEnoughReplicasAfterAppend
            | NotCoordinator
            | CoordinatorNotAvailable
    )
}

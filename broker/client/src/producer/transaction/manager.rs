//! The transaction manager, a state machine without I/O: applies the application's calls, decides which
//! request a coordinator gets next, and tells the producer's core to which partitions it may write.
//!
//! ```text
//!                 init          begin              commit              EndTxn
//! uninitialized ───────▶ ready ───────▶ open ───────────────▶ committing ──────▶ ready
//!                                        │ │                     │
//!                                        │ └─ error ▶ abortable ◀┘ error
//!                                        │               │ abort       EndTxn
//!                                        └─── abort ─────┴────▶ aborting ──────▶ ready
//! ```
//!
//! Any state can end in a fatal error. At most one coordinator request is in flight. Responses are handled in
//! `responses`.

mod responses;

use super::config::{TransactionConfig, TransactionError, TransactionFailure};
use crate::backoff::Backoff;
use crate::coordinator::Coordinator;
use crate::group::{GroupMetadata, Offsets};
use crate::producer::batch::ProducerIdAndEpoch;
use crate::producer::core::{Core, TopicPartition};
use crate::producer::partition_queue::RecordOutcome;
use crate::producer::record::Cause;
use model::time::{Duration, Instant};
use protocol::ErrorCode;
use std::collections::{BTreeMap, BTreeSet};

/// The time without a response after which the producer checks whether the coordinator has moved.
const COORDINATOR_CHECK_INTERVAL: Duration = Duration::from_millis(500);
pub(super) const NO_TRANSACTION: &str = "no transaction is open";

/// A call from the application.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Call {
    Init,
    Begin,
    SendOffsets(Offsets, GroupMetadata),
    Commit,
    Abort,
}

/// The two transaction protocols of KIP-890.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Protocol {
    V1,
    V2,
}

/// The coordinator to which a request goes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::producer) enum Target {
    Transaction,
    Group(String),
}

/// A request to a coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Request {
    /// The current producer ID and epoch are included to bump the epoch (KIP-360).
    InitProducerId(Option<ProducerIdAndEpoch>),
    AddPartitions(ProducerIdAndEpoch, Vec<TopicPartition>),
    AddOffsets(ProducerIdAndEpoch, String),
    CommitOffsets(ProducerIdAndEpoch, Offsets, GroupMetadata),
    End {
        identity: ProducerIdAndEpoch,
        commit: bool,
    },
}

/// The outcome of a request to a coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::producer) enum Response {
    /// Success, with the producer ID and epoch to use from now on if the response has them.
    Done(Option<ProducerIdAndEpoch>),
    Error(ErrorCode),
    /// No response arrived, and the coordinator may still process the request.
    Lost,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum State {
    Uninitialized,
    Ready,
    Open,
    Committing,
    Aborting,
    Abortable(TransactionFailure),
    Fatal(TransactionFailure),
}

/// What the producer knows about its current transaction.
#[derive(Debug, Default)]
struct Transaction {
    /// Whether a request that can start the transaction on the coordinator may have been sent.
    requested: bool,
    /// Whether the coordinator has confirmed the start. Only the old protocol needs this.
    confirmed: bool,
    /// The groups that AddOffsetsToTxn has added.
    groups: BTreeSet<String>,
    /// Whether the epoch is unsafe to reuse: a sequence may have a gap, or a request may arrive late.
    needs_new_epoch: bool,
    /// The number of EndTxn requests that were sent to commit.
    commit_attempts: u32,
}

#[derive(Debug)]
pub(super) struct Manager {
    config: TransactionConfig,
    backoff: Backoff,
    state: State,
    identity: Option<ProducerIdAndEpoch>,
    /// Whether InitProducerId must succeed before any other request is sent.
    needs_init: bool,
    /// The protocol of the current epoch.
    protocol: Protocol,
    /// The protocol for the next epoch that InitProducerId returns.
    preferred_protocol: Protocol,
    transaction: Transaction,
    /// The call whose result the application has not taken yet, and that result once it is known.
    pending: Option<(Call, Option<Result<(), TransactionError>>)>,
    /// The transaction coordinator, and the coordinator of the last group whose offsets were sent.
    coordinators: BTreeMap<Target, Coordinator>,
    in_flight: Option<(u64, Request)>,
    next_request: u64,
    /// The time at which to look up the coordinator again, if it has not responded by then.
    check_coordinator_at: Option<Instant>,
    /// The end of the backoff, after `failures` consecutive retriable errors.
    not_before: Instant,
    failures: u32,
    outcomes: Vec<RecordOutcome>,
}

impl Manager {
    pub(super) fn new(config: TransactionConfig, backoff: Backoff) -> Manager {
        Manager {
            config,
            backoff,
            state: State::Uninitialized,
            identity: None,
            needs_init: false,
            protocol: Protocol::V1,
            preferred_protocol: Protocol::V1,
            transaction: Transaction::default(),
            pending: None,
            coordinators: BTreeMap::new(),
            in_flight: None,
            next_request: 0,
            check_coordinator_at: None,
            not_before: Instant(0),
            failures: 0,
            outcomes: Vec::new(),
        }
    }

    pub(super) fn config(&self) -> &TransactionConfig {
        &self.config
    }

    pub(super) fn protocol(&self) -> Protocol {
        self.protocol
    }

    /// Records the cluster's `transaction.version`. The protocol changes only together with the epoch.
    pub(super) fn set_transaction_version(&mut self, level: i16) {
        self.preferred_protocol =
            if self.config.protocol_v2 && level >= 2 { Protocol::V2 } else { Protocol::V1 };
    }

    /// Starts a call, or resumes the pending one. [`Manager::take_result`] returns the result of an accepted
    /// call.
    pub(super) fn call(&mut self, call: Call, records: &mut Core) -> Result<(), TransactionError> {
        let invalid = |why| Err(TransactionError::InvalidState(why));
        self.collect_outcomes(records);
        let pending = self.pending.as_ref().map(|(pending, _)| pending);
        if pending == Some(&call) {
            return Ok(());
        }
        if let State::Fatal(failure) = &self.state {
            return Err(TransactionError::Fatal(failure.clone()));
        }
        if pending.is_some() && !(call == Call::Abort && self.may_abort()) {
            return invalid("the previous call timed out and must be repeated");
        }
        let mut result = None;
        match (&call, &self.state) {
            (Call::Init, State::Uninitialized) => self.needs_init = true,
            (Call::Init, _) => return invalid("the producer is already initialized"),
            (_, State::Uninitialized) => return invalid("the producer is not initialized"),
            (Call::Abort, _) if self.may_abort() => {
                self.state = State::Aborting;
                self.stop_writing(records);
            }
            (_, State::Abortable(failure)) => return Err(TransactionError::Abortable(failure.clone())),
            (Call::Begin, State::Ready) => (self.state, result) = (State::Open, Some(Ok(()))),
            (Call::Begin, _) => return invalid("a transaction is already open"),
            (Call::SendOffsets(offsets, group), State::Open) => {
                let target = Target::Group(group.group.clone());
                self.coordinators.retain(|known, _| *known == Target::Transaction || *known == target);
                result = offsets.is_empty().then_some(Ok(()));
            }
            (Call::Commit, State::Open) => self.state = State::Committing,
            _ => return invalid(NO_TRANSACTION),
        }
        self.pending = Some((call, result));
        Ok(())
    }

    /// Takes the result of the pending call, once it is known.
    pub(super) fn take_result(&mut self) -> Option<Result<(), TransactionError>> {
        self.pending.take_if(|(_, result)| result.is_some())?.1
    }

    /// Takes the outcomes of the records. The manager reads them first, because a failed record fails its
    /// transaction.
    pub(super) fn take_outcomes(&mut self, records: &mut Core) -> Vec<RecordOutcome> {
        self.collect_outcomes(records);
        std::mem::take(&mut self.outcomes)
    }

    /// Applies the progress of the records and the timers. Call it before any request is sent.
    pub(super) fn tick(&mut self, records: &mut Core, now: Instant) {
        self.collect_outcomes(records);
        if self.is_writing() && !self.needs_init && self.protocol == Protocol::V2 {
            let partitions = records.partitions_to_add();
            self.transaction.requested |= !partitions.is_empty();
            records.add_partitions(partitions);
        }
        if self.state == State::Committing {
            records.flush(true);
        }
        let is_ending = matches!(self.state, State::Committing | State::Aborting);
        if is_ending && !self.transaction.requested && records.charge() == 0 {
            // The coordinator does not know this transaction.
            self.finish_transaction(records);
        }
        match (self.target(records, now), self.check_coordinator_at) {
            (None, _) => self.check_coordinator_at = None,
            (Some(_), Some(at)) if at > now => {}
            (Some(target), overdue) => {
                if overdue.is_some() {
                    self.coordinator(&target).suspect();
                }
                self.check_coordinator_at = Some(now + COORDINATOR_CHECK_INTERVAL);
            }
        }
    }

    /// The coordinator of the request that is in flight or needed next.
    pub(super) fn target(&self, records: &Core, now: Instant) -> Option<Target> {
        match &self.in_flight {
            Some((_, request)) => Some(request.target()),
            None => self.needed_request(records, now).map(|request| request.target()),
        }
    }

    /// The lookup state of a coordinator.
    pub(super) fn coordinator(&mut self, target: &Target) -> &mut Coordinator {
        self.coordinators.entry(target.clone()).or_default()
    }

    /// Returns the request to send to [`Manager::target`] now, with its ID, and marks it as in flight.
    pub(super) fn next_request(&mut self, records: &Core, now: Instant) -> Option<(u64, Request)> {
        if self.in_flight.is_some() || self.not_before > now {
            return None;
        }
        let request = self.needed_request(records, now)?;
        match request {
            Request::InitProducerId(_) => {}
            Request::End { commit, .. } => self.transaction.commit_attempts += u32::from(commit),
            _ => self.transaction.requested = true,
        }
        self.next_request += 1;
        self.in_flight = Some((self.next_request, request));
        self.in_flight.clone()
    }

    /// The next time after `now` at which a timer creates new work.
    pub(super) fn wake(&self, now: Instant) -> Option<Instant> {
        let lookups = self.coordinators.values().map(Coordinator::wake);
        lookups.chain(self.check_coordinator_at).chain([self.not_before]).filter(|at| *at > now).min()
    }

    fn needed_request(&self, records: &Core, now: Instant) -> Option<Request> {
        if self.needs_init {
            return Some(Request::InitProducerId(self.identity));
        }
        let (identity, is_v1) = (self.identity?, self.protocol == Protocol::V1);
        if self.is_writing() && is_v1 {
            let partitions = records.partitions_to_add();
            if !partitions.is_empty() {
                return Some(Request::AddPartitions(identity, partitions));
            }
        }
        match (&self.state, &self.pending) {
            (State::Open, Some((Call::SendOffsets(offsets, group), None))) => {
                Some(match is_v1 && !self.transaction.groups.contains(&group.group) {
                    true => Request::AddOffsets(identity, group.group.clone()),
                    false => Request::CommitOffsets(identity, offsets.clone(), group.clone()),
                })
            }
            (State::Committing, _) if records.charge() == 0 => Some(Request::End { identity, commit: true }),
            // A broker that does not verify transactions would append a batch after the marker, which starts
            // a transaction that never ends. The new protocol's epoch bump fences such a batch.
            (State::Aborting, _) if !(is_v1 && records.expects_response(now)) => {
                Some(Request::End { identity, commit: false })
            }
            _ => None,
        }
    }

    fn is_writing(&self) -> bool {
        matches!(self.state, State::Open | State::Committing)
    }

    /// Whether there is a transaction that no request can commit.
    fn may_abort(&self) -> bool {
        matches!(self.state, State::Abortable(_))
            || (self.is_writing() && self.transaction.commit_attempts == 0)
    }

    fn collect_outcomes(&mut self, records: &mut Core) {
        let outcomes = records.take_outcomes();
        let failed = outcomes.iter().find_map(|(_, outcome)| outcome.clone().err());
        self.outcomes.extend(outcomes);
        match failed {
            Some(failed) if self.is_writing() => self.on_record_failed(failed, records),
            // The application may send records before it learns of an error.
            _ if !self.is_writing() && records.charge() > 0 => self.stop_writing(records),
            _ => {}
        }
    }

    /// Fails the remaining records, and abandons a request that would extend the transaction.
    fn stop_writing(&mut self, records: &mut Core) {
        let extends = |(_, request): &mut (u64, Request)| {
            !matches!(request, Request::InitProducerId(_) | Request::End { .. })
        };
        self.transaction.needs_new_epoch |= self.in_flight.take_if(extends).is_some() || records.charge() > 0;
        let words = Some("the record's transaction has failed or was aborted".to_string());
        records.abort(&Cause::Refused { code: ErrorCode::TransactionAbortable, words });
        self.outcomes.extend(records.take_outcomes());
    }

    fn finish_transaction(&mut self, records: &mut Core) {
        let Transaction { requested, needs_new_epoch, .. } = std::mem::take(&mut self.transaction);
        self.needs_init |= (requested && needs_new_epoch) || self.protocol != self.preferred_protocol;
        self.state = State::Ready;
        records.end_transaction();
        records.flush(false);
        self.complete(Ok(()));
    }

    /// Sets the result of the pending call, unless it has one.
    fn complete(&mut self, result: Result<(), TransactionError>) {
        if let Some((_, pending)) = &mut self.pending {
            pending.get_or_insert(result);
        }
    }
}

impl Request {
    pub(super) fn target(&self) -> Target {
        match self {
            Request::CommitOffsets(_, _, group) => Target::Group(group.group.clone()),
            _ => Target::Transaction,
        }
    }

    fn name(&self) -> &'static str {
        match self {
            Request::InitProducerId(_) => "InitProducerId",
            Request::AddPartitions(..) => "AddPartitionsToTxn",
            Request::AddOffsets(..) => "AddOffsetsToTxn",
            Request::CommitOffsets(..) => "TxnOffsetCommit",
            Request::End { .. } => "EndTxn",
        }
    }
}

#[cfg(test)]
#[path = "manager_prop.rs"]
mod properties;
#[cfg(test)]
#[path = "manager_test.rs"]
mod tests;

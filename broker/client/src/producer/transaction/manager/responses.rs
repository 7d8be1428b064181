//! Applies the coordinators' responses and the failures of records to the transaction.
//!
//! * A retriable error or a lost response repeats the request, after a coordinator lookup if needed.
//! * Fencing, a denied transactional ID and any other error from InitProducerId or EndTxn are fatal.
//! * Every other error is abortable. If the producer was fenced after all, the abort reports that.

use super::{Call, Manager, Protocol, Request, Response, State, Target};
use crate::backoff::Backoff;
use crate::producer::batch::ProducerIdAndEpoch;
use crate::producer::core::{Core, Moment};
use crate::producer::record::{Cause, Undelivered};
use crate::producer::transaction::config::{TransactionError, TransactionFailure};
use model::time::Duration;
use protocol::ErrorCode;

/// The first backoff after CONCURRENT_TRANSACTIONS. It is short because the error is normal: it lasts until
/// the coordinator has written the markers of the previous transaction.
const CONCURRENT_TRANSACTIONS_BACKOFF: Duration = Duration::from_millis(2);

impl Manager {
    /// Records the coordinator that a lookup returned.
    pub(in crate::producer::transaction) fn coordinator_found(&mut self, target: &Target, node: i32) {
        if self.coordinators.get_mut(target).is_some_and(|coordinator| coordinator.found(node)) {
            self.abandon_request(target);
        }
    }

    /// Records a failed coordinator lookup. `code` is `None` if no response arrived.
    pub(in crate::producer::transaction) fn coordinator_not_found(
        &mut self,
        target: &Target,
        code: Option<ErrorCode>,
        records: &mut Core,
        moment: Moment,
    ) {
        let Some(coordinator) = self.coordinators.get_mut(target) else { return };
        coordinator.not_found(moment.now, self.backoff, moment.random);
        let is_needed = self.target(records, moment.now).as_ref() == Some(target);
        let Some(code) = code.filter(|code| is_needed && !code.is_retriable()) else { return };
        let failure = TransactionFailure::Rejected { request: "FindCoordinator", code };
        match target {
            Target::Group(_) => self.fail_transaction(failure, records),
            Target::Transaction if self.transaction.commit_attempts > 0 => {
                self.fail_producer(TransactionFailure::CommitUnknown(code), records)
            }
            Target::Transaction => self.fail_producer(failure, records),
        }
    }

    /// Ends the producer after a failed login or certificate check.
    pub(in crate::producer::transaction) fn authentication_failed(
        &mut self,
        code: ErrorCode,
        records: &mut Core,
    ) {
        if matches!(self.state, State::Fatal(_)) {
            return;
        }
        let failure = match self.transaction.commit_attempts {
            0 => TransactionFailure::Rejected { request: "the connection", code },
            _ => TransactionFailure::CommitUnknown(code),
        };
        self.fail_producer(failure, records);
    }

    /// Drops a coordinator after it denied the role or became unreachable.
    pub(in crate::producer::transaction) fn lose_coordinator(&mut self, target: &Target, moment: Moment) {
        let backoff = self.backoff;
        self.coordinator(target).lost(moment.now, backoff, moment.random);
        self.abandon_request(target);
    }

    /// Applies a response, or its absence.
    pub(in crate::producer::transaction) fn handle_response(
        &mut self,
        id: u64,
        response: Response,
        records: &mut Core,
        moment: Moment,
    ) {
        // Ignore a late response to an abandoned request.
        let Some((_, request)) = self.in_flight.take_if(|(pending, _)| *pending == id) else { return };
        let target = request.target();
        self.check_coordinator_at = None;
        match response {
            Response::Done(identity) => {
                self.failures = 0;
                self.coordinator(&target).confirmed();
                self.on_success(request, identity, records);
            }
            Response::Lost => {
                self.transaction.needs_new_epoch |= !self.needs_init;
                self.lose_coordinator(&target, moment);
            }
            Response::Error(
                ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable | ErrorCode::RequestTimedOut,
            ) => self.lose_coordinator(&target, moment),
            Response::Error(code) if code.is_retriable() => {
                let backoff = match code {
                    ErrorCode::ConcurrentTransactions => {
                        Backoff { first: CONCURRENT_TRANSACTIONS_BACKOFF, ..self.backoff }
                    }
                    _ => self.backoff,
                };
                self.failures = self.failures.saturating_add(1);
                self.not_before = moment.now + backoff.after(self.failures, moment.random);
            }
            Response::Error(code) => self.on_error(&request, code, records),
        }
    }

    pub(super) fn on_record_failed(&mut self, failed: Undelivered, records: &mut Core) {
        match failed.cause {
            Cause::Refused { code, .. } if is_fatal(code) => {
                self.fail_producer(TransactionFailure::Record(failed), records)
            }
            _ => self.fail_transaction(TransactionFailure::Record(failed), records),
        }
    }

    fn abandon_request(&mut self, target: &Target) {
        if self.in_flight.take_if(|(_, request)| request.target() == *target).is_some() {
            self.transaction.needs_new_epoch |= !self.needs_init;
        }
    }

    fn on_success(&mut self, request: Request, identity: Option<ProducerIdAndEpoch>, records: &mut Core) {
        match request {
            Request::InitProducerId(_) => {
                let Some(identity) = identity else {
                    return self.on_error(&request, ErrorCode::UnknownProducerId, records);
                };
                (self.needs_init, self.protocol) = (false, self.preferred_protocol);
                self.start_epoch(identity, records);
                if self.state == State::Uninitialized {
                    self.state = State::Ready;
                    self.complete(Ok(()));
                }
            }
            Request::AddPartitions(_, partitions) => {
                self.transaction.confirmed = true;
                records.add_partitions(partitions);
            }
            Request::AddOffsets(_, group) => {
                self.transaction.confirmed = true;
                self.transaction.groups.insert(group);
            }
            Request::CommitOffsets(..) => {
                assert!(matches!(self.pending, Some((Call::SendOffsets(..), None))), "the call is pending");
                self.complete(Ok(()));
            }
            Request::End { .. } => {
                if let Some(identity) = identity {
                    self.start_epoch(identity, records);
                    self.transaction.needs_new_epoch = false;
                }
                self.finish_transaction(records);
            }
        }
    }

    fn start_epoch(&mut self, identity: ProducerIdAndEpoch, records: &mut Core) {
        self.identity = Some(identity);
        records.start_epoch(identity);
    }

    /// Handles an error that no retry can fix.
    fn on_error(&mut self, request: &Request, code: ErrorCode, records: &mut Core) {
        let failure = TransactionFailure::Rejected { request: request.name(), code };
        let is_fatal = is_fatal(code) || code == ErrorCode::InvalidProducerEpoch;
        let is_invalid_state = code == ErrorCode::InvalidTxnState;
        match request {
            Request::End { commit: true, .. } => {
                let is_abortable =
                    matches!(code, ErrorCode::TransactionAbortable | ErrorCode::UnknownProducerId);
                let is_definite = is_fatal || is_abortable || is_invalid_state;
                if is_invalid_state && self.protocol == Protocol::V2 {
                    // The coordinator has aborted this epoch's transaction, for example at its timeout. Had
                    // an earlier attempt committed it, the response would be a success or PRODUCER_FENCED.
                    self.fail_transaction(failure, records);
                } else if self.transaction.commit_attempts > 1 || !is_definite {
                    self.fail_producer(TransactionFailure::CommitUnknown(code), records);
                } else if is_abortable {
                    self.fail_transaction(failure, records);
                } else {
                    self.fail_producer(failure, records);
                }
            }
            // No request has started the transaction, so there is nothing to abort.
            Request::End { .. }
                if is_invalid_state && self.protocol == Protocol::V1 && !self.transaction.confirmed =>
            {
                self.transaction.needs_new_epoch = true;
                self.finish_transaction(records);
            }
            Request::End { .. } | Request::InitProducerId(_) => self.fail_producer(failure, records),
            _ if is_fatal => self.fail_producer(failure, records),
            _ => self.fail_transaction(failure, records),
        }
    }

    fn fail_transaction(&mut self, failure: TransactionFailure, records: &mut Core) {
        self.state = State::Abortable(failure.clone());
        (self.transaction.needs_new_epoch, self.transaction.commit_attempts) = (true, 0);
        self.stop_writing(records);
        self.complete(Err(TransactionError::Abortable(failure)));
    }

    fn fail_producer(&mut self, failure: TransactionFailure, records: &mut Core) {
        self.state = State::Fatal(failure.clone());
        (self.needs_init, self.in_flight) = (false, None);
        self.stop_writing(records);
        self.complete(Err(TransactionError::Fatal(failure)));
    }
}

/// Whether the error ends the producer, whichever request it answers. INVALID_PRODUCER_EPOCH is not listed,
/// because a partition leader also returns it after the transaction has timed out (KIP-588).
fn is_fatal(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::ProducerFenced
            | ErrorCode::InvalidProducerIdMapping
            | ErrorCode::TransactionalIdAuthorizationFailed
            | ErrorCode::ClusterAuthorizationFailed
            | ErrorCode::UnsupportedVersion
    )
}

//! The batch queue of one partition: send order, sequence numbers, retries and epoch bumps.
//!
//! ```text
//!           take                 acknowledged
//! waiting ────────▶ in flight ───────────▶ delivered
//!    ▲                │   ▲
//!    │         failed │   │ take: the oldest first, before any new batch
//!    │                ▼   │
//!    └─ bump_epoch ─ backing off
//! ```
//!
//! `sent` holds batches with a sequence number and no final outcome, and `waiting` holds those without one. A
//! broker accepts only consecutive sequences within a producer epoch, and deduplicates the last five batches.
//! Therefore:
//!
//! * No batch overtakes one that is backing off, and at most five may be in the log unacknowledged.
//! * A batch that is too large for the topic is split in its place, and its halves are retried in turn.
//! * If a later batch is acknowledged, the earlier ones were appended too, which their next attempts will
//!   confirm.
//! * An abandoned batch may leave a sequence *gap*, so no new batch is sent. Later batches are retried, and
//!   an acknowledgement proves that there was no gap. An out-of-order error, or a definite non-retriable
//!   error, proves that there is one. Once all attempts have ended, the queue *bumps the epoch* (KIP-360).
//!   Batches that may have been written fail with an unknown outcome. The rest are resent from sequence 0,
//!   and the broker rejects late requests from the old epoch.
//!
//! A broker with no state for a producer accepts any sequence, even one that follows a batch it just
//! rejected. The second batch of an epoch is therefore sent only after the first is acknowledged.
//!
//! Each queue has its own epoch, because brokers keep producer state per partition. Like Kafka's client
//! without a transactional ID, it bumps the epoch locally: InitProducerId would return a new ID, which fences
//! nothing.
//!
//! In a transaction only the coordinator bumps the epoch. The queue fails the batch at a gap instead, and the
//! transaction manager then fails the others.

use super::batch::{Batch, BatchState, ProducerIdAndEpoch};
use super::config::ProducerConfig;
use super::record::{Cause, Delivered, Record, Undelivered};
use super::retry_policy::{Attempt, ErrorClass, classify};
use crate::metadata::Leader;
use bytes::Bytes;
use model::ProducerId;
use model::time::Instant;
use protocol::ErrorCode;
use std::collections::VecDeque;

/// A record's ticket and its outcome.
pub(super) type RecordOutcome = (u64, Result<Delivered, Undelivered>);

/// A gap in the sequence numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Gap {
    /// A broker's response has confirmed the gap.
    Certain,
    /// There may be a gap after this batch, because its outcome is unknown.
    After(u64),
}

/// The batches of one partition.
#[derive(Debug)]
pub(super) struct PartitionQueue {
    partition: i32,
    transactional: bool,
    /// The batches with a sequence number, oldest first.
    sent: VecDeque<Batch>,
    /// The batches without a sequence number, oldest first. Only the last one is open.
    waiting: VecDeque<Batch>,
    next_batch: u64,
    /// The producer ID and epoch in use, or `None` before the first batch is sent.
    identity: Option<ProducerIdAndEpoch>,
    next_sequence: i32,
    /// Whether a batch has been acknowledged in this epoch.
    established: bool,
    gap: Option<Gap>,
    /// Whether a broker has fenced this producer ID and epoch.
    fenced: bool,
    /// Whether a record has failed with [`ProducerConfig::stops_at_failure`].
    has_stopped: bool,
    /// The producer ID that this queue can no longer use.
    spent: Option<ProducerId>,
    /// The buffer bytes used by the batches.
    charge: usize,
}

/// The inputs that a queue needs in addition to its own state.
#[derive(Clone, Copy)]
pub(super) struct QueueContext<'a> {
    pub(super) now: Instant,
    pub(super) config: &'a ProducerConfig,
    /// Whether batches are sent without waiting for `linger`.
    pub(super) flushing: bool,
    /// A random value for the backoff jitter.
    pub(super) random: u64,
}

impl PartitionQueue {
    pub(super) fn new(partition: i32, transactional: bool) -> PartitionQueue {
        PartitionQueue {
            partition,
            transactional,
            sent: VecDeque::new(),
            waiting: VecDeque::new(),
            next_batch: 0,
            identity: None,
            next_sequence: 0,
            established: false,
            gap: None,
            fenced: false,
            has_stopped: false,
            spent: None,
            charge: 0,
        }
    }

    /// Adds a record, which must fit into a request.
    pub(super) fn push(&mut self, ticket: u64, record: &Record, wall_ms: i64, context: QueueContext<'_>) {
        let config = context.config;
        self.charge += record.bytes_max();
        if let Some(last) = self.waiting.back_mut()
            && last.push(ticket, record, wall_ms, config.batch_bytes)
        {
            return;
        }
        let mut batch = Batch::new(self.next_batch, config.compression, self.transactional, context.now);
        self.next_batch += 1;
        assert!(batch.push(ticket, record, wall_ms, config.batch_bytes), "a new batch accepts any record");
        self.waiting.push_back(batch);
    }

    /// Whether the queue has no batches.
    pub(super) fn is_empty(&self) -> bool {
        self.sent.is_empty() && self.waiting.is_empty()
    }

    /// The buffer bytes used by the queue's records.
    pub(super) fn charge(&self) -> usize {
        self.charge
    }

    /// Whether the queue is blocked until it gets a producer ID.
    pub(super) fn needs_identity(&self, config: &ProducerConfig) -> bool {
        config.idempotent && self.identity.is_none() && !self.waiting.is_empty()
    }

    /// Whether the queue can no longer use this producer ID and needs a new one.
    pub(super) fn has_spent(&self, identity: ProducerIdAndEpoch) -> bool {
        self.spent == Some(identity.id)
    }

    /// Returns the maximum size in bytes of the batch that is ready to send, if there is one.
    pub(super) fn ready(
        &self,
        leader: Leader,
        identity: Option<ProducerIdAndEpoch>,
        context: QueueContext<'_>,
    ) -> Option<usize> {
        if self.gap == Some(Gap::Certain) || self.has_stopped {
            return None;
        }
        let retrying = self.sent.iter().position(|batch| !batch.is_in_flight());
        if let Some(at) = retrying {
            let batch = &self.sent[at];
            let BatchState::BackingOff { not_before, epoch } = batch.state else {
                unreachable!("a sent batch is in flight or backing off")
            };
            let due = not_before <= context.now || leader.epoch > epoch;
            return (at == 0 && due).then(|| batch.bytes_max());
        }
        let is_first_in_epoch = context.config.idempotent && !self.established;
        let limit = if is_first_in_epoch { 1 } else { context.config.in_flight_max };
        if self.gap.is_some() || self.sent.len() >= limit {
            return None;
        }
        if context.config.idempotent && self.identity.or(identity).is_none() {
            return None;
        }
        let first = self.waiting.front()?;
        let lingered = first.created + context.config.linger <= context.now;
        let due = lingered
            || context.flushing
            || self.waiting.len() > 1
            || first.is_full(context.config.batch_bytes);
        due.then(|| first.bytes_max())
    }

    /// Marks the batch that [`PartitionQueue::ready`] found as in flight. Returns its ID and bytes.
    pub(super) fn take(
        &mut self,
        request: u64,
        node: i32,
        leader: Leader,
        identity: Option<ProducerIdAndEpoch>,
        config: &ProducerConfig,
    ) -> (u64, Bytes) {
        let retry = self.sent.front().is_some_and(|first| !first.is_in_flight());
        if !retry {
            let mut batch = self.waiting.pop_front().expect("a batch is ready");
            let records = batch.close();
            if config.idempotent {
                self.identity = self.identity.or(identity);
                batch.sequence = Some(self.next_sequence);
                // Sequences wrap from the highest int32 to 0, as in Kafka.
                self.next_sequence = self.next_sequence.wrapping_add(records) & i32::MAX;
            }
            self.sent.push_back(batch);
        }
        let identity = self.identity;
        let batch = if retry { self.sent.front_mut() } else { self.sent.back_mut() };
        let batch = batch.expect("`sent` is not empty");
        batch.state = BatchState::InFlight { request, node, epoch: leader.epoch };
        let sent = (batch.id, batch.bytes(identity));
        self.assert_invariants(config);
        sent
    }

    /// Applies the result of an attempt.
    pub(super) fn on_attempt_ended(
        &mut self,
        request: u64,
        id: u64,
        attempt: Attempt,
        context: QueueContext<'_>,
        outcomes: &mut Vec<RecordOutcome>,
    ) {
        let sent = |batch: &Batch| {
            batch.id == id
                && matches!(batch.state, BatchState::InFlight { request: sent_in, .. } if sent_in == request)
        };
        // Ignore a late response to an abandoned attempt.
        let Some(at) = self.sent.iter().position(sent) else { return };
        let reported = outcomes.len();
        match attempt {
            Attempt::Acknowledged { base } => self.on_acknowledged(at, base, outcomes),
            Attempt::Lost => self.schedule_retry(at, true, None, context),
            Attempt::Unsent => self.schedule_retry(at, false, None, context),
            Attempt::Rejected { code, message } => self.on_error(at, code, message, context, outcomes),
        }
        self.stop_after_failure(reported, context.config, outcomes);
        self.assert_invariants(context.config);
    }

    /// Abandons the attempts that were sent to a former leader, which is unlikely to respond in time.
    pub(super) fn abandon(&mut self, leader: Leader, context: QueueContext<'_>) {
        let elsewhere = |batch: &Batch| match batch.state {
            BatchState::InFlight { node, epoch, .. } => epoch < leader.epoch && leader.node != Some(node),
            _ => false,
        };
        while let Some(at) = self.sent.iter().position(elsewhere) {
            self.schedule_retry(at, true, None, context);
        }
    }

    /// Expires overdue batches, and bumps the epoch if there is a gap and all attempts have ended.
    pub(super) fn tick(&mut self, context: QueueContext<'_>, outcomes: &mut Vec<RecordOutcome>) {
        let reported = outcomes.len();
        let overdue = |batch: &Batch| batch.created + context.config.delivery_timeout <= context.now;
        while self.waiting.front().is_some_and(overdue) {
            let batch = self.waiting.pop_front().expect("the queue is not empty");
            self.charge -= batch.charge;
            report_expired(batch, false, outcomes);
        }
        while let Some(at) = self
            .sent
            .iter()
            .position(|batch| overdue(batch) && !(batch.is_in_flight() && batch.tickets.is_empty()))
        {
            if self.sent[at].is_in_flight() {
                // Keep the batch until the attempt ends, because the broker may still accept its sequence.
                let batch = &mut self.sent[at];
                let cause = Cause::Overdue { last: batch.last_error };
                report_failure(&mut batch.tickets, &Undelivered { cause, definite: false }, outcomes);
            } else {
                let batch = self.sent.remove(at).expect("the index is valid");
                self.charge -= batch.charge;
                self.open_gap(Gap::After(batch.id), context.config);
                let maybe_written = batch.maybe_written;
                report_expired(batch, maybe_written, outcomes);
            }
        }
        let should_bump = match self.gap {
            None => false,
            Some(Gap::After(_)) => self.sent.is_empty(),
            Some(Gap::Certain) => !self.sent.iter().any(Batch::is_in_flight),
        };
        if should_bump && !self.transactional {
            self.bump_epoch(outcomes);
        }
        self.stop_after_failure(reported, context.config, outcomes);
        self.assert_invariants(context.config);
    }

    /// Stops if an outcome after the first `reported` ones is a failure, and then fails the other records
    /// once their attempts have ended.
    fn stop_after_failure(
        &mut self,
        reported: usize,
        config: &ProducerConfig,
        outcomes: &mut Vec<RecordOutcome>,
    ) {
        self.has_stopped |= config.stops_at_failure && outcomes[reported..].iter().any(|it| it.1.is_err());
        if self.has_stopped && !self.sent.iter().any(Batch::is_in_flight) {
            self.abort(&Cause::Closed, outcomes);
        }
    }

    /// Fails all records with `cause`, because the producer is closing or cannot continue.
    pub(super) fn abort(&mut self, cause: &Cause, outcomes: &mut Vec<RecordOutcome>) {
        for mut batch in self.sent.drain(..).chain(self.waiting.drain(..)) {
            let definite = !batch.maybe_written && !batch.is_in_flight();
            report_failure(&mut batch.tickets, &Undelivered { cause: cause.clone(), definite }, outcomes);
        }
        (self.gap, self.charge) = (None, 0);
    }

    /// Restarts the sequence at 0, because the transaction coordinator has assigned a new epoch.
    pub(super) fn restart_sequence(&mut self) {
        assert!(self.sent.is_empty(), "the batches of the old epoch have ended");
        (self.identity, self.next_sequence, self.gap, self.established) = (None, 0, None, false);
    }

    /// The times at which [`PartitionQueue::tick`] or [`PartitionQueue::ready`] may have new work.
    pub(super) fn wakes(&self, config: &ProducerConfig) -> impl Iterator<Item = Instant> {
        let retry = self.sent.front().and_then(|batch| match batch.state {
            BatchState::BackingOff { not_before, .. } => Some(not_before),
            _ => None,
        });
        let unreported = self.sent.iter().find(|batch| !batch.tickets.is_empty());
        let overdue = |batch: &Batch| batch.created + config.delivery_timeout;
        let lingered = self.waiting.front().map(|batch| batch.created + config.linger);
        [retry, unreported.map(overdue), self.waiting.front().map(overdue), lingered].into_iter().flatten()
    }

    fn on_acknowledged(&mut self, at: usize, base: Option<i64>, outcomes: &mut Vec<RecordOutcome>) {
        let batch = self.sent.remove(at).expect("the index is valid");
        self.charge -= batch.charge;
        self.established = true;
        if let Some(Gap::After(id)) = self.gap
            && id < batch.id
        {
            // The broker accepted a later sequence, so it had accepted the abandoned batch too.
            self.gap = None;
        }
        for (index, ticket) in batch.tickets.into_iter().enumerate() {
            let offset = base.map(|base| base + index as i64);
            outcomes.push((ticket, Ok(Delivered { partition: self.partition, offset })));
        }
    }

    fn on_error(
        &mut self,
        at: usize,
        code: ErrorCode,
        message: Option<String>,
        context: QueueContext<'_>,
        outcomes: &mut Vec<RecordOutcome>,
    ) {
        let batch = &mut self.sent[at];
        let is_too_large = matches!(code, ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge);
        if is_too_large && batch.tickets.len() > 1 && !batch.maybe_written {
            let BatchState::InFlight { epoch, .. } = batch.state else { unreachable!("it was in flight") };
            batch.state = BatchState::BackingOff { not_before: context.now, epoch };
            let second = batch.split_off(context.config.compression, self.transactional);
            return self.sent.insert(at + 1, second);
        }
        match classify(code) {
            ErrorClass::Duplicate => self.on_acknowledged(at, None, outcomes),
            ErrorClass::Retriable { maybe_written } => {
                self.schedule_retry(at, maybe_written, Some(code), context)
            }
            // An earlier batch may still be accepted and fill the gap.
            ErrorClass::OutOfOrder if at > 0 => self.schedule_retry(at, false, Some(code), context),
            ErrorClass::OutOfOrder | ErrorClass::UnknownProducer | ErrorClass::Fenced
                if self.transactional =>
            {
                self.fail(at, false, Cause::Refused { code, words: message }, context, outcomes)
            }
            ErrorClass::OutOfOrder | ErrorClass::UnknownProducer => {
                self.open_gap(Gap::Certain, context.config);
                self.schedule_retry(at, false, Some(code), context);
            }
            ErrorClass::Fenced => {
                self.fenced = context.config.idempotent;
                self.open_gap(Gap::Certain, context.config);
                self.schedule_retry(at, false, Some(code), context);
            }
            ErrorClass::Fatal { maybe_written } => {
                self.fail(at, maybe_written, Cause::Refused { code, words: message }, context, outcomes)
            }
        }
    }

    /// Fails a batch that no retry can deliver.
    fn fail(
        &mut self,
        at: usize,
        maybe_written: bool,
        cause: Cause,
        context: QueueContext<'_>,
        outcomes: &mut Vec<RecordOutcome>,
    ) {
        let mut batch = self.sent.remove(at).expect("the index is valid");
        self.charge -= batch.charge;
        let maybe_written = maybe_written || batch.maybe_written;
        let gap = if maybe_written { Gap::After(batch.id) } else { Gap::Certain };
        self.open_gap(gap, context.config);
        report_failure(&mut batch.tickets, &Undelivered { cause, definite: !maybe_written }, outcomes);
    }

    /// Schedules a retry, or drops the batch if its outcome has already been reported.
    fn schedule_retry(
        &mut self,
        at: usize,
        maybe_written: bool,
        code: Option<ErrorCode>,
        context: QueueContext<'_>,
    ) {
        let batch = &mut self.sent[at];
        let BatchState::InFlight { epoch, .. } = batch.state else { unreachable!("the batch was in flight") };
        batch.maybe_written |= maybe_written;
        batch.failures = batch.failures.saturating_add(1);
        batch.last_error = code;
        let not_before = context.now + context.config.backoff.after(batch.failures, context.random);
        batch.state = BatchState::BackingOff { not_before, epoch };
        if batch.tickets.is_empty() {
            let batch = self.sent.remove(at).expect("the index is valid");
            self.charge -= batch.charge;
            self.open_gap(Gap::After(batch.id), context.config);
        }
    }

    fn open_gap(&mut self, gap: Gap, config: &ProducerConfig) {
        if !config.idempotent {
            return;
        }
        self.gap = match (self.gap, gap) {
            (Some(Gap::After(one)), Gap::After(other)) => Some(Gap::After(one.max(other))),
            (Some(Gap::Certain), _) | (_, Gap::Certain) => Some(Gap::Certain),
            (None, gap) => Some(gap),
        };
    }

    /// Restarts the sequence at 0 in a new epoch, or with a new producer ID.
    fn bump_epoch(&mut self, outcomes: &mut Vec<RecordOutcome>) {
        assert!(!self.sent.iter().any(Batch::is_in_flight), "attempts are still in flight");
        while let Some(mut batch) = self.sent.pop_back() {
            if batch.maybe_written {
                // Resending it in a new epoch could write it twice.
                self.charge -= batch.charge;
                report_failure(
                    &mut batch.tickets,
                    &Undelivered { cause: Cause::Forgotten, definite: false },
                    outcomes,
                );
            } else {
                (batch.state, batch.sequence) = (BatchState::Waiting, None);
                self.waiting.push_front(batch);
            }
        }
        self.identity = match self.identity {
            Some(ProducerIdAndEpoch { id, epoch }) if !self.fenced && epoch < i16::MAX => {
                Some(ProducerIdAndEpoch { id, epoch: epoch + 1 })
            }
            // A new producer ID is needed.
            spent => {
                self.spent = spent.map(|spent| spent.id);
                None
            }
        };
        (self.next_sequence, self.gap, self.fenced, self.established) = (0, None, false, false);
    }

    fn assert_invariants(&self, config: &ProducerConfig) {
        let unconfirmed = self.sent.iter().filter(|batch| batch.is_in_flight() || batch.maybe_written);
        assert!(
            unconfirmed.count() <= config.in_flight_max,
            "more sent batches than a broker can deduplicate"
        );
        let ids = self.sent.iter().chain(&self.waiting).map(|batch| batch.id);
        assert!(ids.is_sorted(), "batches are in submission order");
        if config.idempotent {
            assert!(
                self.sent.iter().all(|batch| batch.sequence.is_some()),
                "every sent batch has a sequence"
            );
        }
        assert!(self.waiting.iter().all(|batch| !batch.maybe_written), "a waiting batch is not in the log");
        let charge: usize = self.sent.iter().chain(&self.waiting).map(|batch| batch.charge).sum();
        assert_eq!(self.charge, charge, "the charge equals the sum over all batches");
    }
}

/// Fails the records of a batch with a delivery timeout.
fn report_expired(mut batch: Batch, maybe_written: bool, outcomes: &mut Vec<RecordOutcome>) {
    let cause = Cause::Overdue { last: batch.last_error };
    report_failure(&mut batch.tickets, &Undelivered { cause, definite: !maybe_written }, outcomes);
}

fn report_failure(tickets: &mut Vec<u64>, error: &Undelivered, outcomes: &mut Vec<RecordOutcome>) {
    outcomes.extend(tickets.drain(..).map(|ticket| (ticket, Err(error.clone()))));
}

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
//! * No batch overtakes one that is backing off, and `sent` holds at most five.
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

use super::batch::{Batch, Identity, Stand};
use super::config::ProducerConfig;
use super::record::{Cause, Delivered, Record, Undelivered};
use super::retry_policy::{Attempt, Verdict, judge};
use crate::metadata::Leader;
use bytes::Bytes;
use model::ProducerId;
use model::time::Instant;
use protocol::ErrorCode;
use std::collections::VecDeque;

/// A record's ticket and its outcome.
pub(super) type Fate = (u64, Result<Delivered, Undelivered>);

/// A gap in the sequence numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Gap {
    /// A broker's response has confirmed the gap.
    Certain,
    /// There may be a gap after this batch, because its outcome is unknown.
    Behind(u64),
}

/// The batches of one partition.
#[derive(Debug)]
pub(super) struct Lane {
    partition: i32,
    /// The batches with a sequence number, oldest first.
    sent: VecDeque<Batch>,
    /// The batches without a sequence number, oldest first. Only the last one is open.
    waiting: VecDeque<Batch>,
    next_batch: u64,
    /// The producer ID and epoch in use, or `None` before the first batch is sent.
    identity: Option<Identity>,
    next_sequence: i32,
    /// Whether a batch has been acknowledged in this epoch.
    established: bool,
    gap: Option<Gap>,
    /// Whether a broker has fenced this producer ID and epoch.
    fenced: bool,
    /// The producer ID that this queue can no longer use.
    spent: Option<ProducerId>,
    /// The buffer bytes used by the batches.
    charge: usize,
}

/// The inputs that a queue needs in addition to its own state.
#[derive(Clone, Copy)]
pub(super) struct Around<'a> {
    pub(super) now: Instant,
    pub(super) rules: &'a ProducerConfig,
    /// Whether batches are sent without waiting for `linger`.
    pub(super) flushing: bool,
    /// A random value for the backoff jitter.
    pub(super) draw: u64,
}

impl Lane {
    pub(super) fn new(partition: i32) -> Lane {
        Lane {
            partition,
            sent: VecDeque::new(),
            waiting: VecDeque::new(),
            next_batch: 0,
            identity: None,
            next_sequence: 0,
            established: false,
            gap: None,
            fenced: false,
            spent: None,
            charge: 0,
        }
    }

    /// Adds a record, which must fit into a request.
    pub(super) fn push(&mut self, ticket: u64, record: &Record, wall_ms: i64, around: Around<'_>) {
        let rules = around.rules;
        self.charge += record.bytes_max();
        if let Some(last) = self.waiting.back_mut()
            && last.push(ticket, record, wall_ms, rules.batch_bytes)
        {
            return;
        }
        let mut batch = Batch::new(self.next_batch, rules.compression, around.now);
        self.next_batch += 1;
        assert!(batch.push(ticket, record, wall_ms, rules.batch_bytes), "a new batch takes a record");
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
    pub(super) fn needs_identity(&self, rules: &ProducerConfig) -> bool {
        rules.idempotent && self.identity.is_none() && !self.waiting.is_empty()
    }

    /// Whether the queue can no longer use this producer ID and needs a new one.
    pub(super) fn has_spent(&self, identity: Identity) -> bool {
        self.spent == Some(identity.id)
    }

    /// Returns the maximum size in bytes of the batch that is ready to send, if there is one.
    pub(super) fn ready(
        &self,
        leader: Leader,
        identity: Option<Identity>,
        around: Around<'_>,
    ) -> Option<usize> {
        if self.gap == Some(Gap::Certain) {
            return None;
        }
        let back = self.sent.iter().position(|batch| !batch.is_in_flight());
        if let Some(at) = back {
            let batch = &self.sent[at];
            let Stand::Back { not_before, epoch } = batch.stand else {
                unreachable!("sent and not in flight")
            };
            let due = not_before <= around.now || leader.epoch > epoch;
            return (at == 0 && due).then(|| batch.bytes_max());
        }
        let first_of_all = around.rules.idempotent && !self.established;
        let most = if first_of_all { 1 } else { around.rules.in_flight_max };
        if self.gap.is_some() || self.sent.len() >= most {
            return None;
        }
        if around.rules.idempotent && self.identity.or(identity).is_none() {
            return None;
        }
        let first = self.waiting.front()?;
        let lingered = first.created + around.rules.linger <= around.now;
        let due =
            lingered || around.flushing || self.waiting.len() > 1 || first.is_full(around.rules.batch_bytes);
        due.then(|| first.bytes_max())
    }

    /// Marks the batch that [`PartitionQueue::ready`] found as in flight. Returns its ID and bytes.
    pub(super) fn take(
        &mut self,
        request: u64,
        node: i32,
        leader: Leader,
        identity: Option<Identity>,
        rules: &ProducerConfig,
    ) -> (u64, Bytes) {
        let again = self.sent.front().is_some_and(|first| !first.is_in_flight());
        if !again {
            let mut batch = self.waiting.pop_front().expect("one that is ready");
            let records = batch.close();
            if rules.idempotent {
                self.identity = self.identity.or(identity);
                batch.sequence = Some(self.next_sequence);
                // Sequences wrap from the highest int32 to 0, as in Kafka.
                self.next_sequence = self.next_sequence.wrapping_add(records) & i32::MAX;
            }
            self.sent.push_back(batch);
        }
        let identity = self.identity;
        let batch = if again { self.sent.front_mut() } else { self.sent.back_mut() };
        let batch = batch.expect("put there, or found there");
        batch.stand = Stand::InFlight { request, node, epoch: leader.epoch };
        let sent = (batch.id, batch.bytes(identity));
        self.assert_invariants(rules);
        sent
    }

    /// Applies the result of an attempt.
    pub(super) fn ended(
        &mut self,
        (request, id): (u64, u64),
        attempt: Attempt,
        around: Around<'_>,
        fates: &mut Vec<Fate>,
    ) {
        let sent = |batch: &Batch| {
            batch.id == id && matches!(batch.stand, Stand::InFlight { request: of, .. } if of == request)
        };
        // Ignore a late response to an abandoned attempt.
        let Some(at) = self.sent.iter().position(sent) else { return };
        match attempt {
            Attempt::Taken { base } => self.taken(at, base, fates),
            Attempt::Lost => self.back(at, true, None, around),
            Attempt::Unsent => self.back(at, false, None, around),
            Attempt::Refused { code, words } => self.refused(at, code, words, around, fates),
        }
        self.assert_invariants(around.rules);
    }

    /// Abandons the attempts that were sent to a former leader, which is unlikely to respond in time.
    pub(super) fn abandon(&mut self, leader: Leader, around: Around<'_>) {
        let elsewhere = |batch: &Batch| match batch.stand {
            Stand::InFlight { node, epoch, .. } => epoch < leader.epoch && leader.node != Some(node),
            _ => false,
        };
        while let Some(at) = self.sent.iter().position(elsewhere) {
            self.back(at, true, None, around);
        }
    }

    /// Expires overdue batches, and bumps the epoch if there is a gap and all attempts have ended.
    pub(super) fn tick(&mut self, around: Around<'_>, fates: &mut Vec<Fate>) {
        let overdue = |batch: &Batch| batch.created + around.rules.delivery_timeout <= around.now;
        while self.waiting.front().is_some_and(overdue) {
            let batch = self.waiting.pop_front().expect("a first one");
            self.charge -= batch.charge;
            tell_lost(batch, false, fates);
        }
        while let Some(at) = self
            .sent
            .iter()
            .position(|batch| overdue(batch) && !(batch.is_in_flight() && batch.tickets.is_empty()))
        {
            if self.sent[at].is_in_flight() {
                // Keep the batch until the attempt ends, because the broker may still accept its sequence.
                let batch = &mut self.sent[at];
                let cause = Cause::Overdue { last: batch.last };
                tell(&mut batch.tickets, &Undelivered { cause, definite: false }, fates);
            } else {
                let batch = self.sent.remove(at).expect("found there");
                self.charge -= batch.charge;
                self.open_gap(Gap::Behind(batch.id), around.rules);
                let doubt = batch.doubt;
                tell_lost(batch, doubt, fates);
            }
        }
        let over = match self.gap {
            None => false,
            Some(Gap::Behind(_)) => self.sent.is_empty(),
            Some(Gap::Certain) => !self.sent.iter().any(Batch::is_in_flight),
        };
        if over {
            self.renew(fates);
        }
        self.assert_invariants(around.rules);
    }

    /// Fails all records with `cause`, because the producer is closing or cannot continue.
    pub(super) fn abort(&mut self, cause: &Cause, fates: &mut Vec<Fate>) {
        for mut batch in self.sent.drain(..).chain(self.waiting.drain(..)) {
            let definite = !batch.doubt && !batch.is_in_flight();
            tell(&mut batch.tickets, &Undelivered { cause: cause.clone(), definite }, fates);
        }
        (self.gap, self.charge) = (None, 0);
    }

    /// The times at which [`PartitionQueue::tick`] or [`PartitionQueue::ready`] may have new work.
    pub(super) fn wakes(&self, rules: &ProducerConfig) -> impl Iterator<Item = Instant> {
        let again = self.sent.front().and_then(|batch| match batch.stand {
            Stand::Back { not_before, .. } => Some(not_before),
            _ => None,
        });
        let untold = self.sent.iter().find(|batch| !batch.tickets.is_empty());
        let overdue = |batch: &Batch| batch.created + rules.delivery_timeout;
        let lingered = self.waiting.front().map(|batch| batch.created + rules.linger);
        [again, untold.map(overdue), self.waiting.front().map(overdue), lingered].into_iter().flatten()
    }

    fn taken(&mut self, at: usize, base: Option<i64>, fates: &mut Vec<Fate>) {
        let batch = self.sent.remove(at).expect("found there");
        self.charge -= batch.charge;
        self.established = true;
        if let Some(Gap::Behind(id)) = self.gap
            && id < batch.id
        {
            // The broker accepted a later sequence, so it had accepted the abandoned batch too.
            self.gap = None;
        }
        for (index, ticket) in batch.tickets.into_iter().enumerate() {
            let offset = base.map(|base| base + index as i64);
            fates.push((ticket, Ok(Delivered { partition: self.partition, offset })));
        }
    }

    fn refused(
        &mut self,
        at: usize,
        code: ErrorCode,
        words: Option<String>,
        around: Around<'_>,
        fates: &mut Vec<Fate>,
    ) {
        match judge(code) {
            Verdict::Duplicate => self.taken(at, None, fates),
            Verdict::Again { doubt } => self.back(at, doubt, Some(code), around),
            // An earlier batch may still be accepted and fill the gap.
            Verdict::OutOfOrder if at > 0 => self.back(at, false, Some(code), around),
            Verdict::OutOfOrder | Verdict::Unknown => {
                self.open_gap(Gap::Certain, around.rules);
                self.back(at, false, Some(code), around);
            }
            Verdict::Fenced => {
                self.fenced = around.rules.idempotent;
                self.open_gap(Gap::Certain, around.rules);
                self.back(at, false, Some(code), around);
            }
            Verdict::Never { doubt } => {
                let mut batch = self.sent.remove(at).expect("found there");
                self.charge -= batch.charge;
                let doubt = doubt || batch.doubt;
                let gap = if doubt { Gap::Behind(batch.id) } else { Gap::Certain };
                self.open_gap(gap, around.rules);
                let cause = Cause::Refused { code, words };
                tell(&mut batch.tickets, &Undelivered { cause, definite: !doubt }, fates);
            }
        }
    }

    /// Schedules a retry, or drops the batch if its outcome has already been reported.
    fn back(&mut self, at: usize, doubt: bool, code: Option<ErrorCode>, around: Around<'_>) {
        let batch = &mut self.sent[at];
        let Stand::InFlight { epoch, .. } = batch.stand else { unreachable!("an attempt that ended") };
        batch.doubt |= doubt;
        batch.failures = batch.failures.saturating_add(1);
        batch.last = code;
        let not_before = around.now + around.rules.backoff.after(batch.failures, around.draw);
        batch.stand = Stand::Back { not_before, epoch };
        if batch.tickets.is_empty() {
            let batch = self.sent.remove(at).expect("found there");
            self.charge -= batch.charge;
            self.open_gap(Gap::Behind(batch.id), around.rules);
        }
    }

    fn open_gap(&mut self, gap: Gap, rules: &ProducerConfig) {
        if !rules.idempotent {
            return;
        }
        self.gap = match (self.gap, gap) {
            (Some(Gap::Behind(one)), Gap::Behind(other)) => Some(Gap::Behind(one.max(other))),
            (Some(Gap::Certain), _) | (_, Gap::Certain) => Some(Gap::Certain),
            (None, gap) => Some(gap),
        };
    }

    /// Restarts the sequence at 0 in a new epoch, or with a new producer ID.
    fn renew(&mut self, fates: &mut Vec<Fate>) {
        assert!(!self.sent.iter().any(Batch::is_in_flight), "attempts are under way");
        while let Some(mut batch) = self.sent.pop_back() {
            if batch.doubt {
                // Resending it in a new epoch could write it twice.
                self.charge -= batch.charge;
                tell(&mut batch.tickets, &Undelivered { cause: Cause::Forgotten, definite: false }, fates);
            } else {
                (batch.stand, batch.sequence) = (Stand::Waiting, None);
                self.waiting.push_front(batch);
            }
        }
        self.identity = match self.identity {
            Some(Identity { id, epoch }) if !self.fenced && epoch < i16::MAX => {
                Some(Identity { id, epoch: epoch + 1 })
            }
            // A new producer ID is needed.
            spent => {
                self.spent = spent.map(|spent| spent.id);
                None
            }
        };
        (self.next_sequence, self.gap, self.fenced, self.established) = (0, None, false, false);
    }

    fn assert_invariants(&self, rules: &ProducerConfig) {
        assert!(self.sent.len() <= rules.in_flight_max, "more batches than a broker remembers");
        let ids = self.sent.iter().chain(&self.waiting).map(|batch| batch.id);
        assert!(ids.is_sorted(), "batches in the order of their records");
        if rules.idempotent {
            assert!(self.sent.iter().all(|batch| batch.sequence.is_some()), "what is sent has a sequence");
        }
        assert!(self.waiting.iter().all(|batch| !batch.doubt), "what waits is nowhere");
        let charge: usize = self.sent.iter().chain(&self.waiting).map(|batch| batch.charge).sum();
        assert_eq!(self.charge, charge, "what is charged");
    }
}

/// Fails the records of a batch with a delivery timeout.
fn tell_lost(mut batch: Batch, doubt: bool, fates: &mut Vec<Fate>) {
    let cause = Cause::Overdue { last: batch.last };
    tell(&mut batch.tickets, &Undelivered { cause, definite: !doubt }, fates);
}

fn tell(tickets: &mut Vec<u64>, fate: &Undelivered, fates: &mut Vec<Fate>) {
    fates.extend(tickets.drain(..).map(|ticket| (ticket, Err(fate.clone()))));
}

//! Batches that a producer has sent ahead of others that are still to come, again or from elsewhere.
//!
//! A client has several requests on their way. When the first one is refused for a reason that passes (a full disk, too few in
//! sync, another leader), the next may find it gone, and is a gap. Apache Kafka says that it is out of order, upon which librdkafka
//! numbers everything anew, on all partitions, what another leader has taken and not answered yet included: that is there twice. Or,
//! as the first one that is seen of its producer, it is taken, and stands for what was refused before it, which is nowhere.
//! Whoever is early is asked to come again instead, with what belongs before it.
//!
//! A new leader may get a batch of an unknown producer whose sequence is not 0. Either the producer's first batches are still in
//! flight to the old leader, or this replica no longer has the producer's state. Where [`History`] rules out the second case, the
//! leader rejects the batch until the earlier ones arrive. Otherwise it rejects the batch once. A client retries its oldest
//! unacknowledged batch first, and only when no earlier one is in flight, so the leader accepts the lowest rejected batch when
//! it comes again. That costs the producer one retry.

use log::producers::Producer;
use model::time::{Duration, Instant};
use model::{LeaderEpoch, Offset, ProducerId};
use protocol::ErrorCode;
use records::batch::BatchHeader;
use std::collections::BTreeMap;

/// So long a client may wait for what another leader owes it, or before it comes again: librdkafka's `socket.timeout.ms`, the
/// longest default.
const ANSWERS_MAX: Duration = Duration::from_secs(60);
/// So long after a partition's first leader has opened its log there may be requests behind one that it has refused before.
const OPENED_MAX: Duration = Duration::from_secs(1);
/// Producers that are remembered of one partition. Others are judged by the log alone.
const PRODUCERS_MAX: usize = 1000;

/// As many batches an idempotent producer has on their way to a partition, at most.
const IN_FLIGHT_MAX: usize = 5;

/// Whether a replica's producer state covers the partition's whole history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum History {
    /// It has every producer with a batch in the partition.
    Complete,
    /// Producers may have expired, or their batches were deleted before this replica copied the log.
    Partial,
}

/// What a leader has refused of each producer, and may come again.
#[derive(Debug, Default)]
pub struct Early {
    refused: BTreeMap<ProducerId, Run>,
    /// Where the log ended when this broker began to lead.
    led_from: Offset,
    /// When nobody is owed an answer by whoever led before any more; in the first epoch, by this broker as it opened the log.
    owed_until: Instant,
}

/// Batches of one producer that follow each other.
#[derive(Debug)]
struct Run {
    epoch: i16,
    /// First sequence number.
    first: i32,
    /// Last one.
    last: i32,
    /// Why.
    code: ErrorCode,
    /// When it is not waited for any more.
    until: Instant,
    /// The first sequence numbers of batches that were early since one was last refused for itself, or taken; the first
    /// [`IN_FLIGHT_MAX`] of them. Whoever is told that the missing one is refused sends it again before any of these: if one of them
    /// comes a second time, the missing one was given up.
    early: Vec<i32>,
}

impl Early {
    /// A broker begins to lead in an epoch, when its log ends there.
    pub fn new(epoch: LeaderEpoch, led_from: Offset, now: Instant) -> Early {
        let max = if epoch > LeaderEpoch(0) { ANSWERS_MAX } else { OPENED_MAX };
        Early { refused: BTreeMap::new(), led_from, owed_until: now + max }
    }

    /// A batch is refused that is as it should be, so that it may come again.
    pub fn refused(&mut self, batch: &BatchHeader, code: ErrorCode, now: Instant) {
        if !batch.has_producer_id() {
            return;
        }
        let until = now + ANSWERS_MAX;
        let (epoch, first, last) = (batch.producer_epoch, batch.base_sequence, batch.last_sequence());
        let new = Run { epoch, first, last, code, until, early: Vec::new() };
        if let Some(run) = self.refused.get_mut(&batch.producer_id) {
            let goes_on = run.epoch == epoch && now < run.until;
            *run = if goes_on { new.with(run.first, run.last) } else { new };
            return;
        }
        if self.refused.len() == PRODUCERS_MAX {
            self.refused.retain(|_, run| now < run.until);
        }
        if self.refused.len() < PRODUCERS_MAX {
            self.refused.insert(batch.producer_id, new);
        }
    }

    /// A batch was appended.
    pub fn appended(&mut self, batch: &BatchHeader) {
        let Some(run) = self.refused.get_mut(&batch.producer_id) else { return };
        run.early.clear();
        if run.epoch != batch.producer_epoch || !is_after(run.last, batch.last_sequence()) {
            self.refused.remove(&batch.producer_id);
        }
    }

    /// Refuses a batch that has to come again, with those before it. `producer` is what the log knows of who sends it.
    pub fn judge(
        &mut self,
        batch: &BatchHeader,
        producer: Option<&Producer>,
        history: History,
        now: Instant,
    ) -> Result<(), ErrorCode> {
        let is_owed = now < self.owed_until;
        if !batch.has_producer_id() || (self.refused.is_empty() && !is_owed) {
            return Ok(());
        }
        let first = batch.base_sequence;
        // What comes next: anything, if nothing is known of the producer.
        let next = match producer {
            Some(known) if batch.producer_epoch < known.epoch() => return Ok(()),
            Some(known) if batch.producer_epoch == known.epoch() => Some(after(known.last_sequence())),
            Some(_) => Some(0),
            None => None,
        };
        if let Some(run) = self.refused.get_mut(&batch.producer_id)
            && run.epoch == batch.producer_epoch
            && now < run.until
            && run.holds(next.unwrap_or(run.first))
            && is_after(first, next.unwrap_or(run.first))
            && !run.early.contains(&first)
        {
            if run.early.len() < IN_FLIGHT_MAX {
                run.early.push(first);
            }
            run.last = latest(run.last, batch.last_sequence());
            return Err(run.code);
        }
        let is_oldest_retried =
            |run: &Run| run.epoch == batch.producer_epoch && now < run.until && run.first == first;
        if producer.is_none()
            && history == History::Partial
            && self.refused.get(&batch.producer_id).is_some_and(is_oldest_retried)
        {
            return Ok(());
        }
        // Of what came since this broker leads nothing was taken: what is missing may be on its way from the leader before.
        let is_unheard = producer.is_none_or(|known| known.last_offset() < self.led_from);
        if is_owed && is_unheard && next.map_or(first != 0, |next| is_after(first, next)) {
            self.refused(batch, ErrorCode::NotLeaderOrFollower, now);
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        Ok(())
    }
}

impl Run {
    /// With others, and what is between them.
    fn with(self, first: i32, last: i32) -> Run {
        let first = if is_after(first, self.first) { self.first } else { first };
        Run { first, last: latest(last, self.last), ..self }
    }

    fn holds(&self, sequence: i32) -> bool {
        !is_after(self.first, sequence) && !is_after(sequence, self.last)
    }
}

/// The sequence number that follows. They wrap from the highest int32 to 0.
fn after(sequence: i32) -> i32 {
    sequence.wrapping_add(1) & i32::MAX
}

/// Whether a sequence number comes after another one, which is less than half of all of them away.
fn is_after(sequence: i32, other: i32) -> bool {
    let ahead = sequence.wrapping_sub(other) & i32::MAX;
    (1..=i32::MAX / 2).contains(&ahead)
}

fn latest(one: i32, other: i32) -> i32 {
    if is_after(other, one) { other } else { one }
}

#[cfg(test)]
#[path = "sequence_gate_test.rs"]
mod tests;

//! Compares the batches that producers send, and the responses that they get, with the written ones.

use super::one_log::{COPIES, SEQUENCES};
use super::partition::Partition;
use super::records_kept::ACKNOWLEDGED;
use super::written::{Batch, Tip};
use super::{Check, Verdicts};
use model::{BrokerId, Instant, Offset};
use records::batch::BatchHeader;

/// The batches of each producer whose retry a leader recognizes.
const REMEMBERED_BATCHES: usize = 5;

/// A batch in a Produce request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Attempt {
    pub(super) header: BatchHeader,
    pub(super) digest: u64,
}

impl Partition {
    /// Producer state is not replicated. So a follower never learns of a batch that it has skipped, and a
    /// replica that has lost its snapshots knows only the batches that it still has.
    pub(super) fn knows_producers_from(&self, broker: BrokerId) -> Offset {
        let replica = &self.replicas[&broker];
        replica.begun_at.max(if replica.has_lost_files() { self.deleted_below } else { Offset::ZERO })
    }

    /// Checks a batch that a leader appends to `log`.
    pub(super) fn check_sequence(
        &self,
        leader: BrokerId,
        log: Tip,
        new: &BatchHeader,
        verdicts: &mut Verdicts,
    ) {
        // A group coordinator writes each transactional batch with sequence number 0.
        if !new.has_producer_id() || self.name.starts_with("__consumer_offsets-") {
            return;
        }
        let known_from = self.knows_producers_from(leader);
        let is_known = |it: &&Batch| it.base() >= known_from && !self.is_destroyed(it);
        let Some(before) = self.written.latest_of(new.producer_id, log).next().filter(is_known) else {
            return;
        };
        let before = before.header();
        let follows = match new.producer_epoch.cmp(&before.producer_epoch) {
            std::cmp::Ordering::Less => false,
            // Sequence numbers wrap from `i32::MAX` to 0.
            std::cmp::Ordering::Equal if !new.is_control() && !before.is_control() => (1..=i32::MAX / 2)
                .contains(&(new.base_sequence.wrapping_sub(before.last_sequence()) & i32::MAX)),
            _ => true,
        };
        verdicts.require(SEQUENCES, follows, || {
            let describe = |it: &BatchHeader| {
                format!(
                    "epoch {} and sequence {} at offset {}",
                    it.producer_epoch, it.base_sequence, it.base_offset
                )
            };
            let (name, id, new, before) = (&self.name, new.producer_id.0, describe(new), describe(before));
            format!(
                "{name}: broker {leader} appends a batch of producer {id} with {new}, after one with {before}"
            )
        });
    }

    /// Requires that a committed batch is not in its log more often than producers have sent it.
    pub(super) fn check_copies(&self, batch: &Batch, verdicts: &mut Verdicts) {
        let digest = batch.contents.digest();
        let Some(&attempts) = verdicts.attempts.get(&digest) else { return };
        let copies =
            self.written.with_digest(digest).filter(|it| self.written.begins_with(batch.tip, it.tip)).count();
        verdicts.require(COPIES, copies <= attempts, || {
            format!(
                "{}: the batch at offset {} is stored {copies} times, after {attempts} attempts without a definite error",
                self.name,
                batch.base()
            )
        });
    }

    pub(super) fn check_acknowledged(
        &mut self,
        broker: BrokerId,
        (attempt, acks): (Attempt, i16),
        base: Offset,
        verdicts: &mut Verdicts,
    ) -> Check {
        verdicts.evaluated.push(ACKNOWLEDGED);
        let sequences =
            |it: &BatchHeader| (it.producer_id, it.producer_epoch, it.base_sequence, it.last_sequence());
        // A leader recognizes a retry by its sequence numbers alone.
        let is_retried = |it: &&Batch| {
            sequences(it.header()) == sequences(&attempt.header)
                && verdicts.attempts.contains_key(&it.contents.digest())
        };
        let retried =
            self.written.of_producer(attempt.header.producer_id, base, Offset(base.0 + 1)).filter(is_retried);
        let stored = self.written.with_digest(attempt.digest).filter(|it| it.base() == base).chain(retried);
        let Some((is_committed, end)) = stored.map(|it| (it.committed_at.is_some(), it.end())).max() else {
            return Err((ACKNOWLEDGED, format!("offset {base} for a batch that it has not written there")));
        };
        if acks == -1 && !is_committed {
            return Err((
                ACKNOWLEDGED,
                format!("an acknowledgement of offset {base}, which is not committed"),
            ));
        }
        if !self.is_replicated {
            self.commit(broker, end, verdicts);
        }
        Ok(())
    }

    /// Checks a batch that has got a definite error.
    pub(super) fn check_rejected(&self, attempt: Attempt, verdicts: &mut Verdicts) {
        for batch in self.written.with_digest(attempt.digest).filter(|it| it.committed_at.is_some()) {
            self.check_copies(batch, verdicts);
        }
    }

    /// Checks a batch that has got OUT_OF_ORDER_SEQUENCE_NUMBER. A snapshot has only the last batch of each
    /// producer, so a log that was opened or truncated may have forgotten the earlier ones.
    pub(super) fn check_out_of_order(&self, (broker, began): (BrokerId, Instant), attempt: Attempt) -> Check {
        let Some(log) = self.log_of_leader(broker, began) else { return Ok(()) };
        let is_same_epoch = |it: &&Batch| it.header().producer_epoch == attempt.header.producer_epoch;
        let latest = self.written.latest_of(attempt.header.producer_id, log).take_while(is_same_epoch);
        let mut remembered =
            latest.take(REMEMBERED_BATCHES).take_while(|it| it.written_at > self.replicas[&broker].opened_at);
        match remembered.find(|it| it.was_committed_by(began) && it.contents.digest() == attempt.digest) {
            Some(stored) => Err((
                SEQUENCES,
                format!("OUT_OF_ORDER_SEQUENCE_NUMBER for a retry of offset {}", stored.base()),
            )),
            None => Ok(()),
        }
    }
}

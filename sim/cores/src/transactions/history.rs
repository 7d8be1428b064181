//! The reference model of one transactional id: the records and responses that may follow the earlier ones.

use super::TIMEOUT_MS_MAX;
use crate::check::{Checked, Required};
use coordinator::transaction::{Operation, Producer, Protocol, Settings, Success};
use model::{ProducerId, Timestamp};
use records::transaction::TransactionState::*;
use records::transaction::{TransactionPartitions, TransactionValue};
use std::collections::BTreeMap;

#[derive(Default)]
pub(super) struct History {
    /// The offsets and values of the id's records.
    pub(super) values: Vec<(usize, Option<TransactionValue>)>,
    /// The producers that responses have named.
    known: Vec<Producer>,
    /// The first response to InitProducerId for each epoch, since the expiry at each index of `values`.
    inits: BTreeMap<(Option<usize>, Producer), Producer>,
    /// The outcome and the response of the first acknowledged EndTxn that bumped each epoch.
    ends: BTreeMap<Producer, (bool, Producer)>,
}

impl History {
    pub(super) fn starting_with(value: &TransactionValue) -> History {
        History {
            values: vec![(0, Some(value.clone()))],
            known: vec![producer_of(value)],
            ..History::default()
        }
    }

    pub(super) fn producer(&self, age: usize) -> Producer {
        let known = self.known.get(self.known.len().saturating_sub(age + 1));
        known.copied().unwrap_or(Producer { id: ProducerId(0), epoch: 0 })
    }

    pub(super) fn latest(&self) -> Option<&TransactionValue> {
        self.values.last()?.1.as_ref()
    }

    pub(super) fn before(&self, end: usize) -> &[(usize, Option<TransactionValue>)] {
        &self.values[..self.values.partition_point(|(offset, _)| *offset < end)]
    }

    /// Checks the id's next record.
    pub(super) fn check_record(
        &self,
        new: Option<&TransactionValue>,
        timed_out: bool,
        wall: Timestamp,
        settings: &Settings,
    ) -> Checked {
        let Some(old) = self.latest() else {
            ensure_eq!(new.map(|new| (new.state, new.producer_epoch)), Some((Empty, 0)));
            return Ok(());
        };
        let Some(new) = new else {
            let is_old = wall.0 - old.updated.0 >= settings.id_expiration.as_millis() as i64;
            ensure!(is_old && !is_unfinished(old), "the id expires too early: {old:?}");
            return Ok(());
        };
        let is_valid = match (old.state, new.state) {
            (Ongoing, Ongoing) => contains(&new.partitions, &old.partitions) && new.started == old.started,
            (Ongoing, PrepareCommit | PrepareAbort)
            | (PrepareCommit, PrepareCommit)
            | (PrepareAbort, PrepareAbort) => {
                (new.producer_id, &new.partitions) == (old.producer_id, &old.partitions)
            }
            (PrepareCommit | CompleteCommit, CompleteCommit)
            | (PrepareAbort | CompleteAbort, CompleteAbort)
            | (Empty | CompleteCommit | CompleteAbort, Empty | PrepareAbort) => new.partitions.is_empty(),
            (Empty | CompleteCommit | CompleteAbort, Ongoing) => new.started == wall,
            _ => false,
        };
        ensure!(is_valid && producer_of(new) >= producer_of(old), "invalid change from {old:?} to {new:?}");
        ensure!(new.state == old.state || new.updated == wall, "the expiry does not start again: {new:?}");
        ensure!(new.state == Empty || new.timeout_ms == old.timeout_ms, "the timeout changes: {new:?}");
        if new.producer_id != old.producer_id {
            ensure!(old.producer_epoch >= i16::MAX - 1, "the producer id changes early: {old:?}");
            ensure_eq!((new.previous_producer_id, new.producer_epoch), (Some(old.producer_id), 0));
        }
        if old.state.is_completing() && old.client_version == 2 {
            ensure_eq!((new.last_producer_epoch, new.client_version), (old.last_producer_epoch, 2));
        }
        if timed_out {
            ensure!(wall.0 - old.started.0 >= old.timeout_ms.into(), "the timeout is early: {old:?}");
            ensure!(
                new.state == PrepareAbort && new.producer_epoch > old.producer_epoch,
                "not fenced: {new:?}"
            );
        }
        Ok(())
    }

    /// Checks a successful response that was generated at the log end offset `end`.
    pub(super) fn check_success(
        &mut self,
        operation: &Operation,
        success: Success,
        end: usize,
        committed: usize,
    ) -> Checked {
        let records = &self.values[..self.before(end).len()];
        let (offset, last) = records.last().required()?;
        ensure!(*offset < committed, "{operation:?} succeeded on records that may be lost");
        let mut values = records.iter().rev().filter_map(|(_, value)| value.as_ref());
        let next = match (operation, success) {
            (Operation::Add { producer, partitions, .. }, Success::Added) => {
                // Requests that were held with this one may have ended the transaction since.
                let open = values.find(|value| !value.state.is_completing()).required()?;
                ensure_eq!((open.state, producer_of(open)), (Ongoing, *producer));
                ensure!(contains(&open.partitions, partitions), "{operation:?} is not in {open:?}");
                return Ok(());
            }
            (Operation::Verify { producer, partitions }, Success::Missing(missing)) => {
                let last = last.as_ref().required()?;
                ensure_eq!(producer_of(last), *producer, "a fenced producer is verified");
                for partition in flatten(partitions) {
                    let is_added =
                        last.state == Ongoing && flatten(&last.partitions).any(|it| it == partition);
                    ensure_eq!(
                        flatten(&missing).all(|it| it != partition),
                        is_added,
                        "{operation:?} in {last:?}"
                    );
                }
                return Ok(());
            }
            (&Operation::Init { current, timeout_ms }, Success::Producer(next)) => {
                ensure!((1..=TIMEOUT_MS_MAX).contains(&timeout_ms));
                ensure!(
                    values.any(|it| (it.state, producer_of(it), it.timeout_ms) == (Empty, next, timeout_ms))
                );
                let expiry = records.iter().rposition(|(_, value)| value.is_none());
                match current {
                    None => ensure!(!self.known.contains(&next), "two producers get {next:?}"),
                    Some(current) => ensure_eq!(*self.inits.entry((expiry, current)).or_insert(next), next),
                }
                next
            }
            (&Operation::End { producer: sender, commit, protocol }, Success::Producer(next)) => {
                let bumps = protocol == Protocol::EpochBump;
                // As in Kafka, a classic EndTxn with the result of a bump counts as a retry. If the bump gave
                // the producer a new id, the decision has the old id and the reserved epoch.
                let rotated =
                    self.ends.iter().find(|(old, (_, new))| !bumps && *new == sender && old.id != sender.id);
                let rotated = rotated.map(|(old, _)| Producer { epoch: i16::MAX, ..*old });
                let producers =
                    [Some(Producer { epoch: sender.epoch + i16::from(bumps), ..sender }), rotated];
                let decision =
                    values.find(|it| it.state.is_completing() && producers.contains(&Some(producer_of(it))));
                ensure_eq!(decision.and_then(outcome), Some(commit), "{operation:?} has no such decision");
                if bumps {
                    ensure_eq!(*self.ends.entry(sender).or_insert((commit, next)), (commit, next));
                }
                next
            }
            (_, success) => fail!("{operation:?} returns {success:?}"),
        };
        ensure!((0..i16::MAX).contains(&next.epoch), "a producer gets the reserved epoch");
        if !self.known.contains(&next) {
            self.known.push(next);
        }
        Ok(())
    }
}

pub(super) fn producer_of(value: &TransactionValue) -> Producer {
    Producer { id: value.producer_id, epoch: value.producer_epoch }
}

/// Whether a completing transaction commits.
pub(super) fn outcome(value: &TransactionValue) -> Option<bool> {
    value.state.is_completing().then_some(value.state == PrepareCommit)
}

pub(super) fn is_unfinished(value: &TransactionValue) -> bool {
    matches!(value.state, Ongoing | PrepareCommit | PrepareAbort)
}

fn flatten(partitions: &TransactionPartitions) -> impl Iterator<Item = (&String, i32)> {
    partitions.iter().flat_map(|(topic, indexes)| indexes.iter().map(move |index| (topic, *index)))
}

fn contains(all: &TransactionPartitions, part: &TransactionPartitions) -> bool {
    part.iter().all(|(topic, indexes)| all.get(topic).is_some_and(|all| all.is_superset(indexes)))
}

//! The outcome that a request must have in each state of its transactional id (KIP-98, KIP-360, KIP-890).

use super::TIMEOUT_MS_MAX;
use super::history::producer_of;
use crate::check::{Checked, Required};
use coordinator::transaction::TransactionError::*;
use coordinator::transaction::*;
use records::transaction::TransactionState::*;
use records::transaction::TransactionValue;

#[derive(Debug, PartialEq)]
enum Outcome {
    Succeeds,
    /// The request repeats the one that gave the id its epoch or its decision.
    Repeats,
    /// The request waits until the transaction has completed.
    Waits,
    Fails(TransactionError),
}

fn outcome(state: Option<&TransactionValue>, operation: &Operation) -> Outcome {
    use Outcome::*;
    let (sender, it) = match (operation, state) {
        (Operation::Init { timeout_ms, .. }, _) if *timeout_ms <= 0 || *timeout_ms > TIMEOUT_MS_MAX => {
            return Fails(InvalidTimeout);
        }
        (Operation::Init { .. }, None) => return Succeeds,
        (_, None) => return Fails(ProducerIdMismatch),
        (Operation::Init { current, .. }, Some(it)) => (current.unwrap_or(owner(it)), it),
        (
            Operation::Add { producer, .. }
            | Operation::Verify { producer, .. }
            | Operation::End { producer, .. },
            Some(it),
        ) => (*producer, it),
    };
    let previous = match it.producer_epoch {
        0 => it
            .previous_producer_id
            .filter(|id| *id != it.producer_id)
            .map(|id| Producer { id, epoch: i16::MAX - 1 }),
        epoch => Some(Producer { id: it.producer_id, epoch: epoch - 1 }),
    };
    let (is_owner, is_previous) = (sender == owner(it), Some(sender) == previous);
    let may_continue = is_previous && it.last_producer_epoch == Some(sender.epoch);
    let repeats = |commit| match (it.state, commit) {
        (PrepareCommit | CompleteCommit, true) | (PrepareAbort | CompleteAbort, false) => Repeats,
        _ => Fails(InvalidState),
    };
    match (operation, it.state) {
        (Operation::Init { .. }, _) if !is_owner && !may_continue => Fails(Fenced),
        (Operation::Init { .. }, Ongoing | PrepareCommit | PrepareAbort) => Waits,
        (Operation::Init { .. }, _) if may_continue => Repeats,
        (Operation::End { commit, protocol: Protocol::EpochBump, .. }, state)
            if is_previous && it.client_version == 2 && !matches!(state, Empty | Ongoing) =>
        {
            repeats(*commit)
        }
        _ if ![it.producer_id, owner(it).id].contains(&sender.id) => Fails(ProducerIdMismatch),
        _ if !is_owner => Fails(Fenced),
        (_, Ongoing) => Succeeds,
        (Operation::End { commit, protocol: Protocol::Classic, .. }, _) => repeats(*commit),
        (Operation::Verify { .. }, PrepareCommit | PrepareAbort) => Fails(Concurrent),
        (_, PrepareCommit | PrepareAbort) => Waits,
        (Operation::End { commit: true, .. }, _) => Fails(InvalidState),
        _ => Succeeds,
    }
}

/// The producer that may start the next transaction.
fn owner(value: &TransactionValue) -> Producer {
    value.next_producer_id.map_or(producer_of(value), |id| Producer { id, epoch: 0 })
}

/// Checks the immediate effects of a request. Unless it `must_wait`, a request may fail instead of waiting.
pub(super) fn check(
    old: Option<&TransactionValue>,
    operation: &Operation,
    effects: &Effects,
    must_wait: bool,
) -> Checked {
    let (expected, result) = (outcome(old, operation), effects.responses.first().map(|it| &it.result));
    let is_correct = match (&expected, result) {
        (Outcome::Succeeds | Outcome::Repeats, Some(Ok(_))) | (Outcome::Waits, None) => true,
        (Outcome::Waits, Some(Err(Concurrent))) => !must_wait,
        (Outcome::Fails(expected), Some(Err(error))) => expected == error && effects.records.is_empty(),
        _ => false,
    };
    ensure!(is_correct, "{operation:?} has {effects:?} instead of {expected:?} in {old:?}");
    let Some(old) = old else { return Ok(()) };
    let written = effects.records.first().and_then(|it| it.value.as_ref());
    match (operation, &expected) {
        (Operation::Init { current, .. }, Outcome::Waits) if old.state == Ongoing => {
            let new = written.required()?;
            ensure_eq!((new.state, new.producer_epoch - 1), (PrepareAbort, old.producer_epoch));
            ensure_eq!(new.last_producer_epoch, current.map(|it| it.epoch), "only the sender may continue");
        }
        (Operation::Verify { .. }, _) | (_, Outcome::Waits | Outcome::Fails(_)) => ensure_eq!(written, None),
        (Operation::Add { partitions, protocol, .. }, _) => {
            let (mut all, bumps) = (old.partitions.clone(), *protocol == Protocol::EpochBump);
            partitions.iter().for_each(|(topic, it)| all.entry(topic.clone()).or_default().extend(it));
            if !bumps || all != old.partitions {
                let new = written.required()?;
                ensure_eq!(
                    (&new.partitions, new.last_producer_epoch, new.client_version == 2),
                    (&all, None, bumps)
                );
            }
        }
        (Operation::Init { current: None, .. }, _) => {
            ensure_eq!(written.required()?.last_producer_epoch, None)
        }
        _ => {
            // Even a retry writes a record, which a replaced coordinator cannot commit.
            let new = written.required()?;
            ensure_eq!(result, Some(&Ok(Success::Producer(owner(new)))));
            ensure_eq!(
                outcome(written, operation),
                Outcome::Repeats,
                "{operation:?} cannot be retried in {new:?}"
            );
            if let (Operation::End { producer, protocol, .. }, Outcome::Succeeds) = (operation, &expected) {
                let bumps = *protocol == Protocol::EpochBump;
                ensure_eq!(
                    (new.client_version == 2, new.last_producer_epoch),
                    (bumps, bumps.then_some(producer.epoch))
                );
            }
        }
    }
    Ok(())
}

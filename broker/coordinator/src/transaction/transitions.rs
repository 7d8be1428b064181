//! The rules by which each operation changes the state of one transactional id.
//!
//! A producer's successful request always writes a record, even a retry that changes nothing. A coordinator
//! that has been replaced without knowing it cannot commit that record. Otherwise it could take the next
//! transaction's EndTxn for a retry, and acknowledge a commit that the new coordinator never sees.

use super::messages::TransactionError::{self, *};
use super::messages::{Environment, Operation, Producer, Protocol, Request, Success};
use model::{ProducerId, Timestamp};
use records::transaction::TransactionState::{self, *};
use records::transaction::{TransactionPartitions, TransactionValue};

/// The highest epoch that a producer gets. The next one is reserved for the markers that fence it.
const LAST_PRODUCER_EPOCH: i16 = i16::MAX - 1;
/// The `transaction.version` from which each transaction bumps the epoch.
const EPOCH_BUMP_VERSION: i16 = 2;

/// The effect of a valid request.
pub(super) enum Step {
    /// The request changes nothing.
    Respond(Success),
    /// The request succeeds when this state is committed.
    Write(TransactionValue, Success),
    /// The request must be repeated when the transaction has completed.
    Hold,
    /// The request aborts the open transaction with this state, and then continues as for `Hold`.
    AbortAndHold(TransactionValue),
}

/// Decides a request on the id's current state.
pub(super) fn decide(
    value: Option<&TransactionValue>,
    request: &Request,
    environment: &Environment,
) -> Result<Step, TransactionError> {
    let (new_id, wall) = (request.new_producer_id.ok_or(NeedsProducerId), environment.wall);
    let Some(value) = value else {
        let Operation::Init { timeout_ms, .. } = request.operation else { return Err(ProducerIdMismatch) };
        let id = new_id?;
        return Ok(initialized(Producer { id, epoch: 0 }, Some(id), None, timeout_ms, wall));
    };
    match &request.operation {
        Operation::Init { timeout_ms, current } => init(value, *timeout_ms, *current, new_id, environment),
        Operation::Add { producer, partitions, protocol } => {
            add(value, *producer, partitions, *protocol, wall)
        }
        Operation::Verify { producer, partitions } => verify(value, *producer, partitions),
        Operation::End { producer, commit, protocol: Protocol::Classic } => {
            end_classic(value, *producer, *commit, wall)
        }
        Operation::End { producer, commit, protocol: Protocol::EpochBump } => {
            end_with_bump(value, *producer, *commit, new_id, wall)
        }
    }
}

fn init(
    value: &TransactionValue,
    timeout_ms: i32,
    current: Option<Producer>,
    new_id: Result<ProducerId, TransactionError>,
    environment: &Environment,
) -> Result<Step, TransactionError> {
    let next = next_producer(value);
    let is_retry = current
        .is_some_and(|current| value.last_producer_epoch == Some(current.epoch) && precedes(current, value));
    // Kafka aborts an open transaction before this check, so a fenced producer could abort its successor's.
    if current.is_some_and(|current| current != next) && !is_retry {
        return Err(Fenced);
    }
    let last_epoch = current.map(|current| current.epoch);
    if value.state == Ongoing {
        return Ok(Step::AbortAndHold(fenced(value, last_epoch, environment)));
    }
    if value.state.is_completing() {
        return Ok(Step::Hold);
    }
    let (producer, previous_id) = if is_retry && next.epoch <= LAST_PRODUCER_EPOCH {
        (next, value.previous_producer_id)
    } else if next.epoch >= LAST_PRODUCER_EPOCH {
        (Producer { id: new_id?, epoch: 0 }, Some(next.id))
    } else {
        (Producer { epoch: next.epoch + 1, ..next }, Some(next.id))
    };
    Ok(initialized(producer, previous_id, last_epoch, timeout_ms, environment.wall))
}

fn initialized(
    producer: Producer,
    previous_producer_id: Option<ProducerId>,
    last_producer_epoch: Option<i16>,
    timeout_ms: i32,
    wall: Timestamp,
) -> Step {
    let value = TransactionValue {
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        previous_producer_id,
        next_producer_id: None,
        last_producer_epoch,
        timeout_ms,
        state: Empty,
        partitions: TransactionPartitions::new(),
        started: Timestamp::NONE,
        updated: wall,
        client_version: 0,
    };
    Step::Write(value, Success::Producer(producer))
}

fn add(
    value: &TransactionValue,
    producer: Producer,
    partitions: &TransactionPartitions,
    protocol: Protocol,
    wall: Timestamp,
) -> Result<Step, TransactionError> {
    check_current(value, producer)?;
    // The partitions of a completing transaction say nothing about the next one (KAFKA-18575).
    if value.state.is_completing() {
        return Ok(Step::Hold);
    }
    // The epoch identifies this transaction, so even a replaced coordinator knows that it has the partitions.
    if protocol == Protocol::EpochBump && value.state == Ongoing && missing(value, partitions).is_empty() {
        return Ok(Step::Respond(Success::Added));
    }
    let mut next = changed(value, Ongoing, wall);
    if value.state != Ongoing {
        next.started = wall;
    }
    for (topic, indexes) in partitions.iter().filter(|(_, indexes)| !indexes.is_empty()) {
        next.partitions.entry(topic.clone()).or_default().extend(indexes);
    }
    // The producer knows the current epoch, so a request with the previous one is late and not a retry.
    next.last_producer_epoch = None;
    next.client_version = if protocol == Protocol::EpochBump { EPOCH_BUMP_VERSION } else { 0 };
    Ok(Step::Write(next, Success::Added))
}

fn verify(
    value: &TransactionValue,
    producer: Producer,
    partitions: &TransactionPartitions,
) -> Result<Step, TransactionError> {
    check_current(value, producer)?;
    // This write is late. If it were held, it could be verified against the next transaction.
    if value.state.is_completing() {
        return Err(Concurrent);
    }
    Ok(Step::Respond(Success::Missing(missing(value, partitions))))
}

/// Never holds the request: a late one could then end the next transaction, which has the same epoch.
fn end_classic(
    value: &TransactionValue,
    producer: Producer,
    commit: bool,
    wall: Timestamp,
) -> Result<Step, TransactionError> {
    check_current(value, producer)?;
    let next = match value.state {
        Ongoing => TransactionValue { client_version: 0, ..changed(value, prepare(commit), wall) },
        _ if is_committed(value) == Some(commit) => value.clone(),
        _ => return Err(InvalidState),
    };
    Ok(Step::Write(next, Success::Producer(producer)))
}

fn end_with_bump(
    value: &TransactionValue,
    producer: Producer,
    commit: bool,
    new_id: Result<ProducerId, TransactionError>,
    wall: Timestamp,
) -> Result<Step, TransactionError> {
    // An epoch that InitProducerId bumped belongs to another producer, whatever its transactions' outcome.
    let ended_by_bump = is_committed(value).is_some() && value.client_version >= EPOCH_BUMP_VERSION;
    let mut next = if ended_by_bump && precedes(producer, value) {
        if is_committed(value) != Some(commit) {
            return Err(InvalidState);
        }
        value.clone()
    } else {
        // A late request for an earlier transaction fails here (KAFKA-17754).
        check_current(value, producer)?;
        if value.state.is_completing() {
            return Ok(Step::Hold);
        }
        // A producer that does not know whether a leader has added a partition may abort in any state.
        if commit && value.state != Ongoing {
            return Err(InvalidState);
        }
        TransactionValue {
            producer_epoch: producer.epoch + 1,
            last_producer_epoch: Some(producer.epoch),
            started: if value.state == Ongoing { value.started } else { wall },
            client_version: EPOCH_BUMP_VERSION,
            ..changed(value, prepare(commit), wall)
        }
    };
    if next_producer(&next).epoch > LAST_PRODUCER_EPOCH {
        next.next_producer_id = Some(new_id?);
        if !next.state.is_completing() {
            next = completed(&next, wall);
        }
    }
    let producer = next_producer(&next);
    Ok(Step::Write(next, Success::Producer(producer)))
}

/// The state that aborts an open transaction at its timeout. As in Kafka, its producer may continue with the
/// next epoch only at `transaction.version` 2.
pub(super) fn timed_out(value: &TransactionValue, environment: &Environment) -> TransactionValue {
    let may_continue = environment.transaction_version >= EPOCH_BUMP_VERSION;
    fenced(value, may_continue.then_some(value.producer_epoch), environment)
}

/// The state that aborts an open transaction with a higher epoch. If that exhausts the epochs, the next
/// InitProducerId or EndTxn rotates the producer id.
fn fenced(value: &TransactionValue, last_epoch: Option<i16>, environment: &Environment) -> TransactionValue {
    let bumps = environment.transaction_version >= EPOCH_BUMP_VERSION;
    TransactionValue {
        // A log that Kafka wrote may have an open transaction at the highest epoch (KAFKA-19367).
        producer_epoch: value.producer_epoch.saturating_add(1),
        last_producer_epoch: last_epoch,
        client_version: if bumps { EPOCH_BUMP_VERSION } else { 0 },
        ..changed(value, PrepareAbort, environment.wall)
    }
}

/// The state of a decided transaction after all its markers are written.
pub(super) fn completed(value: &TransactionValue, wall: Timestamp) -> TransactionValue {
    let producer = next_producer(value);
    TransactionValue {
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        previous_producer_id: Some(value.producer_id),
        next_producer_id: None,
        state: if is_committed(value) == Some(true) { CompleteCommit } else { CompleteAbort },
        partitions: TransactionPartitions::new(),
        updated: wall,
        ..*value
    }
}

fn changed(value: &TransactionValue, state: TransactionState, wall: Timestamp) -> TransactionValue {
    TransactionValue { state, previous_producer_id: Some(value.producer_id), updated: wall, ..value.clone() }
}

fn prepare(commit: bool) -> TransactionState {
    if commit { PrepareCommit } else { PrepareAbort }
}

/// The outcome of the last transaction, if the state has one.
pub(super) fn is_committed(value: &TransactionValue) -> Option<bool> {
    match value.state {
        PrepareCommit | CompleteCommit => Some(true),
        PrepareAbort | CompleteAbort => Some(false),
        Empty | Ongoing | Dead | PrepareEpochFence => None,
    }
}

/// The id and epoch that apply once any completing transaction has completed.
fn next_producer(value: &TransactionValue) -> Producer {
    match value.next_producer_id {
        Some(id) => Producer { id, epoch: 0 },
        None => Producer { id: value.producer_id, epoch: value.producer_epoch },
    }
}

/// Whether one bump or one rotation of the id leads from `producer` to the current id and epoch.
fn precedes(producer: Producer, value: &TransactionValue) -> bool {
    if producer.id == value.producer_id {
        return producer.epoch >= 0 && producer.epoch.checked_add(1) == Some(value.producer_epoch);
    }
    value.previous_producer_id == Some(producer.id)
        && producer.epoch == LAST_PRODUCER_EPOCH
        && value.producer_epoch == 0
}

fn check_current(value: &TransactionValue, producer: Producer) -> Result<(), TransactionError> {
    let next = next_producer(value);
    if producer == next && producer.epoch <= LAST_PRODUCER_EPOCH {
        Ok(())
    } else if producer.id == next.id || producer.id == value.producer_id {
        Err(Fenced)
    } else {
        Err(ProducerIdMismatch)
    }
}

/// The `partitions` that are not in the transaction.
fn missing(value: &TransactionValue, partitions: &TransactionPartitions) -> TransactionPartitions {
    let mut missing = TransactionPartitions::new();
    for (topic, indexes) in partitions {
        let added = value.partitions.get(topic);
        for index in indexes.iter().filter(|index| !added.is_some_and(|added| added.contains(index))) {
            missing.entry(topic.clone()).or_default().insert(*index);
        }
    }
    missing
}

#[cfg(test)]
#[path = "transitions_test.rs"]
mod tests;

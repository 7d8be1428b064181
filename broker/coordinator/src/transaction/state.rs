//! The transactional ids of one partition, with their timers, held requests and limits.

use super::messages::*;
use super::transitions::{self, Step};
use crate::{Token, When};
use model::time::Duration;
use model::{Instant, RetentionClock, Timestamp};
use records::transaction::{TransactionRecord, TransactionState, TransactionValue};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum partitions in one transaction. Each change writes them all, in one record.
pub const PARTITIONS_MAX: usize = 50_000;
/// Time after a transaction is decided during which requests wait for its completion. Later ones get
/// [`TransactionError::Concurrent`] at once, so a stuck transaction does not keep delaying the requests that
/// share a connection with its own.
pub const HOLD_TIME: Duration = Duration::from_millis(250);
/// Maximum requests that wait for one transaction. Further ones get [`TransactionError::Concurrent`].
const HELD_MAX: usize = 128;
/// Maximum bytes of a transactional id: the longest string in a record.
const ID_BYTES_MAX: usize = i16::MAX as usize;

/// The memory counted for an id, a topic and a partition, besides the names.
const ID_BYTES: usize = 256;
const TOPIC_BYTES: usize = 256;
const PARTITION_BYTES: usize = 8;

/// One partition of `__transaction_state`.
pub struct Transactions {
    settings: Settings,
    retention_clock: RetentionClock,
    /// Size limit: [`Settings::metadata_bytes_max`].
    ids: BTreeMap<String, Entry>,
    metadata_bytes: usize,
    /// The number of records that were uncommitted at some time, and how many of them are committed now.
    generated: u64,
    committed: u64,
    /// Each [`Entry::deadline`].
    deadlines: BTreeSet<(Instant, String)>,
    /// The decided transactions whose markers the caller does not have yet, each with the value of
    /// `committed` at which its decision is committed.
    unsent: BTreeMap<String, u64>,
    /// The requests that wait for a transaction's completion, oldest first. Size limit: [`HELD_MAX`] each.
    held: BTreeMap<String, Vec<(Token, Request)>>,
    next_expiration_check: Instant,
}

struct Entry {
    value: TransactionValue,
    /// The value of `committed` at which `value` is committed.
    position: u64,
    /// The timeout of an open transaction, or the end of [`HOLD_TIME`] for a completing one.
    deadline: Option<Instant>,
}

impl Transactions {
    /// Creates an empty partition. The caller replays the log into it, and then calls [`Self::loaded`].
    pub fn new(settings: Settings) -> Transactions {
        Transactions {
            retention_clock: settings.retention_clock,
            settings,
            ids: BTreeMap::new(),
            metadata_bytes: 0,
            generated: 0,
            committed: 0,
            deadlines: BTreeSet::new(),
            unsent: BTreeMap::new(),
            held: BTreeMap::new(),
            next_expiration_check: Instant(0),
        }
    }

    /// Applies a record. One that is not `committed` counts in [`Self::committed`].
    pub fn replay(&mut self, record: TransactionRecord, committed: bool) {
        let TransactionRecord { transactional_id: id, value } = record;
        self.generated += u64::from(!committed);
        let old = self.ids.remove(&id);
        self.metadata_bytes -= old.as_ref().map_or(0, |old| metadata_bytes(&id, &old.value));
        let Some(mut value) = value.filter(|value| value.state != TransactionState::Dead) else { return };
        if value.state == TransactionState::PrepareEpochFence {
            value.state = TransactionState::Ongoing;
        }
        self.metadata_bytes += metadata_bytes(&id, &value);
        let deadline = old.and_then(|old| old.deadline);
        self.ids.insert(id, Entry { value, position: self.generated, deadline });
    }

    /// Starts the timers after the last record of the log. Returns the markers that the previous coordinator
    /// may not have written.
    pub fn loaded(&mut self, environment: &Environment) -> Vec<Markers> {
        for (id, entry) in &mut self.ids {
            if entry.value.state.is_completing() {
                self.unsent.insert(id.clone(), entry.position);
            }
            entry.deadline = deadline(&entry.value, environment);
            self.deadlines.extend(entry.deadline.map(|deadline| (deadline, id.clone())));
        }
        self.committed(0)
    }

    /// Handles a request. Its response is in these effects, or in later ones within [`HOLD_TIME`] of each
    /// transaction that it waits for.
    pub fn handle(&mut self, token: Token, request: Request, environment: &Environment) -> Effects {
        let mut effects = Effects::default();
        self.serve(token, request, environment, &mut effects);
        effects
    }

    /// Reports that the oldest `records` uncommitted records are committed. Returns the markers of the
    /// transactions that they decide.
    pub fn committed(&mut self, records: usize) -> Vec<Markers> {
        self.committed += records as u64;
        assert!(self.committed <= self.generated, "more records are committed than were generated");
        let committed = self.committed;
        let decided = self.unsent.extract_if(.., |_, position| *position <= committed);
        let markers = decided.map(|(transactional_id, _)| {
            let value = &self.ids[&transactional_id].value;
            Markers {
                transactional_id,
                producer: Producer { id: value.producer_id, epoch: value.producer_epoch },
                commit: value.state == TransactionState::PrepareCommit,
                transaction_version: value.client_version,
                partitions: value.partitions.clone(),
            }
        });
        markers.collect()
    }

    /// Reports that all markers of an id's completing transaction are committed in their partitions.
    /// Completes the transaction, and serves the requests that waited for it. Their records follow in the
    /// same effects, so one fsync covers them all.
    pub fn markers_written(&mut self, id: &str, environment: &Environment) -> Effects {
        let value = &self.ids[id].value;
        assert!(value.state.is_completing(), "markers were written for an undecided transaction");
        let mut effects = Effects::default();
        self.write(id, Some(transitions::completed(value, environment.wall)), environment, &mut effects);
        for (token, request) in self.held.remove(id).unwrap_or_default() {
            self.serve(token, request, environment, &mut effects);
        }
        effects
    }

    /// The time at which the caller must next call [`Self::tick`].
    pub fn next_deadline(&self) -> Instant {
        let first = self.deadlines.first().map(|(deadline, _)| *deadline);
        first.map_or(self.next_expiration_check, |first| first.min(self.next_expiration_check))
    }

    /// Aborts timed-out transactions, fails requests that have waited too long, and removes expired ids.
    pub fn tick(&mut self, environment: &Environment) -> Effects {
        let mut effects = Effects::default();
        while let Some((_, id)) = self.deadlines.first().filter(|(at, _)| *at <= environment.now).cloned() {
            let value = &self.ids[&id].value;
            if value.state == TransactionState::Ongoing {
                self.write(&id, Some(transitions::timed_out(value, environment)), environment, &mut effects);
                effects.timed_out.push(id);
                continue;
            }
            self.set_deadline(&id, None);
            for (token, _) in self.held.remove(&id).unwrap_or_default() {
                let result = Err(TransactionError::Concurrent);
                effects.responses.push(Response { token, when: When::Now, result });
            }
        }
        if environment.now >= self.next_expiration_check {
            self.next_expiration_check = environment.now + self.settings.expiration_check_interval;
            self.expire_ids(environment, &mut effects);
        }
        effects
    }

    /// The state of an id, including changes that are not committed yet.
    pub fn describe(&self, id: &str) -> Option<&TransactionValue> {
        self.ids.get(id).map(|entry| &entry.value)
    }

    /// The state that a new coordinator must load unchanged, if no record was written below
    /// `transaction_version`. At level 0, the record of an older client has no tagged fields.
    pub fn durable_state(&self, transaction_version: i16) -> BTreeMap<&String, TransactionValue> {
        let durable = |mut value: TransactionValue| {
            if transaction_version == 0 && value.client_version < 2 {
                (value.previous_producer_id, value.next_producer_id) = (None, None);
                (value.last_producer_epoch, value.client_version) = (None, 0);
            }
            value
        };
        self.ids.iter().map(|(id, entry)| (id, durable(entry.value.clone()))).collect()
    }

    /// The ids that match `filter`.
    pub fn list(&self, filter: &ListFilter, wall: Timestamp) -> Vec<Listing> {
        let matching = self.ids.iter().filter(|(_, Entry { value, .. })| {
            filter.states.as_ref().is_none_or(|states| states.contains(&value.state))
                && (filter.producer_ids.is_empty() || filter.producer_ids.contains(&value.producer_id))
                && filter.duration_ms.is_none_or(|duration| age_ms(value, wall) > duration)
        });
        let listing = |(id, entry): (&String, &Entry)| Listing {
            transactional_id: id.clone(),
            producer_id: entry.value.producer_id,
            state: entry.value.state,
        };
        matching.map(listing).collect()
    }

    /// Figures for metrics.
    pub fn summary(&self, wall: Timestamp) -> Summary {
        let mut summary = Summary { ids: self.ids.len(), ..Summary::default() };
        for Entry { value, .. } in self.ids.values().filter(|entry| is_unfinished(&entry.value)) {
            summary.ongoing += usize::from(value.state == TransactionState::Ongoing);
            summary.completing += usize::from(value.state.is_completing());
            summary.oldest_ms = summary.oldest_ms.max(age_ms(value, wall));
        }
        summary
    }

    /// The memory that the ids and their partitions count towards [`Settings::metadata_bytes_max`].
    pub fn metadata_bytes(&self) -> usize {
        self.metadata_bytes
    }

    fn serve(&mut self, token: Token, request: Request, environment: &Environment, effects: &mut Effects) {
        let id = &request.transactional_id;
        let result = match self.decide(&request, environment) {
            Err(error) => Err(error),
            Ok(Step::Respond(success)) => Ok(success),
            Ok(Step::Write(value, success)) => {
                self.write(id, Some(value), environment, effects);
                Ok(success)
            }
            Ok(step @ (Step::Hold | Step::AbortAndHold(_))) => {
                if let Step::AbortAndHold(value) = step {
                    self.write(id, Some(value), environment, effects);
                }
                if self.ids[id].deadline.is_some() && self.held.get(id).map_or(0, Vec::len) < HELD_MAX {
                    return self.held.entry(id.clone()).or_default().push((token, request));
                }
                Err(TransactionError::Concurrent)
            }
        };
        // A response does not wait for the records of other ids. An unknown id may have an uncommitted
        // tombstone.
        let position = self.ids.get(id).map_or(self.generated, |entry| entry.position);
        let is_safe = position <= self.committed || result == Err(TransactionError::NeedsProducerId);
        effects.responses.push(Response {
            token,
            when: if is_safe { When::Now } else { When::Committed },
            result,
        });
    }

    /// Checks a request against the settings, the id's state and the limits.
    fn decide(&self, request: &Request, environment: &Environment) -> Result<Step, TransactionError> {
        let id = &request.transactional_id;
        if id.is_empty() || id.len() > ID_BYTES_MAX {
            return Err(TransactionError::InvalidId);
        }
        if let Operation::Init { timeout_ms, .. } = request.operation
            && !(1..=self.settings.timeout_ms_max).contains(&timeout_ms)
        {
            return Err(TransactionError::InvalidTimeout);
        }
        let old = self.describe(id);
        let step = transitions::decide(old, request, environment)?;
        let Step::Write(new, _) = &step else { return Ok(step) };
        let growth = metadata_bytes(id, new).saturating_sub(old.map_or(0, |old| metadata_bytes(id, old)));
        if growth == 0 {
            return Ok(step);
        }
        if new.partitions.values().map(BTreeSet::len).sum::<usize>() > PARTITIONS_MAX {
            return Err(TransactionError::TooManyPartitions);
        }
        // New ids leave a quarter of the memory to the transactions of existing ones.
        let limit = self.settings.metadata_bytes_max;
        let limit = if old.is_some() { limit } else { limit / 4 * 3 };
        if self.metadata_bytes + environment.other_metadata_bytes + growth > limit {
            return Err(TransactionError::MetadataLimitReached);
        }
        Ok(step)
    }

    /// Generates and replays a record. If it changes the id's state, starts the timer of the new state.
    fn write(
        &mut self,
        id: &str,
        value: Option<TransactionValue>,
        environment: &Environment,
        effects: &mut Effects,
    ) {
        let entered = value.as_ref().filter(|new| self.describe(id).map(|old| old.state) != Some(new.state));
        let entered = entered.map(|new| (new.state, deadline(new, environment)));
        let record = TransactionRecord { transactional_id: id.to_owned(), value };
        effects.records.push(record.clone());
        self.replay(record, false);
        let Some((state, deadline)) = entered else { return };
        self.set_deadline(id, deadline);
        if state.is_completing() {
            self.unsent.insert(id.to_owned(), self.generated);
        } else {
            // Markers that were started before a reload can finish before the loaded records count as
            // committed.
            self.unsent.remove(id);
        }
    }

    fn set_deadline(&mut self, id: &str, deadline: Option<Instant>) {
        let entry = self.ids.get_mut(id).expect("only existing ids have timers");
        if let Some(old) = std::mem::replace(&mut entry.deadline, deadline) {
            self.deadlines.remove(&(old, id.to_owned()));
        }
        self.deadlines.extend(deadline.map(|deadline| (deadline, id.to_owned())));
    }

    fn expire_ids(&mut self, environment: &Environment, effects: &mut Effects) {
        let wall = self.retention_clock.read(environment.now, environment.wall);
        let limit = wall.0.saturating_sub(self.settings.id_expiration.as_millis() as i64);
        let expired = self
            .ids
            .iter()
            .filter(|(_, entry)| !is_unfinished(&entry.value) && entry.value.updated.0 <= limit);
        for id in expired.map(|(id, _)| id.clone()).collect::<Vec<_>>() {
            self.write(&id, None, environment, effects);
        }
    }
}

/// The deadline of an id that has just entered its state, or has just been loaded in it.
fn deadline(value: &TransactionValue, environment: &Environment) -> Option<Instant> {
    if value.state.is_completing() {
        return Some(environment.now + HOLD_TIME);
    }
    // The start is by another broker's clock, which may be ahead of this one.
    let left_ms = i64::from(value.timeout_ms).saturating_sub(age_ms(value, environment.wall).max(0)).max(0);
    (value.state == TransactionState::Ongoing)
        .then(|| environment.now + Duration::from_millis(left_ms as u64))
}

fn is_unfinished(value: &TransactionValue) -> bool {
    value.state == TransactionState::Ongoing || value.state.is_completing()
}

fn age_ms(value: &TransactionValue, wall: Timestamp) -> i64 {
    wall.0.saturating_sub(value.started.0)
}

fn metadata_bytes(id: &str, value: &TransactionValue) -> usize {
    let topics = value.partitions.iter();
    let topics = topics.map(|(topic, indexes)| TOPIC_BYTES + topic.len() + indexes.len() * PARTITION_BYTES);
    ID_BYTES + id.len() + topics.sum::<usize>()
}

#[cfg(test)]
#[path = "state_test.rs"]
mod tests;

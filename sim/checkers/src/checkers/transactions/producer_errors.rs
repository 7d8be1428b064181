//! Invariant I68: a producer gets a fatal error only for a reason.
//!
//! * A transaction whose commit has definitely failed is not committed.
//! * A batch with the next sequence number is not out of order. A replica that has copied a log after a
//!   deletion may know a producer only by a marker, as in Kafka.
//! * A producer loses its epoch only to another InitProducerId request, a timeout, or the expiry of its ID.
//!   A replaced coordinator may respond from an old state, and another clock may end a timeout early. So this
//!   rule ends when a coordinator moves, and does not apply under clock faults.

use super::{Name, Observed, ProducerEpoch, STATE_TOPIC, observed};
use crate::checkers::support::conditions::MS;
use crate::checkers::{Checker, Context, Report, Seen, TopicPartition};
use model::PartitionKey;
use protocol::ErrorCode;
use runtime::Event;
use std::collections::{BTreeMap, BTreeSet};

/// The default `transactional.id.expiration.ms`.
const EXPIRATION_MS: u64 = 7 * 24 * 3_600_000;
/// The brokers round their times to milliseconds.
const ROUNDING_MS: u64 = 2;

/// The state of the `producer_errors` checker.
#[derive(Default)]
pub struct ProducerErrors {
    /// The error of each commit that has definitely failed.
    failed: BTreeMap<Name, String>,
    epochs: BTreeMap<ProducerEpoch, Epoch>,
    /// The InitProducerId attempts, by transactional ID and client.
    inits: BTreeMap<String, BTreeMap<String, Inits>>,
    /// The brokers that have led each partition.
    leaders: BTreeMap<PartitionKey, BTreeSet<i32>>,
    /// The partitions of which a broker has truncated, removed or reopened a replica.
    rebuilt: BTreeSet<PartitionKey>,
}

struct Epoch {
    id: String,
    /// When the producer requested it.
    requested: u64,
    /// When its last two transactions began. A late request of the earlier one can start the later one's
    /// timeout.
    began: [u64; 2],
}

/// The InitProducerId attempts of one client.
#[derive(Default)]
struct Inits {
    timeout_ms: u64,
    /// The attempts without a response, and the time of the last response.
    unanswered: u32,
    responded: u64,
    /// The same for attempts that name no epoch. If two of them overlap, the producer may fence itself.
    unnamed: u32,
    overlap: bool,
    overlap_ended: u64,
}

impl Checker for ProducerErrors {
    fn name(&self) -> &'static str {
        "producer_errors"
    }

    fn invariant(&self) -> &'static str {
        "I68"
    }

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        if let Seen::Event { broker, event } = seen {
            return self.event(*broker, event);
        }
        let Some((client, began, observed)) = observed(seen) else { return };
        let mut failed = None;
        match observed {
            Observed::Granted { id, producer, .. } => {
                self.epochs.insert(*producer, Epoch { id: id.clone(), requested: began, began: [began; 2] });
            }
            Observed::Began { producer, .. } => {
                self.epochs.entry(*producer).and_modify(|epoch| epoch.began = [epoch.began[1], context.now]);
            }
            Observed::InitRequested { id, timeout_ms, names_epoch } => {
                let inits = self.inits(id, client);
                inits.timeout_ms = *timeout_ms;
                inits.unanswered += 1;
                inits.unnamed += u32::from(!names_epoch);
                inits.overlap |= inits.unnamed > 1;
            }
            Observed::InitResponded { id, names_epoch } => {
                let inits = self.inits(id, client);
                inits.responded = context.now;
                inits.unanswered -= 1;
                inits.unnamed -= u32::from(!names_epoch);
                if inits.unnamed == 0 && std::mem::take(&mut inits.overlap) {
                    inits.overlap_ended = context.now;
                }
            }
            Observed::Rejected { producer, api, code, place } => {
                let why = match (code, place) {
                    (ErrorCode::OutOfOrderSequenceNumber, Some(place)) => (!self
                        .may_lack_sequences(place, context))
                    .then(|| format!("the batch has the next sequence number of {}-{}", place.0, place.1)),
                    _ => (!self.may_have_lost(client, *producer, context))
                        .then(|| "no successor, timeout or expiry has ended the epoch".to_string()),
                };
                if let Some(why) = why {
                    report.violation(format!(
                        "{api:?} of {client} with {producer} failed with {code:?}, but {why}"
                    ));
                }
            }
            Observed::NotCommitted(name, why) => {
                self.failed.insert(*name, why.clone());
                failed = Some(name);
            }
            _ => {}
        }
        for name in context.transactions.changed.iter().chain(failed) {
            let transaction = &context.transactions.transactions[name];
            if let (Some(why), Some(evidence)) = (self.failed.get(name), &transaction.committed)
                && transaction.is_atomic()
            {
                report.violation(format!("the commit of {name} failed ({why}), but {}", evidence.what));
            }
        }
    }
}

impl ProducerErrors {
    fn event(&mut self, broker: i32, event: &Event) {
        match event {
            Event::BecameLeader { partition, .. } => {
                _ = self.leaders.entry(*partition).or_default().insert(broker)
            }
            Event::Recovered { partition, end, .. } if end.0.0 > 0 => _ = self.rebuilt.insert(*partition),
            Event::Truncated { partition, .. } | Event::Left { partition } => {
                _ = self.rebuilt.insert(*partition)
            }
            _ => {}
        }
    }

    fn inits(&mut self, id: &str, client: &str) -> &mut Inits {
        self.inits.entry(id.to_string()).or_default().entry(client.to_string()).or_default()
    }

    /// The partitions that more than one broker has led.
    fn moved(&self) -> impl Iterator<Item = &PartitionKey> {
        self.leaders.iter().filter(|(_, leaders)| leaders.len() > 1).map(|(key, _)| key)
    }

    /// Whether the leader's producer state may come from a log whose first batches were deleted.
    fn may_lack_sequences(&self, place: &TopicPartition, context: &Context) -> bool {
        let is_place = |key: &PartitionKey| context.topic(*key) == Some(&place.0) && key.index.0 == place.1;
        context.may_begin_at(place).0 > 0 && self.moved().chain(&self.rebuilt).any(is_place)
    }

    /// Whether a correct broker may consider the epoch, or its transaction, ended.
    fn may_have_lost(&self, client: &str, producer: ProducerEpoch, context: &Context) -> bool {
        let Epoch { id, requested, began } = &self.epochs[&producer];
        let has_passed = |since: u64, ms: u64| context.now + ROUNDING_MS * MS >= since + ms * MS;
        let may_end = |(sender, inits): (&String, &Inits)| match sender == client {
            true => {
                inits.overlap || inits.overlap_ended >= *requested || has_passed(began[0], inits.timeout_ms)
            }
            false => inits.unanswered > 0 || inits.responded >= *requested,
        };
        context.conditions.unsteady_clocks
            || self.moved().any(|key| context.topic(*key).is_none_or(|topic| topic == STATE_TOPIC))
            || has_passed(
                *requested,
                context.conditions.config("transactional.id.expiration.ms", EXPIRATION_MS),
            )
            || self.inits[id].iter().any(may_end)
    }
}

#[cfg(test)]
#[path = "producer_errors_test.rs"]
mod tests;

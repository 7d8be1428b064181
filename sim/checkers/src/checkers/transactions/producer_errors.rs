//! Invariant I68: a producer gets a fatal error only for a reason.
//!
//! * A transaction whose commit has definitely failed is not committed.
//! * A batch with the next sequence number is not out of order. A replica that has copied a log after a
//!   deletion may know a producer only by a marker, as in Kafka. A replaced leader lacks the batches of its
//!   successor.
//! * A producer loses its epoch only to another InitProducerId request, a timeout, or the expiry of its ID.
//!   A replaced coordinator may respond from an old state, and another clock may end a timeout early. At
//!   `transaction.version` 0, a coordinator that has loaded its state fences a retried InitProducerId.

use super::{Name, Observed, ProducerEpoch, STATE_TOPIC, observed};
use crate::checkers::{Checker, Context, Report, Rule, Seen, TopicPartition};
use model::time::{Duration, Instant};
use model::{BrokerId, PartitionKey};
use protocol::{ApiKey, ErrorCode};
use runtime::Event;
use std::collections::{BTreeMap, BTreeSet};

const FAILED_COMMIT: Rule = Rule::new("failed_commit", "A commit that definitely failed is not committed.");
const NEXT_SEQUENCE: Rule = Rule::new("next_sequence", "The next sequence number is not out of order.");
const FENCING_CAUSE: Rule = Rule::new(
    "fencing_cause",
    "A producer is fenced only after another InitProducerId, a timeout or an expiry, or by a replaced \
     coordinator.",
);

/// The default `transactional.id.expiration.ms`.
const EXPIRATION_MS: u64 = 7 * 24 * 3_600_000;
/// The brokers round their times to milliseconds.
const ROUNDING: Duration = Duration::from_millis(2);

/// The state of the `producer_errors` checker.
#[derive(Default)]
pub struct ProducerErrors {
    /// The error of each commit that has definitely failed.
    failed: BTreeMap<Name, String>,
    epochs: BTreeMap<ProducerEpoch, Epoch>,
    /// The latest epoch of each client.
    latest: BTreeMap<String, ProducerEpoch>,
    /// The InitProducerId attempts, by transactional ID and client.
    inits: BTreeMap<String, BTreeMap<String, Inits>>,
    /// The brokers that have led each partition.
    leaders: BTreeMap<PartitionKey, BTreeSet<BrokerId>>,
    /// The partitions of which a broker has truncated, removed or reopened a replica.
    rebuilt: BTreeSet<PartitionKey>,
}

struct Epoch {
    id: String,
    /// When the producer requested it.
    requested: Instant,
    /// The earliest time at which the coordinator may have created it, which starts the expiry of the ID. If
    /// the previous transaction has timed out, an abort only returns the epoch that the timeout has created.
    created: Instant,
    /// When its last two transactions began. A late request of the earlier one can start the later one's
    /// timeout.
    began: [Instant; 2],
}

/// The InitProducerId attempts of one client.
#[derive(Default)]
struct Inits {
    timeout: Duration,
    /// The attempts without a response, and the time of the last response.
    unanswered: u32,
    responded: Instant,
    /// The same for attempts that name no epoch. If two of them overlap, the producer may fence itself.
    unnamed: u32,
    overlap: bool,
    overlap_ended: Instant,
}

impl Inits {
    /// Records the response to one request.
    fn complete(&mut self, names_epoch: bool, now: Instant) {
        self.responded = now;
        self.unanswered -= 1;
        self.unnamed -= u32::from(!names_epoch);
        if self.unnamed == 0 && std::mem::take(&mut self.overlap) {
            self.overlap_ended = now;
        }
    }
}

impl Checker for ProducerErrors {
    identify!("producer_errors", "I68", [FAILED_COMMIT, NEXT_SEQUENCE, FENCING_CAUSE]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        if let Seen::Event { broker, event } = seen {
            return self.event(*broker, event);
        }
        let Some((client, began, observed)) = observed(seen) else { return };
        let mut failed = None;
        match observed {
            Observed::Granted { id, producer, .. } => {
                let timeout = self.inits(id, client).timeout;
                let previous = self.latest.insert(client.to_owned(), *producer);
                let created = previous.map_or(began, |it| began.min(self.epochs[&it].began[0] + timeout));
                self.epochs.insert(
                    *producer,
                    Epoch { id: id.clone(), requested: began, created, began: [began; 2] },
                );
            }
            Observed::Written { .. } => report.evaluated(NEXT_SEQUENCE),
            Observed::Began { producer, .. } => {
                self.epochs
                    .entry(*producer)
                    .and_modify(|epoch| epoch.began = [epoch.began[1], context.now()]);
            }
            Observed::InitRequested { id, timeout_ms, names_epoch } => {
                let inits = self.inits(id, client);
                inits.timeout = Duration::from_millis(*timeout_ms);
                inits.unanswered += 1;
                inits.unnamed += u32::from(!names_epoch);
                inits.overlap |= inits.unnamed > 1;
            }
            Observed::InitResponded { id, names_epoch } => {
                self.inits(id, client).complete(*names_epoch, context.now());
            }
            Observed::Rejected { producer, api, code, tp } => {
                let why = match (code, tp) {
                    (ErrorCode::OutOfOrderSequenceNumber, Some(tp)) => {
                        let began = self.epochs[producer].began[1];
                        let mut leaders = context.leaderships(&tp.0, Some(tp.1));
                        let is_replaced = leaders.any(|it| it.had_replaced_leader(began));
                        (!is_replaced && !self.may_lack_sequences(tp, context))
                            .then(|| format!("the batch has the next sequence number of {}-{}", tp.0, tp.1))
                    }
                    _ => {
                        report.evaluated(FENCING_CAUSE);
                        (!self.may_have_lost(client, *producer, *api, context))
                            .then(|| "no successor, timeout or expiry has ended the epoch".to_string())
                    }
                };
                if let Some(why) = why {
                    report.violation(format!(
                        "{api:?} of {client} with {producer} failed with {code:?}, but {why}"
                    ));
                }
            }
            Observed::NotCommitted(name, why) => {
                self.failed.insert(*name, why.clone());
                report.evaluated(FAILED_COMMIT);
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
    fn event(&mut self, broker: BrokerId, event: &Event) {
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
    fn may_lack_sequences(&self, tp: &TopicPartition, context: &Context) -> bool {
        let is_tp = |key: &PartitionKey| context.topic(*key) == Some(&tp.0) && key.index.0 == tp.1;
        context.may_begin_at(tp).0 > 0 && self.moved().chain(&self.rebuilt).any(is_tp)
    }

    /// Whether a correct broker may consider the epoch, or its transaction, ended.
    fn may_have_lost(&self, client: &str, producer: ProducerEpoch, api: ApiKey, context: &Context) -> bool {
        let Epoch { id, requested, created, began } = &self.epochs[&producer];
        let error = ROUNDING + context.conditions.faults.wall_clock_error(*created, context.now());
        let has_passed = |since: Instant, span: Duration| context.now() + error >= since + span;
        let may_end = |(sender, inits): (&String, &Inits)| match sender == client {
            true => inits.overlap || inits.overlap_ended >= *requested || has_passed(began[0], inits.timeout),
            false => inits.unanswered > 0 || inits.responded >= *requested,
        };
        context.had_replaced_leader(STATE_TOPIC, began[0])
            || api == ApiKey::InitProducerId && context.leader_changed(STATE_TOPIC, None, began[0])
            || has_passed(
                *created,
                context.conditions.duration("transactional.id.expiration.ms", EXPIRATION_MS),
            )
            || self.inits[id].iter().any(may_end)
    }
}

#[cfg(test)]
#[path = "producer_errors_test.rs"]
mod tests;

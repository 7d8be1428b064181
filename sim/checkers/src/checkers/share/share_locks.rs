//! Invariant I93: one member holds a record at a time, and only that member can acknowledge it. A partition
//! has a limited number of records in flight.
//!
//! A lock also ends with its leader epoch and with its connection, which the member notices late. So under
//! faults a second delivery is a violation only if the first member's connection responds afterwards.

use super::records::{Lock, Record, Records, keeps_state, lock_duration};
use super::{AcknowledgeResult, Acknowledgements, BATCH_RECORDS_MAX, Holder, Observed, observed};
use crate::checkers::membership::Partition;
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use model::time::{Duration, Instant};
use runtime::Event;
use std::collections::BTreeMap;

const ONE_HOLDER: Rule = Rule::new("one_holder", "In one leader epoch, one member holds a record at a time.");
const IN_FLIGHT: Rule = Rule::new("in_flight", "The records in flight stay within their limit.");
const ONLY_HOLDER: Rule =
    Rule::new("only_holder", "A member cannot acknowledge a record after its lock has ended.");
const HOLDER_ACKNOWLEDGES: Rule = Rule::new(
    "holder_acknowledges",
    "The leader does not reject the acknowledgement of a member that holds the record. Without faults, the \
     acknowledgement succeeds.",
);

/// Time that a healthy broker may take to end an expired lock.
const EXPIRY_SLACK: Duration = Duration::from_millis(100);

/// The state of the `share_locks` checker.
#[derive(Default)]
pub(crate) struct ShareLocks {
    records: Records,
    /// When a broker last became the leader of each partition.
    elected: BTreeMap<Partition, Instant>,
    /// The time and the description of a delivery that is a violation if the holder's session was open.
    conflicts: BTreeMap<Holder, (Instant, String)>,
}

impl Checker for ShareLocks {
    identify!("share_locks", "I93", [ONE_HOLDER, IN_FLIGHT, ONLY_HOLDER, HOLDER_ACKNOWLEDGES]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        if let Seen::Event { event: Event::BecameLeader { partition, .. }, .. } = seen
            && let Some(topic) = context.topic(*partition)
        {
            self.elected.insert((topic.to_owned(), partition.index.0), context.now());
        }
        let violation = match observed(seen) {
            Some((sent, Observed::Delivered(holder, partition, deliveries))) => {
                report.evaluated(ONE_HOLDER);
                report.evaluated(IN_FLIGHT);

                deliveries
                    .iter()
                    .find_map(|it| self.check_delivery(holder, partition, it.offset, sent, context))
                    .or_else(|| self.check_in_flight(partition, deliveries.last()?.offset, context))
            }
            Some((sent, Observed::Responded(holder))) => {
                self.conflicts.get(holder).filter(|(at, _)| *at <= sent).map(|(_, what)| what.clone())
            }
            Some((_, Observed::Closed(holder) | Observed::Disconnected(holder))) => {
                self.conflicts.remove(holder);
                None
            }
            Some((sent, Observed::Acknowledged(holder, partition, all, AcknowledgeResult::Succeeded))) => {
                self.check_success(holder, partition, all, sent, context, report)
            }
            Some((_, Observed::Acknowledged(holder, partition, all, result))) => {
                report.evaluated(HOLDER_ACKNOWLEDGES);
                self.check_failure(holder, partition, all, *result, context)
            }
            _ => None,
        };
        violation.into_iter().for_each(|what| report.violation(what));
        self.records.apply(seen, context);
    }
}

impl ShareLocks {
    fn check_delivery(
        &mut self,
        (member, broker): &Holder,
        partition: &Partition,
        offset: i64,
        sent: Instant,
        context: &Context,
    ) -> Option<String> {
        let lock = self.records.get(partition, offset)?.locks.last()?;
        let sessions = self.records.sessions(&lock.holder);
        if !self.is_current(lock, context) || lock.is_releasing || sessions.is_closing {
            return None;
        }
        let what = format!("{member} got offset {offset} of {partition:?} while {} held it", lock.holder.0);
        let is_later = lock.received <= sent;
        if context.conditions.undisturbed_since(lock.sent.min(sent)) {
            return (is_later || context.now() < sent + lock_duration(context)).then_some(what);
        }
        let is_same_epoch =
            lock.holder.1 == *broker && self.elected.get(partition).is_none_or(|at| *at < lock.sent);
        if is_later && is_same_epoch && !self.may_close_late(lock, context) {
            self.conflicts.entry(lock.holder.clone()).or_insert((context.now(), what));
        }
        None
    }

    fn check_in_flight(&self, partition: &Partition, last: i64, context: &Context) -> Option<String> {
        let limit = context.conditions.config("group.share.partition.max.record.locks", 2_000);
        let mut earlier = self.records.below(partition, last - (limit + BATCH_RECORDS_MAX) as i64);
        let (first, _) = earlier.find(|(offset, record)| {
            record.completions == 0 && !self.records.may_be_dropped(partition, *offset, record, context)
        })?;
        Some(format!(
            "the offsets {first} and {last} of {partition:?} are in flight, but the limit is {limit}"
        ))
    }

    /// Finds an acknowledged record that the member did not hold. The broker ignores acknowledgements below
    /// the start offset, so the record's delivery must not be complete.
    fn check_success(
        &self,
        holder: &Holder,
        partition: &Partition,
        all: &Acknowledgements,
        sent: Instant,
        context: &Context,
        report: &mut Report,
    ) -> Option<String> {
        all.iter().find_map(|(&offset, kind)| {
            let record = self.records.get(partition, offset)?;
            let lock = record.lock_of(holder).filter(|lock| keeps_state(partition, lock.sent, context))?;
            report.evaluated(ONLY_HOLDER);

            let has_ended = lock.ended == Some(AcknowledgeResult::Succeeded)
                || lock.expiry_max + EXPIRY_SLACK < sent && context.conditions.undisturbed_since(lock.sent)
                || self.records.sessions(holder).closed == Some(lock.session);
            let is_wrong = has_ended
                && record.completions == u32::from(kind.completes())
                && self.records.unseen(partition, record, context) == 0
                && !self.records.may_be_dropped(partition, offset, record, context);
            is_wrong.then(|| {
                format!("{} acknowledged offset {offset} of {partition:?} after its lock had ended", holder.0)
            })
        })
    }

    fn check_failure(
        &self,
        holder: &Holder,
        partition: &Partition,
        all: &Acknowledgements,
        result: AcknowledgeResult,
        context: &Context,
    ) -> Option<String> {
        // A fault can fail the write of the state, but only the end of the lock explains a rejection.
        let must_succeed = |lock: &Lock| {
            context.conditions.undisturbed_since(lock.sent)
                || result == AcknowledgeResult::Rejected
                    && keeps_state(partition, lock.sent, context)
                    && !self.may_close_late(lock, context)
        };
        let is_held = |record: &Record| {
            record.lock_of(holder).is_some_and(|lock| {
                lock.ended.is_none() && self.is_current(lock, context) && must_succeed(lock)
            })
        };
        all.keys()
            .all(|offset| self.records.get(partition, *offset).is_some_and(is_held))
            .then(|| format!("{} held the records of {partition:?}, but {all:?} failed", holder.0))
    }

    /// Whether a lock has not expired, and its session has not ended as far as the member knows.
    fn is_current(&self, lock: &Lock, context: &Context) -> bool {
        context.now() + context.conditions.faults.timer_error(lock.sent, context.now()) < lock.expiry_min
            && self.records.sessions(&lock.holder).current == lock.session
    }

    /// Whether the end of an earlier connection of the holder may have reached the broker after the delivery.
    fn may_close_late(&self, lock: &Lock, context: &Context) -> bool {
        let disconnected_at = self.records.sessions(&lock.holder).disconnected_at;
        disconnected_at.is_some_and(|at| context.conditions.faults.may_delay(at, lock.sent))
    }
}

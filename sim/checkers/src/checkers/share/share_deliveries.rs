//! Invariant I92: a share group gets each record of the log until a member has accepted or rejected it, or
//! until its delivery limit, and never afterwards. The delivery counts are right.

use super::records::{Record, Records, delivery_limit, keeps_state};
use super::{Delivery, Observed, observed};
use crate::checkers::membership::Partition;
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use model::Instant;
use std::collections::BTreeMap;

const COMPLETED: Rule = Rule::new(
    "completed",
    "A record is not delivered after a successful accept or reject, or beyond its delivery limit.",
);
const NONE_SKIPPED: Rule =
    Rule::new("none_skipped", "The start offset passes no other record, unless it was deleted.");
const COUNT_AFTER_RELEASE: Rule =
    Rule::new("count_after_release", "A delivery count grows after a successful release.");
const COUNT_GROWS: Rule = Rule::new(
    "count_grows",
    "It grows after every delivery while the partition keeps its leader and its share coordinator.",
);
const COMMITTED_RECORDS: Rule = Rule::new(
    "committed_records",
    "Delivered records are committed records of the log, and a delivery count never exceeds the number of \
     deliveries.",
);

/// The state of the `share_deliveries` checker.
#[derive(Default)]
pub(crate) struct ShareDeliveries {
    records: Records,
    /// The offset of each partition's last reset.
    resets: BTreeMap<Partition, i64>,
    /// The last start offset that the harness has seen since then.
    starts: BTreeMap<Partition, i64>,
}

impl Checker for ShareDeliveries {
    identify!(
        "share_deliveries",
        "I92",
        [COMPLETED, NONE_SKIPPED, COUNT_AFTER_RELEASE, COUNT_GROWS, COMMITTED_RECORDS]
    );

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match observed(seen) {
            Some((sent, Observed::Delivered((member, _), partition, deliveries))) => {
                let check =
                    |it: &Delivery| Some((*it, self.check_delivery(partition, it, sent, context, report)?));
                if let Some((Delivery { offset, count, .. }, why)) = deliveries.iter().find_map(check) {
                    report.violation(format!(
                        "{member} got offset {offset} of {partition:?} with delivery count {count}, but {why}"
                    ));
                }
            }
            Some((_, Observed::Drained { partition, log, end })) => {
                if !log.is_empty() {
                    report.evaluated(COMMITTED_RECORDS);
                    report.evaluated(NONE_SKIPPED);
                }
                let defect = self.check_received(partition, log, *end, context);
                if let Some((offset, why)) = defect.or_else(|| self.check_skipped(partition, log, context)) {
                    report.violation(format!("offset {offset} of {partition:?} {why}"));
                }
                self.starts.insert(partition.clone(), *end);
            }
            Some((_, Observed::Reset(partition, offset))) => {
                self.resets.insert(partition.clone(), *offset);
                self.starts.insert(partition.clone(), *offset);
            }
            _ => {}
        }
        self.records.apply(seen, context);
    }
}

impl ShareDeliveries {
    fn check_delivery(
        &self,
        partition: &Partition,
        &Delivery { offset, count, value }: &Delivery,
        sent: Instant,
        context: &Context,
        report: &mut Report,
    ) -> Option<String> {
        let Some(value) = value else { return Some("the response has no such record".into()) };
        report.evaluated(COMPLETED);
        if !(1..=delivery_limit(context)).contains(&count) {
            return Some(format!("the limit is {}", delivery_limit(context)));
        }
        if let Some(start) = self.starts.get(partition).filter(|start| offset < **start) {
            return Some(format!("the start offset was {start}"));
        }
        let record = self.records.get(partition, offset)?;
        if record.completed_at.is_some_and(|at| at <= sent) {
            return Some("a member had accepted or rejected it".into());
        }
        if record.value != value {
            return Some("an earlier delivery had another value".into());
        }
        if !record.releases.is_empty() {
            report.evaluated(COUNT_AFTER_RELEASE);
        }
        if let Some((_, released)) = record.releases.iter().find(|(at, it)| *at <= sent && *it >= count) {
            return Some(format!("a member had released delivery {released}"));
        }
        // A new leader does not know of the deliveries that were in progress.
        let mut counted = record
            .locks
            .iter()
            .filter(|it| keeps_state(partition, it.sent.min(sent), context))
            .inspect(|_| report.evaluated(COUNT_GROWS));
        let earlier = counted.find(|it| it.count == count || (it.count > count && it.received <= sent))?;
        Some(format!("{} had got delivery {}", earlier.holder.0, earlier.count))
    }

    /// Finds a received record that is not in the log, or whose delivery count is too high.
    fn check_received(
        &self,
        partition: &Partition,
        log: &BTreeMap<i64, u64>,
        end: i64,
        context: &Context,
    ) -> Option<(i64, String)> {
        self.records.below(partition, end).find_map(|(offset, record)| {
            let is_deleted = || offset < context.may_begin_at(partition).0;
            if !log.get(&offset).map_or_else(is_deleted, |value| *value == record.value) {
                return Some((offset, "was delivered, but the log has no such committed record".into()));
            }
            let deliveries = record.locks.len() + self.records.unseen(partition, record, context);
            let count = record.count_max();
            (count as usize > deliveries).then(|| {
                (offset, format!("had delivery count {count} after at most {deliveries} deliveries"))
            })
        })
    }

    /// Finds a record that the start offset has passed too early.
    fn check_skipped(
        &self,
        partition: &Partition,
        log: &BTreeMap<i64, u64>,
        context: &Context,
    ) -> Option<(i64, String)> {
        log.range(self.resets.get(partition).copied().unwrap_or(0)..).find_map(|(&offset, &value)| {
            let never_received = Record { value, ..Record::default() };
            let record = self.records.get(partition, offset).unwrap_or(&never_received);
            (record.completions == 0 && !self.records.may_be_dropped(partition, offset, record, context))
                .then(|| {
                    (
                        offset,
                        format!(
                            "was dropped without an acknowledgement at delivery count {}",
                            record.count_max()
                        ),
                    )
                })
        })
    }
}

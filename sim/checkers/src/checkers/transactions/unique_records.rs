//! Invariant I66: in the topics of transactions, a record has one offset (no duplicates), an offset has one
//! record (no inconsistent offsets), and a producer sent that record to that partition.
//!
//! A replica that has only the records after a deletion does not know the earlier sequence numbers. So a late
//! retry of a deleted record may be appended again.

use super::{Observed, observed};
use crate::checkers::{Checker, Context, Report, Rule, Seen, TopicPartition};
use crate::history::Value;

const ONE_OFFSET: Rule = Rule::new(
    "one_offset",
    "A record has one offset (no duplicate), and an offset has one record (no inconsistent offsets).",
);

/// The state of the `unique_records` checker.
pub struct UniqueRecords;

impl Checker for UniqueRecords {
    identify!("unique_records", "I66", [ONE_OFFSET]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Some((client, _, observed)) = observed(seen) else { return };
        let mut check = |tp: &TopicPartition, offset: i64, value: Value| {
            report.evaluated(ONE_OFFSET);
            if let Some(why) = inconsistency(tp, offset, value, context) {
                let (topic, partition) = tp;
                report.violation(format!(
                    "{topic}-{partition}: {client} saw {value} at offset {offset}, {why}"
                ));
            }
        };
        match observed {
            Observed::Written { values, base: Some(base) } => {
                let tp = &context.transactions.records[&values[0]].tp;
                (*base..).zip(values).for_each(|(offset, value)| check(tp, offset, *value));
            }
            Observed::Read(read) => {
                read.records.iter().for_each(|(offset, value, _)| check(&read.tp, *offset, *value));
            }
            Observed::Log(log) => {
                let records = log.batches.iter().flat_map(|batch| &batch.records);
                records.for_each(|(offset, value)| check(&log.tp, *offset, *value));
            }
            Observed::Corrupt((topic, partition), why) => {
                report.violation(format!("{topic}-{partition}: {client} got corrupt records: {why}"));
            }
            _ => {}
        }
    }
}

fn inconsistency(tp: &TopicPartition, offset: i64, value: Value, context: &Context) -> Option<String> {
    let tracker = &context.transactions;
    let Some(record) = tracker.records.get(&value).filter(|record| record.tp == *tp) else {
        return Some("but no producer sent it there".into());
    };
    let (other, first) = (tracker.offsets[tp][&offset], record.offset?);
    if other != value {
        return Some(format!("which held {other} before"));
    }
    (first != offset && first.min(offset) >= context.may_begin_at(tp).0)
        .then(|| format!("and it is also at offset {first}"))
}

#[cfg(test)]
#[path = "unique_records_test.rs"]
mod tests;

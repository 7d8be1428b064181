//! Invariant I3: a record is stored at its acknowledged offset, and a value that is sent once is stored once.
//!
//! Non-idempotent producers never resend a value, and idempotent producers resend it with the same sequence
//! number. So a value at two offsets is a duplicate created by a broker, or by a client with a sequence bug.
//! An unclean election may bring back a copy that an earlier attempt left on another replica. A leader may
//! also append a retry if the first copy was deleted before that broker had replicated it.

use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::support::dense::ByValue;
use crate::checkers::{Checker, Outcome, Report, Rule, Seen};
use crate::history::{Call, Reply, Value};
use std::collections::BTreeMap;

const ONE_OFFSET: Rule = Rule::new(
    "one_offset",
    "A record is stored once, at the acknowledged offset. A second copy needs an unclean election of its \
     partition, or the deletion of the first before the leader had it.",
);

/// The partition's number, the offset, whether the value was first seen as acknowledged or as read, and the
/// topic's era when that request began.
type Location = (usize, i64, &'static str, u32);

/// The state of the `acked_offset` checker.
#[derive(Default)]
pub struct AckedOffset {
    locations: ByValue<Location>,
    /// The number assigned to each partition.
    partitions: BTreeMap<TopicPartition, usize>,
}

impl Checker for AckedOffset {
    identify!("acked_offset", "I3", [ONE_OFFSET]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Seen::Done(operation, Outcome::Ok(reply)) = seen else { return };
        let era = operation.era;
        match (&operation.call, reply) {
            (Call::Produce { topic, partition, values, .. }, Reply::Produced { base }) if *base >= 0 => {
                let partition = self.number(topic, *partition);
                for (offset, value) in (*base..).zip(values) {
                    self.record_location(*value, (partition, offset, "acknowledged", era), context, report);
                }
            }
            (Call::Fetch { topic, partition, .. }, Reply::Fetched { records, .. }) => {
                let partition = self.number(topic, *partition);
                for (offset, value) in records {
                    self.record_location(*value, (partition, *offset, "read", era), context, report);
                }
            }
            _ => {}
        }
    }
}

impl AckedOffset {
    fn record_location(
        &mut self,
        value: Value,
        (partition, offset, source, era): Location,
        context: &Context,
        report: &mut Report,
    ) {
        let Some((partition_before, offset_before, previous_source, era_before)) =
            self.locations.get(value).copied()
        else {
            self.locations.insert(value, (partition, offset, source, era));
            return;
        };
        let may_repeat = |(tp, number): (&TopicPartition, &usize)| {
            *number == partition
                && (context.unclean.is_some() && context.may_have_lost(tp, era_before.min(era))
                    || context.leader_skipped(tp, offset.min(offset_before)))
        };
        if partition_before == partition && offset != offset_before && self.partitions.iter().any(may_repeat)
        {
            return;
        }
        report.evaluated(ONE_OFFSET);
        if (partition_before, offset_before) != (partition, offset) {
            let (before, now) = (self.name_of(partition_before), self.name_of(partition));
            report.violation(format!(
                "{value} was {previous_source} at {before} offset {offset_before} and {source} at {now} \
                 offset {offset}"
            ));
        }
    }

    /// A small integer that identifies a partition and is cheap to compare.
    fn number(&mut self, topic: &str, partition: i32) -> usize {
        let next = self.partitions.len();
        *self.partitions.entry((topic.to_string(), partition)).or_insert(next)
    }

    /// The partition's name, for messages.
    fn name_of(&self, number: usize) -> String {
        let known = self.partitions.iter().find(|(_, known)| **known == number);
        known.map_or(String::new(), |((topic, partition), _)| format!("{topic}-{partition}"))
    }
}

#[cfg(test)]
#[path = "acked_offset_test.rs"]
mod tests;

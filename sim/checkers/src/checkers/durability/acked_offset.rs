//! Invariant I3: a record is stored at its acknowledged offset, and a value that is sent once is stored once.
//!
//! Non-idempotent producers never resend a value, and idempotent producers resend it with the same sequence
//! number. So a value at two offsets is a duplicate created by a broker, or by a client with a sequence bug.
//! Only an unclean election may bring back a copy that an earlier attempt left on another replica.

use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::support::dense::ByValue;
use crate::checkers::{Checker, Outcome, Report, Seen};
use crate::history::{Call, Reply, Value};
use std::collections::BTreeMap;

/// The state of the `acked_offset` checker.
#[derive(Default)]
pub struct AckedOffset {
    /// Per value: the partition's number, the offset, whether it was first seen as acknowledged or as read,
    /// and the topic's era when that request began.
    locations: ByValue<(usize, i64, &'static str, u32)>,
    /// The number assigned to each partition.
    partitions: BTreeMap<TopicPartition, usize>,
}

impl Checker for AckedOffset {
    fn name(&self) -> &'static str {
        "acked_offset"
    }

    fn invariant(&self) -> &'static str {
        "I3"
    }

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Seen::Done(operation, Outcome::Ok(reply)) = seen else { return };
        let eras = |topic: &str| Eras {
            invoked: operation.era,
            now: context.unclean.is_some().then(|| context.era(topic)),
        };
        match (&operation.call, reply) {
            (Call::Produce { topic, partition, values, .. }, Reply::Produced { base }) if *base >= 0 => {
                let (partition, eras) = (self.number(topic, *partition), eras(topic));
                for (offset, value) in (*base..).zip(values) {
                    self.record_location(*value, partition, offset, "acknowledged", eras, report);
                }
            }
            (Call::Fetch { topic, partition, .. }, Reply::Fetched { records, .. }) => {
                let (partition, eras) = (self.number(topic, *partition), eras(topic));
                for (offset, value) in records {
                    self.record_location(*value, partition, *offset, "read", eras, report);
                }
            }
            _ => {}
        }
    }
}

/// The topic's [era](Context::era) at the start and at the end of an operation.
#[derive(Clone, Copy)]
struct Eras {
    invoked: u32,
    /// `None` unless unclean elections are enabled.
    now: Option<u32>,
}

impl AckedOffset {
    fn record_location(
        &mut self,
        value: Value,
        partition: usize,
        offset: i64,
        source: &'static str,
        eras: Eras,
        report: &mut Report,
    ) {
        let Some((partition_before, offset_before, previous_source, era_before)) =
            self.locations.get(value).copied()
        else {
            self.locations.insert(value, (partition, offset, source, eras.invoked));
            return;
        };
        if (partition_before, offset_before) != (partition, offset)
            && eras.now.is_none_or(|now| now == era_before.min(eras.invoked))
        {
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

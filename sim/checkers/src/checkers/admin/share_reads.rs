//! Invariant I123: a share group gets the same records as a consumer, in any topic.
//!
//! The group's only consumer reads a range with ShareFetch, and then with Fetch on the same connection. In
//! between, compaction and retention can only remove records. A leader change exempts the read, because the
//! broker may have truncated its log.

use super::Observed;
use crate::checkers::audits::{Audited, Observation};
use crate::checkers::{Checker, Context, Report, Rule, Seen, TopicPartition};
use std::collections::BTreeMap;

const NONE_SKIPPED: Rule = Rule::new(
    "none_skipped",
    "A share group skips no record that Fetch returns later at the same isolation level.",
);
const DELIVERABLE: Rule = Rule::new(
    "deliverable",
    "It gets nothing below its start offset. With `read_committed`, it gets no record of an \
     open or aborted transaction.",
);
const PROGRESS: Rule = Rule::new(
    "progress",
    "Without faults, it does not stop at markers or at aborted, compacted or deleted records.",
);

/// What a Fetch has returned.
#[derive(Clone, Debug, Default)]
pub struct FetchedLog {
    /// A checksum of each record; `None` for a marker, and for a record that the isolation level hides.
    pub records: BTreeMap<i64, Option<u32>>,
    /// The high watermark, or with `read_committed` the last stable offset.
    pub end: i64,
}

/// The two reads of one range.
#[derive(Clone, Debug, Default)]
pub struct ShareRead {
    pub partition: TopicPartition,
    /// The group's first start offset.
    pub start: i64,
    /// A checksum of each acquired record.
    pub delivered: BTreeMap<i64, u32>,
    /// The offset for which the consumer has waited in vain, although no request has failed.
    pub awaited: Option<i64>,
    pub log: FetchedLog,
}

/// The state of the `share_reads` checker.
pub(crate) struct ShareReads;

impl Checker for ShareReads {
    identify!("share_reads", "I123", [NONE_SKIPPED, DELIVERABLE, PROGRESS]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Seen::Audited(Audited { began, what: Observation::Admin(Observed::ShareRead(read)), .. }) = seen
        else {
            return;
        };
        let ShareRead { partition: (topic, index), start, delivered, awaited, log } = read;
        if context.leader_changed(topic, Some(*index), *began) {
            return;
        }
        let is_timed =
            context.conditions.is_timed_since(*began) && !context.conditions.overloaded_since(*began);
        report.evaluated_if(is_timed, PROGRESS);
        let Some(last) = delivered.keys().next_back().copied().max(awaited.filter(|_| is_timed)) else {
            return;
        };
        report.evaluated(NONE_SKIPPED);
        let mut owed = log.records.range(..=last).filter(|(offset, it)| *offset >= start && it.is_some());
        if let Some((offset, _)) = owed.find(|(offset, _)| !delivered.contains_key(offset)) {
            report.violation(format!(
                "{topic}-{index}: a share group from offset {start} did not get offset {offset}"
            ));
        }
        report.evaluated(DELIVERABLE);
        let is_wrong = |(offset, checksum): &(&i64, &u32)| {
            !(*start..log.end).contains(offset)
                || log.records.get(offset).is_some_and(|it| *it != Some(**checksum))
        };
        if let Some((offset, _)) = delivered.iter().find(is_wrong) {
            report.violation(format!(
                "{topic}-{index}: a share group from offset {start} got a record at offset {offset} that a \
                 consumer does not get"
            ));
        }
    }
}

#[cfg(test)]
#[path = "share_reads_test.rs"]
mod tests;

//! Invariant I131: the bucket gets only valid copies of committed batches, and loses no needed record.
//!
//! The checker sees every write and deletion in the bucket. `file_removals` checks the other half: that a
//! replica removes a segment only when the bucket has it. The checkers of the clients read both tiers.

use super::Observed;
use crate::checkers::{Batch, Checker, Context, Report, Rule, Seen};
use crate::oracle::bucket::{self, ObjectKind, ObjectName};
use bytes::Bytes;
use model::{LeaderEpoch, Offset, PartitionKey};
use runtime::Event;
use std::collections::BTreeMap;

const VALID: Rule = Rule::new(
    "valid",
    "An uploaded segment has consecutive, valid and committed batches from its start offset. A repeated upload \
     changes no object.",
);
const SAME_RECORDS: Rule = Rule::new(
    "same_records",
    "The same offset and epoch hold the same batch in the bucket, on the disks and in a fetch response.",
);
const LAST_COPY: Rule = Rule::new(
    "last_copy",
    "A segment is deleted only if each of its offsets is below a durable log start offset or in another \
     segment, or if its log may have diverged.",
);
const LAST_TIERED: Rule =
    Rule::new("last_tiered", "The last tiered offset is in a segment that was uploaded.");
/// The clients evaluate this rule and the next.
pub const FETCHES: Rule = Rule::new(
    "fetches",
    "A fetch from either tier begins at its offset and has no gap. Only its first batch may exceed a size limit.",
);
#[allow(missing_docs)]
pub const ALL_PARTITIONS: Rule = Rule::new(
    "all_partitions",
    "Without faults, one fetch returns the remote records of several partitions.",
);

/// The harness evaluates this rule.
pub const ONE_OWNER: Rule =
    Rule::new("one_owner", "A copy of a running cluster neither stores nor deletes a segment.");

/// The state of the `remote_objects` checker.
#[derive(Default)]
pub(crate) struct RemoteObjects {
    /// The highest high watermark of each partition.
    committed: BTreeMap<PartitionKey, Offset>,
    /// The highest end offset that a segment of each partition has had.
    uploaded: BTreeMap<PartitionKey, Offset>,
    /// Every batch that has been in the bucket.
    batches: BTreeMap<(PartitionKey, Offset, LeaderEpoch), Batch>,
}

impl Checker for RemoteObjects {
    identify!(
        "remote_objects",
        "I131",
        [VALID, SAME_RECORDS, LAST_COPY, LAST_TIERED, FETCHES, ALL_PARTITIONS, ONE_OWNER]
    );

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        if context.conditions.tiered_topics.is_empty() {
            return;
        }
        match (seen, super::observed(seen)) {
            (Seen::Event { event: Event::HighWatermark { partition, to }, .. }, _) => {
                let committed = self.committed.entry(*partition).or_default();
                *committed = (*committed).max(*to);
            }
            (Seen::Replayed { broker, logs, .. }, _) => {
                for (key, log) in *logs {
                    self.compare(
                        *key,
                        &log.batches,
                        &format!("the disk of broker {broker}"),
                        context,
                        report,
                    );
                }
            }
            (_, Some(Observed::Fetched(key, batches))) => {
                self.compare(*key, batches, "a fetch response", context, report)
            }
            (_, Some(Observed::Stored(name, content))) => {
                report.evaluated(VALID);
                if let Err(why) = self.check_upload(name, content, context, report) {
                    report.violation(format!("{}: {why}", describe(name)));
                }
            }
            (_, Some(Observed::Deleted(name))) => check_deletion(name, context, report),
            (_, Some(Observed::LastTiered(key, last))) => {
                report.evaluated(LAST_TIERED);
                if self.uploaded.get(key).is_none_or(|end| end <= last) {
                    let name = context.name(*key);
                    report.violation(format!(
                        "{name}: the last tiered offset is {last}, which no upload has had"
                    ));
                }
            }
            (_, Some(Observed::Compared(rule, violation))) => {
                report.evaluated(*rule);
                violation.iter().for_each(|text| report.violation(text.clone()));
            }
            _ => {}
        }
    }
}

impl RemoteObjects {
    fn check_upload(
        &mut self,
        name: &ObjectName,
        content: &Bytes,
        context: &Context,
        report: &mut Report,
    ) -> Result<(), String> {
        let key = name.partition;
        if context
            .bucket
            .copy(name)
            .and_then(|copy| copy.objects.get(&name.kind))
            .is_some_and(|old| old != content)
        {
            return Err("a second upload has other bytes".to_owned());
        }
        if name.kind != ObjectKind::Log {
            return Ok(());
        }
        let batches = Vec::from_iter(bucket::batches(content.clone())?.into_iter().map(|(batch, _)| batch));
        self.compare(key, &batches, "a new segment", context, report);
        self.batches.extend(batches.iter().map(|batch| ((key, batch.base, batch.epoch), *batch)));
        let (first, last) = batches.first().zip(batches.last()).ok_or("the upload is empty")?;
        let uploaded = self.uploaded.entry(key).or_default();
        *uploaded = (*uploaded).max(last.end);
        match self.committed.get(&key).copied().unwrap_or_default() {
            committed if committed < last.end => {
                Err(format!("the upload ends at {}, beyond the high watermark {committed}", last.end))
            }
            _ if first.base != name.start => Err(format!("the upload begins at offset {}", first.base)),
            _ => Ok(()),
        }
    }

    fn compare(
        &self,
        key: PartitionKey,
        batches: &[Batch],
        place: &str,
        context: &Context,
        report: &mut Report,
    ) {
        let pairs = batches.iter().filter_map(|it| Some((it, self.batches.get(&(key, it.base, it.epoch))?)));
        for (batch, uploaded) in pairs {
            report.evaluated(SAME_RECORDS);
            if (batch.end, batch.crc) != (uploaded.end, uploaded.crc) {
                return report.violation(format!(
                    "{}: in {place}, the batch at offset {} of epoch {} differs from the one in the bucket",
                    context.name(key),
                    batch.base,
                    batch.epoch
                ));
            }
        }
    }
}

fn check_deletion(name: &ObjectName, context: &Context, report: &mut Report) {
    let Some(copy) = context.bucket.copy(name).filter(|copy| copy.is_complete()) else { return };
    let may_have_diverged = context.may_have_lost(&(name.topic.clone(), name.partition.index.0), 0);
    if may_have_diverged || context.bucket.is_released(&name.topic) {
        return;
    }
    report.evaluated(LAST_COPY);
    if let Some(offset) = context.bucket.first_missing(name.partition, copy.offsets(), Some(name.segment)) {
        let start = context.bucket.needed_from(name.partition);
        report.violation(format!(
            "{} was deleted, but no other segment has offset {offset}, and the log start offset is {start}",
            describe(name)
        ));
    }
}

fn describe(ObjectName { topic, partition, start, segment, .. }: &ObjectName) -> String {
    format!("{topic}-{}: remote segment {segment} at offset {start}", partition.index)
}

//! Invariant I131: what tiered storage promises beyond the records, which the
//! [model](crate::checkers::records) checks in both tiers.

use super::Observed;
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use crate::oracle::bucket::{self, ObjectKind, ObjectName};
use bytes::Bytes;
use model::{Offset, PartitionKey};
use std::collections::BTreeMap;

const UPLOADS: Rule = Rule::new(
    "uploads",
    "An uploaded segment begins at the offset in its name. A repeated upload changes no object.",
);
const LAST_TIERED: Rule =
    Rule::new("last_tiered", "The last tiered offset is in a segment that was uploaded.");
/// The clients evaluate this rule and the next.
pub const FETCHES: Rule =
    Rule::new("fetches", "Only the first batch of a fetch from either tier may exceed a size limit.");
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
    /// The highest end offset that a segment of each partition has had.
    uploaded: BTreeMap<PartitionKey, Offset>,
}

impl Checker for RemoteObjects {
    identify!("remote_objects", "I131", [UPLOADS, LAST_TIERED, FETCHES, ALL_PARTITIONS, ONE_OWNER]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match super::observed(seen) {
            Some(Observed::Stored(name, content)) => {
                report.evaluated(UPLOADS);
                if let Err(why) = self.check_upload(name, content, context) {
                    report.violation(format!("{}: {why}", describe(name)));
                }
            }
            Some(Observed::LastTiered(key, last)) => {
                report.evaluated(LAST_TIERED);
                if self.uploaded.get(key).is_none_or(|end| end <= last) {
                    let name = context.name(*key);
                    report.violation(format!(
                        "{name}: the last tiered offset is {last}, which no upload has had"
                    ));
                }
            }
            Some(Observed::Compared(rule, violation)) => {
                report.evaluated(*rule);
                violation.iter().for_each(|text| report.violation(text.clone()));
            }
            _ => {}
        }
    }
}

impl RemoteObjects {
    fn check_upload(&mut self, name: &ObjectName, content: &Bytes, context: &Context) -> Result<(), String> {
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
        let batches = bucket::batches(content.clone())?;
        let ((first, _), (last, _)) = batches.first().zip(batches.last()).ok_or("the upload is empty")?;
        let uploaded = self.uploaded.entry(key).or_default();
        *uploaded = (*uploaded).max(last.end);
        (first.base == name.start)
            .then_some(())
            .ok_or_else(|| format!("the upload begins at offset {}", first.base))
    }
}

fn describe(ObjectName { topic, partition, start, segment, .. }: &ObjectName) -> String {
    format!("{topic}-{}: remote segment {segment} at offset {start}", partition.index)
}

//! Invariant I40: ListOffsets, OffsetForLeaderEpoch and the offsets in a fetch response agree with the log.
//!
//! An auditor sends the lookup and then fetches the records around the result. It uses one connection and one
//! leader epoch, so in between the log can only grow and lose records to retention or compaction. Every
//! fetched record below the earlier high watermark was therefore in the log during the lookup. The one
//! exception is a record that compaction has just removed, which a fetch may still get from the tail cache.

use super::{Audited, Observation};
use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::history::COMPACTED;
use std::collections::BTreeMap;

const OFFSETS: Rule =
    Rule::new("offsets", "The earliest and the latest offset agree with the offsets in a fetch response.");
const TIMESTAMP: Rule = Rule::new("timestamp", "ListOffsets by timestamp agrees with the log.");
const EPOCH_END: Rule = Rule::new("epoch_end", "OffsetForLeaderEpoch agrees with the log.");
const MONOTONIC: Rule = Rule::new("monotonic", "The latest offset never decreases across leaders.");

/// One lookup, with the requests before and after it.
#[derive(Clone, Debug)]
pub struct Lookup {
    pub tp: TopicPartition,
    /// The leader epoch of all the requests.
    pub epoch: i32,
    /// The earliest and the latest offset before the lookup.
    pub earliest: i64,
    pub latest: i64,
    pub result: LookupResult,
    /// The offsets in the fetch response after the lookup.
    pub log_start: i64,
    pub last_stable: i64,
    pub high_watermark: i64,
    /// The fetched records, none below the fetch offset.
    pub records: Vec<Located>,
}

/// A record's offset, timestamp and leader epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Located {
    pub offset: i64,
    pub timestamp: i64,
    pub epoch: i32,
}

/// A lookup and its result.
#[derive(Clone, Copy, Debug)]
pub enum LookupResult {
    /// The first record whose timestamp is at least `target`.
    Timestamp { target: i64, found: Option<Located> },
    /// The record with the highest timestamp.
    MaxTimestamp { found: Option<Located> },
    /// The latest epoch up to `target`, and the offset after its last record.
    EpochEnd { target: i32, epoch: i32, end: i64 },
}

/// The state of the `lookups` checker.
#[derive(Default)]
pub struct Lookups {
    /// By client and partition: the leader epoch and the latest offset of the previous lookup.
    previous: BTreeMap<(String, TopicPartition), (i32, i64)>,
}

impl Checker for Lookups {
    identify!("lookups", "I40", [OFFSETS, TIMESTAMP, EPOCH_END, MONOTONIC]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Seen::Audited(Audited { client, what: Observation::Lookup(lookup), .. }) = seen else { return };
        let Lookup { tp: tp @ (topic, partition), epoch, latest, .. } = lookup;
        report.evaluated(OFFSETS);
        report.evaluated(match lookup.result {
            LookupResult::EpochEnd { .. } => EPOCH_END,
            LookupResult::Timestamp { .. } | LookupResult::MaxTimestamp { .. } => TIMESTAMP,
        });
        if let Some(why) = check_offsets(lookup).or_else(|| check_result(lookup)) {
            report.violation(format!("{topic}-{partition}: in leader epoch {epoch}, {client} {why}"));
        }
        // KIP-207: a new leader withholds the latest offset until it has reached its predecessor's.
        let previous = self.previous.insert((client.to_string(), tp.clone()), (*epoch, *latest));
        let comparable =
            previous.filter(|(old_epoch, _)| old_epoch <= epoch && !context.may_have_lost(tp, 0));
        let Some((old_epoch, old)) = comparable else { return };
        report.evaluated(MONOTONIC);
        if old > *latest {
            report.violation(format!(
                "{topic}-{partition}: {client} got latest offset {old} in leader epoch {old_epoch}, and then \
                 {latest} in leader epoch {epoch}"
            ));
        }
    }
}

/// Describes a contradiction between the offsets from ListOffsets and those from the later fetch.
fn check_offsets(lookup: &Lookup) -> Option<String> {
    let Lookup { earliest, latest, log_start, last_stable, high_watermark, .. } = *lookup;
    let is_ordered = earliest <= latest && earliest <= log_start && log_start <= high_watermark;
    // Without transactions, the last stable offset is the high watermark.
    (!is_ordered || high_watermark < latest || last_stable != high_watermark).then(|| {
        format!(
            "listed offsets {earliest} to {latest}, and then fetched log start offset {log_start}, last \
             stable offset {last_stable} and high watermark {high_watermark}"
        )
    })
}

/// Describes a contradiction between the result of the lookup and the log.
fn check_result(lookup: &Lookup) -> Option<String> {
    let is_compacted = lookup.tp.0.starts_with(COMPACTED);
    let mut older = lookup.records.iter().filter(|record| record.offset < lookup.latest);
    let mut searched = older.clone().filter(|_| !is_compacted);
    let wrong = match lookup.result {
        LookupResult::Timestamp { target, found: None } => searched.find(|record| record.timestamp >= target),
        LookupResult::Timestamp { target, found: Some(found) } => {
            if found.timestamp < target || !(lookup.earliest..lookup.high_watermark).contains(&found.offset) {
                return Some(out_of_range(lookup));
            }
            let is_earlier = |record: &&Located| record.offset < found.offset && record.timestamp >= target;
            searched.find(is_earlier).or_else(|| differing(lookup, found))
        }
        // The record with the highest timestamp may not be committed yet.
        LookupResult::MaxTimestamp { found: None } => None,
        LookupResult::MaxTimestamp { found: Some(found) } => {
            if !(lookup.earliest..lookup.high_watermark).contains(&found.offset) {
                return Some(out_of_range(lookup));
            }
            searched.find(|record| record.timestamp > found.timestamp).or_else(|| differing(lookup, found))
        }
        LookupResult::EpochEnd { target, epoch, end } => {
            if epoch > target || target == lookup.epoch && end < lookup.latest {
                return Some(out_of_range(lookup));
            }
            older.find(
                |record| if record.offset < end { record.epoch > epoch } else { record.epoch <= target },
            )
        }
    };
    wrong.map(|record| format!("got {:?}, but the log has {record:?}", lookup.result))
}

/// The fetched record at the offset of `found`, if it has another timestamp or epoch.
fn differing(lookup: &Lookup, found: Located) -> Option<&Located> {
    lookup.records.iter().find(|record| record.offset == found.offset && **record != found)
}

fn out_of_range(lookup: &Lookup) -> String {
    format!(
        "got {:?} from a log with offsets {} to {}",
        lookup.result, lookup.earliest, lookup.high_watermark
    )
}

#[cfg(test)]
#[path = "lookups_test.rs"]
mod tests;

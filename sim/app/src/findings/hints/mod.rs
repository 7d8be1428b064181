//! What happened to records after a fault. It is normal in Kafka, so it explains a failure but causes none.
//!
//! The cluster cannot see the application's effects. So each hint says whether it would explain missing or
//! repeated ones, and those that match the failure come first.

mod commits;
mod deliveries;
mod processes;

use super::log::Log;
use super::table::Entry;
use super::{Analysis, Finding};
use std::collections::BTreeMap;
use std::ops::Range;

const MS: u64 = 1_000_000;

/// A run has this many kinds of hint, and this many hints of each.
const KINDS_MAX: usize = 4;
const HINTS_MAX: usize = 2;

/// The starts of the words with which a check usually describes each kind of failure.
const MISSING_WORDS: &[&str] = &["miss", "lost", "lack", "never", "skip", "drop", "absent", "fewer"];
const REPEATED_WORDS: &[&str] = &["duplic", "twice", "repeat", "double", "again", "extra", "surplus"];

/// What is wrong with the application's effects.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Effects {
    Missing,
    Repeated,
    /// Neither of those, such as a wrong sum.
    Wrong,
    Any,
}

/// What is known about a failure.
#[derive(Default)]
pub(crate) struct Symptoms<'a> {
    /// The last output of the process that has failed.
    pub output: &'a str,
    /// The records in each topic that the services write: in the run without faults, and in this one.
    pub records: Vec<(&'a str, u64, u64)>,
    /// The hint that the check has begun before a commit.
    pub uncommitted: Vec<Finding>,
    /// The hints are about this time, such as that of the failed test.
    pub time: Option<Range<u64>>,
}

impl Symptoms<'_> {
    /// The check's words count most, because it may accept repeated records and fail on missing ones.
    fn effects(&self) -> Effects {
        let words = Vec::from_iter(self.output.split(|c: char| !c.is_alphabetic()).map(str::to_lowercase));
        let says = |starts: &[&str]| words.iter().any(|word| starts.iter().any(|it| word.starts_with(it)));
        let counted = |order| self.records.iter().any(|(_, usual, now)| now.cmp(usual) == order);
        let (fewer, more) = (counted(std::cmp::Ordering::Less), counted(std::cmp::Ordering::Greater));
        match (says(MISSING_WORDS), says(REPEATED_WORDS)) {
            (true, false) => Effects::Missing,
            (false, true) => Effects::Repeated,
            _ if fewer => Effects::Missing,
            _ if more => Effects::Repeated,
            _ => Effects::Any,
        }
    }
}

impl Entry {
    /// A hint whose text is the name of the entry's process followed by `predicate`.
    fn hint(&self, name: &str, predicate: &str, remedy: &str, offsets: Option<Range<i64>>) -> Finding {
        let (process, what) = (self.process.clone(), format!("{} {predicate}", self.process));
        let hint = Finding {
            name: name.into(),
            what,
            remedy: remedy.into(),
            at: self.at,
            process,
            ..Finding::default()
        };
        match self.partition.as_ref().zip(offsets) {
            Some((partition, offsets)) => hint.at_offsets(partition, offsets),
            None => hint,
        }
    }
}

impl Analysis {
    /// The most likely explanation is first.
    pub fn hints(&self, logs: &BTreeMap<(String, i32), Log>, symptoms: &Symptoms<'_>) -> Vec<Finding> {
        let (table, commits) = (&self.table, &self.table.commits());
        // A commit that is off by one also leaves a record uncommitted, and explains more.
        let off_by_one = commits::last_record_not_committed(commits, &self.index(logs, true));
        let uncommitted = if off_by_one.is_empty() { symptoms.uncommitted.clone() } else { Vec::new() };
        // From the most specific evidence to the least.
        let mut kinds = [
            (Effects::Any, processes::shared_transactional_id(table)),
            (Effects::Any, processes::shared_group_instance_id(table)),
            (Effects::Any, processes::rejected_request(table)),
            (Effects::Any, processes::repeated_exits(table)),
            (Effects::Missing, uncommitted),
            (Effects::Any, deliveries::unfinished_read(table)),
            (Effects::Repeated, commits::unfenced_commit(table)),
            (Effects::Missing, commits::aborted_input_skipped(table, commits)),
            (Effects::Missing, commits::committed_during_outage(table, commits)),
            (Effects::Missing, deliveries::rejected_records(table)),
            (Effects::Missing, commits::committed_before_output(table)),
            (Effects::Repeated, commits::commit_moved_back(commits)),
            (Effects::Repeated, off_by_one),
            (Effects::Wrong, deliveries::regained_partition(table)),
            (Effects::Missing, commits::committed_before_handover(table, commits)),
            (Effects::Repeated, deliveries::redelivered_records(table, commits)),
            (Effects::Wrong, deliveries::new_owner(table)),
        ];
        let effects = symptoms.effects();
        kinds.sort_by_key(|(explains, _)| {
            ![effects, *explains].contains(&Effects::Any) && *explains != effects
        });
        let kinds = kinds.into_iter().map(|(_, mut hints)| {
            hints.retain(|hint| symptoms.time.as_ref().is_none_or(|time| time.contains(&hint.at)));
            // A check may read a topic until it has all results.
            hints.retain(|hint| {
                hint.name == "rejected_request" || hint.process.split('.').next() != Some("check")
            });
            // Those after a fault go first, because the run without faults has passed.
            hints.sort_by_key(|hint| (table.fault_before(hint.at).is_none(), hint.at));
            hints.truncate(HINTS_MAX);
            hints
        });
        let mut hints = Vec::from_iter(kinds.filter(|hints| !hints.is_empty()).take(KINDS_MAX).flatten());
        for hint in &mut hints {
            if let Some(fault) = table.fault_before(hint.at).filter(|_| !hint.process.is_empty()) {
                hint.what = format!("After {}, {}", table.faults[fault].name, hint.what);
            }
        }
        hints
    }

    /// The number of records in each topic that a service has written, unless the topic deletes some.
    pub fn output_records(&self, logs: &BTreeMap<(String, i32), Log>) -> BTreeMap<String, u64> {
        let (outputs, logs) = (self.output_topics(), self.index(logs, true));
        let count = |topic: &String| {
            let logs = logs.range(super::Partition::all_of(topic)).map(|(_, log)| log);
            Some((
                topic.clone(),
                logs.map(|log| log.is_complete().then(|| log.committed_count())).sum::<Option<u64>>()?,
            ))
        };
        outputs.into_iter().filter_map(count).collect()
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;

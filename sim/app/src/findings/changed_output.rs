//! `changed_output`: from the same input, the services wrote another result for a key than without faults.
//!
//! A correct service may repeat a record after a fault, and one that aggregates may write other intermediate
//! values. So only the last values count: each run's last value of a key must be among the other run's
//! values.

use super::log::{LogIndex, Marker};
use super::table::{Action, Entry};
use super::{Analysis, Finding, Log};
use crate::bridge::COMMAND;
use records::batch::{self, Record};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};

/// A topic with more records is not compared.
const RECORDS_MAX: u64 = 100_000;
/// The bytes of a key that the finding shows.
const SHOWN_BYTES_MAX: usize = 40;

const REMEDY: &str = "Look for this key in the report's table of records. If the result may depend on faults, as \
                      with a dead-letter topic, use --allow changed_output:TOPIC.";

/// The committed records of a run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Results {
    /// The checksum of the topics that no service writes. It ignores the order of the records.
    input: u64,
    /// The topics that the services write, by the hash of each key. A record without a key is its own key.
    output: BTreeMap<String, BTreeMap<u64, Key>>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Key {
    shown: String,
    /// The hashes of its values. Empty if they are not compared.
    values: BTreeSet<u64>,
    /// The hash of its last value in each partition.
    last: BTreeMap<i32, u64>,
}

fn hash(item: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(item)
}

fn committed(log: &LogIndex) -> impl Iterator<Item = Record> {
    let visible = log
        .batches
        .iter()
        .filter(|it| !it.header.is_transactional() || log.marker(it) == Some(Marker::Commit));
    visible.flat_map(|it| batch::records(&it.bytes).map_while(Result::ok))
}

impl Analysis {
    /// The topics that a service has written.
    pub(super) fn output_topics(&self) -> BTreeSet<&String> {
        let is_output = |it: &&Entry| {
            matches!(it.action, Action::Sent { .. }) && it.instance.is_some_and(|it| it != COMMAND)
        };
        self.table
            .entries
            .iter()
            .filter(is_output)
            .filter_map(|it| Some(&it.partition.as_ref()?.topic))
            .collect()
    }

    /// The results in the topics that have kept all their records.
    pub fn results(&self, logs: &BTreeMap<(String, i32), Log>) -> Results {
        let (outputs, counts, mut results) =
            (self.output_topics(), self.output_records(logs), Results::default());
        for (partition, log) in &self.index(logs, true) {
            let topic = &partition.topic;
            if !outputs.contains(topic) {
                let records = committed(log).map(|it| hash((topic, it.key, it.value)));
                results.input = records.fold(results.input, u64::wrapping_add);
            } else if counts.get(topic).is_some_and(|count| *count <= RECORDS_MAX) {
                let keys = results.output.entry(topic.clone()).or_default();
                for Record { key, value, .. } in committed(log) {
                    let name = key.or_else(|| value.clone()).unwrap_or_default();
                    let key = keys.entry(hash(&name)).or_default();
                    key.shown =
                        String::from_utf8_lossy(&name[..name.len().min(SHOWN_BYTES_MAX)]).into_owned();
                    key.values.insert(hash(&value));
                    key.last.insert(partition.index, hash(&value));
                }
            }
        }
        results
    }
}

impl Results {
    /// Whether there is nothing to compare.
    pub fn is_empty(&self) -> bool {
        self.output.is_empty()
    }

    /// Keeps what another run without faults has too. Returns a warning for each topic that differs.
    pub fn keep_agreed(&mut self, other: &Results) -> Vec<String> {
        let mut warnings = Vec::new();
        self.output.retain(|topic, keys| {
            let mut warn = |what: &str| warnings.push(format!("{what} between two runs without faults"));
            if self.input != other.input {
                warn(&format!("{topic} is not compared, because the input differs"));
                return false;
            }
            let Some(others) = other.output.get(topic).filter(|it| it.keys().eq(keys.keys())) else {
                warn(&format!("{topic} is not compared, because its keys differ"));
                return false;
            };
            if !keys.values().map(|it| &it.values).eq(others.values().map(|it| &it.values))
                || changed(keys, others).next().is_some()
            {
                warn(&format!("only the keys of {topic} are compared, because its values differ"));
                keys.values_mut().for_each(|key| key.values.clear());
            }
            true
        });
        warnings
    }

    /// Compares this run with the usual results.
    pub(crate) fn findings(&self, usual: &Results, at: u64) -> Vec<Finding> {
        let finding = |(topic, keys): (&String, _)| {
            let changed =
                Vec::from_iter(changed(usual.output.get(topic).filter(|_| self.input == usual.input)?, keys));
            let (key, how) = changed.first()?;
            let what = format!(
                "The input was that of the runs without faults, but {topic} differs in {} of {} keys. The key {:?} {how}.",
                changed.len(),
                usual.output[topic].len().max(keys.len()),
                key.shown
            );
            Some(
                Finding {
                    name: "changed_output".into(),
                    what,
                    remedy: REMEDY.into(),
                    at,
                    ..Finding::default()
                }
                .about(topic),
            )
        };
        self.output.iter().filter_map(finding).collect()
    }
}

fn changed<'a>(
    usual: &'a BTreeMap<u64, Key>,
    now: &'a BTreeMap<u64, Key>,
) -> impl Iterator<Item = (&'a Key, &'static str)> {
    // A key is in several partitions after the topic has grown, and then only one of its last values is
    // final.
    let ends_within = |key: &Key, other: &Key| key.last.values().any(|it| other.values.contains(it));
    let differing = usual.iter().filter_map(move |(hash, key)| match now.get(hash) {
        None => Some((key, "is missing")),
        Some(_) if key.values.is_empty() => None,
        Some(own) if !ends_within(own, key) => Some((key, "ends with another value")),
        Some(own) => (!ends_within(key, own)).then_some((key, "lacks its last value")),
    });
    differing.chain(now.iter().filter(|(hash, _)| !usual.contains_key(hash)).map(|(_, key)| (key, "is new")))
}

#[cfg(test)]
#[path = "changed_output_test.rs"]
mod tests;

//! Invariant I16: in each generation of a group, a partition has at most one owner, and a former owner cannot
//! commit.
//!
//! A member loses a partition when another member is assigned it in a later generation, and loses all
//! partitions when it leaves. Its later commits must be rejected, because they would move the group's offset
//! back, or past the new owner's position.

use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::{Checker, Outcome, Report, Seen};
use crate::history::{Call, Note};
use std::collections::{BTreeMap, BTreeSet};

/// The state of the `owners` checker.
#[derive(Default)]
pub struct Owners {
    /// The owner, by group, generation and partition.
    assignments: BTreeMap<(String, i32, TopicPartition), String>,
    /// By group and partition: the latest generation in which it was assigned, and its owner.
    latest: BTreeMap<(String, TopicPartition), (i32, String)>,
    /// Members that have left, as (group, member, generation).
    left: BTreeSet<(String, String, i32)>,
    /// The groups in which a member's commit has been acknowledged.
    with_offsets: BTreeSet<String>,
    /// In-flight commits that must be rejected, with the reason.
    stale_commits: BTreeMap<u64, String>,
}

impl Checker for Owners {
    fn name(&self) -> &'static str {
        "owners"
    }

    fn invariant(&self) -> &'static str {
        "I16"
    }

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        match seen {
            // All earlier members are gone. A group without offsets may have been deleted, and its
            // generations then start again.
            Seen::Note(Note::ReadAll { .. }) => {
                self.assignments.retain(|(group, ..), _| self.with_offsets.contains(group));
                self.latest.retain(|(group, _), _| self.with_offsets.contains(group));
            }
            Seen::Invoked(operation) => {
                if let Call::CommitOffsets { group, generation, offsets } = &operation.call
                    && let Some(why) = self.stale_reason(&operation.client, group, *generation, offsets)
                {
                    self.stale_commits.insert(operation.id, why);
                }
            }
            Seen::Done(operation, outcome) => match (&operation.call, outcome) {
                (Call::JoinGroup { group, generation, partitions }, Outcome::Ok(_)) => {
                    for place in partitions {
                        self.assign(group, *generation, place, &operation.client, report);
                    }
                }
                (Call::LeaveGroup { group, generation }, Outcome::Ok(_)) => {
                    self.left.insert((group.clone(), operation.client.clone(), *generation));
                }
                (Call::CommitOffsets { group, generation, .. }, outcome) => {
                    if *generation >= 0 && matches!(outcome, Outcome::Ok(_)) {
                        self.with_offsets.insert(group.clone());
                    }
                    if let (Some(why), Outcome::Ok(_)) = (self.stale_commits.remove(&operation.id), outcome) {
                        report.violation(format!(
                            "{group}: {} committed in generation {generation}, although {why}",
                            operation.client
                        ));
                    }
                }
                _ => {}
            },
            _ => {}
        }
    }
}

impl Owners {
    fn assign(
        &mut self,
        group: &str,
        generation: i32,
        place: &TopicPartition,
        to: &str,
        report: &mut Report,
    ) {
        let (topic, partition) = place;
        let key = (group.to_string(), generation, place.clone());
        let owner = self.assignments.entry(key).or_insert_with(|| to.to_string());
        if owner != to {
            report.violation(format!(
                "{group}: in generation {generation}, {topic}-{partition} is assigned to both {owner} \
                 and {to}"
            ));
        }
        let latest = self.latest.entry((group.to_string(), place.clone())).or_insert((-1, String::new()));
        if generation >= latest.0 {
            *latest = (generation, to.to_string());
        }
    }

    /// The reason to reject a commit that starts now, if there is one.
    fn stale_reason(
        &self,
        member: &str,
        group: &str,
        generation: i32,
        offsets: &[(String, i32, i64)],
    ) -> Option<String> {
        if self.left.contains(&(group.to_string(), member.to_string(), generation)) {
            return Some("it had left the group".to_string());
        }
        offsets.iter().find_map(|(topic, partition, _)| {
            let (given, to) = self.latest.get(&(group.to_string(), (topic.clone(), *partition)))?;
            let reassigned = *given > generation && to != member;
            reassigned
                .then(|| format!("{topic}-{partition} has been assigned to {to} since generation {given}"))
        })
    }
}

#[cfg(test)]
#[path = "owners_test.rs"]
mod tests;

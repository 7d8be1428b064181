//! Invariant I16: in each generation of a group, a partition has at most one owner, and a former owner cannot
//! commit.
//!
//! A member loses a partition when another member is assigned it in a later generation, and loses all
//! partitions when it leaves. Its later commits must be rejected, because they would move the group's offset
//! back, or past the new owner's position.

use super::incarnations::{Generation, Incarnations};
use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::{Checker, Outcome, Report, Rule, Seen};
use crate::history::Call;
use std::collections::{BTreeMap, BTreeSet};

const ONE_OWNER: Rule =
    Rule::new("one_owner", "A partition has at most one owner in a generation of a classic group.");
const STALE_COMMIT: Rule = Rule::new(
    "stale_commit",
    "A member cannot commit after it has left, or after a later generation has moved its partition.",
);

/// The state of the `owners` checker.
#[derive(Default)]
pub struct Owners {
    /// The owner, by group, generation and partition.
    assignments: BTreeMap<(String, Generation, TopicPartition), String>,
    /// By group and partition: the latest generation in which it was assigned, and its owner.
    latest: BTreeMap<(String, TopicPartition), (Generation, String)>,
    /// Members that have left, as (group, member, generation).
    left: BTreeSet<(String, String, i32)>,
    incarnations: Incarnations,
    /// In-flight commits that must be rejected, with the reason.
    stale_commits: BTreeMap<u64, String>,
}

impl Checker for Owners {
    identify!("owners", "I16", [ONE_OWNER, STALE_COMMIT]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        self.incarnations.apply(seen, context);
        match seen {
            Seen::Invoked(operation) => {
                if let Call::CommitOffsets { group, generation, offsets } = &operation.call
                    && let Some(why) = self.stale_reason(&operation.client, group, *generation, offsets)
                {
                    self.stale_commits.insert(operation.id, why);
                }
            }
            Seen::Done(operation, outcome) => match (&operation.call, outcome) {
                (Call::JoinGroup { group, generation, partitions }, Outcome::Ok(_)) => {
                    let generation = self.incarnations.of_member(group, &operation.client, *generation);
                    let Some(generation) = generation else { return };
                    for tp in partitions {
                        self.assign(group, generation, tp, &operation.client, report);
                    }
                }
                (Call::LeaveGroup { group, generation }, Outcome::Ok(_)) => {
                    self.left.insert((group.clone(), operation.client.clone(), *generation));
                }
                (Call::CommitOffsets { group, generation, .. }, outcome) => {
                    let Some(why) = self.stale_commits.remove(&operation.id) else { return };
                    report.evaluated(STALE_COMMIT);
                    if matches!(outcome, Outcome::Ok(_)) {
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
        generation: Generation,
        tp: &TopicPartition,
        to: &str,
        report: &mut Report,
    ) {
        let (topic, partition) = tp;
        let key = (group.to_string(), generation, tp.clone());
        let owner = self.assignments.entry(key).or_insert_with(|| to.to_string());
        report.evaluated(ONE_OWNER);
        if owner != to {
            report.violation(format!(
                "{group}: in generation {}, {topic}-{partition} is assigned to both {owner} \
                 and {to}",
                generation.number
            ));
        }
        let latest =
            self.latest.entry((group.to_string(), tp.clone())).or_insert((generation, String::new()));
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
        let generation = self.incarnations.of_member(group, member, generation)?;
        offsets.iter().find_map(|(topic, partition, _)| {
            let (given, to) = self.latest.get(&(group.to_string(), (topic.clone(), *partition)))?;
            let reassigned = *given > generation && to != member;
            reassigned.then(|| {
                format!("{topic}-{partition} has been assigned to {to} since generation {}", given.number)
            })
        })
    }
}

#[cfg(test)]
#[path = "owners_test.rs"]
mod tests;

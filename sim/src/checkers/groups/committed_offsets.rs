//! I17: a group goes on where the latest commit that was acknowledged says, or a later one of which nobody has heard whether it
//! counts.
//!
//! Commits and readings are put in order by generations as far as possible, because those are the coordinator's own: what one
//! member commits in a generation comes before all that another one commits, or is told, in a later one. Within a generation,
//! and for whoever is no member, it is the time that counts. A coordinator that is cut off from the others may serve those who are no
//! members what it knows, until it hears that it is none any more: what they are told counts where whoever lives can answer.
//!
//! What was acknowledged for a topic that has been deleted since is told of no other one of its name. Whoever deletes a topic has nobody commit
//! for it meanwhile.

use crate::checkers::context::{Context, Place};
use crate::checkers::{Checker, Operation, Outcome, Report, Seen};
use crate::history::{Call, Reply};
use std::collections::BTreeMap;

/// A commit of one partition's offset.
#[derive(Clone, Debug)]
struct Commit {
    operation: u64,
    client: String,
    generation: i32,
    offset: i64,
    begun: u64,
    /// When it was acknowledged, if it was.
    acknowledged: Option<u64>,
}

/// Somebody who is told how far a group is.
struct Told<'a> {
    group: &'a str,
    /// -1 if it is no member.
    generation: i32,
    begun: u64,
}

/// See the file's header.
pub struct CommittedOffsets {
    /// Whether those who are no members are told the latest.
    calm: bool,
    /// By group and partition. Those that were refused are gone.
    commits: BTreeMap<(String, Place), Vec<Commit>>,
    /// Readings under way, and when they began.
    readings: BTreeMap<u64, u64>,
    /// Counts what is seen: two things at one time have an order, too.
    seen: u64,
}

impl CommittedOffsets {
    /// Of a scenario that is [calm](crate::scenario::Scenario::is_calm), or not.
    pub fn new(calm: bool) -> CommittedOffsets {
        CommittedOffsets { calm, commits: BTreeMap::new(), readings: BTreeMap::new(), seen: 0 }
    }
}

impl Checker for CommittedOffsets {
    fn name(&self) -> &'static str {
        "committed_offsets"
    }

    fn invariant(&self) -> &'static str {
        "I17"
    }

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        self.seen += 1;
        match seen {
            Seen::Invoked(operation) => match &operation.call {
                Call::CommitOffsets { .. } => self.begin(operation),
                Call::FetchOffsets { .. } => _ = self.readings.insert(operation.id, self.seen),
                _ => {}
            },
            Seen::Done(operation, outcome) => match (&operation.call, outcome) {
                (Call::CommitOffsets { .. }, outcome) => self.end(operation, *outcome),
                (Call::DeleteTopic { topic }, Outcome::Ok(_)) => self.forget(topic),
                (Call::FetchOffsets { group, generation }, outcome) => {
                    let begun = self.readings.remove(&operation.id).unwrap_or_default();
                    let told = Told { group, generation: *generation, begun };
                    if let Outcome::Ok(Reply::Offsets { offsets }) = outcome {
                        for (topic, partition, offset) in offsets {
                            let place = (topic.clone(), *partition);
                            self.judge(&told, place, *offset, &operation.client, report);
                        }
                    }
                }
                _ => {}
            },
            _ => {}
        }
    }
}

impl CommittedOffsets {
    fn begin(&mut self, operation: &Operation) {
        let Call::CommitOffsets { group, generation, offsets } = &operation.call else { return };
        for (topic, partition, offset) in offsets {
            let commits = self.commits.entry((group.clone(), (topic.clone(), *partition))).or_default();
            commits.push(Commit {
                operation: operation.id,
                client: operation.client.clone(),
                generation: *generation,
                offset: *offset,
                begun: self.seen,
                acknowledged: None,
            });
        }
    }

    fn end(&mut self, operation: &Operation, outcome: Outcome<'_>) {
        let Call::CommitOffsets { group, offsets, .. } = &operation.call else { return };
        for (topic, partition, _) in offsets {
            let key = (group.clone(), (topic.clone(), *partition));
            let Some(commits) = self.commits.get_mut(&key) else { continue };
            let Some(at) = commits.iter().rposition(|commit| commit.operation == operation.id) else {
                continue;
            };
            match outcome {
                Outcome::Ok(_) => commits[at].acknowledged = Some(self.seen),
                Outcome::Fail(_) => _ = commits.remove(at),
                Outcome::Info(_) => {}
            }
        }
    }

    /// A topic is gone. What nobody has answered may be committed yet, and for another one of its name.
    fn forget(&mut self, topic: &str) {
        for ((_, (of, _)), commits) in &mut self.commits {
            commits.retain(|commit| of != topic || commit.acknowledged.is_none());
        }
    }

    fn judge(&self, told: &Told<'_>, place: Place, offset: i64, who: &str, report: &mut Report) {
        let none = Vec::new();
        let commits = self.commits.get(&(told.group.to_string(), place.clone())).unwrap_or(&none);
        // What it must have heard of.
        let heard: Vec<&Commit> = commits.iter().filter(|commit| self.precedes(commit, told)).collect();
        let explained = match offset {
            ..0 => heard.is_empty(),
            _ => commits.iter().any(|commit| {
                commit.offset == offset && !heard.iter().any(|later| comes_before(commit, later))
            }),
        };
        if !explained {
            let latest = heard.last().map_or("nothing".to_string(), |latest| {
                format!("{} by {} in generation {}", latest.offset, latest.client, latest.generation)
            });
            let (topic, partition) = place;
            report.violation(format!(
                "{}: {who} is told that {topic}-{partition} is read up to {offset}; {latest} was committed",
                told.group
            ));
        }
    }

    /// Whether whoever is told must have heard of a commit.
    fn precedes(&self, commit: &Commit, told: &Told<'_>) -> bool {
        match (commit.acknowledged, told.generation) {
            (None, _) => false,
            (Some(at), ..0) => self.calm && at < told.begun,
            (Some(_), generation) => commit.generation < generation,
        }
    }
}

/// Whether a commit can't have taken effect after another one, which has.
fn comes_before(commit: &Commit, other: &Commit) -> bool {
    let heard = commit.acknowledged.is_some_and(|at| at < other.begun);
    heard || (commit.client != other.client && commit.generation < other.generation)
}

#[cfg(test)]
#[path = "committed_offsets_test.rs"]
mod tests;

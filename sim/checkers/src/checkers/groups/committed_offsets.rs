//! Invariant I17: a group resumes from its latest acknowledged commit, or from a later commit whose outcome
//! is unknown.
//!
//! Commits and offset fetches are ordered by generation where possible, because the coordinator assigns
//! generations: a member's commit precedes every commit and fetch of another member in a later generation.
//! Within a generation, and for non-members, they are ordered by time. A partitioned coordinator may serve
//! stale offsets to non-members until it learns that it was replaced, so their fetches must be current only
//! in scenarios where every live broker is reachable.
//!
//! Auto-commit commits the consumer's position. In a compacted topic, that may be beyond the last record that
//! the history knows of, after batches without records.
//!
//! An offset acknowledged for a deleted topic must not be returned for a new topic with the same name. The
//! workload does not commit offsets for a topic while deleting it.

use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::{Checker, Operation, Outcome, Report, Seen};
use crate::history::{COMPACTED, Call, Reply};
use std::collections::BTreeMap;

/// A commit of one partition's offset.
#[derive(Clone, Debug)]
struct Commit {
    operation: u64,
    client: String,
    generation: i32,
    offset: i64,
    started: u64,
    /// When it was acknowledged, if it was.
    acknowledged: Option<u64>,
}

/// An offset fetch.
struct OffsetFetch<'a> {
    group: &'a str,
    /// The caller's generation; -1 if it is not a member.
    generation: i32,
    started: u64,
}

/// The state of the `committed_offsets` checker.
pub struct CommittedOffsets {
    /// Whether non-members must also receive the latest offset.
    calm: bool,
    /// Commits by group and partition. Rejected commits are removed.
    commits: BTreeMap<(String, TopicPartition), Vec<Commit>>,
    /// Start times of in-flight offset fetches, by operation ID.
    fetch_starts: BTreeMap<u64, u64>,
    /// A logical clock that counts observations, so that simultaneous ones are ordered.
    clock: u64,
}

impl CommittedOffsets {
    /// Creates a checker. `calm` is whether the scenario is
    /// [calm](sim_scenario::scenario::Scenario::is_calm).
    pub fn new(calm: bool) -> CommittedOffsets {
        CommittedOffsets { calm, commits: BTreeMap::new(), fetch_starts: BTreeMap::new(), clock: 0 }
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
        self.clock += 1;
        match seen {
            Seen::Invoked(operation) => match &operation.call {
                Call::CommitOffsets { .. } => self.begin(operation),
                Call::FetchOffsets { .. } => _ = self.fetch_starts.insert(operation.id, self.clock),
                _ => {}
            },
            Seen::Done(operation, outcome) => match (&operation.call, outcome) {
                (Call::CommitOffsets { .. }, outcome) => self.end(operation, *outcome),
                (Call::DeleteTopic { topic }, Outcome::Ok(_)) => self.remove_topic(topic),
                (Call::FetchOffsets { group, generation }, outcome) => {
                    let started = self.fetch_starts.remove(&operation.id).unwrap_or_default();
                    let fetch = OffsetFetch { group, generation: *generation, started };
                    if let Outcome::Ok(Reply::Offsets { offsets }) = outcome {
                        for (topic, partition, offset) in offsets {
                            let place = (topic.clone(), *partition);
                            self.check_fetch(&fetch, place, *offset, &operation.client, report);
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
                started: self.clock,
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
                Outcome::Ok(_) => commits[at].acknowledged = Some(self.clock),
                Outcome::Fail(_) => _ = commits.remove(at),
                Outcome::Info(_) => {}
            }
        }
    }

    /// Removes a deleted topic's acknowledged commits. Unacknowledged ones may still apply to a new topic
    /// with the same name.
    fn remove_topic(&mut self, topic: &str) {
        for ((_, (name, _)), commits) in &mut self.commits {
            commits.retain(|commit| name != topic || commit.acknowledged.is_none());
        }
    }

    fn check_fetch(
        &self,
        fetch: &OffsetFetch<'_>,
        place: TopicPartition,
        offset: i64,
        who: &str,
        report: &mut Report,
    ) {
        let none = Vec::new();
        let commits = self.commits.get(&(fetch.group.to_string(), place.clone())).unwrap_or(&none);
        // The commits that the response must reflect.
        let visible: Vec<&Commit> = commits.iter().filter(|commit| self.precedes(commit, fetch)).collect();
        let explained = match offset {
            ..0 => visible.is_empty(),
            _ => commits.iter().any(|commit| {
                let is_position = place.0.starts_with(COMPACTED) && commit.acknowledged.is_none();
                (commit.offset == offset || is_position && commit.offset < offset)
                    && !visible.iter().any(|later| comes_before(commit, later))
            }),
        };
        if !explained {
            let latest = visible.last().map_or("nothing".to_string(), |latest| {
                format!("{} by {} in generation {}", latest.offset, latest.client, latest.generation)
            });
            let (topic, partition) = place;
            report.violation(format!(
                "{}: {who} fetched committed offset {offset} for {topic}-{partition}, but the latest \
                 commit was {latest}",
                fetch.group
            ));
        }
    }

    /// Whether the fetch must observe the commit.
    fn precedes(&self, commit: &Commit, fetch: &OffsetFetch<'_>) -> bool {
        match (commit.acknowledged, fetch.generation) {
            (None, _) => false,
            (Some(at), ..0) => self.calm && at < fetch.started,
            (Some(_), generation) => commit.generation < generation,
        }
    }
}

/// Whether `commit` cannot have taken effect after `other`, which did take effect.
fn comes_before(commit: &Commit, other: &Commit) -> bool {
    let acked_earlier = commit.acknowledged.is_some_and(|at| at < other.started);
    acked_earlier || (commit.client != other.client && commit.generation < other.generation)
}

#[cfg(test)]
#[path = "committed_offsets_test.rs"]
mod tests;

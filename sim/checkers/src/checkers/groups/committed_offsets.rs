//! Invariant I17: a group resumes from its latest acknowledged commit, or from a later commit whose outcome
//! is unknown.
//!
//! Commits and offset fetches are ordered by generation where possible, because the coordinator assigns
//! generations: a member's commit precedes every commit and fetch of another member in a later generation.
//! Within a generation, and for non-members, they are ordered by time. A partitioned coordinator may serve
//! stale offsets to non-members until it learns that it was replaced, so their fetches must be current unless
//! a replaced coordinator has acted meanwhile. A history without broker events cannot rule that out.
//!
//! Auto-commit commits the consumer's position. In a compacted topic, that may be beyond the last record that
//! the history knows of, after batches without records. After a reset it may be the log start offset.
//!
//! An offset acknowledged for a deleted topic must not be returned for a new topic with the same name. The
//! workload does not commit offsets for a topic while deleting it.

use super::incarnations::{Generation, Incarnations};
use super::{CommitResult, Observed, observed};
use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::support::leaders::OFFSETS_TOPIC;
use crate::checkers::{Checker, Operation, Outcome, Report, Rule, Seen};
use crate::history::{COMPACTED, Call, Reply};
use model::Instant;
use std::collections::BTreeMap;

const LATEST: Rule = Rule::new(
    "latest",
    "A group resumes at its latest acknowledged commit, or at a later one with an unknown outcome.",
);
const NEVER_COMMITTED: Rule = Rule::new(
    "never_committed",
    "A group gets no offset that was rejected or never sent, and no offset of a deleted topic.",
);
const DELETED: Rule =
    Rule::new("deleted", "An offset does not return after DeleteGroups or OffsetDelete has removed it.");

const NO_OFFSET: i64 = -1;

/// A commit of one partition's offset.
#[derive(Clone, Debug, Default)]
struct Commit {
    operation: u64,
    client: String,
    generation: Option<Generation>,
    offset: i64,
    started: u64,
    /// When it was acknowledged, if it was.
    acknowledged: Option<u64>,
}

/// An offset fetch.
struct OffsetFetch<'a> {
    group: &'a str,
    client: &'a str,
    is_member: bool,
    /// Whether only the latest coordinator can have responded.
    is_current: bool,
    generation: Option<Generation>,
    started: u64,
}

/// The state of the `committed_offsets` checker.
#[derive(Default)]
pub struct CommittedOffsets {
    /// Whether the checkers get the events that show a replaced coordinator.
    knows_leaders: bool,
    /// Commits by group and partition. Rejected commits are removed.
    commits: BTreeMap<(String, TopicPartition), Vec<Commit>>,
    /// Logical and true start times of in-flight offset fetches, by operation ID.
    fetch_starts: BTreeMap<u64, (u64, Instant)>,
    /// By group: the deletions of one offset or of all. Rejected deletions are removed.
    deletions: BTreeMap<String, Vec<(Option<TopicPartition>, Commit)>>,
    incarnations: Incarnations,
}

impl CommittedOffsets {
    /// Creates a checker for a simulation, or without `knows_leaders` for a history alone.
    pub fn new(knows_leaders: bool) -> CommittedOffsets {
        CommittedOffsets { knows_leaders, ..CommittedOffsets::default() }
    }
}

impl Checker for CommittedOffsets {
    identify!("committed_offsets", "I17", [LATEST, NEVER_COMMITTED, DELETED]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        self.incarnations.apply(seen, context);
        match seen {
            Seen::Invoked(operation) => match &operation.call {
                Call::CommitOffsets { .. } => self.begin(operation),
                Call::FetchOffsets { .. } => {
                    _ = self.fetch_starts.insert(operation.id, (self.incarnations.clock, context.now()))
                }
                _ => {}
            },
            Seen::Done(operation, outcome) => match (&operation.call, outcome) {
                (Call::CommitOffsets { .. }, outcome) => self.end(operation, *outcome),
                (Call::DeleteTopic { topic }, Outcome::Ok(_)) => self.remove_topic(topic),
                (Call::FetchOffsets { group, generation }, outcome) => {
                    let (started, sent) = self.fetch_starts.remove(&operation.id).unwrap_or_default();
                    let (client, is_member) = (&operation.client, *generation >= 0);
                    let generation = self.incarnations.of_next_assignment(group, client, *generation);
                    let is_current = self.knows_leaders && !context.had_replaced_leader(OFFSETS_TOPIC, sent);
                    let fetch = OffsetFetch { group, client, is_member, is_current, generation, started };
                    if let Outcome::Ok(Reply::Offsets { offsets }) = outcome {
                        for (topic, partition, offset) in offsets {
                            let tp = (topic.clone(), *partition);
                            self.check_fetch(&fetch, tp, *offset, context, report);
                        }
                    }
                }
                _ => {}
            },
            _ => observed(seen).into_iter().for_each(|(client, it)| self.apply_deletion(client, it)),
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
                generation: self.incarnations.of_member(group, &operation.client, *generation),
                offset: *offset,
                started: self.incarnations.clock,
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
                Outcome::Ok(_) => commits[at].acknowledged = Some(self.incarnations.clock),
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

    /// A deletion acts as a commit of [`NO_OFFSET`] that no generation orders.
    fn apply_deletion(&mut self, client: &str, observed: &Observed) {
        let now = self.incarnations.clock;
        match observed {
            Observed::Deleting { group, partition } => {
                let deletion =
                    Commit { client: client.into(), offset: NO_OFFSET, started: now, ..Commit::default() };
                self.deletions.entry(group.clone()).or_default().push((partition.clone(), deletion));
            }
            Observed::Deleted { group, result } => {
                let deletions = self.deletions.entry(group.clone()).or_default();
                match (result, deletions.last_mut()) {
                    (CommitResult::Acknowledged, Some((_, deletion))) => deletion.acknowledged = Some(now),
                    (CommitResult::Rejected, _) => _ = deletions.pop(),
                    _ => {}
                }
            }
            Observed::PositionReset { .. } => {}
        }
    }

    fn check_fetch(
        &self,
        fetch: &OffsetFetch<'_>,
        tp: TopicPartition,
        offset: i64,
        context: &Context,
        report: &mut Report,
    ) {
        let deletions = self.deletions.get(fetch.group).into_iter().flatten();
        let deletions = deletions.filter(|(only, _)| only.as_ref().is_none_or(|only| *only == tp));
        let commits = self.commits.get(&(fetch.group.to_string(), tp.clone())).into_iter().flatten();
        let mut commits = commits.chain(deletions.map(|(_, deletion)| deletion));
        // The commits that the response must reflect.
        let visible: Vec<&Commit> = commits.clone().filter(|commit| self.precedes(commit, fetch)).collect();
        let log_start = context.may_begin_at(&tp).0;
        let may_have_written = |commit: &Commit| {
            let is_position = commit.acknowledged.is_none() && commit.offset >= 0 && offset >= 0;
            let may_have_moved = tp.0.starts_with(COMPACTED) && commit.offset < offset
                || commit.offset < log_start && offset <= log_start;
            commit.offset == offset || is_position && may_have_moved
        };
        let explained = offset < 0 && visible.is_empty()
            || commits.any(|it| may_have_written(it) && !visible.iter().any(|later| comes_before(it, later)));
        let latest = visible.iter().max_by_key(|commit| commit.started);
        report.evaluated(match latest {
            None => NEVER_COMMITTED,
            Some(Commit { offset: NO_OFFSET, .. }) => DELETED,
            Some(_) => LATEST,
        });
        if !explained {
            let latest = latest.map_or("nothing".to_string(), |latest| {
                let generation = latest.generation.map(|it| format!(" in generation {}", it.number));
                format!("{} by {}{}", latest.offset, latest.client, generation.unwrap_or_default())
            });
            let (topic, partition) = tp;
            report.violation(format!(
                "{}: {} fetched committed offset {offset} for {topic}-{partition}, but the latest \
                 commit was {latest}",
                fetch.group, fetch.client
            ));
        }
    }

    /// Whether the fetch must observe the commit.
    fn precedes(&self, commit: &Commit, fetch: &OffsetFetch<'_>) -> bool {
        let Some(at) = commit.acknowledged else { return false };
        match commit.generation.zip(fetch.generation) {
            _ if !fetch.is_member => fetch.is_current && at < fetch.started,
            Some((committed_in, fetched_in)) => committed_in < fetched_in,
            None => at < self.incarnations.read_back_at,
        }
    }
}

/// Whether `commit` cannot have taken effect after `other`, which did take effect.
fn comes_before(commit: &Commit, other: &Commit) -> bool {
    let acked_earlier = commit.acknowledged.is_some_and(|at| at < other.started);
    let is_older = commit.generation.zip(other.generation).is_some_and(|(own, others)| own < others);
    acked_earlier || (commit.client != other.client && is_older)
}

#[cfg(test)]
#[path = "committed_offsets_test.rs"]
mod tests;

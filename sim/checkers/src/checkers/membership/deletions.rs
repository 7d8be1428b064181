//! Tracks when DeleteGroups or the offset expiry check may have deleted a group, whose epochs then start
//! again.
//!
//! The check deletes only a group without members and without offsets, as after OffsetDelete. Each group has
//! its own topics, so a topic identifies its group.

use super::{CommitResult, Deletion};
use crate::checkers::Context;
use crate::checkers::support::conditions::SLACK;
use crate::checkers::support::leaders::OFFSETS_TOPIC;
use crate::time::{Duration, Instant, START};
use std::collections::BTreeMap;

#[derive(Default)]
pub(super) struct Deletions {
    /// By topic: the commits since which its group has had an offset.
    commits: BTreeMap<String, Commits>,
    in_flight: Option<Deletion>,
    /// The requests that were not rejected, each with the time of its end.
    ended: Vec<(Deletion, CommitResult, Instant)>,
}

#[derive(Clone, Copy)]
struct Commits {
    first_sent: Instant,
    first_acknowledged: Instant,
    last_sent: Instant,
}

/// Whether `offsets.retention.minutes` may have passed for a commit that was sent at `sent`.
pub(crate) fn may_have_expired(sent: Instant, context: &Context) -> bool {
    let conditions = &context.conditions;
    let retention =
        Duration::from_secs(conditions.config("offsets.retention.minutes", 10_080).saturating_mul(60));
    context.wall_clock_age(sent) >= retention
}

impl Deletions {
    pub(super) fn begin(&mut self, deletion: &Deletion) {
        self.in_flight = Some(deletion.clone());
    }

    pub(super) fn end(&mut self, result: CommitResult, now: Instant) {
        let deletion = self.in_flight.take().filter(|_| result != CommitResult::Rejected);
        self.ended.extend(deletion.map(|it| (it, result, now)));
    }

    /// Records that the group of a topic has acknowledged a commit that was sent at `sent`.
    pub(super) fn committed(&mut self, topic: &str, sent: Instant, context: &Context) {
        let first = Commits { first_sent: sent, first_acknowledged: context.now(), last_sent: sent };
        let commits = Commits { last_sent: sent, ..self.kept_commits(topic, context).unwrap_or(first) };
        self.commits.insert(topic.to_owned(), commits);
    }

    /// Whether responses since `time` may come from two groups of the same name.
    pub(super) fn is_possible(&self, topic: &str, time: Instant, context: &Context) -> bool {
        // A replaced coordinator may have the group as it was at any earlier time.
        let time = if context.had_replaced_leader(OFFSETS_TOPIC, time) { START } else { time };
        let in_flight = self.in_flight.as_ref().filter(|it| topic.starts_with(&it.topic_prefix));
        let has_offset = in_flight.is_none()
            && self.kept_commits(topic, context).is_some_and(|it| it.first_acknowledged <= time);
        let interval = context.conditions.duration("offsets.retention.check.interval.ms", 600_000);
        context.now() >= START + interval && !has_offset
            || self.ended_since(topic, time, context).chain(in_flight).any(|it| it.partition.is_none())
    }

    /// The commits of a topic's group, unless it may have lost its offsets since the first of them.
    fn kept_commits(&self, topic: &str, context: &Context) -> Option<Commits> {
        self.commits.get(topic).copied().filter(|it| {
            !may_have_expired(it.last_sent, context)
                && self.ended_since(topic, it.first_sent, context).next().is_none()
        })
    }

    /// The ended requests for a topic's group that may have taken effect since `time`.
    fn ended_since(&self, topic: &str, time: Instant, context: &Context) -> impl Iterator<Item = &Deletion> {
        self.ended.iter().filter_map(move |(deletion, result, at)| {
            let may_be_late = *result == CommitResult::Unknown
                && (time <= *at + SLACK || context.conditions.faults.may_delay(*at, time));
            (topic.starts_with(&deletion.topic_prefix) && (time <= *at || may_be_late)).then_some(deletion)
        })
    }
}

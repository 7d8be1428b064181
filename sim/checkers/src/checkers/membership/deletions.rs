//! Tracks when the offset expiry check may have deleted a group, whose epochs then start again.
//!
//! The check deletes only a group without members and without offsets. Each group has its own topics, so a
//! topic identifies its group.

use crate::checkers::Context;
use crate::checkers::support::conditions::MS;
use crate::checkers::support::leaders::OFFSETS_TOPIC;
use std::collections::BTreeMap;
use std::ops::Range;

/// By topic: the latest period in which its group is known to have an offset.
#[derive(Default)]
pub(super) struct Deletions(BTreeMap<String, Range<u64>>);

/// `offsets.retention.minutes`, in nanoseconds.
pub(super) fn retention(context: &Context) -> u64 {
    context.conditions.config("offsets.retention.minutes", 10_080).saturating_mul(60_000 * MS)
}

impl Deletions {
    /// Records that the group of a topic has acknowledged a commit that was sent at `sent`.
    pub(super) fn committed(&mut self, topic: &str, sent: u64, context: &Context) {
        let kept = self.0.entry(topic.to_owned()).or_default();
        let start = if kept.contains(&context.now) { kept.start } else { context.now };
        *kept = start..sent.saturating_add(retention(context));
    }

    /// Whether responses since `time` may come from two groups of the same name.
    pub(super) fn is_possible(&self, topic: &str, time: u64, context: &Context) -> bool {
        let interval_ms = context.conditions.config("offsets.retention.check.interval.ms", 600_000);
        let has_offset = self.0.get(topic).is_some_and(|kept| kept.start <= time && context.now < kept.end);
        context.now / MS >= interval_ms && (!has_offset || context.had_replaced_leader(OFFSETS_TOPIC, time))
    }
}

//! Subscriptions by regular expression: the topics that each one matches, and when to match it again.
//!
//! The server matches an expression with the ACLs of a member's client. Members with the same expression
//! share the result, as in Kafka. One of them keeps the job, so that members with different ACLs do not take
//! turns.

use super::group::{ConsumerGroup, PARTITION_BYTES};
use super::log::write;
use super::member::regex;
use super::messages::RegexMatches;
use crate::classic::members::millis;
use crate::membership::{ENTRY_BYTES, check_size};
use crate::step_context::StepContext;
use crate::{RebalanceCause, Rejection};
use model::Instant;
use model::time::Duration;
use records::consumer_group::{
    ConsumerGroupRegularExpressionKey, ConsumerGroupRegularExpressionValue, ConsumerRecord,
};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of different regular expressions in a group.
pub(super) const REGEXES_MAX: usize = 1000;

/// Minimum time between two matches of an expression.
const REFRESH_INTERVAL_MIN: Duration = Duration::from_secs(1);

/// Time after which an expression is matched again although the metadata has not changed. The authorizer may
/// have applied an ACL later than the metadata that contains it.
const REFRESH_INTERVAL_MAX: Duration = Duration::from_secs(600);

/// The expressions that have a record in the log.
#[derive(Clone, Debug, Default)]
pub(super) struct Regexes {
    by_regex: BTreeMap<String, Resolved>,
    /// Estimated bytes in memory.
    bytes: usize,
}

#[derive(Clone, Debug, Default)]
struct Resolved {
    topics: BTreeSet<String>,
    /// The cluster version of the last match by this coordinator.
    version: Option<i64>,
    /// When a match was last requested, and from which member.
    requested: Option<(Instant, String)>,
    /// When another member first found the result stale.
    stale_since: Option<Instant>,
}

impl Regexes {
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Each expression with the topics that it matches.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&String, &BTreeSet<String>)> {
        self.by_regex.iter().map(|(regex, resolved)| (regex, &resolved.topics))
    }

    /// The topics that an expression matches, sorted by name.
    pub(super) fn topics(&self, regex: &str) -> impl Iterator<Item = &String> + use<'_> {
        self.by_regex.get(regex).into_iter().flat_map(|resolved| &resolved.topics)
    }

    pub(super) fn matches(&self, regex: &str, topic: &str) -> bool {
        self.by_regex.get(regex).is_some_and(|resolved| resolved.topics.contains(topic))
    }

    pub(super) fn is_resolved(&self, regex: &str) -> bool {
        self.by_regex.contains_key(regex)
    }

    pub(super) fn replay(&mut self, regex: String, value: Option<ConsumerGroupRegularExpressionValue>) {
        self.set(
            regex,
            value.map(|value| Resolved { topics: value.topics.into_iter().collect(), ..Resolved::default() }),
        );
    }

    /// Stores the matches that `member` found.
    pub(super) fn insert(&mut self, matches: RegexMatches, member: &str, now: Instant) {
        let RegexMatches { regex, topics, version } = matches;
        let requested = Some((now, member.to_owned()));
        self.set(regex, Some(Resolved { topics, version: Some(version), requested, stale_since: None }));
    }

    fn set(&mut self, regex: String, resolved: Option<Resolved>) {
        if let Some(before) = self.by_regex.remove(&regex) {
            self.bytes -= matches_bytes(&regex, &before.topics);
        }
        if let Some(resolved) = resolved {
            self.bytes += matches_bytes(&regex, &resolved.topics);
            self.by_regex.insert(regex, resolved);
        }
    }
}

impl ConsumerGroup {
    /// The expression of the member `id`, if the server should now match it for that member.
    pub(super) fn stale_regex(&mut self, id: &str, context: &StepContext) -> Option<String> {
        let regex = Some(regex(&self.members[id].metadata)).filter(|regex| !regex.is_empty())?;
        let Some(resolved) = self.regexes.by_regex.get_mut(regex) else { return Some(regex.to_owned()) };
        if let Some((at, matcher)) = &resolved.requested {
            let is_current = resolved.version >= Some(context.cluster.version());
            if context.now < *at + if is_current { REFRESH_INTERVAL_MAX } else { REFRESH_INTERVAL_MIN } {
                return None;
            }
            // Another member takes the job when the one that has it is gone or has missed two heartbeats.
            let takeover = *resolved.stale_since.get_or_insert(context.now)
                + 2 * millis(self.config.heartbeat_interval_ms);
            if matcher != id && self.members.get(matcher).is_some() && context.now < takeover {
                return None;
            }
        }
        (resolved.requested, resolved.stale_since) = (Some((context.now, id.to_owned())), None);
        Some(regex.to_owned())
    }

    /// Applies the result of a match that [`ConsumerGroup::stale_regex`] requested.
    pub(super) fn matched(
        &mut self,
        id: &str,
        matches: RegexMatches,
        context: &mut StepContext,
    ) -> Result<(), Rejection> {
        let known = self.regexes.by_regex.get(&matches.regex);
        let Some(member) = self.members.get(id).filter(|member| regex(&member.metadata) == matches.regex)
        else {
            return Ok(());
        };
        if known.is_some_and(|known| known.version > Some(matches.version)) {
            return Ok(());
        }
        let changed = known.is_none_or(|known| known.topics != matches.topics);
        if changed {
            let before = known.map_or(0, |known| matches_bytes(&matches.regex, &known.topics));
            let bytes = matches_bytes(&matches.regex, &matches.topics);
            let added = bytes.saturating_sub(before) + self.added_partition_bytes(&matches.topics, context);
            check_size(&member.client(), bytes, added, context)?;
        }
        let regex = matches.regex.clone();
        self.regexes.insert(matches, id, context.now);
        if changed {
            self.report(RebalanceCause::TopicsChanged, None, context);
            self.update_epoch(true, context);
            self.write_regex(&regex, context);
        }
        Ok(())
    }

    /// Estimated bytes of the partitions of those `topics` that no member subscribes to yet.
    pub(super) fn added_partition_bytes<'a>(
        &self,
        topics: impl IntoIterator<Item = &'a String>,
        context: &StepContext,
    ) -> usize {
        let is_matched = |topic: &str| self.regexes.by_regex.values().any(|it| it.topics.contains(topic));
        let new = topics.into_iter().filter(|topic| self.members.topics.get(*topic) == 0);
        let new =
            new.filter_map(|topic| context.cluster.topic(topic)).filter(|topic| !is_matched(&topic.name));
        new.map(|topic| topic.partitions as usize * PARTITION_BYTES).sum()
    }

    /// Deletes the expressions that no member subscribes to.
    pub(super) fn drop_unused_regexes(&mut self, context: &mut StepContext) {
        let unused = self.regexes.by_regex.keys().filter(|regex| self.members.regexes.get(*regex) == 0);
        for regex in unused.cloned().collect::<Vec<_>>() {
            self.regexes.set(regex.clone(), None);
            self.write_regex(&regex, context);
        }
    }

    /// Writes an expression's topics, or its tombstone if it was deleted.
    pub(super) fn write_regex(&self, regex: &str, context: &mut StepContext) {
        let key = ConsumerGroupRegularExpressionKey {
            group_id: self.id.clone(),
            regular_expression: regex.to_owned(),
        };
        let value = self.regexes.by_regex.get(regex).map(|resolved| ConsumerGroupRegularExpressionValue {
            topics: resolved.topics.iter().cloned().collect(),
            version: resolved.version.unwrap_or(-1),
            timestamp: context.wall.0,
        });
        write(ConsumerRecord::Regex(key, value), context);
    }
}

/// Estimated bytes of an expression and its topics in memory. It is also an upper bound for their record.
pub(super) fn matches_bytes(regex: &str, topics: &BTreeSet<String>) -> usize {
    regex.len() + topics.iter().map(|topic| topic.len() + ENTRY_BYTES).sum::<usize>() + ENTRY_BYTES
}

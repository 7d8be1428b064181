//! Invariant I9: no record at or above the high watermark is served, and the high watermark that a client
//! sees never decreases.
//!
//! Checked both in the history and in broker events. Within one incarnation, a broker's high watermark never
//! decreases and no response exceeds it. In a page-cache topic, a power loss may discard committed records
//! and lower the high watermark, even on followers that did not lose power. A new leader may at first report
//! a lower value than its predecessors (KIP-207), so in replicated topics a consumer's values are compared
//! only between two seeks.

use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::log_dirs::{self, Observed};
use crate::checkers::support::conditions::SLACK;
use crate::checkers::{Checker, Outcome, Report, Rule, Seen};
use crate::history::{Call, Note, Reply};
use crate::time::Instant;
use model::{BrokerId, Offset, PartitionKey};
use runtime::Event;
use std::collections::{BTreeMap, BTreeSet};

const SERVED: Rule = Rule::new("served", "No record at or above the high watermark is served.");
const SEEN_BY_CLIENT: Rule =
    Rule::new("seen_by_client", "The high watermark that a consumer sees never decreases.");
const ON_BROKER: Rule = Rule::new("on_broker", "A running broker's high watermark never decreases.");

/// The state of the `watermark` checker.
#[derive(Default)]
pub struct Watermark {
    /// Per client and partition: the highest high watermark received, and its era.
    received: BTreeMap<(String, TopicPartition), (i64, u32)>,
    /// Clients and partitions of replicated topics for which an `Assign` was seen.
    assigned: BTreeSet<(String, TopicPartition)>,
    /// Per broker and partition: the high watermark reported by the current incarnation, and its era.
    own: BTreeMap<(BrokerId, PartitionKey), (Offset, u32)>,
    /// Per broker and partition: when it last removed its replica, or truncated possibly committed records.
    truncated: BTreeMap<(BrokerId, PartitionKey), Instant>,
}

impl Checker for Watermark {
    identify!("watermark", "I9", [SERVED, SEEN_BY_CLIENT, ON_BROKER]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        if let Some(&Observed::Offline { broker, disk }) = log_dirs::observed(seen) {
            // A replica that is removed and added again meanwhile begins in another directory.
            self.own.retain(|(id, key), _| *id != broker || !context.placement.may_be_on(disk, broker, *key));
        }
        match seen {
            Seen::Invoked(operation) => {
                let Call::Assign { topic, partition, .. } = &operation.call else { return };
                if context.replicated(topic) {
                    let key = (operation.client.clone(), (topic.clone(), *partition));
                    self.received.remove(&key);
                    self.assigned.insert(key);
                }
            }
            Seen::Done(
                operation,
                Outcome::Ok(Reply::Fetched { high_watermark: high_watermark @ 0.., records, .. }),
            ) => {
                let Call::Fetch { topic, partition, .. } = &operation.call else { return };
                report.evaluated_if(!records.is_empty(), SERVED);
                if let Some((offset, _)) = records.last().filter(|(offset, _)| offset >= high_watermark) {
                    report.violation(format!(
                        "{topic}-{partition}: {} got offset {offset} at high watermark {high_watermark}",
                        operation.client
                    ));
                }
                // A recreated replica starts with a low high watermark and returns it to clients that still
                // fetch from it.
                let tp = (topic.clone(), *partition);
                if !context.binding(operation, topic) || context.moved(topic) || context.was_recreated(&tp) {
                    return;
                }
                let era = context.era(topic);
                let key = (operation.client.clone(), tp);
                if context.replicated(topic) && !self.assigned.contains(&key) {
                    return;
                }
                let received = self.received.entry(key).or_insert((*high_watermark, era));
                report.evaluated_if(received.1 == era, SEEN_BY_CLIENT);
                if received.0 > *high_watermark && received.1 == era {
                    report.violation(format!(
                        "{topic}-{partition}: {} got high watermark {} and then {high_watermark}",
                        operation.client, received.0
                    ));
                }
                *received = (*high_watermark, era);
            }
            Seen::Note(Note::Killed { broker } | Note::PowerLost { broker } | Note::Stopped { broker }) => {
                self.own.retain(|(id, _), _| id.0 != *broker);
            }
            Seen::Event { broker, event } => self.event(*broker, event, context, report),
            _ => {}
        }
    }
}

impl Watermark {
    fn event(&mut self, broker: BrokerId, event: &Event, context: &Context, report: &mut Report) {
        match event {
            Event::HighWatermark { partition, to } => {
                let era = context.era_by_id(*partition).unwrap_or_default();
                let own = self.own.entry((broker, *partition)).or_insert((*to, era));
                report.evaluated_if(own.1 == era, ON_BROKER);
                if own.0 > *to && own.1 == era {
                    report.violation(format!(
                        "{}: broker {broker} moved its high watermark from {} back to {to}",
                        context.name(*partition),
                        own.0
                    ));
                }
                *own = (*to, era);
            }
            // A later replica on this broker starts from scratch.
            Event::Left { partition } => {
                self.own.remove(&(broker, *partition));
                self.truncated.insert((broker, *partition), context.now());
            }
            // A follower that has skipped the remote segments has a new log, and reports no high watermark.
            Event::Truncated { partition, end }
                if context.is_tiered(*partition)
                    && self.own.get(&(broker, *partition)).is_some_and(|(own, _)| *own < end.0)
                    && context.bucket.complete(*partition).any(|(_, copy)| copy.offsets().end == end.0) =>
            {
                self.own.remove(&(broker, *partition));
            }
            // Committed records are truncated only after a page cache loss; `in_sync` checks that.
            Event::Truncated { partition, end } if context.may_lose_committed(*partition) => {
                self.truncated.insert((broker, *partition), context.now());
                if let Some((own, _)) = self.own.get_mut(&(broker, *partition)) {
                    *own = (*own).min(end.0);
                }
            }
            Event::Served { partition, from, to, high_watermark } => {
                report.evaluated(SERVED);
                // As in Kafka, a remote read that began before a truncation or a removal returns the high
                // watermark of that time.
                let may_be_outdated = context.is_tiered(*partition)
                    && self
                        .truncated
                        .get(&(broker, *partition))
                        .is_some_and(|at| context.now() < *at + SLACK);
                // A follower that has just started has emitted no high watermark yet and uses its
                // checkpointed one.
                let era = context.era_by_id(*partition).unwrap_or_default();
                let own = match may_be_outdated {
                    true => *high_watermark,
                    false => self.own.entry((broker, *partition)).or_insert((*high_watermark, era)).0,
                };
                if to > high_watermark || *high_watermark > own {
                    report.violation(format!(
                        "{}: broker {broker} served offsets {from} to {to} with high watermark \
                         {high_watermark}; its last reported high watermark is {own}",
                        context.name(*partition)
                    ));
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "watermark_test.rs"]
mod tests;

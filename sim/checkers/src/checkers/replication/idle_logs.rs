//! Invariant I23: after a period with no faults and no requests, every leader has committed all records in
//! its log.
//!
//! An ISR member that stops making progress blocks the high watermark. A consumer that reads up to the high
//! watermark cannot detect this, and neither can the leader until `replica.lag.time.max.ms` has passed. The
//! checker also reports a replica that compacts up to the same offset twice, which indicates an endless loop.

use crate::checkers::context::Context;
use crate::checkers::quorum::committed::METADATA;
use crate::checkers::support::conditions::SLACK;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::history::{Call, Note};
use model::{BrokerId, Instant, LeaderEpoch, Offset, PartitionKey};
use runtime::Event;
use std::collections::{BTreeMap, BTreeSet};

const COMMITTED: Rule =
    Rule::new("committed", "In an idle cluster, every leader has committed all records in its log.");
const COMPACTION_ENDS: Rule =
    Rule::new("compaction_ends", "A replica does not compact up to the same offset twice.");

/// The state of the `idle_logs` checker.
#[derive(Default)]
pub struct IdleLogs {
    /// Each replica's log end offset.
    ends: BTreeMap<(BrokerId, PartitionKey), Offset>,
    leaders: BTreeMap<PartitionKey, Leader>,
    /// The offset up to which the current process last compacted each replica.
    cleaned: BTreeMap<(BrokerId, PartitionKey), Offset>,
    /// Topics whose deletion was requested. Their remaining records may never be committed.
    deleted: BTreeSet<String>,
}

/// The latest leader and its high watermark.
struct Leader {
    epoch: LeaderEpoch,
    broker: BrokerId,
    committed: Offset,
    /// When it last appended to a log without uncommitted records.
    waiting_since: Option<Instant>,
}

impl Checker for IdleLogs {
    identify!("idle_logs", "I23", [COMMITTED, COMPACTION_ENDS]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        report
            .evaluated_if(matches!(seen, Seen::Event { event: Event::Cleaned { .. }, .. }), COMPACTION_ENDS);
        match seen {
            Seen::Event { broker, event: Event::Cleaned { partition, to } }
                if self.cleaned.insert((*broker, *partition), *to) == Some(*to) =>
            {
                let name = context.name(*partition);
                report.violation(format!("{name}: broker {broker} compacted the log up to {to} twice"));
            }
            Seen::Event { broker, event } => self.event(*broker, event, context.now()),
            Seen::Invoked(operation) => {
                if let Call::DeleteTopic { topic } = &operation.call {
                    self.deleted.insert(topic.clone());
                }
            }
            Seen::Note(Note::RestEnds) => self.check(context, report),
            _ => {}
        }
    }
}

impl IdleLogs {
    fn event(&mut self, broker: BrokerId, event: &Event, now: Instant) {
        if let Event::Appended { partition, .. } = event
            && let Some(leader) = self.leaders.get_mut(partition).filter(|leader| leader.broker == broker)
            && self.ends.get(&(broker, *partition)).is_none_or(|end| *end <= leader.committed)
        {
            leader.waiting_since = Some(now);
        }
        if let Event::Recovered { partition, .. } | Event::Truncated { partition, .. } = event {
            self.cleaned.remove(&(broker, *partition));
        }
        match event {
            Event::Recovered { partition, end, .. }
            | Event::Appended { partition, end, .. }
            | Event::Truncated { partition, end } => {
                self.ends.insert((broker, *partition), end.0);
            }
            Event::BecameLeader { partition, epoch } if *partition != METADATA => {
                let known = self.leaders.get(partition);
                if known.is_none_or(|known| known.epoch < *epoch) {
                    let leader =
                        Leader { epoch: *epoch, broker, committed: Offset::ZERO, waiting_since: None };
                    self.leaders.insert(*partition, leader);
                }
            }
            Event::HighWatermark { partition, to } => {
                if let Some(leader) = self.leaders.get_mut(partition).filter(|leader| leader.broker == broker)
                {
                    leader.committed = *to;
                }
            }
            _ => {}
        }
    }

    fn check(&self, context: &Context, report: &mut Report) {
        for (partition, Leader { broker, committed, waiting_since, .. }) in &self.leaders {
            let end = self.ends.get(&(*broker, *partition)).copied().unwrap_or_default();
            let is_deleted = context.topic(*partition).is_some_and(|topic| self.deleted.contains(topic));
            report.evaluated_if(!is_deleted, COMMITTED);
            // The coordinators' timers append without requests, to prune or expire state.
            let is_recent = context.topic(*partition).is_some_and(|topic| topic.starts_with("__"))
                && waiting_since.is_some_and(|at| context.now() < at + SLACK);
            if *committed < end && !is_deleted && !is_recent {
                report.violation(format!(
                    "{}: leader {broker} has log end offset {end}, but its high watermark is stuck at \
                     {committed}",
                    context.name(*partition)
                ));
            }
        }
    }
}

#[cfg(test)]
#[path = "idle_logs_test.rs"]
mod tests;

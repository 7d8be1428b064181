//! I23: where nothing has gone wrong for a while and nobody asks for anything, leaders have committed all that they have taken.
//!
//! A replica that is in sync and never gets on holds the watermark for good. Whoever reads up to there notices nothing, and until
//! `replica.lag.time.max.ms` is over no leader does either. And whoever has compacted a log up to somewhere does not do it again, for ever.

use crate::checkers::context::Context;
use crate::checkers::quorum::committed::METADATA;
use crate::checkers::{Checker, Report, Seen};
use crate::history::{Call, Note};
use ::runtime::Event;
use model::{LeaderEpoch, Offset, PartitionKey};
use std::collections::{BTreeMap, BTreeSet};

/// See the file's header.
#[derive(Default)]
pub struct Settled {
    /// Where each replica's log ends.
    ends: BTreeMap<(i32, PartitionKey), Offset>,
    leaders: BTreeMap<PartitionKey, Leader>,
    /// Up to where each replica was compacted last, by the process that it has.
    cleaned: BTreeMap<(i32, PartitionKey), Offset>,
    /// Topics that somebody wanted deleted: what was not committed by then may never be.
    deleted: BTreeSet<String>,
}

/// Who led last, and how far it has committed.
struct Leader {
    epoch: LeaderEpoch,
    broker: i32,
    committed: Offset,
}

impl Checker for Settled {
    fn name(&self) -> &'static str {
        "settled"
    }

    fn invariant(&self) -> &'static str {
        "I23"
    }

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Event { broker, event: Event::Cleaned { partition, to } }
                if self.cleaned.insert((*broker, *partition), *to) == Some(*to) =>
            {
                let name = context.name(*partition);
                report.violation(format!("{name}: broker {broker} has compacted it up to {to} once more"));
            }
            Seen::Event { broker, event } => self.event(*broker, event),
            Seen::Invoked(operation) => {
                if let Call::DeleteTopic { topic } = &operation.call {
                    self.deleted.insert(topic.clone());
                }
            }
            Seen::Note(Note::RestEnds) => self.judge(context, report),
            _ => {}
        }
    }
}

impl Settled {
    fn event(&mut self, broker: i32, event: &Event) {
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
                    let leader = Leader { epoch: *epoch, broker, committed: Offset::ZERO };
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

    fn judge(&self, context: &Context, report: &mut Report) {
        for (partition, Leader { broker, committed, .. }) in &self.leaders {
            let end = self.ends.get(&(*broker, *partition)).copied().unwrap_or_default();
            let is_deleted = context.topic(*partition).is_some_and(|topic| self.deleted.contains(topic));
            if *committed < end && !is_deleted {
                report.violation(format!(
                    "{}: broker {broker} leads, has records up to {end}, and has committed up to {committed} only",
                    context.name(*partition)
                ));
            }
        }
    }
}

#[cfg(test)]
#[path = "settled_test.rs"]
mod tests;

//! Invariant I47: before a broker of a healthy cluster shuts down, the controller removes it from every ISR
//! that has another member. It then leads no such partition, and no commit waits for it.

use super::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::{Checker, Operation, Report, Rule, Seen};
use crate::history::{Call, Note};
use model::{BrokerId, PartitionEpoch, PartitionKey};
use runtime::Event;
use std::collections::{BTreeMap, BTreeSet};

const LEAVES_ISR: Rule =
    Rule::new("leaves_isr", "A broker of a healthy cluster leaves every shared ISR before it stops.");
const NOT_FENCED_AS_DEAD: Rule = Rule::new(
    "not_fenced_as_dead",
    "The controller grants that shutdown. It does not fence the broker for a failed probe or an expired session.",
);

/// The state of the `controlled_shutdown` checker.
#[derive(Default)]
pub struct ControlledShutdown {
    /// The latest ISR that a leader has applied.
    in_sync: BTreeMap<PartitionKey, (PartitionEpoch, Vec<BrokerId>)>,
    /// The broker that reported it.
    leaders: BTreeMap<PartitionKey, BrokerId>,
    /// Topics whose deletion was requested. A broker that was killed meanwhile reports no removal.
    deleted: BTreeSet<String>,
    /// The broker that is shutting down, and the partitions whose ISR still has it.
    stopping: Option<(BrokerId, BTreeSet<PartitionKey>)>,
}

impl Checker for ControlledShutdown {
    identify!("controlled_shutdown", "I47", [LEAVES_ISR, NOT_FENCED_AS_DEAD]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Audited(Audited { what: Observation::ShutdownRequested(id), .. }) => {
                let exists = |key| context.topic(key).is_none_or(|topic| !self.deleted.contains(topic));
                let shared = self
                    .in_sync
                    .iter()
                    .filter(|(key, (_, isr))| isr.len() > 1 && isr.contains(id) && exists(**key));
                self.stopping = Some((*id, shared.map(|(partition, _)| *partition).collect()));
            }
            Seen::Invoked(Operation { call: Call::DeleteTopic { topic }, .. }) => {
                _ = self.deleted.insert(topic.clone())
            }
            // The next leader reports the ISR again, unless the topic is deleted meanwhile.
            Seen::Note(Note::Killed { broker } | Note::PowerLost { broker }) => {
                self.in_sync.retain(|key, _| self.leaders.get(key) != Some(&BrokerId(*broker)));
            }
            Seen::Event { broker, event } => self.event(*broker, event, context, report),
            _ => {}
        }
    }
}

impl ControlledShutdown {
    fn event(&mut self, reporter: BrokerId, event: &Event, context: &Context, report: &mut Report) {
        match event {
            Event::InSync { partition, partition_epoch, members, .. }
                if self.in_sync.get(partition).is_none_or(|(known, _)| known <= partition_epoch) =>
            {
                self.in_sync.insert(*partition, (*partition_epoch, members.clone()));
                self.leaders.insert(*partition, reporter);
            }
            // The topic may have been deleted.
            Event::Left { partition } => _ = self.in_sync.remove(partition),
            Event::IsrWritten { partition, members, .. } => {
                if let Some((id, left)) = &mut self.stopping
                    && !members.contains(id)
                {
                    left.remove(partition);
                }
            }
            // This also shrinks the ISRs, but only after the broker has closed its listeners as their leader.
            Event::BrokerFenced { broker, sign, .. }
                if self.stopping.as_ref().is_some_and(|(id, _)| id == broker) =>
            {
                report.violation(format!(
                    "broker {broker} was fenced during its controlled shutdown: {sign:?}"
                ));
            }
            Event::Stopped { broker } => {
                let Some((_, left)) = self.stopping.take().filter(|(id, _)| id == broker) else { return };
                report.evaluated(LEAVES_ISR);
                report.evaluated(NOT_FENCED_AS_DEAD);
                if let Some(partition) = left.first() {
                    let name = context.name(*partition);
                    report.violation(format!("{name}: broker {broker} shut down while it was in the ISR"));
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "controlled_shutdown_test.rs"]
mod tests;

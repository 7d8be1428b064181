//! Invariant I32: a broker that is cut off stops acting in its role.
//!
//! A quorum leader that no majority of the voters can reach resigns within a time limit. A fenced partition
//! leader acknowledges no produce with acks=all, and a fenced coordinator no offset commit, if its own ISR
//! has a healthy broker: that broker no longer fetches from it. As in Kafka, it may acknowledge if its whole
//! ISR is cut off with it, and it may go on serving reads and acks=1.

use super::{Attempt, Finding};
use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use model::{BrokerId, PartitionKey};
use runtime::Event;
use std::collections::BTreeMap;

const RESIGNATION: Rule = Rule::new("resignation", "A quorum leader that no majority reaches resigns.");
const NO_ACKNOWLEDGEMENT: Rule = Rule::new(
    "no_acknowledgement",
    "A fenced leader or coordinator acknowledges nothing that needs a healthy ISR member.",
);

/// The state of the `isolated_leaders` checker.
#[derive(Default)]
pub struct IsolatedLeaders {
    /// The ISR that each broker applied last as a partition's leader.
    in_sync: BTreeMap<(BrokerId, PartitionKey), Vec<BrokerId>>,
}

impl Checker for IsolatedLeaders {
    identify!("isolated_leaders", "I32", [RESIGNATION, NO_ACKNOWLEDGEMENT]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        report.evaluated_if(Attempt::Resignation.is(seen), RESIGNATION);
        report.evaluated_if(Attempt::FencedWrite.is(seen), NO_ACKNOWLEDGEMENT);
        match seen {
            Seen::Event { broker, event: Event::InSync { partition, members, .. } } => {
                self.in_sync.insert((*broker, *partition), members.clone());
            }
            Seen::Liveness(Finding::StillLeads { broker, epoch, for_ms }) => report.violation(format!(
                "broker {broker} still leads the metadata quorum in epoch {epoch}, although no majority of \
                 the voters has reached it for {for_ms} ms"
            )),
            Seen::Liveness(Finding::Acknowledged { broker, partition, request, healthy }) => {
                let mut members = self.in_sync.get(&(BrokerId(*broker), *partition)).into_iter().flatten();
                if let Some(member) = members.find(|member| healthy.contains(&member.0)) {
                    report.violation(format!(
                        "{}: broker {broker} acknowledged {request} while it was cut off from its in-sync \
                         replica {member}",
                        context.name(*partition)
                    ));
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "isolated_leaders_test.rs"]
mod tests;

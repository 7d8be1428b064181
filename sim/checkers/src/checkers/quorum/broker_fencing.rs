//! Invariant I25: the active controller does not fence a broker whose process is running.
//!
//! A refused connection always means that no process is listening. Missed heartbeats need a fault that can
//! delay them during the session. A calm scenario has none, because its faults only end processes and reset
//! connections. A process that is shutting down may refuse connections before it exits, so a fencing is
//! checked after a grace period.

use crate::checkers::audits::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::support::faults::FaultKind;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::history::Note;
use crate::time::{Duration, Instant, earlier_by};
use model::{BrokerEpoch, BrokerId};
use runtime::{Event, FencingReason};
use std::collections::BTreeMap;

const NOT_RUNNING: Rule = Rule::new(
    "not_running",
    "The controller does not fence a running broker, unless the broker may have been unable to respond.",
);

/// Grace period in which a process that refuses connections may finish its requests and close its logs.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(15);

/// The state of the `broker_fencing` checker.
pub struct BrokerFencing {
    /// Whether a broker can be unresponsive only because its process is dead.
    calm: bool,
    /// The broker whose link to the active controller the harness has cut.
    cut_off: Option<BrokerId>,
    /// The broker epoch of each running process. Events with an earlier epoch refer to an earlier process.
    serving: BTreeMap<BrokerId, BrokerEpoch>,
    /// Running brokers that were fenced, with the time and the reason.
    fenced: BTreeMap<BrokerId, (Instant, FencingReason)>,
}

impl BrokerFencing {
    pub(crate) fn new(calm: bool) -> BrokerFencing {
        BrokerFencing { calm, cut_off: None, serving: BTreeMap::new(), fenced: BTreeMap::new() }
    }

    fn check(&mut self, now: Instant, report: &mut Report) {
        self.fenced.retain(|broker, (at, sign)| {
            let in_grace_period = now <= *at + SHUTDOWN_GRACE;
            if !in_grace_period {
                report.violation(format!(
                    "broker {broker} was fenced ({sign:?}) at {} ns but is still running",
                    at.0
                ));
            }
            in_grace_period
        });
    }
}

fn may_have_delayed_heartbeats(context: &Context) -> bool {
    use FaultKind::{ClockDrift, DataLoss, Delay, DiskError, Network};
    let session = context.conditions.duration("broker.session.timeout.ms", 9_000);
    context
        .conditions
        .faults
        .kinds_since(&[Delay, Network, DiskError, DataLoss, ClockDrift], earlier_by(context.now(), session))
}

impl Checker for BrokerFencing {
    identify!("broker_fencing", "I25", [NOT_RUNNING]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Event { event: Event::Started { broker, epoch }, .. } => {
                self.serving.insert(*broker, *epoch);
            }
            Seen::Note(Note::Killed { broker } | Note::PowerLost { broker } | Note::Stopped { broker }) => {
                self.serving.remove(&BrokerId(*broker));
                self.fenced.remove(&BrokerId(*broker));
            }
            Seen::Event { event: Event::BrokerFenced { broker, epoch, sign }, .. } => {
                let is_conclusive = *sign == FencingReason::Refused
                    || ((self.calm || !may_have_delayed_heartbeats(context))
                        && self.cut_off != Some(*broker));
                let serves = self.serving.get(broker).is_some_and(|serving| epoch >= serving);
                report.evaluated_if(is_conclusive, NOT_RUNNING);
                if is_conclusive && serves {
                    self.fenced.entry(*broker).or_insert((context.now(), *sign));
                }
            }
            Seen::Audited(Audited { what: Observation::LinkCut(voter), .. }) => self.cut_off = *voter,
            _ => {}
        }
        self.check(context.now(), report);
    }
}

#[cfg(test)]
#[path = "broker_fencing_test.rs"]
mod tests;

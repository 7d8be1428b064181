//! Decides when faults are due: on a broker event or at a fixed time.
//!
//! This module only counts events and returns the triggered faults. `harness::chaos` injects them. The fault
//! phase is the part of a run in which clients run and faults are injected. A fault heals when the simulator
//! ends it, for example by restarting a killed broker.

use sim_scenario::scenario::{EventKind, Fault, Trigger};
use std::collections::BTreeMap;

/// The faults that wait for events.
#[derive(Debug, Default)]
pub struct Triggers {
    waiting: Vec<Waiting>,
}

#[derive(Debug)]
struct Waiting {
    fault: Fault,
    /// A fault that must heal before events are counted.
    since: Option<String>,
    /// A fault that must be injected before events are counted.
    during: Option<String>,
    /// When counting starts, in milliseconds since the fault phase began.
    from_ms: u64,
    /// Whether the events of all brokers count. The fault then targets the broker that emits the last one.
    any_broker: bool,
    /// The broker whose events count, if it is not the target.
    source_broker: Option<i32>,
    kind: EventKind,
    /// Number of matching events left before the fault is due.
    left: u32,
}

impl Triggers {
    /// Splits a scenario's faults into event-triggered ones and timed ones, keyed by milliseconds since the
    /// fault phase began.
    pub fn new(faults: &[Fault]) -> (Triggers, BTreeMap<u64, Vec<Fault>>) {
        let mut waiting = Vec::new();
        let mut timed: BTreeMap<u64, Vec<Fault>> = BTreeMap::new();
        for fault in faults {
            match &fault.trigger {
                Trigger::At(ms) => timed.entry(*ms).or_default().push(fault.clone()),
                Trigger::Event {
                    since,
                    during,
                    from_ms,
                    any_broker,
                    emitter: source_broker,
                    kind,
                    nth,
                    ..
                } => waiting.push(Waiting {
                    fault: fault.clone(),
                    since: since.clone(),
                    during: during.clone(),
                    from_ms: *from_ms,
                    any_broker: *any_broker,
                    source_broker: *source_broker,
                    kind: *kind,
                    left: *nth,
                }),
            }
        }
        (Triggers { waiting }, timed)
    }

    /// Counts a broker's event, `at_ms` into the fault phase, and returns the faults that it triggers.
    pub fn event(&mut self, broker: i32, kind: EventKind, at_ms: u64) -> Vec<Fault> {
        let mut due = Vec::new();
        self.waiting.retain_mut(|waiting| {
            let armed = waiting.since.is_none() && waiting.during.is_none();
            let counts = armed && waiting.from_ms <= at_ms;
            let broker_matches =
                waiting.any_broker || waiting.source_broker.unwrap_or(waiting.fault.broker) == broker;
            if !counts || waiting.kind != kind || !broker_matches {
                return true;
            }
            waiting.left -= 1;
            if waiting.left == 0 {
                let broker = if waiting.any_broker { broker } else { waiting.fault.broker };
                due.push(Fault { broker, ..waiting.fault.clone() });
            }
            waiting.left > 0
        });
        due
    }

    /// Records that a fault was injected into `broker`. Dependent faults target the same broker, and those
    /// waiting for the injection start counting.
    pub fn injected(&mut self, name: &str, broker: i32) {
        for waiting in &mut self.waiting {
            if [&waiting.since, &waiting.during]
                .into_iter()
                .any(|dependency| dependency.as_deref() == Some(name))
            {
                waiting.fault.broker = broker;
            }
            if waiting.during.as_deref() == Some(name) {
                waiting.during = None;
            }
        }
    }

    /// Records that a fault has healed. Faults waiting for that start counting.
    pub fn healed(&mut self, name: &str) {
        for waiting in &mut self.waiting {
            if waiting.since.as_deref() == Some(name) {
                waiting.since = None;
            }
        }
    }
}

#[cfg(test)]
#[path = "triggers_test.rs"]
mod tests;

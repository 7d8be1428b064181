//! Varies a scenario that has run: adds a fault at an event or a response of that run.
//!
//! A variation has the seed of the original, and a fault that waits for an event changes nothing before it
//! fires. So the variation repeats the original up to that event. It is an ordinary [`Scenario`].

use super::distribution::{PERCENT, Range};
use super::swarm_aim::downtime_ms;
use super::{Action, EventKind, Fault, LinkFault, Scenario, Trigger};
use serde::{Deserialize, Serialize};
use sim_runtime::random::Stream;
use std::collections::BTreeMap;

/// What happened in the fault phase of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Observed {
    /// Some occurrences of each event and response, by the name of its count.
    pub occurrences: BTreeMap<String, Vec<Occurrence>>,
    /// The names of the faults that were not injected.
    pub unfired: Vec<String>,
}

/// When a broker emitted an event or sent a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Occurrence {
    /// The broker's latest event that can trigger a fault.
    pub event: EventPosition,
    /// The time since that event, in microseconds.
    pub after_us: u64,
    /// The API of a response.
    pub api_key: Option<i16>,
}

/// Identifies one event of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventPosition {
    /// The emitting broker.
    pub broker: i32,
    /// The kind of event.
    pub kind: EventKind,
    /// Milliseconds since the fault phase began.
    pub at_ms: u64,
    /// Its number among the broker's events of this kind in that millisecond, starting at 1.
    pub nth: u32,
}

/// The actions that a variation may add.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Actions {
    /// Only the process and network faults that the scenario has, since its clients may not tolerate others.
    Own,
    /// Also the scenario's disk faults, and any crash, pause, isolation or delayed response.
    Any,
}

impl Actions {
    /// Whether a variation of the scenario has an action to add.
    pub fn can_vary(self, scenario: &Scenario) -> bool {
        let keeps_data = scenario.has_sound_disks() && scenario.wiped().is_empty();
        !scenario.has_probes() && (self == Actions::Any || keeps_data && !self.own(scenario).is_empty())
    }

    fn own(self, scenario: &Scenario) -> Vec<Action> {
        let may_repeat = |fault: &&Fault| match fault.action {
            Action::Disk { .. } | Action::Fail { .. } => self == Actions::Any && !fault.empties(),
            Action::Wipe { .. } | Action::Clock { .. } => false,
            _ => true,
        };
        scenario.faults.iter().filter(may_repeat).map(|fault| fault.action.clone()).collect()
    }

    fn sample(self, scenario: &Scenario, at: &Occurrence, stream: &mut Stream) -> Action {
        if let Some(own) = stream.pick(&self.own(scenario))
            && (self == Actions::Own || stream.chance(30 * PERCENT))
        {
            return own.clone();
        }
        let (down_ms, for_ms) = (Range(1, 6000).sample_log(stream), Range(500, 10_000).sample_log(stream));
        match (stream.below(10), at.api_key) {
            (0 | 1, Some(api_key)) => {
                let ms = Range(20, 3000).sample_log(stream);
                Action::Link { fault: LinkFault::DelayResponses { api_key, ms }, for_ms }
            }
            (2 | 3, _) if scenario.topology.brokers.len() > 1 => {
                Action::Peers { fault: LinkFault::Cut, for_ms }
            }
            (4, _) => Action::Pause { for_ms },
            (5, _) => Action::Stop { down_ms },
            (6 | 7, _) => Action::Kill { down_ms },
            _ => Action::PowerLoss { down_ms },
        }
    }
}

/// The scenario without its `unfired` faults, and with a fault at the occurrence. `label` must be new for
/// this scenario: it names the variation and its faults.
pub fn vary(
    original: &Scenario,
    unfired: &[String],
    at: &Occurrence,
    actions: Actions,
    label: &str,
) -> Scenario {
    let stream = &mut Stream::new(original.seed, &format!("variation/{label}"));
    let mut scenario = original.clone();
    scenario.name = format!("{}{SEPARATOR}{label}", source(&original.name));
    // Clients know in advance whether a disk may be lost or a clock may be wrong.
    let is_announced = |fault: &Fault| fault.empties() || matches!(fault.action, Action::Clock { .. });
    scenario.faults.retain(|fault| !unfired.contains(&fault.name) || is_announced(fault));

    let EventPosition { broker, kind, at_ms, nth } = at.event;
    let action = actions.sample(original, at, stream);
    let delays = matches!(action, Action::Link { fault: LinkFault::DelayResponses { .. }, .. });
    // Without a delay, the fault precedes a response: the request has had its effect, and the client retries.
    let after_us = match delays || stream.chance(40 * PERCENT) {
        true => 0,
        false => at.after_us + Range(16, 50_000).sample_log(stream),
    };
    let emitter = Some(broker);
    let trigger = Trigger::Event {
        since: None,
        during: None,
        from_ms: at_ms,
        any_broker: false,
        emitter,
        kind,
        nth,
        after_us,
    };
    let brokers = &original.topology.brokers;
    let targets = match stream.below(10) {
        0 | 1 if !delays => vec![brokers[stream.index(brokers.len())]],
        2 | 3 if actions == Actions::Any && downtime_ms(&action).is_some() => brokers.clone(),
        _ => vec![broker],
    };
    scenario.faults.extend(targets.into_iter().map(|broker| Fault {
        disk: Default::default(),
        name: format!("{label}.b{broker}"),
        broker,
        trigger: trigger.clone(),
        action: action.clone(),
    }));
    scenario
}

/// Separates the source and the label in the name of a variation.
const SEPARATOR: char = '+';

/// The name of the distribution from which a scenario or its original was sampled.
pub fn source(name: &str) -> &str {
    name.split_once(SEPARATOR).map_or(name, |(source, _)| source)
}

//! Varies a scenario: adds a fault, and may give the run other random streams and small limits.
//!
//! A fault changes nothing before it fires. So a variation that keeps the streams repeats the original up to
//! its fault, and one with other streams is another run of the same cluster, clients and faults.

use super::distribution::{PERCENT, Range, small_limits};
use super::liveness::LONG_LIMIT_S;
use super::swarm_aim::{self, downtime_ms};
use super::{Action, EventKind, Fault, LinkFault, Scenario, Trigger};
use sim_runtime::random::Stream;

/// Precedes the number of a variation in its name, as in `swarm+v17`.
const SEPARATOR: &str = "+v";
/// The APIs of producers, consumers, groups and transactions, whose responses a variation may delay.
const DELAYED_APIS: [i16; 19] = [0, 1, 2, 3, 8, 9, 11, 12, 14, 21, 22, 24, 25, 26, 28, 68, 76, 78, 79];

/// The actions that a variation may add.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Actions {
    /// Only the process and network faults that the scenario has, since its clients may not tolerate others.
    Own,
    /// Also the scenario's disk faults, and any crash, pause, isolation or delayed response.
    Any,
}

impl Actions {
    fn own(self, scenario: &Scenario) -> Vec<Action> {
        let may_repeat = |fault: &&Fault| match fault.action {
            Action::Disk { .. } | Action::Fail { .. } => self == Actions::Any && !fault.empties(),
            Action::Wipe { .. } | Action::Clock { .. } => false,
            _ => true,
        };
        scenario.faults.iter().filter(may_repeat).map(|fault| fault.action.clone()).collect()
    }

    /// An action, unless the scenario tolerates no further fault.
    fn sample(self, scenario: &Scenario, stream: &mut Stream) -> Option<Action> {
        let keeps_data = scenario.has_sound_disks() && scenario.wiped().is_empty();
        if scenario.has_probes() || self == Actions::Own && !keeps_data {
            return None;
        }
        let own = stream.pick(&self.own(scenario)).cloned();
        if self == Actions::Own || own.is_some() && stream.chance(30 * PERCENT) {
            return own;
        }
        let (down_ms, for_ms) = (Range(1, 6000).sample_log(stream), Range(500, 10_000).sample_log(stream));
        Some(match stream.below(10) {
            0 => {
                let (api_key, ms) = (*stream.pick(&DELAYED_APIS)?, Range(20, 3000).sample_log(stream));
                Action::Link { fault: LinkFault::DelayResponses { api_key, ms }, for_ms }
            }
            1..=3 if scenario.topology.brokers.len() > 1 => Action::Peers { fault: LinkFault::Cut, for_ms },
            4 => Action::Pause { for_ms },
            5 => Action::Stop { down_ms },
            6 | 7 => Action::Kill { down_ms },
            _ => Action::PowerLoss { down_ms },
        })
    }
}

/// The variation with this number. It depends only on the arguments.
pub fn vary(original: &Scenario, actions: Actions, number: u64) -> Scenario {
    let mut scenario = Scenario { name: name(&original.name, number), ..original.clone() };
    let stream = &mut Stream::new(scenario.seed, &format!("variation/{}", scenario.name));
    let faults =
        actions.sample(original, stream).and_then(|it| faults(original, it, actions, number, stream));
    if faults.is_none() || stream.chance(50 * PERCENT) {
        scenario.streams = Some(stream.below(1 << 53));
        // Small limits slow a broker down.
        let has_time = scenario.quiesce_ms >= 1000 * LONG_LIMIT_S && !scenario.has_probes();
        if has_time && scenario.limits.is_empty() {
            scenario.limits = small_limits(stream.next_u64());
        }
    }
    scenario.faults.extend(faults.into_iter().flatten());
    scenario
}

/// The action at an event that the scenario is expected to have, on one broker or on all.
fn faults(
    scenario: &Scenario,
    action: Action,
    actions: Actions,
    number: u64,
    stream: &mut Stream,
) -> Option<Vec<Fault>> {
    let brokers = &scenario.topology.brokers;
    let hits_all = actions == Actions::Any && downtime_ms(&action).is_some() && stream.chance(20 * PERCENT);
    let trigger = Trigger::Event {
        since: None,
        during: None,
        from_ms: stream.below(scenario.duration_ms.max(1)),
        any_broker: stream.chance(60 * PERCENT),
        emitter: None,
        kind: *stream.pick(EventKind::ALL)?,
        nth: Range(1, 200).sample_log(stream) as u32,
        // Without a delay, the fault precedes the response to a request that has had its effect.
        after_us: if stream.chance(40 * PERCENT) { 0 } else { Range(16, 50_000).sample_log(stream) },
    };
    // The number of faults keeps the name unique if a variation is varied with the same number.
    let (name, broker) = (format!("v{number}.{}", scenario.faults.len()), *stream.pick(brokers)?);
    let mut fault =
        swarm_aim::aim_one(scenario, Fault { name, broker, trigger, action, disk: <_>::default() })?;
    let (Trigger::Event { any_broker, emitter, .. }, true) = (&mut fault.trigger, hits_all) else {
        return Some(vec![fault]);
    };
    (*any_broker, *emitter) = (false, Some(broker));
    let on = |&broker: &i32| Fault { name: format!("{}.b{broker}", fault.name), broker, ..fault.clone() };
    Some(brokers.iter().map(on).collect())
}

/// The name of a variation.
pub fn name(original: &str, number: u64) -> String {
    format!("{original}{SEPARATOR}{number}")
}

/// The name of the original and the number, if this is the name of a variation.
pub fn parse(name: &str) -> Option<(&str, u64)> {
    let (original, number) = name.rsplit_once(SEPARATOR)?;
    Some((original, number.parse().ok()?))
}

/// The name of the distribution from which a scenario or its original was sampled.
pub fn source(name: &str) -> &str {
    parse(name).map_or(name, |(original, _)| source(original))
}

//! Fits the triggers of a swarm seed's faults to the events that the seed will have.
//!
//! The workload causes some events at a steady rate, which `event_rates` estimates. Other events follow a
//! fault: only a restart recovers a log. A fault keeps its kind of event if the seed is expected to have it
//! before the fault phase ends, and otherwise gets a kind that the seed has. No trigger falls back to a time.

use super::distribution::{PERCENT, Range};
use super::{Action, DiskFault, EventKind, Fault, LinkFault, Scenario, Trigger, event_rates};
use sim_runtime::random::Stream;

/// The time that the events after a fault need, in milliseconds.
const REACTION_MS: u64 = 3_000;
/// A fault waits for at most this share of the steady events that are expected, since faults reduce them.
const AWAITED_SHARE: f64 = 0.15;
/// The percentage of seeds to which [`limit_outages`] does not apply.
const UNLIMITED_PERCENT: u32 = 10;

/// The expected course of a fault. Times are in milliseconds since the fault phase began.
struct Planned {
    name: String,
    action: Action,
    /// It is not injected before this time.
    earliest_ms: u64,
    start_ms: u64,
}

impl Planned {
    fn end_ms(&self) -> u64 {
        self.start_ms + duration_ms(&self.action)
    }
}

/// Events that a fault can wait for.
#[derive(Clone, Copy)]
struct Candidate {
    kind: EventKind,
    /// When counting has to start.
    from_ms: u64,
    /// When the events are expected to begin, and the time between them.
    first_ms: u64,
    interval_ms: u64,
    nth_max: u32,
    /// Whether the fault's own target will emit them, and not just some broker.
    on_target: bool,
}

/// Changes the event triggers. A chained fault for which no time is left is not drawn.
pub(super) fn aim(mut scenario: Scenario) -> Scenario {
    let mut faults = std::mem::take(&mut scenario.faults);
    let stream = &mut Stream::new(scenario.seed, "swarm/outages");
    if !stream.chance(UNLIMITED_PERCENT * PERCENT) {
        limit_outages(&mut faults, scenario.duration_ms, stream);
    }
    // Timed faults come first, since others may wait for their effects. A parent stays before its chain.
    faults.sort_by_key(|fault| !matches!(fault.trigger, Trigger::At(_)));
    let mut plan = Plan { scenario: &scenario, rates: event_rates::of(&scenario), faults: Vec::new() };
    let aimed = faults.iter().filter_map(|fault| plan.add(fault.clone(), &faults)).collect();
    Scenario { faults: aimed, ..scenario }
}

/// Fits a further fault to the events of a scenario, which include those that its faults cause.
pub(super) fn aim_one(scenario: &Scenario, fault: Fault) -> Option<Fault> {
    let mut plan = Plan { scenario, rates: event_rates::of(scenario), faults: Vec::new() };
    scenario.faults.iter().for_each(|earlier| _ = plan.add(earlier.clone(), &scenario.faults));
    plan.add(fault, &[])
}

/// Keeps random chains of faults until their outages add up to the fault phase. With many more, the cluster
/// is unavailable throughout, so it has no events and its clients test nothing.
fn limit_outages(faults: &mut Vec<Fault>, phase_ms: u64, stream: &mut Stream) {
    // The names of a chain start with the same two parts, as in `f3.0.then0`.
    let chain_of = |fault: &Fault| {
        let mut parts = fault.name.split('.').map(str::to_owned);
        parts.next().zip(parts.next())
    };
    let is_outage = |fault: &&Fault| stops_progress(&fault.action);
    let mut chains: Vec<_> = faults.iter().filter(is_outage).map(chain_of).filter(Option::is_some).collect();
    chains.dedup();
    stream.shuffle(&mut chains);
    let mut total_ms = 0;
    for chain in chains {
        let members = || faults.iter().filter(|fault| chain_of(fault) == chain);
        if total_ms < phase_ms || members().any(Fault::empties) {
            let outages = members().filter(is_outage).map(|fault| duration_ms(&fault.action));
            total_ms += outages.map(|ms| ms.min(phase_ms / 2)).sum::<u64>();
        } else {
            faults.retain(|fault| chain_of(fault) != chain);
        }
    }
}

struct Plan<'a> {
    scenario: &'a Scenario,
    /// Events per second.
    rates: Vec<(EventKind, f64)>,
    faults: Vec<Planned>,
}

impl Plan<'_> {
    fn add(&mut self, mut fault: Fault, all: &[Fault]) -> Option<Fault> {
        let prefix = format!("{}.", fault.name);
        let chain: Vec<&Fault> = all.iter().filter(|other| other.name.starts_with(&prefix)).collect();
        let has_fixed_target = fault.empties() || chain.iter().any(|other| other.empties());
        let (earliest_ms, start_ms) = match &mut fault.trigger {
            Trigger::At(ms) => {
                if !chain.is_empty() {
                    *ms = *ms * 2 / 3;
                }
                (*ms, *ms)
            }
            Trigger::Event { from_ms, emitter, .. } if has_fixed_target || emitter.is_some() => {
                (*from_ms, *from_ms)
            }
            Trigger::Event { since, during, from_ms, any_broker, kind, nth, .. } => {
                let parent = match since.as_ref().or(during.as_ref()) {
                    Some(name) => Some(self.faults.iter().find(|planned| planned.name == *name)?),
                    None => None,
                };
                if since.is_some() && parent.is_some_and(|parent| !self.has_time_after(parent.end_ms())) {
                    *during = since.take();
                }
                let mut candidates = match parent {
                    Some(parent) => self.chained(parent, since.is_some()),
                    None => self.independent(*from_ms * 2 / 3),
                };
                // An unlikely event is worth one fault that has drawn it, but not a whole chain.
                candidates.retain(|it| !is_unlikely(it.kind) || it.kind == *kind && chain.is_empty());
                let stream = &mut Stream::new(self.scenario.seed, &format!("swarm/aim/{}", fault.name));
                let Some(chosen) = choose(candidates, *kind, stream) else {
                    // The cluster is expected to be idle. Any append is the most likely event.
                    (*kind, *nth, *from_ms, *any_broker) = (EventKind::Appended, 1, 0, true);
                    return parent.is_none().then_some(fault);
                };
                if parent.is_none() {
                    *from_ms = chosen.from_ms;
                }
                if *nth > chosen.nth_max {
                    *nth = Range(1, chosen.nth_max.into()).sample_log(stream) as u32;
                }
                *kind = chosen.kind;
                *any_broker |= !chosen.on_target;
                let earliest_ms = parent.map_or(chosen.from_ms, |parent| parent.earliest_ms);
                (earliest_ms, chosen.first_ms + u64::from(*nth) * chosen.interval_ms)
            }
        };
        if !matches!(fault.trigger, Trigger::Event { kind, .. } if is_unlikely(kind)) || !chain.is_empty() {
            self.faults.push(Planned {
                name: fault.name.clone(),
                action: fault.action.clone(),
                earliest_ms,
                start_ms,
            });
        }
        Some(fault)
    }

    fn has_time_after(&self, ms: u64) -> bool {
        ms + REACTION_MS <= self.scenario.duration_ms
    }

    fn is_cluster(&self) -> bool {
        self.scenario.topology.brokers.len() > 1
    }

    /// The candidates of a fault that is not chained to another.
    fn independent(&self, from_ms: u64) -> Vec<Candidate> {
        let mut candidates = self.steady(from_ms, true);
        // An infrequent event may need the whole fault phase.
        let mut infrequent = self.steady(0, true);
        infrequent.retain(|early| candidates.iter().all(|other| other.kind != early.kind));
        candidates.extend(infrequent);
        let caused = self.faults.iter().flat_map(|cause| [self.on_injection(cause), self.on_healing(cause)]);
        candidates.extend(caused.flatten().map(|candidate| Candidate { on_target: false, ..candidate }));
        candidates
    }

    /// The candidates of a fault that waits until `parent` is injected, or has `healed`.
    fn chained(&self, parent: &Planned, healed: bool) -> Vec<Candidate> {
        let target_runs = !stops_progress(&parent.action);
        let own = if healed || !target_runs && !self.is_cluster() {
            self.steady(parent.end_ms(), true)
        } else {
            [self.steady(parent.start_ms, target_runs), self.on_injection(parent)].concat()
        };
        [own, self.on_healing(parent)].concat()
    }

    /// The events that the workload causes after `from_ms`.
    fn steady(&self, from_ms: u64, target_runs: bool) -> Vec<Candidate> {
        let left_s = self.scenario.duration_ms.saturating_sub(from_ms) as f64 / 1000.0;
        let candidate = |&(kind, per_s): &(EventKind, f64)| Candidate {
            kind,
            from_ms,
            first_ms: from_ms,
            interval_ms: (1000.0 / per_s) as u64,
            nth_max: (per_s * left_s * AWAITED_SHARE).round() as u32,
            on_target: target_runs && matches!(kind, EventKind::Appended | EventKind::HighWatermark),
        };
        self.rates.iter().map(candidate).filter(|it| it.nth_max > 0 && self.has_time_after(from_ms)).collect()
    }

    /// The events with which the other nodes replace the target of `cause`.
    fn on_injection(&self, cause: &Planned) -> Vec<Candidate> {
        let detected_ms = cause.start_ms + if downtime_ms(&cause.action).is_some() { 0 } else { REACTION_MS };
        if !self.is_cluster() || !stops_progress(&cause.action) || cause.end_ms() < detected_ms {
            return Vec::new();
        }
        let mut events = vec![(EventKind::IsrWritten, 2), (EventKind::BecameLeader, 2)];
        if self.scenario.topology.voters().len() > 1 {
            events.push((EventKind::Voted, 1));
        }
        self.caused(cause, detected_ms, &events)
    }

    /// The events with which the target of `cause` returns.
    fn on_healing(&self, cause: &Planned) -> Vec<Candidate> {
        let mut events = Vec::new();
        if downtime_ms(&cause.action).is_some() {
            let role = if self.is_cluster() { EventKind::BecameFollower } else { EventKind::BecameLeader };
            events.extend([(EventKind::Started, 1), (EventKind::Recovered, 3), (role, 1)]);
        }
        if self.is_cluster() && stops_progress(&cause.action) && duration_ms(&cause.action) >= REACTION_MS {
            events.extend([(EventKind::IsrWritten, 1), (EventKind::Truncated, 1)]);
            if self.rates.iter().any(|(kind, _)| *kind == EventKind::SnapshotTaken) {
                events.push((EventKind::SnapshotInstalled, 1));
            }
        }
        self.caused(cause, cause.end_ms(), &events)
    }

    /// The candidates for events at `at_ms`, each given with the number to expect.
    fn caused(&self, cause: &Planned, at_ms: u64, events: &[(EventKind, u32)]) -> Vec<Candidate> {
        let candidate = |&(kind, nth_max): &(EventKind, u32)| Candidate {
            kind,
            from_ms: cause.earliest_ms,
            first_ms: at_ms + REACTION_MS / 2,
            interval_ms: 0,
            nth_max,
            on_target: matches!(kind, EventKind::Started | EventKind::Recovered),
        };
        events.iter().filter(|_| self.has_time_after(at_ms)).map(candidate).collect()
    }
}

/// A candidate of the `wanted` kind, or else of any kind with the same probability.
fn choose(mut candidates: Vec<Candidate>, wanted: EventKind, stream: &mut Stream) -> Option<Candidate> {
    let mut kinds = EventKind::ALL.to_vec();
    kinds.retain(|kind| candidates.iter().any(|candidate| candidate.kind == *kind));
    let kind = if kinds.contains(&wanted) { wanted } else { *stream.pick(&kinds)? };
    candidates.retain(|candidate| candidate.kind == kind);
    stream.pick(&candidates).copied()
}

/// Whether a fault causes the event only if its target has a particular role or log.
fn is_unlikely(kind: EventKind) -> bool {
    matches!(kind, EventKind::Voted | EventKind::Truncated | EventKind::SnapshotInstalled)
}

/// Whether the target neither appends nor replicates until the fault heals.
fn stops_progress(action: &Action) -> bool {
    match action {
        Action::Link { fault, .. } | Action::Peers { fault, .. } => {
            matches!(
                fault,
                LinkFault::Cut | LinkFault::CutInbound | LinkFault::CutOutbound | LinkFault::Breaks
            )
        }
        Action::Disk { fault, .. } => {
            matches!(fault, DiskFault::HungSync | DiskFault::HungWrite | DiskFault::Hung | DiskFault::Full(_))
        }
        Action::Clock { .. } | Action::Fail { .. } | Action::Bucket { .. } | Action::Damage { .. } => false,
        _ => true,
    }
}

/// How long the process is down, if the action restarts it.
pub(super) fn downtime_ms(action: &Action) -> Option<u64> {
    matches!(
        action,
        Action::Kill { .. }
            | Action::PowerLoss { .. }
            | Action::Wipe { .. }
            | Action::Stop { .. }
            | Action::Remount { .. }
    )
    .then(|| duration_ms(action))
}

fn duration_ms(action: &Action) -> u64 {
    *action.clone().duration_ms_mut()
}

#[cfg(test)]
#[path = "swarm_aim_test.rs"]
mod tests;

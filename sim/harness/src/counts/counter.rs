//! Collects the counts during a run. Its keys are numbers, which get their names when the run has ended.

use super::responses::{Response, Responses};
use super::{Category, Counts, Effects, names};
use model::{BrokerId, TopicId};
use runtime::Event;
use sim_checkers::checkers::RuleCount;
use sim_checkers::time::{Instant, whole_ms};
use sim_runtime::net::{SocketCall, Transfer};
use sim_runtime::random::Stream;
use sim_runtime::runtime::NodeId;
use sim_scenario::scenario::variation::{EventPosition, Observed, Occurrence};
use sim_scenario::scenario::{Audit, ClientKind, EventKind, Scenario};
use std::collections::{BTreeMap, BTreeSet};

/// The counts of a run in progress.
pub(crate) struct Counter {
    sockets: Responses,
    /// By the machine that gets the response.
    responses: BTreeMap<(NodeId, Response), Count>,
    events: BTreeMap<(EventKind, Option<TopicId>), Count>,
    /// The events that have a name of their own.
    rare_events: BTreeMap<String, Count>,
    /// The names of the injected faults.
    fired: BTreeSet<String>,
    machines: BTreeMap<NodeId, Machine>,
    internal_topics: BTreeMap<TopicId, String>,
    /// Chooses the sample of each count.
    stream: Stream,
}

#[derive(Default)]
struct Machine {
    name: String,
    socket_writes: u64,
    /// A broker's latest event, if that was in the fault phase, and its true time.
    last_event: Option<(EventPosition, Instant)>,
    /// The number of events of each kind in the millisecond of `last_event`.
    in_millisecond: [u32; EventKind::ALL.len()],
}

impl Machine {
    fn occurrence(&self, now: Instant, api_key: Option<i16>) -> Option<Occurrence> {
        let (event, at) = self.last_event?;
        Some(Occurrence { event, after_us: (now - at).as_nanos().div_ceil(1000) as u64, api_key })
    }
}

#[derive(Default)]
struct Count {
    total: u64,
    in_fault_phase: u64,
    /// One of the occurrences in the fault phase, each with the same probability.
    sample: Option<Occurrence>,
}

impl Count {
    fn add(&mut self, occurrence: Option<Occurrence>, stream: &mut Stream) {
        self.total += 1;
        if occurrence.is_some() {
            self.in_fault_phase += 1;
            if stream.below(self.in_fault_phase) == 0 {
                self.sample = occurrence;
            }
        }
    }
}

impl Counter {
    pub(crate) fn new(stream: Stream) -> Counter {
        let (responses, events, rare_events, fired, machines, internal_topics) = Default::default();
        let sockets = Responses::new();
        Counter { sockets, responses, events, rare_events, fired, machines, internal_topics, stream }
    }

    pub(crate) fn name_machine(&mut self, node: NodeId, name: &str) {
        self.machines.entry(node).or_default().name = name.to_owned();
    }

    pub(crate) fn name_topic(&mut self, id: TopicId, name: &str) {
        if name.starts_with('_') {
            self.internal_topics.entry(id).or_insert_with(|| name.to_owned());
        }
    }

    pub(crate) fn injected(&mut self, fault: &str) {
        self.fired.insert(fault.to_owned());
    }

    /// Counts a step of a move between log directories.
    pub(crate) fn unreported_step(&mut self, kind: EventKind) {
        self.events.entry((kind, None)).or_default().add(None, &mut self.stream);
    }

    /// Stops sampling, because no later occurrence can trigger a fault.
    pub(crate) fn end_fault_phase(&mut self) {
        self.machines.values_mut().for_each(|machine| machine.last_event = None);
    }

    pub(crate) fn socket_call(&mut self, call: &SocketCall<'_>) {
        let Transfer::Written { from, to, .. } = call.transfer else {
            return self.sockets.read(call, &mut |_| {});
        };
        let sender = self.machines.entry(from).or_default();
        sender.socket_writes += 1;
        self.sockets.read(call, &mut |response| {
            let occurrence =
                sender.occurrence(Instant(call.at_nanos), response.api_key().map(|api| api as i16));
            self.responses.entry((to, response)).or_default().add(occurrence, &mut self.stream);
        });
    }

    /// Counts a broker's event. `also` is its second kind, and `phase_began` is set in the fault phase.
    pub(crate) fn event(
        &mut self,
        (node, broker): (NodeId, BrokerId),
        event: &Event,
        also: Option<EventKind>,
        now: Instant,
        phase_began: Option<Instant>,
    ) {
        let machine = self.machines.entry(node).or_default();
        for kind in EventKind::of(event).into_iter().chain(also) {
            if let Some(began) = phase_began {
                let at_ms = whole_ms(now - began);
                if machine.last_event.is_none_or(|(last, _)| last.at_ms != at_ms) {
                    machine.in_millisecond.fill(0);
                }
                let nth = &mut machine.in_millisecond[kind as usize];
                *nth += 1;
                machine.last_event = Some((EventPosition { broker: broker.0, kind, at_ms, nth: *nth }, now));
            }
            let count = match event {
                Event::Fenced(reason) => self.rare_events.entry(format!("fenced/{reason:?}")).or_default(),
                Event::DirectoryFailed { why, .. } => {
                    self.rare_events.entry(format!("directory_failed/{why:?}")).or_default()
                }
                _ => self.events.entry((kind, topic(event))).or_default(),
            };
            count.add(machine.occurrence(now, None), &mut self.stream);
        }
        let name = match event {
            Event::BrokerFenced { sign, .. } => format!("broker_fenced/{sign:?}"),
            Event::InSync { members, .. } => format!("in_sync/{}", members.len()),
            Event::Stopped { .. } => "stopped".to_owned(),
            Event::LoginFailed => "login_failed".to_owned(),
            Event::AclsApplied { .. } => "acls_applied".to_owned(),
            _ => return,
        };
        self.rare_events.entry(name).or_default().add(machine.occurrence(now, None), &mut self.stream);
    }

    /// The effects of the run so far.
    pub(crate) fn effects(&self, scenario: &Scenario, rules: &[RuleCount]) -> Effects {
        let (mut counts, mut observed) = (Counts::default(), Observed::default());
        let mut add = |category, name: String, count: &Count| {
            counts.add(category, &name, count.total);
            if let Some(sample) = count.sample {
                observed.occurrences.entry(name).or_default().push(sample);
            }
        };
        for ((_, response), count) in &self.responses {
            add(Category::Responses, response.name(), count);
        }
        for ((kind, topic), count) in &self.events {
            let topic = topic.and_then(|id| self.internal_topics.get(&id)).map(|name| format!("/{name}"));
            add(Category::Events, names::variant(kind) + &topic.unwrap_or_default(), count);
        }
        for (name, count) in &self.rare_events {
            add(Category::Events, name.clone(), count);
        }
        for fault in &scenario.faults {
            let name = names::fault(fault);
            counts.add(Category::FaultsDrawn, &name, 1);
            if self.fired.contains(&fault.name) {
                counts.add(Category::FaultsFired, &name, 1);
            } else {
                observed.unfired.push(fault.name.clone());
            }
        }
        rules.iter().for_each(|rule| counts.add(Category::Rules, &names::rule(rule), rule.count));
        self.count_clients(scenario, &mut counts);
        Effects { counts, observed }
    }

    fn count_clients(&self, scenario: &Scenario, counts: &mut Counts) {
        for (node, machine) in &self.machines {
            let is_broker = scenario.topology.brokers.iter().any(|id| machine.name == format!("b{id}"));
            if is_broker || machine.name.is_empty() {
                continue;
            }
            // A client that the scenario does not list, such as the harness, has the name of its machine.
            let client = scenario.clients.iter().find(|it| it.name == machine.name).map(|it| &it.kind);
            if let Some(ClientKind::Auditor { audit: Audit::Cleanup, .. }) = client {
                // It sends no request: it only enables a check of the audit phase.
                continue;
            }
            let kind = client.map_or_else(|| machine.name.clone(), names::client);
            counts.add(Category::Clients, &kind, 1);
            if matches!(client, Some(ClientKind::Hostile { .. } | ClientKind::Staller { .. })) {
                // These clients expect no response.
                counts.add(Category::ClientSuccesses, &format!("{kind}/socket_write"), machine.socket_writes);
                continue;
            }
            for ((to, response), count) in &self.responses {
                if to == node && !response.is_preparatory() {
                    let category = if response.is_success() {
                        Category::ClientSuccesses
                    } else {
                        Category::ClientErrors
                    };
                    counts.add(category, &format!("{kind}/{}", response.api()), count.total);
                }
            }
        }
    }
}

/// The topic of an event that changes a log or its leader.
fn topic(event: &Event) -> Option<TopicId> {
    match event {
        Event::Recovered { partition, .. }
        | Event::Left { partition }
        | Event::Moved { partition, .. }
        | Event::BecameLeader { partition, .. }
        | Event::BecameFollower { partition, .. }
        | Event::Truncated { partition, .. }
        | Event::Trimmed { partition, .. }
        | Event::Cleaned { partition, .. }
        | Event::Appended { partition, .. }
        | Event::Rolled { partition, .. } => Some(partition.topic),
        _ => None,
    }
}

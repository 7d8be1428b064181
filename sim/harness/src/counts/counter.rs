//! Collects the counts during a run. Its keys are numbers, which get their names when the run has ended.

use super::responses::{Response, Responses};
use super::{Category, Counts, names};
use model::TopicId;
use runtime::Event;
use sim_checkers::checkers::RuleCount;
use sim_runtime::net::{SocketCall, Transfer};
use sim_runtime::runtime::NodeId;
use sim_scenario::scenario::{Audit, ClientKind, EventKind, Scenario};
use std::collections::{BTreeMap, BTreeSet};

/// The counts of a run in progress.
pub(crate) struct Counter {
    sockets: Responses,
    /// By the machine that gets the response.
    responses: BTreeMap<(NodeId, Response), u64>,
    events: BTreeMap<(EventKind, Option<TopicId>), u64>,
    /// The events that have a name of their own.
    rare_events: BTreeMap<String, u64>,
    /// The names of the injected faults.
    fired: BTreeSet<String>,
    machines: BTreeMap<NodeId, Machine>,
    internal_topics: BTreeMap<TopicId, String>,
}

#[derive(Default)]
struct Machine {
    name: String,
    socket_writes: u64,
}

impl Counter {
    pub(crate) fn new() -> Counter {
        let (responses, events, rare_events, fired, machines, internal_topics) = Default::default();
        let sockets = Responses::new();
        Counter { sockets, responses, events, rare_events, fired, machines, internal_topics }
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
        *self.events.entry((kind, None)).or_default() += 1;
    }

    pub(crate) fn socket_call(&mut self, call: &SocketCall<'_>) {
        let Transfer::Written { from, to, .. } = call.transfer else {
            return self.sockets.read(call, &mut |_| {});
        };
        self.machines.entry(from).or_default().socket_writes += 1;
        self.sockets.read(call, &mut |response| *self.responses.entry((to, response)).or_default() += 1);
    }

    /// Counts a broker's event. `also` is its second kind.
    pub(crate) fn event(&mut self, event: &Event, also: Option<EventKind>) {
        for kind in EventKind::of(event).into_iter().chain(also) {
            let count = match event {
                Event::Fenced(reason) => self.rare_events.entry(format!("fenced/{reason:?}")).or_default(),
                Event::DirectoryFailed { why, .. } => {
                    self.rare_events.entry(format!("directory_failed/{why:?}")).or_default()
                }
                _ => self.events.entry((kind, topic(event))).or_default(),
            };
            *count += 1;
        }
        let name = match event {
            Event::BrokerFenced { sign, .. } => format!("broker_fenced/{sign:?}"),
            Event::InSync { members, .. } => format!("in_sync/{}", members.len()),
            Event::Stopped { .. } => "stopped".to_owned(),
            Event::LoginFailed => "login_failed".to_owned(),
            Event::AclsApplied { .. } => "acls_applied".to_owned(),
            _ => return,
        };
        *self.rare_events.entry(name).or_default() += 1;
    }

    /// The counts of the run so far.
    pub(crate) fn counts(&self, scenario: &Scenario, rules: &[RuleCount]) -> Counts {
        let mut counts = Counts::default();
        let mut add = |category, name: String, count: &u64| counts.add(category, &name, *count);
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
            }
        }
        rules.iter().for_each(|rule| counts.add(Category::Rules, &names::rule(rule), rule.count));
        self.count_clients(scenario, &mut counts);
        counts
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
                    counts.add(category, &format!("{kind}/{}", response.api()), *count);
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

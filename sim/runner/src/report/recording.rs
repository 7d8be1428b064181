//! A run in memory: its events, when its messages were received, and its violations.

use sim_checkers::checkers::Violation;
use sim_harness::timeline::line::{HARNESS, Kind, Line, Summary, TraceEvent};
use sim_harness::timeline::violation_event;
use std::collections::BTreeMap;

/// The most events that a recording holds. Before the first violation, older events make room for new ones:
/// first messages, then other frequent events. After it, new events are omitted.
const EVENTS_MAX: usize = 400_000;

/// The length of a topic ID as text.
const TOPIC_ID_CHARS: usize = 22;

/// A whole run.
#[derive(Default)]
pub(crate) struct Recording {
    pub(super) scenario: serde_json::Value,
    /// The names of the machines: brokers, clients and the harness.
    pub(super) machines: Vec<String>,
    pub(super) events: Vec<Recorded>,
    pub(crate) violations: Vec<Found>,
    /// `None` if the run panicked or hung.
    pub(crate) summary: Option<Summary>,
    /// Number of events that exceeded the limit.
    pub(super) omitted: u64,
}

/// An event of a recording.
pub(super) struct Recorded {
    pub(super) event: TraceEvent,
    /// For a message that was received: the time, and the number of the next event.
    pub(super) received: Option<(u64, u64)>,
}

/// A violation and its place in the run.
pub(crate) struct Found {
    pub(crate) violation: Violation,
    /// The index of its own event.
    pub(super) index: usize,
}

impl Recording {
    /// Reads a trace to its end.
    pub(crate) fn read(lines: impl Iterator<Item = Result<Line, String>>) -> Result<Recording, String> {
        Recording::read_at_most(lines, EVENTS_MAX)
    }

    pub(super) fn read_at_most(
        lines: impl Iterator<Item = Result<Line, String>>,
        events_max: usize,
    ) -> Result<Recording, String> {
        let (mut run, mut topics, mut next) = (Recording::default(), BTreeMap::new(), 0);
        for line in lines {
            match line? {
                Line::Scenario(scenario) => run.scenario = scenario,
                Line::Machine(name) => run.machines.push(name),
                Line::Topic { id, name } => drop(topics.insert(id, name)),
                Line::Event(event) => {
                    if event.number < next {
                        return Err(format!("event {} of the trace is out of order", event.number));
                    }
                    next = event.number.saturating_add(1);
                    if run.events.len() >= events_max && run.violations.is_empty() {
                        run.make_room();
                    }
                    if run.events.len() < events_max {
                        run.events.push(Recorded { event, received: None });
                    } else {
                        run.omitted += 1;
                    }
                }
                Line::Received { number, at } => {
                    if let Some(index) = run.index_of(number) {
                        run.events[index].received = Some((at, next));
                    }
                }
                Line::Violation(violation) => {
                    // It shares the number of the preceding event, which `index_of` finds first.
                    let mut event = violation_event(&violation);
                    event.number = next.saturating_sub(1);
                    event.at = event.at.max(run.events.last().map_or(0, |last| last.event.at));
                    run.violations.push(Found { violation, index: run.events.len() });
                    run.events.push(Recorded { event, received: None });
                }
                Line::End(summary) => run.summary = Some(summary),
            }
        }
        run.name_topics(&topics);
        Ok(run)
    }

    /// Adds a violation that became known after the run, behind the events of its time.
    pub(crate) fn insert(&mut self, violation: Violation) {
        let index = self.events.partition_point(|recorded| recorded.event.at <= violation.time);
        let mut event = violation_event(&violation);
        if violation.invariant == super::APPLICATION {
            event.text = violation.what.lines().next().unwrap_or_default().into();
        }
        event.number = self.events[..index].last().map_or(0, |last| last.event.number);
        event.at = event.at.min(self.events.last().map_or(0, |last| last.event.at));
        self.violations.iter_mut().filter(|found| found.index >= index).for_each(|found| found.index += 1);
        self.violations.push(Found { violation, index });
        self.events.insert(index, Recorded { event, received: None });
    }

    /// The time of the first event of this kind after a violation, in a partition that its text names.
    pub(crate) fn next_time(&self, kind: Kind, Violation { time, what, .. }: &Violation) -> Option<u64> {
        let is_named =
            |subject: &String| what.split([' ', ',']).any(|word| word.trim_end_matches('.') == subject);
        let mut later = self.events.iter().map(|recorded| &recorded.event).filter(|event| event.at >= *time);
        later.find(|event| event.kind == kind && event.subjects.iter().any(is_named)).map(|event| event.at)
    }

    /// The index of the event with this number, unless it was omitted.
    pub(super) fn index_of(&self, number: u64) -> Option<usize> {
        let index = self.index_from(number);
        let event = &self.events.get(index)?.event;
        (event.number == number && event.kind != Kind::Violation).then_some(index)
    }

    /// The index of the first event with at least this number.
    pub(super) fn index_from(&self, number: u64) -> usize {
        self.events.partition_point(|recorded| recorded.event.number < number)
    }

    /// The machine on which an actor runs. The harness's own clients have other names than their machine.
    pub(super) fn machine_of(&self, actor: &str) -> &str {
        self.machines.iter().find(|machine| *machine == actor).map_or(HARNESS, String::as_str)
    }

    /// Whether a machine is a broker.
    pub(super) fn is_broker(machine: &str) -> bool {
        machine.strip_prefix('b').is_some_and(|id| id.parse::<i32>().is_ok())
    }

    /// Removes at least a quarter of the events, all from the older three quarters.
    fn make_room(&mut self) {
        let count = self.events.len();
        let Some(recent) = self.events.get(count * 3 / 4).map(|recorded| recorded.event.number) else {
            return;
        };
        let expendable: [fn(Kind) -> bool; 3] = [Kind::is_message, Kind::is_frequent, |_| true];
        for is_expendable in expendable {
            if self.events.len() > count * 3 / 4 {
                self.events
                    .retain(|Recorded { event, .. }| event.number >= recent || !is_expendable(event.kind));
            }
        }
        self.omitted += (count - self.events.len()) as u64;
    }

    /// Replaces topic IDs in the events that happened before a client learned the topic's name.
    fn name_topics(&mut self, topics: &BTreeMap<String, String>) {
        for Recorded { event, .. } in &mut self.events {
            for subject in &mut event.subjects {
                let Some((id, name)) = subject.get(..TOPIC_ID_CHARS).and_then(|id| topics.get_key_value(id))
                else {
                    continue;
                };
                event.text = event.text.replace(id, name);
                *subject = subject.replace(id, name);
            }
        }
    }
}

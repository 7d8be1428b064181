//! Selects the events that led to a violation.
//!
//! In a cluster nearly every earlier event happens before the violation in Lamport's sense, so that order
//! filters nothing. The selection starts from the [`Clues`] instead, and each rule has a limit, so that the
//! result fits on a few screens. It is a heuristic: a report always offers the other events too.

use super::Recording;
use super::clues::{Clues, METADATA};
use super::recording::Found;
use sim_checkers::history::Value;
use sim_harness::timeline::line::{Kind, TraceEvent};
use std::collections::{BTreeMap, BTreeSet};

/// The latest faults and their ends, and the latest changes of brokers' processes.
const FAULTS_MAX: usize = 16;
/// The latest changes of leader, ISR and log.
const CHANGES_MAX: usize = 32;
/// The first faults and changes after a named record was written.
const AFTER_RECORD_MAX: usize = 12;
/// The latest changes of the active controller, if the violation is about another partition.
const CONTROLLERS_MAX: usize = 3;
/// The latest crashes before which each replica's last positions are shown.
const CRASHES_MAX: usize = 3;
/// The last events of the brokers and clients that the violation names.
const LAST_MAX: usize = 8;
/// The last operations on a group or topic that the violation names.
const OPERATIONS_MAX: usize = 16;
/// The latest selected events whose messages are shown.
const EXPLAINED_MAX: usize = 12;
/// A message explains an event if the actor received it at most this long before, in nanoseconds.
const REACTION_NANOS: u64 = 50_000_000;
/// Events that a search for a message goes back.
const SEARCH_MAX: usize = 20_000;

/// Why an event was selected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reason {
    Violation,
    Fault,
    Phase,
    Change,
    Record,
    BeforeCrash,
    Last,
    Message,
}

impl Reason {
    /// The reason as a sentence.
    pub(super) fn text(self) -> &'static str {
        match self {
            Reason::Violation => "The checker failed here.",
            Reason::Fault => "It is a fault, or it changes a broker's process.",
            Reason::Phase => "It is a phase or a remark of the harness.",
            Reason::Change => "It changes a leader, an ISR or a log that the violation depends on.",
            Reason::Record => "It concerns an offset or a record that the violation names.",
            Reason::BeforeCrash => "It is the replica's last position before its process ended.",
            Reason::Last => "It is among the last events before the violation.",
            Reason::Message => "It is the request, the response or the call behind another selected event.",
        }
    }
}

/// The events that led to a violation.
pub(super) struct Causes {
    pub(super) clues: Clues,
    /// By index in the recording. The last is the violation.
    pub(super) events: BTreeMap<usize, Reason>,
}

/// Selects the events that led to `found`.
pub(super) fn select(run: &Recording, found: &Found) -> Causes {
    let clues = Clues::of(run, found);
    let mut selection = Selection { run, end: found.index, clues: &clues, events: BTreeMap::new() };
    selection.events.insert(found.index, Reason::Violation);
    selection.faults();
    selection.changes();
    selection.records();
    selection.after_records();
    selection.crashes();
    match found.violation.invariant == super::APPLICATION {
        true => selection.application(),
        false => selection.last_events(),
    }
    selection.messages();
    Causes { events: selection.events, clues }
}

struct Selection<'a> {
    run: &'a Recording,
    /// The index of the violation.
    end: usize,
    clues: &'a Clues,
    events: BTreeMap<usize, Reason>,
}

impl<'a> Selection<'a> {
    fn event(&self, index: usize) -> &'a TraceEvent {
        &self.run.events[index].event
    }

    fn add(&mut self, index: usize, reason: Reason) {
        self.events.entry(index).or_insert(reason);
    }

    /// Adds the latest `count` events that are `wanted`.
    fn add_latest(&mut self, count: usize, reason: Reason, wanted: impl Fn(&TraceEvent) -> bool) {
        let run = self.run;
        let latest = (0..self.end).rev().filter(|index| wanted(&run.events[*index].event)).take(count);
        latest.for_each(|index| self.add(index, reason));
    }

    fn faults(&mut self) {
        use Kind::{AllHealed, Down, Fault, Healed, Note, Process, Up};
        self.add_latest(FAULTS_MAX, Reason::Fault, |event| matches!(event.kind, Fault | Healed | AllHealed));
        // The first start of the cluster explains nothing.
        let first = self.run.events.iter().find(|recorded| {
            let event = &recorded.event;
            event.kind == Fault || (event.kind == Down && Recording::is_broker(&event.actor))
        });
        let since = first.map_or(u64::MAX, |recorded| recorded.event.number);
        self.add_latest(FAULTS_MAX, Reason::Fault, |event| {
            let is_late = event.number >= since || event.error;
            matches!(event.kind, Up | Down | Process) && Recording::is_broker(&event.actor) && is_late
        });
        self.add_latest(4, Reason::Phase, |event| {
            event.kind == Note && event.number >= since.saturating_sub(1)
        });
    }

    fn changes(&mut self) {
        use Kind::{Controller, Follower, Isr, Leader, Recovered, Removed, Resigned, Truncated, Vote};
        let clues = self.clues;
        self.add_latest(CHANGES_MAX, Reason::Change, |event| {
            let is_change = matches!(
                event.kind,
                Leader | Follower | Resigned | Vote | Isr | Controller | Recovered | Truncated | Removed
            );
            let is_new_log =
                event.kind == Recovered && event.offsets == Some((0, 0)) && event.text.ends_with("clean");
            let is_coordinator = event.subjects.iter().any(|name| clues.offsets_partitions.contains(name));
            is_change
                && !is_new_log
                && (event.subjects.is_empty() || concerns(clues, event) || is_coordinator)
        });
        self.add_latest(CONTROLLERS_MAX, Reason::Change, |event| {
            event.kind == Leader && event.subjects == [METADATA]
        });
    }

    /// For each offset that the violation names, and each actor and kind of event: the first and the last
    /// event that covers it. An offset can also be an end, so the record before it counts as well.
    fn records(&mut self) {
        let clues = self.clues;
        let mut positions: BTreeMap<(&str, &[String], Kind), i64> = BTreeMap::new();
        let mut covering: BTreeMap<(&str, Kind, i64), (usize, usize)> = BTreeMap::new();
        let mut calls = BTreeSet::new();
        for index in 0..self.end {
            let event = self.event(index);
            if !concerns(clues, event) {
                continue;
            }
            let produces_value = event.kind == Kind::Call && produces(event, &clues.values);
            if produces_value {
                calls.insert(event.number);
            }
            if produces_value || event.request.is_some_and(|call| calls.contains(&call)) {
                self.add(index, Reason::Record);
            }
            let Some((mut from, to)) = event.offsets.filter(|_| event.kind.is_frequent()) else { continue };
            if matches!(event.kind, Kind::Fsync | Kind::HighWatermark) {
                let previous = positions.insert((&event.actor, &event.subjects, event.kind), to);
                from = previous.unwrap_or(to).min(to);
            }
            let is_reader = matches!(event.kind, Kind::Outcome) && event.text.contains(" got ");
            if to == 0
                || event.text.starts_with("served")
                || (is_reader && !clues.actors.contains(&event.actor))
            {
                continue;
            }
            for offset in clues.offsets.range(from..=to.max(from)) {
                let actor = if event.kind == Kind::Outcome && !is_reader { "" } else { &event.actor };
                covering.entry((actor, event.kind, *offset)).or_insert((index, index)).1 = index;
            }
        }
        for (first, last) in covering.into_values() {
            self.add(first, Reason::Record);
            self.add(last, Reason::Record);
        }
    }

    /// A loss is often detected in a read-back, many faults later. Its cause usually follows the write.
    fn after_records(&mut self) {
        use Kind::{Append, Call, Down, Fault, Healed, Isr, Leader, Recovered, Truncated, Up};
        let is_write = |index: &usize| matches!(self.event(*index).kind, Call | Append);
        let records = self.events.iter().filter(|(_, reason)| **reason == Reason::Record);
        let Some(write) = records.map(|(index, _)| *index).find(is_write) else { return };
        let reasons = (write..self.end).filter_map(|index| {
            let event = self.event(index);
            match event.kind {
                Fault | Healed => Some((index, Reason::Fault)),
                Up | Down if Recording::is_broker(&event.actor) => Some((index, Reason::Fault)),
                Leader | Isr | Recovered | Truncated if names(self.clues, event) => {
                    Some((index, Reason::Change))
                }
                _ => None,
            }
        });
        for (index, reason) in reasons.take(AFTER_RECORD_MAX).collect::<Vec<_>>() {
            self.add(index, reason);
        }
    }

    /// A replica's log end, fsync and high watermark before a crash show what the crash could lose.
    fn crashes(&mut self) {
        let crashes = self.events.keys().rev().filter(|index| self.event(**index).kind == Kind::Down);
        let crashes: Vec<usize> = crashes.take(CRASHES_MAX).copied().collect();
        for crash in crashes {
            let broker = &self.event(crash).actor;
            for kind in [Kind::Append, Kind::Fsync, Kind::HighWatermark] {
                let own = (0..crash).rev().filter(|index| self.event(*index).actor == *broker);
                let last = own
                    .take_while(|index| self.event(*index).kind != Kind::Up)
                    .find(|index| self.event(*index).kind == kind && names(self.clues, self.event(*index)));
                last.into_iter().for_each(|index| self.add(index, Reason::BeforeCrash));
            }
        }
    }

    /// The last requests with which a user's application wrote, committed or changed its group, its last
    /// records and errors, and the requests that triggered its faults.
    fn application(&mut self) {
        const APIS: &[&str] =
            &["Produce", "OffsetCommit", "TxnOffsetCommit", "EndTxn", "SyncGroup", "InitProducerId"];
        let is_wanted = |event: &TraceEvent| {
            let is_own = event.peers.iter().chain([&event.actor]).any(|lane| lane.contains('/'));
            let has_records = event.text.starts_with("Fetch response")
                && event.text.split(';').any(|part| part.contains(" bytes,") && !part.contains(" 0 bytes,"));
            is_own && (event.error || has_records || APIS.iter().any(|api| event.text.starts_with(api)))
        };
        self.add_latest(OPERATIONS_MAX, Reason::Last, is_wanted);
        let faults = self.events.keys().filter(|index| self.event(**index).kind == Kind::Fault);
        for fault in faults.copied().collect::<Vec<_>>() {
            let is_near = |index: &usize| is_wanted(self.event(*index));
            let near =
                (0..fault).rev().filter(is_near).take(1).chain((fault..self.end).filter(is_near).take(3));
            near.collect::<Vec<_>>().into_iter().for_each(|index| self.add(index, Reason::Message));
        }
    }

    fn last_events(&mut self) {
        let clues = self.clues;
        // The event on which the checker failed.
        self.add_latest(1, Reason::Last, |event| !event.kind.is_message() && event.kind != Kind::Violation);
        self.add_latest(LAST_MAX, Reason::Last, |event| {
            let is_named = clues.actors.is_empty() || clues.actors.contains(&event.actor);
            is_named && concerns(clues, event) && !event.kind.is_message() && event.kind != Kind::Violation
        });
        // The clients' operations are the only events of a group or a topic as a whole.
        self.add_latest(OPERATIONS_MAX, Reason::Last, |event| {
            let is_partition =
                |name: &String| name.rsplit_once('-').is_some_and(|(_, n)| n.parse::<u32>().is_ok());
            event.kind == Kind::Outcome && names(clues, event) && !event.subjects.iter().any(is_partition)
        });
        if clues.offsets.is_empty() {
            // Without an offset the violation is usually about progress. Recent errors show what stops it.
            self.add_latest(LAST_MAX / 2, Reason::Last, |event| {
                event.error && event.kind != Kind::Violation && concerns(clues, event)
            });
        }
    }

    /// Adds the message to which each of the latest events reacts, and the request or call of each response.
    fn messages(&mut self) {
        use Kind::{Append, Controller, HighWatermark, Outcome, Truncated, Vote};
        let reacts = |index: &usize| {
            let kind = self.event(*index).kind;
            matches!(kind, Append | Controller | HighWatermark | Outcome | Truncated | Vote)
                && (self.events[index] == Reason::Record || !kind.is_frequent() || index + 3 >= self.end)
        };
        let reactions: Vec<usize> =
            self.events.keys().copied().rev().filter(reacts).take(EXPLAINED_MAX).collect();
        for reaction in reactions {
            if let Some(message) = self.message_before(reaction) {
                self.add(message, Reason::Message);
            }
        }
        let requests = self.events.keys().filter_map(|index| self.run.index_of(self.event(*index).request?));
        for request in requests.collect::<Vec<_>>() {
            self.add(request, Reason::Message);
        }
    }

    /// The last message about the same subject that the actor received just before this event. The response
    /// that ends a client's operation need not name the subject.
    fn message_before(&self, index: usize) -> Option<usize> {
        let event = self.event(index);
        let machine = self.run.machine_of(&event.actor);
        let candidates = (index.saturating_sub(SEARCH_MAX)..index).filter_map(|candidate| {
            let (message, (at, next)) = (self.event(candidate), self.run.events[candidate].received?);
            let fits = next <= event.number
                && at.saturating_add(REACTION_NANOS) >= event.at
                && message.peers.first().is_some_and(|receiver| receiver == machine)
                && (event.kind == Kind::Outcome
                    || message.subjects.iter().any(|subject| event.subjects.contains(subject)))
                && can_cause(message, event.kind);
            fits.then_some((next, at, candidate))
        });
        candidates.max().map(|(_, _, candidate)| candidate)
    }
}

/// Whether a message of this API can make its receiver emit an event of this kind.
fn can_cause(message: &TraceEvent, kind: Kind) -> bool {
    let starts: &[&str] = match kind {
        Kind::Append => &["Produce request", "Fetch response"],
        Kind::Truncated => &["Fetch response"],
        Kind::HighWatermark => &["Fetch "],
        Kind::Controller => &["AlterPartition request"],
        Kind::Vote => &["Vote "],
        _ => return message.kind == Kind::Response,
    };
    starts.iter().any(|start| message.text.starts_with(start))
}

/// Whether the violation names one of the event's subjects.
fn names(clues: &Clues, event: &TraceEvent) -> bool {
    event.subjects.iter().any(|subject| clues.subjects.contains(subject))
}

/// Like [`names`], but a violation that names no subject concerns all of them.
fn concerns(clues: &Clues, event: &TraceEvent) -> bool {
    clues.subjects.is_empty() || names(clues, event)
}

/// Whether a call, which reads `#ID produce COUNT records to PARTITION starting with VALUE,`, has one of the
/// values.
fn produces(call: &TraceEvent, values: &BTreeSet<Value>) -> bool {
    let has = || {
        let count: u64 = call.text.split_once(" produce ")?.1.split(' ').next()?.parse().ok()?;
        let first: Value = call.text.split_once(" starting with ")?.1.split(',').next()?.parse().ok()?;
        values.range(first..Value { counter: first.counter.saturating_add(count), ..first }).next()
    };
    !values.is_empty() && has().is_some()
}

//! Tracks every committed state of the security metadata, and which of them each node may act on.
//!
//! A node may decide a request with any committed state from the one that it had applied when the request was
//! sent, up to the response. It may never use a state from below the cluster's high watermark at the start of
//! its process, and it has no state until its first [`Event::AclsApplied`].

use super::observed::Observed;
use super::state::SecurityState;
use crate::checkers::Seen;
use crate::checkers::quorum::committed::METADATA;
use crate::history::Note;
use crate::time::{Instant, NEVER};
use model::{BrokerId, Offset};
use runtime::Event;

/// The end time of something that has not ended.
const OPEN: Instant = NEVER;

/// The committed states, and the processes of all nodes. Both grow for the whole run.
#[derive(Debug)]
pub(crate) struct Tracker {
    /// Each state with the end offset from which it holds, ascending. The first is empty.
    states: Vec<(Offset, SecurityState)>,
    /// The highest high watermark of any node.
    high_watermark: Offset,
    processes: Vec<Process>,
}

/// One process of a node.
#[derive(Debug)]
struct Process {
    node: BrokerId,
    ended: Instant,
    /// The cluster's high watermark when the process started.
    floor: Offset,
    /// When it applied the metadata below each offset, ascending.
    applied: Vec<(Instant, Offset)>,
    /// When its latest leadership of the quorum ended; `None` if it has had none.
    led_until: Option<Instant>,
}

/// The nodes that may have decided a request.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Decider {
    Node(BrokerId),
    /// Every node that has led the quorum since the request was sent.
    Controller,
    /// The same, and the node that forwarded the request.
    ControllerOr(BrokerId),
}

/// The states with which a request may have been decided.
pub(crate) struct Window<'a> {
    states: &'a [(Offset, SecurityState)],
    /// The offset of the oldest state; `None` if no deciding node has loaded the ACLs.
    from: Option<Offset>,
    to: Offset,
    /// Whether a deciding node had not loaded the ACLs when the request was sent.
    pub(crate) loading: bool,
}

impl Window<'_> {
    pub(crate) fn any(&self, holds: impl Fn(&SecurityState) -> bool) -> bool {
        self.states.iter().any(|(_, state)| holds(state))
    }

    pub(crate) fn all(&self, holds: impl Fn(&SecurityState) -> bool) -> bool {
        self.states.iter().all(|(_, state)| holds(state))
    }

    /// Says that `fact` is true of the metadata in the window, or that the window is empty.
    pub(crate) fn describe(&self, fact: &str) -> String {
        match self.from {
            Some(from) => format!("{fact} at every metadata offset from {from} to {}", self.to),
            None => "the node had not loaded the ACLs and credentials".into(),
        }
    }
}

impl Default for Tracker {
    fn default() -> Tracker {
        let states = vec![(Offset::ZERO, SecurityState::default())];
        Tracker { states, high_watermark: Offset::ZERO, processes: Vec::new() }
    }
}

impl Tracker {
    pub(crate) fn observe(&mut self, now: Instant, seen: &Seen<'_>) {
        match seen {
            Seen::Note(Note::Starting { broker }) => {
                let (node, floor) = (BrokerId(*broker), self.high_watermark);
                self.processes.push(Process {
                    node,
                    ended: OPEN,
                    floor,
                    applied: Vec::new(),
                    led_until: None,
                });
            }
            Seen::Note(Note::Killed { broker } | Note::PowerLost { broker } | Note::Stopped { broker }) => {
                self.running(BrokerId(*broker), |process| process.ended = now);
            }
            Seen::Event { broker, event } => match event {
                Event::HighWatermark { partition: METADATA, to } => {
                    self.high_watermark = self.high_watermark.max(*to);
                }
                Event::AclsApplied { end } => {
                    self.running(*broker, |process| process.applied.push((now, *end)))
                }
                Event::BecameLeader { partition: METADATA, .. } => {
                    self.running(*broker, |process| process.led_until = Some(OPEN));
                }
                Event::Resigned { partition: METADATA, .. } => {
                    self.running(*broker, |process| process.led_until = Some(now));
                }
                _ => {}
            },
            _ => {
                if let Some((_, _, Observed::Committed(offset, record))) = super::observed(seen) {
                    let mut state = self.latest().clone();
                    state.replay(record);
                    self.states.push((offset.plus(1), state));
                }
            }
        }
    }

    fn running(&mut self, node: BrokerId, change: impl FnOnce(&mut Process)) {
        let latest = self.processes.iter_mut().rfind(|process| process.node == node);
        if let Some(process) = latest.filter(|process| process.ended == OPEN) {
            change(process);
        }
    }

    pub(crate) fn latest(&self) -> &SecurityState {
        &self.states[self.states.len() - 1].1
    }

    /// The state before the latest committed record.
    pub(crate) fn previous(&self) -> &SecurityState {
        &self.states[self.states.len().saturating_sub(2)].1
    }

    /// The state that the records below `end` leave.
    pub(crate) fn at(&self, end: Offset) -> &SecurityState {
        &self.states[self.index(end)].1
    }

    fn index(&self, end: Offset) -> usize {
        self.states.partition_point(|(from, _)| *from <= end) - 1
    }

    /// The window of a change that was sent at `began`. A controller serves a super user before it has loaded
    /// the ACLs, and then has at least the state from the start of its process.
    pub(crate) fn window_of_change(&self, began: Instant) -> Window<'_> {
        let leaders = self.processes.iter().filter(|process| process.has_led_since(began));
        let oldest = |process: &Process| process.applied_before(began).unwrap_or(process.floor);
        self.window_from(leaders.map(oldest).min(), false)
    }

    /// The window of a request that was sent at `began`, and whose response arrives now.
    pub(crate) fn window(&self, decider: Decider, began: Instant) -> Window<'_> {
        let deciders = self.processes.iter().filter(|process| {
            let is_on = |node| process.node == node && process.ended >= began;
            match decider {
                Decider::Node(node) => is_on(node),
                Decider::Controller => process.has_led_since(began),
                Decider::ControllerOr(node) => process.has_led_since(began) || is_on(node),
            }
        });
        let loading = deciders.clone().any(|process| process.applied_before(began).is_none());
        let oldest = |process: &Process| {
            process.applied_before(began).or(process.applied.first().map(|(_, end)| process.floor.max(*end)))
        };
        self.window_from(deciders.filter_map(oldest).min(), loading)
    }

    fn window_from(&self, from: Option<Offset>, loading: bool) -> Window<'_> {
        let states = from.map_or(&[][..], |from| &self.states[self.index(from)..]);
        Window { states, from, to: self.high_watermark, loading: loading || from.is_none() }
    }
}

impl Process {
    fn has_led_since(&self, time: Instant) -> bool {
        self.led_until.is_some_and(|until| until.min(self.ended) >= time)
    }

    /// The oldest state that the process may use from `time` on, if it had loaded the ACLs before.
    fn applied_before(&self, time: Instant) -> Option<Offset> {
        let earlier = &self.applied[..self.applied.partition_point(|(at, _)| *at < time)];
        earlier.last().map(|(_, end)| self.floor.max(*end))
    }
}

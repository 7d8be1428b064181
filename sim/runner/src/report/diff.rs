//! Finds the first event at which two runs differ. It reads both traces in step and stops there.

use sim_harness::timeline::line::{Kind, Line, TraceEvent};
use sim_harness::timeline::violation_event;
use std::collections::{BTreeMap, VecDeque};
use std::fmt::Write;

/// Events shown before the difference.
const BEFORE: usize = 5;
/// Events of each run shown from the difference on.
const AFTER: usize = 3;
/// Unreceived messages that are remembered. Beyond this the oldest is forgotten.
const IN_FLIGHT_MAX: usize = 100_000;

/// What a comparison leaves out.
#[derive(Clone, Copy, Default)]
pub(crate) struct Ignored {
    pub(crate) messages: bool,
    pub(crate) times: bool,
}

/// The result of a comparison.
pub(crate) struct Compared {
    pub(crate) same: bool,
    pub(crate) text: String,
}

pub(crate) fn compare<L>(a: L, b: L, ignored: Ignored) -> Result<Compared, String>
where
    L: Iterator<Item = Result<Line, String>>,
{
    let mut runs = [a, b].map(|lines| Run { lines, ignored, in_flight: BTreeMap::new(), hash: None });
    let (mut common, mut count) = (VecDeque::new(), 0u64);
    let differing = loop {
        match [runs[0].next()?, runs[1].next()?] {
            [None, None] => return Ok(same_events(count, &runs, ignored)),
            [Some(a), Some(b)] if same_but_for_time(&a, &b) && (ignored.times || a.at == b.at) => {
                if common.len() == BEFORE {
                    common.pop_front();
                }
                common.push_back(a);
                count += 1;
            }
            differing => break differing,
        }
    };
    let mut text = format!("The runs differ at event {}", count + 1);
    let _ = match &differing {
        [Some(a), Some(b)] if same_but_for_time(a, b) => {
            let direction = if b.at > a.at { "later" } else { "earlier" };
            writeln!(text, ": it happens {} ns {direction} in B.", a.at.abs_diff(b.at))
        }
        [None, _] => writeln!(text, ": A has ended."),
        [_, None] => writeln!(text, ": B has ended."),
        _ => writeln!(text, "."),
    };
    for event in &common {
        let _ = writeln!(text, " {event}");
    }
    for ((label, run), mut next) in ["A", "B"].iter().zip(&mut runs).zip(differing) {
        for _ in 0..AFTER {
            let Some(event) = next else { break };
            let _ = writeln!(text, "{label}{event}");
            next = run.next()?;
        }
    }
    Ok(Compared { same: false, text })
}

fn same_but_for_time(a: &TraceEvent, b: &TraceEvent) -> bool {
    (&a.actor, &a.text, &a.peers) == (&b.actor, &b.text, &b.peers)
}

fn same_events<L>(count: u64, [a, b]: &[Run<L>; 2], ignored: Ignored) -> Compared {
    if a.hash == b.hash || ignored.messages || ignored.times {
        return Compared { same: true, text: format!("The runs have the same {count} events.\n") };
    }
    let text = format!(
        "The runs have the same {count} events, but different hashes. They differ in something that a trace \
         does not show, such as the bytes of a record or a retransmission.\n"
    );
    Compared { same: false, text }
}

struct Run<L> {
    lines: L,
    ignored: Ignored,
    /// The messages that are not received yet, by number.
    in_flight: BTreeMap<u64, TraceEvent>,
    hash: Option<String>,
}

impl<L: Iterator<Item = Result<Line, String>>> Run<L> {
    /// The next event to compare. Receiving a message counts as an event.
    fn next(&mut self) -> Result<Option<TraceEvent>, String> {
        while let Some(line) = self.lines.next().transpose()? {
            match line {
                Line::Event(event) if event.kind.is_message() && self.ignored.messages => {}
                Line::Event(event) => {
                    if event.kind.is_message() {
                        if self.in_flight.len() == IN_FLIGHT_MAX {
                            self.in_flight.pop_first();
                        }
                        self.in_flight.insert(event.number, event.clone());
                    }
                    return Ok(Some(event));
                }
                Line::Received { number, at } => {
                    if let Some(TraceEvent { actor, text, peers, .. }) = self.in_flight.remove(&number) {
                        let event = TraceEvent::new(Kind::Note, format!("received from {actor}: {text}"));
                        return Ok(Some(TraceEvent { at, actor: peers.concat(), ..event }));
                    }
                }
                Line::Violation(violation) => return Ok(Some(violation_event(&violation))),
                Line::End(summary) => self.hash = Some(summary.hash),
                Line::Scenario(_) | Line::Machine(_) | Line::Topic { .. } => {}
            }
        }
        Ok(None)
    }
}

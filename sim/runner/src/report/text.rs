//! The text trace: the events that led to the first violation, or all events of a run without one.

use super::{Recording, causes, explain};
use sim_harness::timeline::line::TraceEvent;
use std::collections::BTreeSet;
use std::fmt::Write;

/// Explains the notation of a text trace.
pub(crate) const LEGEND: &str = "\
legend: each line has the simulated time in seconds, the actor and the event
  b1        broker 1; `harness` injects faults and starts phases; other actors are clients
  t0-1      partition 1 of topic t0
  [40, 45)  the offsets 40 to 44
  #812      a client's operation: first its call, later its outcome
  2/17      a record: number 17 of producer 2
  -> b2     a request or a response that is sent to b2
";

pub(crate) fn render(run: &Recording) -> String {
    let mut text = String::new();
    let Some(found) = run.violations.first() else {
        for recorded in run.events.iter().filter(|recorded| !recorded.event.kind.is_message()) {
            let _ = writeln!(text, "{}", recorded.event);
        }
        if run.omitted > 0 {
            let _ = writeln!(
                text,
                "{} early events and messages are omitted; --whole prints every event",
                run.omitted
            );
        }
        return text;
    };
    let causes = causes::select(run, found);
    for index in causes.events.keys() {
        let recorded = &run.events[*index];
        let is_lost = recorded.event.kind.is_message() && recorded.received.is_none();
        let event = narrowed(&recorded.event, &causes.clues.subjects);
        let _ = writeln!(text, "{event}{}", if is_lost { " (never received)" } else { "" });
    }
    let _ = writeln!(text, "\n{}", explain::sentence(&found.violation));
    let (shown, all) = (causes.events.len() - 1, run.events[found.index].event.number.saturating_add(1));
    let _ = writeln!(
        text,
        "{shown} of the {all} events before the violation are shown; --whole prints the whole run"
    );
    text
}

/// Shortens a message about several partitions to the parts about `subjects`.
fn narrowed(event: &TraceEvent, subjects: &BTreeSet<String>) -> TraceEvent {
    let mut event = event.clone();
    if let Some((api, body)) = event.text.split_once(": ").filter(|_| event.kind.is_message()) {
        let is_wanted =
            |part: &&str| part.split([' ', ',']).next().is_some_and(|name| subjects.contains(name));
        let parts: Vec<&str> = body.split("; ").filter(is_wanted).collect();
        if !parts.is_empty() && parts.len() < body.split("; ").count() {
            event.text = format!("{api}: {}; …", parts.join("; "));
        }
    }
    event
}

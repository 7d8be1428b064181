//! Tests the selection of causes, the limit on events, the text trace and the comparison of runs.
//! `sim/tests/report` tests the commands and the page.

use super::clues::Clues;
use super::diff::{self, Ignored};
use super::*;
use sim_checkers::checkers::Violation;
use sim_harness::timeline::line::{Kind, Line, Summary, TraceEvent};
use std::collections::BTreeSet;

/// Builds a trace with one event each millisecond.
#[derive(Clone, Default)]
struct Trace {
    lines: Vec<Line>,
    events: u64,
}

impl Trace {
    fn add(&mut self, actor: &str, kind: Kind, subject: &str, text: &str) -> &mut TraceEvent {
        let (number, actor, subjects) = (self.events, actor.to_string(), vec![subject.to_string()]);
        let event =
            TraceEvent { number, at: number * 1_000_000, actor, subjects, ..TraceEvent::new(kind, text) };
        self.events += 1;
        self.lines.push(Line::Event(event));
        let Some(Line::Event(event)) = self.lines.last_mut() else { unreachable!() };
        event
    }

    /// A message that b1 receives at once.
    fn message(&mut self, subject: &str, text: &str) {
        let event = self.add("p1", Kind::Request, subject, text);
        event.peers = vec!["b1".to_string()];
        let received = Line::Received { number: event.number, at: event.at + 1 };
        self.lines.push(received);
    }

    /// Appends ten records at a time to two partitions.
    fn load(batches: i64) -> Trace {
        let mut trace =
            Trace { lines: vec![Line::Machine("b1".into()), Line::Machine("p1".into())], events: 0 };
        trace.add("b1", Kind::Leader, "t-0", "leads t-0");
        trace.add("b1", Kind::Leader, "u-0", "leads u-0");
        for (base, partition) in (0..batches).flat_map(|batch| [(batch * 10, "t-0"), (batch * 10, "u-0")]) {
            trace.message(partition, &format!("Produce request {partition} {base}"));
            let text = format!("appended {partition} {base}");
            trace.add("b1", Kind::Append, partition, &text).offsets = Some((base, base + 10));
        }
        trace
    }

    fn violate(&mut self, what: &str) {
        let (invariant, checker) = ("I13".to_string(), "in_sync".to_string());
        self.lines.push(Line::Violation(Violation { invariant, checker, time: 0, what: what.to_string() }));
    }

    fn lines(&self) -> std::vec::IntoIter<Result<Line, String>> {
        self.lines.iter().cloned().map(Ok).collect::<Vec<_>>().into_iter()
    }
}

#[test]
fn clues_are_the_names_and_offsets_in_the_text() {
    let (subjects, actors) = (BTreeSet::from(["t-0", "t-1", "g"]), BTreeSet::from(["b1", "b2", "b7", "c1"]));
    let text = "t-1: broker 2 recovered 5..9 in epoch 7 at 30 ms, but c1 got 3/14 at offset 12.";
    let clues = Clues::in_text(text, &subjects, &actors);
    assert_eq!(Vec::from_iter(clues.subjects), ["t-1"]);
    assert_eq!(Vec::from_iter(clues.actors), ["b2", "c1"]);
    assert_eq!(Vec::from_iter(clues.offsets), [5, 9, 12]);
    assert_eq!(Vec::from_iter(clues.values), ["3/14".parse().unwrap()]);
}

#[test]
fn the_text_trace_has_the_causes_and_stops_at_the_violation() {
    let mut trace = Trace::load(500);
    trace.add("harness", Kind::Fault, "f", "fault f: Kill of b1");
    trace.violate("t-0: broker 1 lost offset 1234");
    trace.add("b1", Kind::Truncated, "t-0", "a later truncation");
    let text = text::render(&Recording::read(trace.lines()).unwrap());
    for cause in ["leads t-0", "-> b1 Produce request t-0 1230", "appended t-0 1230", "fault f", "in the ISR"]
    {
        assert!(text.contains(cause), "{cause}\n{text}");
    }
    for other in ["u-0", "t-0 1240", "later"] {
        assert!(!text.contains(other), "{other}\n{text}");
    }
    assert!(text.lines().count() < 25, "{text}");
}

#[test]
fn the_fault_after_a_write_is_selected_despite_many_later_faults() {
    let mut trace = Trace::load(3);
    for fault in 0..100 {
        trace.add("harness", Kind::Fault, "f", &format!("fault f{fault}: Kill of b1"));
    }
    trace.violate("t-0: lost offset 25");
    let text = text::render(&Recording::read(trace.lines()).unwrap());
    assert_eq!(["f0:", "f50:", "f99:"].map(|fault| text.contains(fault)), [true, false, true]);
}

#[test]
fn a_group_brings_its_partition_of_the_offsets_topic() {
    let mut trace = Trace::default();
    for name in ["__consumer_offsets-0", "__consumer_offsets-1", "__consumer_offsets-2"] {
        trace.add("b1", Kind::Leader, name, &format!("leads {name}"));
    }
    trace.message("g", "JoinGroup request: group_id=g session_timeout_ms=9");
    trace.add("m1", Kind::Outcome, "g", "#1 done");
    // Java's hash of "g" is 103.
    trace.violate("g: wrong");
    let text = text::render(&Recording::read(trace.lines()).unwrap());
    assert_eq!(["offsets-0", "offsets-1", "offsets-2"].map(|name| text.contains(name)), [false, true, false]);
}

#[test]
fn a_message_is_shortened_to_the_partition_of_the_violation() {
    let mut trace = Trace::load(0);
    trace.message("t-0", "Produce request: u-0, 5 bytes; t-0, 7 bytes");
    trace.add("b1", Kind::Append, "t-0", "appended").offsets = Some((0, 10));
    trace.violate("t-0: lost offset 5");
    let text = text::render(&Recording::read(trace.lines()).unwrap());
    assert!(text.contains("Produce request: t-0, 7 bytes; …\n"), "{text}");
}

#[test]
fn a_long_run_keeps_its_changes_and_its_latest_events() {
    let mut trace = Trace::load(500);
    trace.violate("t-0");
    (0..200).for_each(|_| trace.message("t-0", "later"));
    trace.violate("t-0 again");
    let run = Recording::read_at_most(trace.lines(), 100).unwrap();
    assert_eq!((run.events.len(), run.omitted), (101, trace.events - 99));
    assert_eq!(run.events[0].event.text, "leads t-0");
    assert_eq!(run.events[run.violations[0].index - 1].event.text, "appended u-0 4990");
    assert_eq!(run.events[run.violations[1].index].event.kind, Kind::Violation);
}

#[test]
fn early_events_get_the_topic_name() {
    let (mut trace, id) = (Trace::default(), "c2ltdWxhdGVkY2x1c3RlcQ");
    trace.add("b1", Kind::Leader, &format!("{id}-3"), &format!("leads {id}-3"));
    trace.lines.push(Line::Topic { id: id.to_string(), name: "t".to_string() });
    let event = Recording::read(trace.lines()).unwrap().events.remove(0).event;
    assert_eq!((event.text.as_str(), event.subjects[0].as_str()), ("leads t-3", "t-3"));
}

#[test]
fn text_from_the_run_cannot_end_the_data_element() {
    let mut trace = Trace::default();
    trace.add("b1", Kind::Note, "t-0", "</script><!-- script --><img>");
    let page = html::render(&Recording::read(trace.lines()).unwrap(), Some("</script>"));
    assert_eq!((page.matches("</script").count(), page.matches("<img").count()), (2, 0));
}

#[test]
fn diff_names_the_first_different_event() {
    let compare = |a: &Trace, b: &Trace, ignored| diff::compare(a.lines(), b.lines(), ignored).unwrap();
    let (a, all) = (Trace::load(3), Ignored::default());
    assert!(compare(&a, &a, all).same);
    assert!(compare(&a, &Trace::load(4), all).text.starts_with("The runs differ at event 21: A has ended."));

    let mut late = a.clone();
    late.lines[5] = Line::Received { number: 2, at: 2_000_008 };
    let text = compare(&a, &late, all).text;
    assert!(text.starts_with("The runs differ at event 4: it happens 7 ns later in B."), "{text}");
    assert!(text.contains("B    0.002000  b1        received from p1: Produce request t-0 0"), "{text}");
    assert!(compare(&a, &late, Ignored { times: true, ..all }).same);
    assert!(compare(&a, &late, Ignored { messages: true, ..all }).same);

    let mut other_hash = a.clone();
    other_hash.lines.push(Line::End(Summary { hash: "1".to_string(), ..Summary::default() }));
    assert!(!compare(&a, &other_hash, all).same);
}

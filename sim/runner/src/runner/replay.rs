//! Runs one scenario and prints its text trace.

use super::worker::HANGS;
use super::{one, traces};
use crate::report::{Recording, text};
use sim_checkers::checkers::Violation;
use sim_harness::harness::Main;
use sim_harness::timeline::Timeline;
use sim_harness::timeline::line::Summary;
use sim_scenario::scenario::Scenario;
use std::io::Write;

/// Prints the events that led to the first violation, or all events if there is none. With `whole`, runs the
/// scenario in this process, where a debugger can follow it, and prints every event as it happens.
pub(super) fn run(scenario: &Scenario, broker: Main, whole: bool) -> Result<(), String> {
    let Scenario { name, seed, faults, clients, .. } = scenario;
    print(&format!("{name} seed {seed}: {} faults, {} clients\n", faults.len(), clients.len()));
    print(text::LEGEND);
    let (summary, violations) = if whole {
        let counted = one::run(scenario, broker, Some(Timeline::new(|line| print(&format!("{line}\n")))));
        let one::SeedResult { hash, sim_nanos, cpu_nanos, ok, fail, info, violations, .. } = counted.result;
        (Some(Summary { hash, sim_nanos, cpu_nanos, ok, fail, info }), violations)
    } else {
        let recording = Recording::read(traces::run(scenario)?)?;
        print(&text::render(&recording));
        (recording.summary, recording.violations.into_iter().map(|found| found.violation).collect())
    };
    if let Some(Summary { hash, sim_nanos, cpu_nanos, ok, fail, info }) = &summary {
        let (sim_s, cpu_s) = (*sim_nanos as f64 / 1e9, *cpu_nanos as f64 / 1e9);
        print(&format!("hash {hash}\n"));
        print(&format!("{sim_s:.1} simulated s in {cpu_s:.2} CPU s; {ok} ok, {fail} fail, {info} info\n"));
    }
    for Violation { invariant, checker, time, what } in &violations {
        print(&format!("VIOLATED {invariant} ({checker}) at {:.6}: {what}\n", *time as f64 / 1e9));
    }
    if summary.is_none() && violations.last().is_some_and(|last| !last.what.starts_with(HANGS)) {
        // A replay of a panic ends as the broker does, with or without `whole`.
        std::process::abort();
    }
    if violations.is_empty() { Ok(()) } else { Err(format!("{} violations", violations.len())) }
}

/// Writes to stdout, and ends the process if the reader of a pipe has closed it.
pub(super) fn print(text: &str) {
    if std::io::stdout().lock().write_all(text.as_bytes()).is_err() {
        std::process::exit(1);
    }
}

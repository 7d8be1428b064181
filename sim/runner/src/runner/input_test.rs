//! Tests the lines that a worker reads.

use super::*;
use crate::runner::source::Source;

#[test]
fn worker_reads_both_kinds_of_input() {
    for (name, has_scenario) in [("slow_disk", true), ("core.raft", false)] {
        let line = Source::named(name).unwrap().input(7).unwrap().to_line();
        let input = Input::from_line(&line).unwrap();
        assert_eq!(input.empty_result(), SeedResult::empty(name.into(), 7));
        assert_eq!(input.scenario().is_some(), has_scenario);
    }
}

#[test]
fn unknown_core_is_an_error() {
    assert!(Source::named("core.paxos").err().unwrap().contains("core.raft"));
    assert!(Input::from_line(r#"{"core":"x","seed":1}"#).is_err());
}

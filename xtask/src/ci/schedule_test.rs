//! Tests the order of stages, and what a failure stops.

use super::*;
use std::sync::{Barrier, mpsc};

const STAGES: &[Stage] = &[
    Stage::new("first", Queue::Exclusive, |_| Ok(())),
    Stage::new("build", Queue::Cargo, |_| Ok(())),
    Stage::new("lint", Queue::Cargo, |_| Ok(())),
    Stage::new("test", Queue::Processes, |_| Ok(())).needs(&["build"]),
    Stage::new("rare", Queue::Processes, |_| Ok(())).needs(&["build"]).only_with_all(),
    Stage::new("last", Queue::Exclusive, |_| Ok(())),
];

/// The stages that ran, in the order in which they ended, and the number of failed stages.
fn run_all(execute: impl Fn(&str) -> bool + Sync) -> (Vec<&'static str>, usize) {
    let (sender, ended) = mpsc::channel();
    let summary = run(&select(STAGES, &[]).unwrap(), |stage| {
        let passed = execute(stage.name);
        sender.send(stage.name).unwrap();
        StageResult::of(stage.name, |_| if passed { Ok(()) } else { Err("failed".to_string()) })
    });
    (ended.try_iter().collect(), summary.results.iter().filter(|result| result.outcome.is_err()).count())
}

#[test]
fn queues_overlap_between_the_exclusive_stages() {
    let both = Barrier::new(2);
    let (order, failed) = run_all(|name| {
        if ["lint", "test"].contains(&name) {
            both.wait();
        }
        true
    });
    assert_eq!((order[0], order[1], order[4], failed), ("first", "build", "last", 0));
}

#[test]
fn failure_stops_only_the_stages_that_depend_on_it() {
    assert_eq!(run_all(|name| name != "build"), (vec!["first", "build", "lint", "last"], 2));
    assert_eq!(run_all(|name| name != "first"), (vec!["first"], 5));
}

#[test]
fn selection_includes_the_needed_stages() {
    let names: Vec<_> = select(STAGES, &["test"]).unwrap().iter().map(|stage| stage.name).collect();
    assert_eq!(names, ["build", "test"]);
    assert!(select(STAGES, &["tset"]).is_err());
}

#[test]
fn optional_stage_runs_only_if_it_is_named() {
    let has_rare = |names: &[&str]| select(STAGES, names).unwrap().iter().any(|stage| stage.name == "rare");
    assert_eq!([has_rare(&[]), has_rare(&["rare"])], [false, true]);
}

#[test]
fn default_stages_of_ci_need_no_optional_one() {
    let stages = crate::ci::STAGES;
    for stage in stages.iter().filter(|stage| !stage.optional) {
        assert!(stage.needs.iter().all(|name| !find(stages, name).unwrap().optional), "{}", stage.name);
    }
}

#[test]
fn stages_of_ci_need_only_earlier_ones() {
    let stages = crate::ci::STAGES;
    for (at, stage) in stages.iter().enumerate() {
        assert!(stage.needs.iter().all(|name| find(&stages[..at], name).is_ok()), "{}", stage.name);
    }
}

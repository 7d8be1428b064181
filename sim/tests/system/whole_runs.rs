//! Tests that a whole run is deterministic, and that an unresponsive system is detected.

use crate::harness::{self, Main, Outcome, world_params};
use crate::runtime::run_seed;
use crate::scenario::Scenario;
use crate::scenario::distribution::Distribution;
use crate::scenario::settings::RunSettings;
use crate::scenario::variation::{Actions, vary};
use crate::system;
use crate::trace::TraceHash;
use sim_harness::counts::{Category, Counts};
use std::sync::Arc;

fn scenario() -> Scenario {
    let text = "name = \"short\"\nclaim = \"\"\nduration_s = 3\n[[faults]]\naction = { power_loss = { down_ms = 10 } }\n\
                count = 2\nevents = [\"appended\"]\n";
    Distribution::from_toml(text).unwrap().sample(3)
}

fn outcome(scenario: &Scenario, main: Main) -> (TraceHash, Outcome) {
    let owned = scenario.clone();
    let run = move |world| async move { harness::run(world, owned, Arc::new(main), None).await.0 };
    let finished = run_seed(scenario.seed, world_params(scenario), run).unwrap();
    (finished.hash, finished.value)
}

#[test]
fn same_scenario_gives_identical_run() {
    let scenario = scenario();
    let (first, second) = (outcome(&scenario, system::run_broker), outcome(&scenario, system::run_broker));
    assert_eq!((first.0, first.1.history), (second.0, second.1.history));
    assert_eq!(first.1.violations, []);
    assert!(first.1.completions.ok > 100, "{:?}", first.1.completions);
    let mut other = scenario;
    other.seed += 1;
    assert_ne!(outcome(&other, system::run_broker).0, first.0);
}

fn counts(scenario: Scenario) -> Counts {
    let (seed, params) = (scenario.seed, world_params(&scenario));
    let run = move |world| harness::run(world, scenario, Arc::new(system::run_broker), None);
    let (outcome, counts) = run_seed(seed, params, run).unwrap().value;
    assert_eq!(outcome.violations, []);
    counts
}

#[test]
fn variation_injects_its_fault() {
    let fired = |scenario| counts(scenario).of(Category::FaultsFired).map(|(_, count)| count).sum::<u64>();
    let original = Scenario { duration_ms: 20_000, ..scenario() };
    let varied = (0..4).map(|number| fired(vary(&original, Actions::Own, number))).max();
    assert_eq!(varied, Some(fired(original) + 1));
}

#[test]
fn omitted_phase_restarts_no_broker() {
    let starts = |omit_power_loss, omit_clean_restart| {
        let mut scenario = Scenario { faults: Vec::new(), ..scenario() };
        scenario.settings = RunSettings { omit_power_loss, omit_clean_restart, ..scenario.settings };
        counts(scenario).of(Category::Events).find(|(name, _)| *name == "started").unwrap().1
    };
    assert_eq!(
        [starts(false, false), starts(true, false), starts(false, true), starts(true, true)],
        [3, 2, 2, 1]
    );
}

#[test]
fn small_limit_reaches_the_brokers() {
    let limits = ["replay_read_bytes", "journal_search_bytes"].map(|name| (name.to_owned(), 100));
    let small = Scenario { limits: limits.into(), ..scenario() };
    let (hash, small) = outcome(&small, system::run_broker);
    assert_eq!(small.violations, []);
    assert_ne!(hash, outcome(&scenario(), system::run_broker).0);
}

#[test]
fn unresponsive_system_violates_i23() {
    let (_, outcome) = outcome(&scenario(), |_, _, mut stop| {
        Box::pin(async move {
            stop.requested().await;
            Ok(())
        })
    });
    assert_eq!(outcome.violations.len(), 1);
    assert_eq!(outcome.violations[0].invariant, "I23");
}

#[test]
fn liveness_phase_passes_with_a_majority_and_violates_i31_without_one() {
    let text = "name = \"outage\"\nclaim = \"\"\nduration_s = 1\nquiesce_s = 30\nbrokers = { count = 3 }\n\
                liveness = { outages = [\"kill\"], controller_percent = 0 }";
    let mut scenario = Distribution::from_toml(text).unwrap().sample(3);
    assert_eq!(outcome(&scenario, system::run_broker).1.violations, []);
    // `Scenario::validate` would reject this.
    scenario.liveness.as_mut().unwrap().faulty = vec![1, 2];
    let violations = outcome(&scenario, system::run_broker).1.violations;
    assert_eq!(violations.iter().map(|violation| &*violation.invariant).collect::<Vec<_>>(), ["I31"]);
}

#[test]
fn wipe_of_a_voter_waits_until_the_quorum_survives_it() {
    for (voters, expected) in [(1, 0), (2, 0), (3, 3)] {
        let text = format!(
            "name = 'wipes'\nclaim = ''\nduration_s = 30\nbrokers.count = {voters}\ntopics.count = 0\n\
             faults = [{{ action.wipe.down_ms = 500, count = 1, everywhere = true, from_ms = 1000 }}]"
        );
        let counts = counts(Distribution::from_toml(&text).unwrap().sample(1));
        assert_eq!(counts.sum(Category::FaultsFired, "wipe"), expected, "{voters} voters");
    }
}

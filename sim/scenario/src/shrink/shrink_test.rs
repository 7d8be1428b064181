//! Tests shrinking with synthetic bugs: the result still fails and has only what the bug needs.

use super::*;
use crate::scenario::distribution::Distribution;
use crate::scenario::{Action, ClientKind};

fn scenario(seed: u64) -> Scenario {
    let text = include_str!("../../../../scenarios/power_loss_under_load.toml");
    Distribution::from_toml(text).expect("a distribution").sample(seed)
}

/// A synthetic bug that needs a power loss, and a producer with two requests in flight and at least 37
/// operations.
fn breaks(scenario: &Scenario) -> bool {
    let has_power_loss = scenario
        .faults
        .iter()
        .any(|fault| matches!(fault.action, Action::PowerLoss { down_ms } if down_ms >= 2));
    let sends = scenario.clients.iter().any(|client| match client.kind {
        ClientKind::Producer { in_flight, .. } => {
            in_flight >= 2 && client.operations_max.is_none_or(|operations| operations >= 37)
        }
        _ => false,
    });
    has_power_loss && sends && scenario.duration_ms >= 300 && !scenario.topology.topics.is_empty()
}

fn evaluate(scenario: &Scenario) -> Verdict {
    if breaks(scenario) { Verdict::Fails } else { Verdict::Passes }
}

#[test]
fn result_has_only_what_the_bug_needs() {
    for seed in (0..200).filter(|seed| breaks(&scenario(*seed))).take(10) {
        let whole = scenario(seed);
        let mut progress = Vec::new();
        let shrunk = shrink(&whole, evaluate, |_, best, attempts| {
            assert!(breaks(best), "progress was reported for a passing scenario");
            progress.push(attempts);
        });
        assert!(shrunk.finished && breaks(&shrunk.scenario));
        let small = Size::of(&shrunk.scenario);
        assert_eq!((small.faults, small.clients, small.operations), (1, 1, Some(37)), "{small}");
        assert_eq!((small.brokers, small.partitions, small.configs), (1, 1, 0), "{small}");
        // Halving gets within a factor of two of the minimum.
        assert!((300..600).contains(&small.duration_ms), "{small}");
        assert!(matches!(shrunk.scenario.clients[0].kind, ClientKind::Producer { in_flight: 2, .. }));
        assert!(matches!(shrunk.scenario.faults[0].action, Action::PowerLoss { down_ms: 2 }));
        assert_eq!((shrunk.scenario.seed, shrunk.scenario.quiesce_ms), (whole.seed, whole.quiesce_ms));
        assert!(progress.is_sorted() && progress.last() <= Some(&shrunk.attempts));
        assert!(shrunk.attempts < 600, "{} attempts", shrunk.attempts);
        assert_eq!(
            shrink(&whole, evaluate, |_, _, _| {}),
            shrunk,
            "the same verdicts gave a different result"
        );
    }
}

#[test]
fn no_candidate_is_invalid_or_run_twice() {
    let whole = (0..).map(scenario).find(breaks).expect("some seed has the bug");
    let mut seen = std::collections::BTreeSet::from([whole.to_json()]);
    let evaluate = |candidate: &Scenario| {
        assert_eq!(candidate.validate(), Ok(()));
        assert!(seen.insert(candidate.to_json()), "run twice");
        evaluate(candidate)
    };
    shrink(&whole, evaluate, |_, _, _| {});
}

#[test]
fn exhausted_budget_returns_failing_scenario() {
    let whole = (0..).map(scenario).find(breaks).expect("some seed has the bug");
    for budget in [0, 1, 5, 20, 60] {
        let mut left = budget;
        let limited = |candidate: &Scenario| match left {
            0 => Verdict::Stop,
            _ => {
                left -= 1;
                evaluate(candidate)
            }
        };
        let shrunk = shrink(&whole, limited, |_, _, _| {});
        assert!(breaks(&shrunk.scenario) && !shrunk.finished);
        assert_eq!(shrunk.attempts, budget);
    }
}

#[test]
fn irreducible_scenario_is_unchanged() {
    let whole = scenario(1);
    let only = |candidate: &Scenario| if *candidate == whole { Verdict::Fails } else { Verdict::Passes };
    let shrunk = shrink(&whole, only, |what, _, _| panic!("a change to {what} was accepted"));
    assert_eq!((shrunk.scenario, shrunk.finished), (whole.clone(), true));
}

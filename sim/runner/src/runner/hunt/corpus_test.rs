//! Tests of keeping and varying scenarios.

use super::*;
use crate::runner::one::SeedResult;
use crate::runner::source;
use sim_scenario::scenario::variation::{EventPosition, Occurrence};
use sim_scenario::scenario::{EventKind, Trigger};

/// Adds a run with one event of each of these kinds.
fn add(corpus: &Corpus, scenario: Scenario, kinds: &[EventKind]) {
    let mut counted = CountedResult::from(SeedResult::empty(scenario.name.clone(), scenario.seed));
    let mut observed = Observed::default();
    for &kind in kinds {
        let (name, event) = (format!("{kind:?}"), EventPosition { broker: 1, kind, at_ms: 700, nth: 2 });
        counted.counts.add(Category::Events, &name, 1);
        observed.occurrences.insert(name, vec![Occurrence { event, after_us: 0, api_key: Some(1) }]);
    }
    corpus.add(scenario, &counted, observed);
}

#[test]
fn variation_has_a_fault_at_the_rare_event() {
    let (corpus, swarm) = (Corpus::new(Actions::Any), source::swarm().unwrap());
    assert_eq!(corpus.variation(0), None);
    add(&corpus, swarm.sample(7).unwrap(), &[EventKind::Appended, EventKind::Truncated]);
    let common = swarm.sample(8).unwrap();
    (0..500).for_each(|_| add(&corpus, common.clone(), &[EventKind::Appended]));
    let (varied, _) = corpus.variation(3).unwrap();
    assert_eq!((varied.name.as_str(), varied.seed), ("swarm+v3", 7));
    let trigger = &varied.faults.last().unwrap().trigger;
    assert!(matches!(
        trigger,
        Trigger::Event { kind: EventKind::Truncated, from_ms: 700, nth: 2, emitter: Some(1), .. }
    ));
}

#[test]
fn variation_is_valid_json_and_wipes_no_further_disk() {
    let swarm = source::swarm().unwrap();
    for seed in 0..100 {
        let (corpus, original) = (Corpus::new(Actions::Any), swarm.sample(seed).unwrap());
        add(&corpus, original.clone(), &[EventKind::Rolled]);
        let (varied, _) = corpus.variation(seed).unwrap();
        assert_eq!(varied.wiped(), original.wiped());
        assert_eq!(Scenario::from_json(&varied.to_json()), Ok(varied));
    }
}

//! Tests the exported counters and latency histograms.

use super::*;
use runtime::Answer;

fn answered(counts: &Counts, api: i16, nanos: u64) {
    counts.observe(&Event::Answered(Answer { api, version: 0, nanos }));
}

#[test]
fn answers_are_classed_by_how_long_they_took() {
    let counts = Counts::default();
    assert_eq!(counts.answered(), []);
    for nanos in [0, 100_000, 100_001, u64::MAX >> 1] {
        answered(&counts, 3, nanos);
    }
    answered(&counts, -1, 7);
    let told = counts.answered();
    assert_eq!(told.iter().map(|api| api.api).collect::<Vec<_>>(), [Some(3), None]);
    let used: Vec<_> = told[0].within.iter().enumerate().filter(|(_, answers)| **answers > 0).collect();
    assert_eq!(used, [(0, &2), (1, &1), (ANSWERED_WITHIN.len(), &1)]);
    assert_eq!(told[1].nanos, 7);
}

#[test]
fn what_is_counted_has_a_name_and_a_sentence_of_its_own() {
    let counts = Counts::default();
    counts.observe(&Event::Connected);
    let told = counts.counted();
    let names: std::collections::BTreeSet<_> = told.iter().map(|counted| counted.name).collect();
    assert_eq!(names.len(), told.len());
    assert!(told.iter().all(|counted| counted.help.ends_with('.') && !counted.help.starts_with(' ')));
    let connections = told.iter().find(|counted| counted.name == "connections").unwrap();
    assert_eq!(connections.total, 1);
}

//! Tests the exported counters and latency histograms.

use super::*;
use runtime::CompletedRequest;

fn observe_request(counts: &Counts, api: i16, nanos: u64) {
    counts.observe(&Event::Answered(CompletedRequest { api, version: 0, nanos }));
}

#[test]
fn latencies_fall_into_the_right_buckets() {
    let counts = Counts::default();
    assert_eq!(counts.latencies(), []);
    for nanos in [0, 100_000, 100_001, u64::MAX >> 1] {
        observe_request(&counts, 3, nanos);
    }
    observe_request(&counts, -1, 7);
    let exported = counts.latencies();
    assert_eq!(exported.iter().map(|api| api.api).collect::<Vec<_>>(), [Some(3), None]);
    let used: Vec<_> = exported[0].within.iter().enumerate().filter(|(_, count)| **count > 0).collect();
    assert_eq!(used, [(0, &2), (1, &1), (LATENCY_BUCKETS.len(), &1)]);
    assert_eq!(exported[1].nanos, 7);
}

#[test]
fn counters_have_unique_names_and_help_sentences() {
    let counts = Counts::default();
    counts.observe(&Event::Connected);
    let exported = counts.samples();
    let names: std::collections::BTreeSet<_> = exported.iter().map(|counted| counted.name).collect();
    assert_eq!(names.len(), exported.len());
    assert!(exported.iter().all(|counted| counted.help.ends_with('.') && !counted.help.starts_with(' ')));
    let connections = exported.iter().find(|counted| counted.name == "connections").unwrap();
    assert_eq!(connections.total, 1);
}

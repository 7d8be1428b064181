//! Tests which results appear in the charts.

use super::super::results::tests::{case, rate, sample};
use super::*;
use serde_json::json;

#[test]
fn chart_needs_a_line_of_two_points() {
    let mut results = Results::default();
    results.add(case("keyed-java", 1, 3), System::Tidemark, rate(100.0, 1.0));
    assert!(all(&results).is_empty());
    results.add(case("keyed-java", 1, 100), System::Tidemark, rate(100.0, 2.0));
    assert_eq!(all(&results).iter().map(|chart| chart.file).collect::<Vec<_>>(), ["bench-cost.svg"]);
}

#[test]
fn failed_and_stalled_runs_have_no_point() {
    let mut results = Results::default();
    let run = |bytes: f64| sample(json!({ "seconds": 1.0, "bytes": bytes, "p99_ms": 8.0 }));
    for (rate, outcome) in [(1, run(1e6)), (2, run(2e6)), (3, run(0.0)), (4, Err("timeout".to_string()))] {
        results.add(Case { rate, ..case("latency-curve", 3, 100) }, System::Kafka, outcome);
    }
    let svg = &all(&results)[0].svg;
    assert_eq!(svg.matches("<circle").count(), 2, "{svg}");
    assert!(svg.contains("three nodes, 100 partitions") && svg.contains("Apache Kafka"), "{svg}");
    assert!(!svg.contains("Tidemark"), "{svg}");
}

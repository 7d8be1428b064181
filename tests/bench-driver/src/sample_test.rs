//! Tests medians, derived metrics and the detection of disturbed runs.

use super::*;
use serde_json::json;

fn run(seconds: f64, other: f64) -> Sample {
    Sample(json!({
        "bytes": 2_000_000_000u64, "messages": 4_000_000, "seconds": seconds,
        "broker_cpu": 3.0, "client_cpu": 5.0, "other_cpu": other,
    }))
}

#[test]
fn metrics_are_derived() {
    let sample = run(4.0, 0.0);
    assert_eq!(sample.metric(Metric::Megabytes), Some(500.0));
    assert_eq!(sample.metric(Metric::Thousands), Some(1000.0));
    assert_eq!(sample.metric(Metric::BrokerCost), Some(1.5));
    assert_eq!(sample.metric(Metric::BrokerLoad), Some(75.0));
    assert_eq!(sample.metric(Metric::P99), None);
}

#[test]
fn medians_of_odd_and_even_counts() {
    let samples: Vec<Sample> = [4.0, 1.0, 2.0].into_iter().map(|seconds| run(seconds, 0.0)).collect();
    let spread = Spread::of(&samples, Metric::Megabytes);
    assert_eq!(spread, Some(Spread { median: 1000.0, min: 500.0, max: 2000.0 }));
    let spread = Spread::of(&samples[..2], Metric::Megabytes).expect("two samples");
    assert_eq!(spread.median, 1250.0);
    assert_eq!(Spread::of(&[], Metric::Megabytes), None);
}

#[test]
fn run_is_disturbed_above_a_tenth_of_a_core() {
    assert!(run(2.0, 0.2).quiet());
    assert!(!run(2.0, 0.21).quiet());
}

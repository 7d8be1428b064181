//! Tests of the verdicts on TLS and ACLs.

use super::*;
use serde_json::json;

/// Runs of one GB, each with these seconds and as much CPU time.
fn runs(seconds: &[f64]) -> Vec<Sample> {
    seconds
        .iter()
        .map(|seconds| Sample(json!({"bytes": 1e9, "seconds": seconds, "broker_cpu": seconds})))
        .collect()
}

#[test]
fn a_verdict_uses_the_median_of_the_ratios_within_pairs() {
    let produce = [runs(&[1.0, 2.0, 9.0]), runs(&[1.75, 9.0, 9.0])];
    let without_kafka = [runs(&[1.0]), Vec::new()];
    let [verdicts, ..] = tables(&produce, &without_kafka, &[runs(&[1.1]), runs(&[1.0])]);
    let verdicts: Vec<String> = verdicts[1..].iter().map(|line| line[3..].join(" ")).collect();
    assert_eq!(verdicts, ["1.75 met", "0.57 missed", "– not measured", "– not measured", "0.91 missed"]);
}

//! Tests of the verdict on ACLs.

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
    let verdict = |acls: Pairs| acl_tables(&acls)[0][1][3..].join(" ");
    assert_eq!(verdict([runs(&[1.0, 2.0, 9.0]), runs(&[1.75, 9.0, 9.0])]), "1.75 met");
    assert_eq!(verdict([runs(&[1.1]), runs(&[1.0])]), "0.91 missed");
}

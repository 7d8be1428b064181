//! Tests that a pair of runs (Tidemark and Kafka) is discarded if other processes used the CPUs, unless too
//! few pairs would remain.

use super::*;
use serde_json::json;

fn measured(others: &[(f64, f64)]) -> Measured {
    let run = |other: f64| Sample(json!({ "seconds": 1.0, "other_cpu": other }));
    Measured {
        tidemark: others.iter().map(|(tidemark, _)| run(*tidemark)).collect(),
        kafka: others.iter().map(|(_, kafka)| run(*kafka)).collect(),
        ..Measured::default()
    }
}

#[test]
fn disturbed_pair_is_discarded_for_both_brokers() {
    let mut measured = measured(&[(0.0, 0.0), (0.0, 0.5), (0.5, 0.0), (0.05, 0.05)]);
    measured.keep_quiet_pairs();
    assert_eq!((measured.tidemark.len(), measured.kafka.len()), (2, 2));
    assert_eq!((measured.discarded, measured.noisy), (2, false));
}

#[test]
fn mostly_disturbed_row_keeps_all_pairs_and_is_flagged() {
    let mut measured = measured(&[(0.0, 0.0), (0.0, 0.5), (0.5, 0.0)]);
    measured.keep_quiet_pairs();
    assert_eq!((measured.tidemark.len(), measured.discarded, measured.noisy), (3, 0, true));
}

#[test]
fn without_kafka_only_tidemark_runs_are_checked() {
    let mut measured = measured(&[(0.0, 0.0), (0.5, 0.0), (0.0, 0.0)]);
    measured.kafka.clear();
    measured.keep_quiet_pairs();
    assert_eq!((measured.tidemark.len(), measured.discarded), (2, 1));
}

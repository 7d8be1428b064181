//! Tests the verdicts on the performance targets.

use super::super::results::tests::{case, rate, sample};
use super::super::run::Measured;
use super::super::sample::Sample;
use super::*;
use serde_json::json;

/// The figures and the verdict of each target that has a figure.
fn verdicts(results: &Results) -> Vec<String> {
    table(results, &[])[1..].iter().map(|line| line[3..].join(": ")).collect()
}

/// Results of `transactions-1` and `transactions-50`, where Kafka has 100 commits per second.
fn transactions(ours: &[Result<Sample, String>]) -> Results {
    let mut results = Results::default();
    for (row, outcome) in ["transactions-1", "transactions-50"].into_iter().zip(ours) {
        results.add(case(row, 3, 3), System::Tidemark, outcome.clone());
        results.add(case(row, 3, 3), System::Kafka, commits(100));
    }
    results
}

fn commits(count: u64) -> Result<Sample, String> {
    sample(json!({ "seconds": 1.0, "commits": count }))
}

#[test]
fn no_target_is_met_without_results() {
    let all = table(&Results::default(), &Page::ALL);
    assert!(all.len() > 1 && all[1..].iter().all(|line| line[4] == "not measured"), "{all:?}");
    assert_eq!(table(&Results::default(), &[]).len(), 1);
}

#[test]
fn partial_results_can_miss_a_target_but_not_meet_it() {
    assert_eq!(verdicts(&transactions(&[commits(110)])), ["1.10 / –: missed"]);
    assert_eq!(verdicts(&transactions(&[commits(200)])), ["2.00 / –: not measured"]);
}

#[test]
fn only_a_failure_of_tidemark_misses_a_target() {
    assert_eq!(verdicts(&transactions(&[Err("timeout".to_string())]))[0], "failed / –: missed");
    assert_eq!(divide(Figure::Value(1.0), Figure::Failed), Figure::Missing);
}

#[test]
fn idle_partitions_must_cost_less_than_a_tenth() {
    let mut results = Results::default();
    for (nodes, idle, megabytes) in [(1, 0, 100.0), (1, 10_000, 95.0), (3, 0, 100.0), (3, 10_000, 90.0)] {
        results.add(case("idle-partitions", nodes, idle), System::Tidemark, rate(megabytes, 1.0));
    }
    assert_eq!(verdicts(&results), ["0.95 / 0.90: missed"]);
}

#[test]
fn paired_row_is_compared_with_the_baseline() {
    let runs = |megabytes| vec![rate(megabytes, 1.0).unwrap()];
    let measured = Measured { tidemark: runs(96.0), baseline: runs(120.0), ..Measured::default() };
    let mut results = Results::default();
    results.paired.push(("produce-100b", measured));
    assert_eq!(verdicts(&results), ["0.80: missed"]);
}

#[test]
fn scale_targets_need_the_full_size() {
    let idle = || sample(json!({ "seconds": 10.0, "broker_cpu": 4.0, "fenced": 1 }));
    let mut results = Results::default();
    results.add(case("brokers-200", 20, 2000), System::Tidemark, idle());
    assert!(verdicts(&results).is_empty());
    results.add(case("brokers-200", 200, 2000), System::Tidemark, idle());
    assert_eq!(verdicts(&results), ["40.00: met", "1.00: missed"]);
}

#[test]
fn idle_load_of_zero_counts_as_one_tick() {
    let mut results = Results::default();
    for (partitions, restart, peak, cpu) in [(10_000, 100.0, 1e8, 0.0), (100_000, 1100.0, 9e8, 0.05)] {
        let run = json!({ "stopped_ms": restart, "rss_peak": peak, "broker_cpu": cpu, "seconds": 10.0 });
        results.add(case("many-partitions", 1, partitions), System::Tidemark, sample(run));
    }
    assert_eq!(verdicts(&results), ["900.00: met", "11.00: missed", "9.00: met", "5.00: met"]);
}

#[test]
fn transactions_are_compared_with_kafka_and_must_resume_within_a_second() {
    let mut results = Results::default();
    let run = |commits, p99| sample(json!({ "seconds": 2.0, "commits": commits, "p99_ms": p99 }));
    for (row, commits) in [("transactions-1", 300), ("transactions-50", 280)] {
        results.add(case(row, 3, 3), System::Tidemark, run(commits, 5.0));
        results.add(case(row, 3, 3), System::Kafka, run(200, 10.0));
    }
    results.add(case("coordinator-killed", 3, 3), System::Tidemark, sample(json!({ "resumed_ms": 1001.0 })));
    assert_eq!(verdicts(&results), ["1.50 / 1.40: missed", "0.50 / 0.50: met", "1001.00: missed"]);
}

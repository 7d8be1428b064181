//! Tests the table of the workloads, and builds results for the tests of the targets and the charts.

use super::*;
use serde_json::{Value, json};

/// A case at the row's first rate.
pub(crate) fn case(name: &str, nodes: usize, partitions: u64) -> Case {
    let workload = WORKLOADS.iter().find(|workload| workload.name == name).expect("a workload");
    Case { workload, nodes, partitions, rate: workload.rates[0] }
}

/// A run of one second with this rate and this broker CPU time per gigabyte.
pub(crate) fn rate(megabytes: f64, cost: f64) -> Result<Sample, String> {
    sample(json!({ "seconds": 1.0, "bytes": megabytes * 1e6, "broker_cpu": cost * megabytes / 1e3 }))
}

pub(crate) fn sample(value: Value) -> Result<Sample, String> {
    Ok(Sample(value))
}

#[test]
fn line_has_the_median_of_each_system_and_the_ratio_to_kafka() {
    let (mut results, keyed) = (Results::default(), case("keyed-java", 3, 100));
    results.add(case("latency-java", 1, 3), System::Tidemark, rate(5.0, 1.0));
    for megabytes in [300.0, 10.0, 200.0] {
        results.add(keyed, System::Tidemark, rate(megabytes, 1.0));
    }
    results.add(keyed, System::Kafka, rate(100.0, 4.0));
    let table = results.table();
    assert_eq!(table[0][4..], ["Tidemark", "Tidemark without fsync", "Apache Kafka", "ratio"]);
    assert_eq!(table[1], ["keyed-java", "3", "100", "MB/s", "200", "–", "100", "2.00×"]);
    assert_eq!(table[2][3..], ["broker CPU, s/GB", "1.00", "–", "4.00", "4.00×"]);
}

#[test]
fn late_records_and_other_processes_are_marked() {
    let (mut results, latency) = (Results::default(), case("latency-java", 1, 3));
    results.add(latency, System::Kafka, sample(json!({ "p99_ms": 7000.0, "late": 3 })));
    results.add(
        latency,
        System::Tidemark,
        sample(json!({ "p99_ms": 5.0, "seconds": 2.0, "other_cpu": 1.0 })),
    );
    assert_eq!(results.cell(&latency, System::Kafka, Metric::P99), "≥7000");
    assert_eq!(results.cell(&latency, System::Tidemark, Metric::P99), "5.00†");
}

#[test]
fn failure_of_a_cluster_keeps_the_cases_that_it_finished() {
    let (mut results, cases) = (Results::default(), [case("keyed-java", 1, 3), case("keyed-java", 1, 100)]);
    results.add(cases[0], System::Kafka, rate(50.0, 1.0));
    results.fail_remaining(&cases, System::Kafka, "no leader");
    let cells = cases.map(|case| results.cell(&case, System::Kafka, Metric::Megabytes));
    assert_eq!(cells, ["50.0", "failed"]);
    assert_eq!(results.notes(), ["Apache Kafka failed keyed-java on one node and 100 partitions: no leader"]);
}

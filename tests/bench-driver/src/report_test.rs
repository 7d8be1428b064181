//! Tests the formatting of the benchmark results table. The null broker only receives, appends and fsyncs;
//! the mock broker is the one in librdkafka. Both give a bound to compare Tidemark with.

use super::super::rows::{Mode, ROWS};
use super::*;
use serde_json::json;

#[test]
fn ratio_is_above_one_when_tidemark_is_better() {
    assert_eq!(ratio(Metric::Megabytes, 300.0, 100.0), "3.00×");
    assert_eq!(ratio(Metric::P99, 2.0, 10.0), "5.00×");
    assert_eq!(ratio(Metric::P99, 0.0, 10.0), "–");
}

#[test]
fn row_has_one_line_per_metric() {
    let row = Row { name: "produce-1k", mode: Mode::Durable, load: Load::Produce { size: 1024, count: 1 } };
    let sample =
        Sample(json!({ "bytes": 1_000_000_000u64, "messages": 1000, "seconds": 2.0, "broker_cpu": 1.0 }));
    let mock = Sample(json!({ "bytes": 1_000_000_000u64, "messages": 1000, "seconds": 1.0 }));
    let measured = Measured { tidemark: vec![sample], ceiling: vec![mock], ..Measured::default() };
    let lines = lines(&row, &measured);
    assert_eq!(lines[0][..5], ["MB/s", "500", "–", "–", "mock 1000 (0.50×)"].map(str::to_string));
    assert!(lines.iter().all(|line| line.len() == HEAD.len()));
    assert!(terminal(&lines).lines().count() == lines.len() + 1);
}

#[test]
fn latency_is_compared_with_null_broker() {
    let row = ROWS.iter().find(|row| row.name == "end-to-end-durable").expect("a row");
    let run = |ms: f64| Sample(json!({ "p99_ms": ms, "p999_ms": 2.0 * ms }));
    let measured = Measured { tidemark: vec![run(1.5)], null: vec![run(0.6)], ..Measured::default() };
    let bounds: Vec<String> = lines(row, &measured).into_iter().map(|line| line[4].clone()).collect();
    assert_eq!(bounds, ["null 0.60 (2.50×)", "null 1.20 (2.50×)"]);
}

#[test]
fn cluster_metric_shows_its_goal() {
    let row = ROWS.iter().find(|row| row.name == "controller-failover").expect("a row");
    let sample = Sample(json!({ "created_ms": 70.0, "seconds": 0.1, "other_cpu": 0.0 }));
    let measured = Measured { tidemark: vec![sample], ..Measured::default() };
    let lines = lines(row, &measured);
    assert_eq!(lines.len(), 1);
    assert_eq!((lines[0][1].as_str(), lines[0][4].as_str()), ("70.0", "goal 500"));
}

//! Tests the verdicts on the targets of the comparison.

use super::super::record::tests::{bulk, live, pair, record};
use super::*;
use serde_json::Value;

fn verdicts(rows: &[(&str, Value)]) -> Vec<String> {
    let records: Vec<Record> = rows.iter().map(|(name, pair)| record(name, vec![pair.clone()])).collect();
    table(&records)[1..].iter().map(|line| line[3..].join(": ")).collect()
}

#[test]
fn rate_must_exceed_kafkas_or_nearly_reach_the_limit_of_the_client() {
    let mut pair = pair(bulk(9.5, 0.0, 1.0), bulk(9.5, 0.0, 2.0));
    assert_eq!(verdicts(&[("rate-java-3", pair.clone())]), ["1.00: missed", "0.50: met"]);
    assert_eq!(verdicts(&[("rate-100b", pair.clone())]), ["1.00: met", "2.00: missed"]);
    pair[CLIENT] = bulk(10.0, 0.0, 0.0);
    assert_eq!(verdicts(&[("rate-java-3", pair)]), ["0.95: met", "0.50: met"]);
}

#[test]
fn backlog_of_tidemark_misses_and_backlog_of_kafka_meets_the_latency_target() {
    let of = |ours, theirs| verdicts(&[("latency-3", pair(live(2.0, ours), live(1.0, theirs)))]);
    assert_eq!(of(0, 0), ["2.00: met", "2.00: missed", "3.00: missed"]);
    assert_eq!(of(0, 9000)[1], "0.00: met");
    assert_eq!(of(9000, 9000)[..2], ["inf: missed", "inf: missed"]);
}

#[test]
fn ratios_need_their_reference() {
    let mut slow = pair(live(9.0, 0), live(1.0, 0));
    assert_eq!(verdicts(&[("latency-replicated", slow.clone())]), ["9.00: met", "–: not measured"]);
    slow["baseline"] = live(9.0, 0);
    assert_eq!(verdicts(&[("latency-replicated", slow)])[1], "1.00: missed");
}

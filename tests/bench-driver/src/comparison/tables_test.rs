//! Tests the tables of the comparison, and their publication on a copy of the checked-in pages.

use super::super::record::tests::{bulk, live, pair, record};
use super::*;
use crate::summary::tests::{changed, copy_of_pages, generated};
use serde_json::json;

fn lines(records: &[Record]) -> Vec<String> {
    let tables = all(records, &PUBLISHED);
    tables.iter().flat_map(|(_, lines)| &lines[1..]).map(|line| line.join("|")).collect()
}

#[test]
fn rate_includes_the_writeback_and_has_its_limits() {
    let pairs = [6.0, 3.0, 9.0].map(|gigabytes| {
        let mut pair = pair(bulk(gigabytes, 0.0, 1.0), bulk(6.0, 10.0, 4.0));
        pair[DEVICE] = json!({ "bytes": 2e9, "seconds": 2.0 });
        pair
    });
    let expected = [
        "rate-java-3|3 × 30 s|Tidemark|200 (100–300)|1.00|2.00|2.00|1000|–",
        "|3 × 30 s|Apache Kafka|150|4.00|5.00|2.00||",
    ];
    assert_eq!(lines(&[record("rate-java-3", pairs.to_vec())]), expected);
}

#[test]
fn backlog_is_neither_a_latency_nor_a_cost() {
    let pairs =
        [(0, 5001), (5000, 9000), (5001, 0)].map(|(ours, theirs)| pair(live(2.0, ours), live(7.0, theirs)));
    let records = [record("latency-3", pairs.to_vec())];
    let lines = lines(&records);
    assert!(lines[0].contains("|2.00 (2.00–backlog)|") && lines[0].contains("|9.00|3.00|"), "{lines:?}");
    assert!(lines[1].contains("|backlog (7.00–backlog)|backlog|backlog (20.0–backlog)|"), "{lines:?}");
    assert!(section(&records, &PUBLISHED).contains("- *backlog*: "));
}

#[test]
fn run_that_ended_early_or_was_short_of_cpu_is_shown_as_such() {
    let mut short = live(6.0, 0);
    short["seconds"] = json!(41.2);
    short["idle_share"] = json!(0.02);
    let pairs = vec![pair(short, live(8.0, 0)), pair(live(6.0, 0), live(8.0, 0))];
    let lines = lines(&[record("latency-3", pairs)]);
    assert!(lines[0].starts_with("latency-3|2 × 41–90 s|Tidemark‡|"), "{lines:?}");
    assert!(lines[1].starts_with("|2 × 90 s|Apache Kafka|"), "{lines:?}");
}

#[test]
fn publishing_replaces_the_section_and_keeps_the_rows_that_kafka_wins() {
    let mut with_baseline = pair(bulk(3.0, 0.0, 1.0), bulk(6.0, 0.0, 2.0));
    with_baseline["baseline"] = bulk(1.0, 0.0, 1.0);
    let records = [
        record("rate-100b", vec![with_baseline]),
        record("latency-3", vec![pair(live(2.0, 0), live(8.0, 0))]),
    ];
    let root = copy_of_pages();
    publish(root.path(), &records).unwrap();
    assert_eq!(changed(root.path()), [NAME]);
    let text = generated(root.path(), NAME);
    assert!(text.contains("- Kafka has the higher rate in `rate-100b`.\n"), "{text}");
    assert!(!["baseline", "lower p99", "keyed-java"].iter().any(|word| text.contains(word)), "{text}");
}

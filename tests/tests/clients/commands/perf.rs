//! Tests that the figures of `tidemark perf` agree with the records in the topic.

use super::{consume, run_ok, tidemark};
use serde_json::Value;
use tidemark_tests::{Broker, run};

fn perf(address: &str, typed: &str) -> Value {
    let arguments: Vec<&str> = ["perf", "--output", "json"].into_iter().chain(typed.split(' ')).collect();
    serde_json::from_slice(&run_ok(address, &arguments, "").stdout).expect(typed)
}

#[test]
fn figures_agree_with_the_topic() {
    let broker = Broker::start(&["num.partitions=3"]);
    let address = &broker.address();
    let produced = perf(address, "produce perf -n 2000 -s 99 --keys 10 -z lz4");
    assert!(produced["records"] == 2_000 && produced["bytes"] == 200_000, "{produced}");
    assert_eq!(consume(address, "perf", &["-f", "%K+%S "]), "1+99 ".repeat(2_000));
    let consumed = perf(address, "consume perf");
    assert!(consumed["records"] == 2_000 && consumed["bytes"] == 200_000, "{consumed}");
    assert!(run_ok(address, &["perf", "consume", "perf", "-n", "7"], "").text().starts_with("7 records in "));

    let latency = perf(address, "latency perf -n 101 --rate 200");
    assert!(latency["seconds"].as_f64().unwrap() >= 0.5, "the rate is not obeyed: {latency}");
    for name in ["ack_latency_ms", "end_to_end_latency_ms"] {
        let percentiles = ["p50", "p95", "p99", "p999", "max"].map(|p| latency[name][p].as_f64().unwrap());
        assert!(
            latency[name]["count"] == 101 && percentiles[0] > 0.0 && percentiles.is_sorted(),
            "{latency}"
        );
    }
}

#[test]
fn rejected_record_fails_the_test() {
    let broker = Broker::start(&[]);
    let failed = run(&mut tidemark(&broker.address(), &["perf", "produce", "large", "-s", "2000000"]), b"");
    assert!(!failed.success && failed.stderr.contains("not delivered: MessageTooLarge"), "{}", failed.stderr);
    assert!(failed.text().starts_with("0 records"), "{}", failed.text());
}

//! Tests the rates and percentiles of known measurements.

use super::*;

#[test]
fn report_has_the_rates_and_percentiles_of_the_measurements() {
    let mut totals = Totals::new(Instant(1_000_000_000));
    for micros in 1..=1_000 {
        totals.count(1, 500, Instant(3_000_000_000));
        record(&mut totals.acknowledgement, Duration::from_micros(micros));
    }
    // An empty poll does not extend the test.
    totals.count(0, 0, Instant(9_000_000_000));
    let report = totals.report();
    assert_eq!((report.seconds, report.records_per_second, report.mb_per_second), (2.0, 500.0, 0.25));
    let expected =
        Latencies { count: 1_000, mean: 0.5, p50: 0.5, p95: 0.95, p99: 0.99, p999: 0.999, max: 1.0 };
    let measured = report.ack_latency_ms.unwrap();
    assert!((measured.mean - 0.5005).abs() < 0.001, "{measured:?}");
    assert_eq!((Latencies { mean: 0.5, ..measured }, report.end_to_end_latency_ms), (expected, None));
}

#[test]
fn report_without_records_has_zero_rates() {
    assert_eq!(Totals::new(Instant(0)).report().to_string(), "0 records in 0.00 s: 0 records/s, 0.00 MB/s\n");
}

//! Tests of the sum of the brokers' samples.

use super::*;
use crate::diagnostics::samples::{Counts, Samples};
use proptest::prelude::*;

fn sample(interval: i64, bytes_in: u64, lag: Option<u64>) -> Sample {
    Sample {
        time_ms: interval * INTERVAL_MS,
        elapsed_ms: 10_000,
        counts: Counts { bytes_in, ..Counts::default() },
        lag,
    }
}

fn outline(brokers: &[Vec<Sample>]) -> Vec<(i64, f64, Option<u64>)> {
    merge(brokers)
        .points
        .iter()
        .map(|it| (it.time_ms / INTERVAL_MS, it.bytes_in_per_second, it.lag))
        .collect()
}

#[test]
fn brokers_are_added_up_to_the_interval_that_all_have_finished() {
    let first = vec![sample(1, 100, None), sample(2, 100, Some(5)), sample(3, 100, Some(5))];
    let restarted = vec![Sample { elapsed_ms: 2_000, ..sample(2, 100, Some(2)) }];
    assert_eq!(outline(&[first, restarted, Vec::new()]), [(1, 10.0, None), (2, 60.0, Some(7))]);
    assert_eq!(outline(&[Vec::new()]), []);
}

#[test]
fn lag_is_unknown_if_that_of_one_broker_is() {
    assert_eq!(outline(&[vec![sample(1, 0, Some(0))], vec![sample(1, 0, None)]]), [(1, 0.0, None)]);
}

#[test]
fn wrong_clock_neither_doubles_a_sample_nor_stops_the_history() {
    let set_back =
        vec![sample(8, 100, None), sample(9, 100, None), sample(8, 300, None), sample(9, 300, None)];
    let behind = vec![sample(2, 10, None)];
    assert_eq!(outline(&[set_back, behind]), [(2, 1.0, None), (8, 30.0, None), (9, 30.0, None)]);
}

#[test]
fn disk_is_congested_only_for_most_of_the_latest_interval() {
    let with = |disk_congested_ms| Sample {
        counts: Counts { disk_congested_ms, ..Counts::default() },
        ..sample(1, 0, None)
    };
    assert!(is_congested(&[with(0), with(5001)]));
    assert!(!is_congested(&[with(9000), with(5000)]) && !is_congested(&[]));
}

#[test]
fn history_has_the_last_hour() {
    let samples = Samples::default();
    (1..=1000).for_each(|interval| samples.push(sample(interval, 0, None)));
    let points = outline(&[samples.all()]);
    assert_eq!((samples.all().len(), points[0].0, points[359].0), (360, 641, 1000));
}

#[test]
fn percentiles_are_those_of_the_requests_of_all_brokers() {
    let with = |bucket: usize, count| {
        let mut sample = sample(1, 0, None);
        sample.counts.produce[bucket] = count;
        vec![sample]
    };
    // Bucket 3 is 0.5 to 1 ms, and bucket 9 is 50 to 100 ms.
    let point = merge(&[with(3, 100), with(9, 100)]).points[0];
    assert_eq!((point.produce_p50_ms, point.produce_p99_ms), (Some(1.0), Some(99.0)));
    assert_eq!(merge(&[with(LATENCY_BUCKETS.len(), 1)]).points[0].produce_p50_ms, Some(10_000.0));
    assert_eq!(merge(&[with(0, 0)]).points[0].produce_p99_ms, None);
}

proptest! {
    #[test]
    fn quantile_lies_in_the_bucket_of_the_exact_one(mut nanos in prop::collection::vec(1u64..10_000_000_000, 1..200)) {
        let (bucket_of, mut buckets) = (|nanos| LATENCY_BUCKETS.partition_point(|end| *end < nanos), Buckets::default());
        nanos.iter().for_each(|nanos| buckets[bucket_of(*nanos)] += 1);
        nanos.sort_unstable();
        let median = nanos[nanos.len().div_ceil(2) - 1];
        prop_assert_eq!(bucket_of((quantile_ms(&buckets, 0.5).unwrap() * 1e6).round() as u64), bucket_of(median));
    }
}

//! Adds the brokers' samples up to the cluster's history.

use crate::diagnostics::samples::{Buckets, INTERVAL_MS, SAMPLES_MAX, Sample};
use inspection::{History, HistoryPoint};
use model::CollectByInsert;
use runtime::LATENCY_BUCKETS;
use std::collections::BTreeMap;

/// `brokers` has the samples of each broker, oldest first.
pub(super) fn merge(brokers: &[Vec<Sample>]) -> History {
    let newest = || brokers.iter().filter_map(|samples| Some(samples.last()?.time_ms));
    let latest = newest().max().unwrap_or(0);
    // Brokers do not sample at the same instant. An interval that one has yet to finish would show a dip.
    let end = newest().filter(|time_ms| *time_ms >= latest.saturating_sub(INTERVAL_MS)).min().unwrap_or(0);
    let window = end.saturating_sub(INTERVAL_MS * (SAMPLES_MAX as i64 - 1))..=end;
    let mut sums: BTreeMap<i64, (HistoryPoint, Buckets)> = BTreeMap::new();
    for samples in brokers {
        // A wall clock that was set back repeats a time. The later sample counts.
        let by_time: BTreeMap<i64, &Sample> = samples.iter().map(|it| (it.time_ms, it)).collect_by_insert();
        for (time_ms, sample) in by_time.range(window.clone()) {
            let empty = || (HistoryPoint { lag: Some(0), ..HistoryPoint::default() }, Buckets::default());
            add(sums.entry(*time_ms).or_insert_with(empty), sample);
        }
    }
    let points = sums.into_iter().map(|(time_ms, (point, produce))| HistoryPoint {
        time_ms,
        produce_p50_ms: quantile_ms(&produce, 0.5),
        produce_p99_ms: quantile_ms(&produce, 0.99),
        ..point
    });
    History { interval_ms: INTERVAL_MS, points: points.collect(), ..History::default() }
}

/// Whether the broker's disk was congested for most of its latest interval.
pub(super) fn is_congested(samples: &[Sample]) -> bool {
    samples.last().is_some_and(|latest| latest.counts.disk_congested_ms > latest.elapsed_ms / 2)
}

fn add((point, produce): &mut (HistoryPoint, Buckets), sample: &Sample) {
    let per_second = |count: u64| count as f64 * 1000.0 / sample.elapsed_ms.max(1) as f64;
    point.bytes_in_per_second += per_second(sample.counts.bytes_in);
    point.bytes_out_per_second += per_second(sample.counts.bytes_out);
    point.records_in_per_second += per_second(sample.counts.records_in);
    point.requests_per_second += per_second(sample.counts.requests);
    // The sum is unknown if one broker's lag is.
    point.lag = point.lag.zip(sample.lag).map(|(sum, lag)| sum.saturating_add(lag));
    for (sum, count) in produce.iter_mut().zip(sample.counts.produce) {
        *sum = sum.saturating_add(count);
    }
}

/// Estimates a quantile as Prometheus does: by linear interpolation within its bucket. The unbounded bucket
/// gives its lower bound.
fn quantile_ms(buckets: &Buckets, quantile: f64) -> Option<f64> {
    let mut rank = quantile * buckets.iter().map(|count| *count as f64).sum::<f64>();
    let mut lower = 0.0;
    for (at, count) in buckets.iter().map(|count| *count as f64).enumerate() {
        let upper = LATENCY_BUCKETS.get(at).map_or(lower, |nanos| *nanos as f64 / 1e6);
        if count > 0.0 && rank <= count {
            return Some(lower + (upper - lower) * rank / count);
        }
        (rank, lower) = (rank - count, upper);
    }
    None
}

#[cfg(test)]
#[path = "history_test.rs"]
mod tests;

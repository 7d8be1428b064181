//! The measurements of `tidemark perf`, and their text and JSON forms.

use crate::output::eprintln_escaped;
use hdrhistogram::Histogram;
use model::time::{Duration, Instant};
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use serde::Serialize;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard};

/// The interval between progress lines.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);
/// The significant decimal digits of a recorded latency.
const DIGITS: u8 = 3;

/// A handle to the measurements, which the delivery tasks share.
#[derive(Clone)]
pub struct Measurements(Arc<(TokioRuntime, Mutex<Totals>)>);

struct Totals {
    started_at: Instant,
    /// When the last record was counted.
    ended_at: Instant,
    records: u64,
    bytes: u64,
    /// Latencies in microseconds.
    acknowledgement: Histogram<u64>,
    end_to_end: Histogram<u64>,
}

/// The result of a test. The names of the fields are those of `--output json`.
#[derive(Debug, Serialize)]
pub struct Report {
    records: u64,
    /// The bytes of the keys and values, before compression.
    bytes: u64,
    seconds: f64,
    records_per_second: f64,
    /// In units of 1,000,000 bytes.
    mb_per_second: f64,
    #[serde(skip_serializing_if = "Option::is_none")]
    ack_latency_ms: Option<Latencies>,
    #[serde(skip_serializing_if = "Option::is_none")]
    end_to_end_latency_ms: Option<Latencies>,
}

/// A distribution of latencies, in milliseconds.
#[derive(Debug, PartialEq, Serialize)]
struct Latencies {
    count: u64,
    mean: f64,
    p50: f64,
    p95: f64,
    p99: f64,
    p999: f64,
    max: f64,
}

impl Measurements {
    /// Creates empty measurements.
    pub fn new(rt: &TokioRuntime) -> Measurements {
        Measurements(Arc::new((rt.clone(), Mutex::new(Totals::new(rt.now())))))
    }

    /// Marks the end of the preparation, and returns the time.
    pub fn start(&self) -> Instant {
        let now = self.now();
        *self.totals() = Totals::new(now);
        now
    }

    /// Counts consumed records.
    pub fn count(&self, records: u64, bytes: u64) {
        self.totals().count(records, bytes, self.now());
    }

    /// Counts a delivered record.
    pub fn acknowledged(&self, sent_at: Instant, bytes: u64) {
        let (now, mut totals) = (self.now(), self.totals());
        totals.count(1, bytes, now);
        record(&mut totals.acknowledgement, now - sent_at);
    }

    /// Records the time that a record took from the producer to the consumer.
    pub fn received(&self, latency: Duration) {
        record(&mut self.totals().end_to_end, latency);
    }

    /// The number of records so far.
    pub fn records(&self) -> u64 {
        self.totals().records
    }

    /// The result so far.
    pub fn report(&self) -> Report {
        self.totals().report()
    }

    /// Prints the rates of each interval to standard error. It never returns.
    pub async fn print_progress(&self) {
        let (start, mut previous) = (self.now(), (self.now(), 0, 0));
        loop {
            self.0.0.sleep_until(previous.0 + PROGRESS_INTERVAL).await;
            let (Report { records, bytes, .. }, now) = (self.report(), self.now());
            let rate = |count: u64| count as f64 / (now - previous.0).as_secs_f64();
            eprintln_escaped!(
                "{:>4} s {:>10.0} records/s {:>9.2} MB/s",
                (now - start).as_secs(),
                rate(records - previous.1),
                rate(bytes - previous.2) / 1e6
            );
            previous = (now, records, bytes);
        }
    }

    fn now(&self) -> Instant {
        self.0.0.now()
    }

    fn totals(&self) -> MutexGuard<'_, Totals> {
        self.0.1.lock().expect("a panic ends the process")
    }
}

impl Totals {
    fn new(now: Instant) -> Totals {
        let histogram = || Histogram::new(DIGITS).expect("the precision is valid");
        let (acknowledgement, end_to_end) = (histogram(), histogram());
        Totals { started_at: now, ended_at: now, records: 0, bytes: 0, acknowledgement, end_to_end }
    }

    fn count(&mut self, records: u64, bytes: u64, now: Instant) {
        if records > 0 {
            self.records += records;
            self.bytes += bytes;
            self.ended_at = self.ended_at.max(now);
        }
    }

    fn report(&self) -> Report {
        let seconds = (self.ended_at - self.started_at).as_secs_f64();
        let rate = |count: u64| if seconds > 0.0 { count as f64 / seconds } else { 0.0 };
        Report {
            records: self.records,
            bytes: self.bytes,
            seconds: rounded(seconds),
            records_per_second: rounded(rate(self.records)),
            mb_per_second: rounded(rate(self.bytes) / 1e6),
            ack_latency_ms: latencies(&self.acknowledgement),
            end_to_end_latency_ms: latencies(&self.end_to_end),
        }
    }
}

fn record(histogram: &mut Histogram<u64>, latency: Duration) {
    histogram.record(latency.as_micros() as u64).expect("the histogram grows");
}

fn latencies(histogram: &Histogram<u64>) -> Option<Latencies> {
    let at = |quantile| histogram.value_at_quantile(quantile) as f64 / 1e3;
    (!histogram.is_empty()).then(|| Latencies {
        count: histogram.len(),
        mean: rounded(histogram.mean() / 1e3),
        p50: at(0.5),
        p95: at(0.95),
        p99: at(0.99),
        p999: at(0.999),
        max: at(1.0),
    })
}

fn rounded(number: f64) -> f64 {
    (number * 1e3).round() / 1e3
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Report { records, seconds, records_per_second, mb_per_second, .. } = self;
        writeln!(
            f,
            "{records} records in {seconds:.2} s: {records_per_second:.0} records/s, {mb_per_second:.2} MB/s"
        )?;
        let rows = [("acknowledgement", &self.ack_latency_ms), ("end to end", &self.end_to_end_latency_ms)];
        if rows.iter().any(|(_, latencies)| latencies.is_some()) {
            let columns = ["mean", "p50", "p95", "p99", "p99.9", "max"].map(|name| format!("{name:>10}"));
            writeln!(f, "\n{:<16}{}", "latency, ms", columns.concat())?;
        }
        for (name, latencies) in rows {
            let Some(Latencies { mean, p50, p95, p99, p999, max, .. }) = latencies else { continue };
            let columns = [mean, p50, p95, p99, p999, max].map(|ms| format!("{ms:>10.2}"));
            writeln!(f, "{name:<16}{}", columns.concat())?;
        }
        Ok(())
    }
}

#[cfg(test)]
#[path = "report_test.rs"]
mod tests;

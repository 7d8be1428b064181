//! Computes the figures of the comparison from the raw results.

use super::record::Record;
use super::rows::{Kind, Row};
use crate::sample::{Sample, Spread};
use crate::workloads::System;

/// The value of a latency or a cost in a run with a backlog, which sorts after all real values.
pub(super) const BACKLOG: f64 = f64::INFINITY;

/// A figure of one run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Figure {
    Megabytes,
    BrokerCost,
    /// All CPU time except the client's, which includes the kernel's writeback.
    TotalCost,
    Amplification,
    Median,
    P99,
    AcknowledgedP99,
    RecordCost,
    PeakWrites,
    PeakOverMedian,
    Duration,
}

impl Figure {
    pub(super) fn label(self) -> &'static str {
        match self {
            Figure::Megabytes => "MB/s",
            Figure::BrokerCost => "broker CPU, s/GB",
            Figure::TotalCost => "with kernel threads, s/GB",
            Figure::Amplification => "device bytes per stored byte",
            Figure::Median => "p50, ms",
            Figure::P99 => "p99, ms",
            Figure::AcknowledgedP99 => "p99 of the ack, ms",
            Figure::RecordCost => "broker CPU per record, µs",
            Figure::PeakWrites => "largest second of writes, MB",
            Figure::PeakOverMedian => "over the median second",
            Figure::Duration => "duration, s",
        }
    }

    pub(super) fn of_run(self, row: &Row, run: &Sample) -> Option<f64> {
        let number = |key| run.number(key);
        let divide = |above: f64, below: f64| (below > 0.0).then(|| above / below);
        let writes = || {
            let seconds = run.0["written_each_second"].as_array()?;
            Spread::of_values(seconds.iter().filter_map(|bytes| bytes.as_f64()).collect())
        };
        // More than a second of the offered load was outstanding at the end.
        let has_backlog = number("backlog").is_some_and(|records| records > row.rate() as f64);
        match self {
            Figure::Megabytes => {
                let syncfs = number("syncfs_seconds").filter(|_| row.kind == Kind::Rate).unwrap_or(0.0);
                divide(number("bytes")? / 1e6, number("seconds")? + syncfs)
            }
            Figure::Amplification => divide(number("device_written")?, number("stored_bytes")?),
            Figure::PeakWrites => Some(writes()?.max / 1e6),
            Figure::PeakOverMedian => writes().and_then(|writes| divide(writes.max, writes.median)),
            Figure::Duration => number("seconds"),
            _ if has_backlog => Some(BACKLOG),
            Figure::BrokerCost => divide(number("broker_cpu")?, number("bytes")? / 1e9),
            Figure::TotalCost => divide(number("broker_cpu")? + number("other_cpu")?, number("bytes")? / 1e9),
            Figure::Median => number("end_to_end_p50_ms"),
            Figure::P99 => number("end_to_end_p99_ms"),
            Figure::AcknowledgedP99 => number("p99_ms"),
            Figure::RecordCost => divide(number("broker_cpu")? * 1e6, number("messages")?),
        }
    }

    pub(super) fn spread(self, record: &Record, system: System) -> Option<Spread> {
        let runs = record.samples(system.label());
        Spread::of_values(runs.iter().filter_map(|run| self.of_run(&record.row, run)).collect())
    }

    pub(super) fn median(self, record: &Record, system: System) -> Option<f64> {
        Some(self.spread(record, system)?.median)
    }
}

/// A limit of a row: MB/s for a rate, and the p99 of a durable write in milliseconds for a latency.
pub(super) fn limit(record: &Record, key: &str) -> Option<Spread> {
    let value = |limit: &Sample| match record.row.traffic.end_to_end {
        true => limit.number("p99_ms"),
        false => Figure::Megabytes.of_run(&record.row, limit),
    };
    Spread::of_values(record.samples(key).iter().filter_map(value).collect())
}

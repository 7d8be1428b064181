//! The rows of the comparison.

use crate::workloads::{JAVA, LIBRDKAFKA, Traffic};

/// What a row measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// The maximum rate, and its cost.
    Rate,
    /// The cost of a rate that both brokers sustain.
    Cost,
    Latency,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Row {
    /// The name on the command line and in `docs/results/method.md`.
    pub(crate) name: &'static str,
    pub(crate) kind: Kind,
    pub(crate) nodes: usize,
    pub(crate) partitions: u64,
    pub(crate) traffic: Traffic,
}

impl Row {
    /// The name, and what the options have changed.
    pub(crate) fn label(&self) -> String {
        if ROWS.contains(self) {
            return self.name.to_string();
        }
        format!("{} ({:?}, {} partitions)", self.name, self.traffic.library, self.partitions)
    }

    /// Records per second, or 0 for the maximum rate.
    pub(super) fn rate(&self) -> u64 {
        match self.kind {
            Kind::Rate => 0,
            Kind::Cost => 40_000,
            Kind::Latency => 5000,
        }
    }

    /// The default duration of a run.
    pub(super) fn seconds(&self) -> u64 {
        if self.traffic.end_to_end { 90 } else { 30 }
    }
}

/// Every record counts from the start, because the end of the run waits for the writeback of all of them.
const BULK_JAVA: Traffic = Traffic { ramp_seconds: 0, ..JAVA };
const BULK_LIBRDKAFKA: Traffic = Traffic { ramp_seconds: 0, ..LIBRDKAFKA };
const SMALL_RECORDS: Traffic = Traffic { size: 100, linger_ms: Some(100), ..BULK_LIBRDKAFKA };
const TLS: Traffic = Traffic { tls: true, ..BULK_LIBRDKAFKA };
const LIVE: Traffic = Traffic { consumers: 1, linger_ms: Some(0), end_to_end: true, ramp_seconds: 2, ..JAVA };

const fn row(name: &'static str, kind: Kind, partitions: u64, traffic: Traffic) -> Row {
    Row { name, kind, nodes: 1, partitions, traffic }
}

/// All rows, in measurement and report order. The rows on one node come first and share their clusters.
pub(crate) const ROWS: &[Row] = &[
    row("rate-java-3", Kind::Rate, 3, BULK_JAVA),
    row("rate-java-1000", Kind::Rate, 1000, BULK_JAVA),
    row("rate-librdkafka-3", Kind::Rate, 3, BULK_LIBRDKAFKA),
    row("rate-librdkafka-1000", Kind::Rate, 1000, BULK_LIBRDKAFKA),
    row("rate-100b", Kind::Rate, 3, SMALL_RECORDS),
    row("rate-tls", Kind::Rate, 3, TLS),
    row("cost-100", Kind::Cost, 100, BULK_JAVA),
    row("latency-3", Kind::Latency, 3, LIVE),
    row("latency-1000", Kind::Latency, 1000, LIVE),
    Row { nodes: 3, ..row("latency-replicated", Kind::Latency, 100, LIVE) },
];

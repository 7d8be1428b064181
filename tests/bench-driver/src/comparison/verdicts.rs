//! The targets of the comparison, and whether the medians meet them.

use super::figures::{self, BACKLOG, Figure};
use super::record::Record;
use super::rows::Kind;
use super::run::CLIENT;
use crate::report::Line;
use crate::targets::{self, Limit};
use crate::workloads::System;

/// The header, and the targets of each record.
pub(super) fn table(records: &[Record]) -> Vec<Line> {
    let mut table = vec![targets::HEAD.iter().map(|column| column.to_string()).collect()];
    for record in records {
        let line = |(quantity, limit, figure)| targets::line(&record.row.label(), quantity, limit, figure);
        table.extend(of_record(record).into_iter().map(line));
    }
    table
}

fn of_record(record: &Record) -> Vec<(&'static str, Limit, Option<f64>)> {
    use Figure::{Amplification, BrokerCost, Megabytes, P99, PeakOverMedian, RecordCost};
    use Limit::{AtLeast, AtMost, Below};
    let row = &record.row;
    let ours = |figure: Figure| figure.median(record, System::Tidemark);
    let over = |other, figure: Figure| {
        let (ours, theirs) = (ours(figure)?, figure.median(record, other)?);
        // Any latency is below a backlog, but a cost cannot be compared with one.
        if ours == BACKLOG {
            Some(BACKLOG)
        } else {
            (figure == P99 || theirs != BACKLOG).then(|| ours / theirs)
        }
    };
    let rate = |least| ("rate over Kafka's", AtLeast(least), over(System::Kafka, Megabytes));
    let cost = ("CPU per GB over Kafka's", AtMost(0.6), over(System::Kafka, BrokerCost));
    let writes = ("largest second of writes over the median", AtMost(2.0), ours(PeakOverMedian));
    let p99 = ("p99 over Kafka's", Below(1.0), over(System::Kafka, P99));
    match row.kind {
        Kind::Rate if row.traffic.tls => vec![cost],
        Kind::Rate if row.traffic.size == 100 => {
            vec![rate(1.0), (Amplification.label(), AtMost(1.1), ours(Amplification))]
        }
        Kind::Rate => {
            // No broker can be faster than the client, so nearly reaching its limit also meets the target.
            let share =
                ours(Megabytes).zip(figures::limit(record, CLIENT)).map(|(ours, all)| ours / all.median);
            match share {
                Some(0.9..) => vec![("rate over the client's limit", AtLeast(0.9), share), cost],
                _ => vec![rate(1.2), cost],
            }
        }
        Kind::Cost => vec![cost],
        Kind::Latency if row.nodes == 1 => vec![(P99.label(), Below(5.0), ours(P99)), p99, writes],
        Kind::Latency => vec![
            (P99.label(), Below(10.0), ours(P99)),
            ("CPU per record over the baseline's", AtMost(0.5), over(System::Baseline, RecordCost)),
        ],
    }
}

#[cfg(test)]
#[path = "verdicts_test.rs"]
mod tests;

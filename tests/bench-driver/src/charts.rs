//! Selects the results for the charts: latency against throughput, and cost against partitions.

use super::results::{Figure, Results, nodes_label};
use super::sample::Metric;
use super::svg::{self, Panel, Series};
use super::workloads::{Case, System};

/// A chart and its file name.
pub(super) struct Chart {
    pub(super) file: &'static str,
    pub(super) title: &'static str,
    pub(super) svg: String,
}

/// The charts for which the results have at least one line of two points.
pub(super) fn all(results: &Results) -> Vec<Chart> {
    let value = |case: &Case, system, metric| match results.figure(case, system, metric) {
        Figure::Value(value) => Some(value),
        _ => None,
    };
    let cases = results.cases();
    let of_row =
        |row: &str| cases.iter().filter(|case| case.workload.name == row).copied().collect::<Vec<_>>();
    let mut latency = Vec::new();
    for cases in of_row("latency-curve").chunk_by(|a, b| (a.nodes, a.partitions) == (b.nodes, b.partitions)) {
        let title =
            format!("Java client, {}, {} partitions", nodes_label(cases[0].nodes), cases[0].partitions);
        let point = |case: &Case, system| {
            value(case, system, Metric::Megabytes).zip(value(case, system, Metric::P99))
        };
        latency.extend(panel(title, cases, point));
    }
    let mut cost = Vec::new();
    for (row, client) in [("keyed-java", "Java client"), ("keyed-librdkafka", "librdkafka")] {
        for cases in of_row(row).chunk_by(|a, b| a.nodes == b.nodes) {
            let point = |case: &Case, system| {
                Some((case.partitions as f64, value(case, system, Metric::BrokerCost)?))
            };
            cost.extend(panel(format!("{client}, {}", nodes_label(cases[0].nodes)), cases, point));
        }
    }
    let chart = |file, title, labels, panels: Vec<Panel>| {
        (!panels.is_empty()).then(|| Chart { file, title, svg: svg::draw(title, labels, &panels) })
    };
    let charts = [
        chart("bench-latency.svg", "Latency against throughput", ["acknowledged MB/s", "p99, ms"], latency),
        chart("bench-cost.svg", "Cost against partitions", ["partitions", "broker CPU, s/GB"], cost),
    ];
    charts.into_iter().flatten().collect()
}

/// A panel with a line for each system, unless no system has two points.
fn panel(
    title: String,
    cases: &[Case],
    point: impl Fn(&Case, System) -> Option<(f64, f64)>,
) -> Option<Panel> {
    // The axes are logarithmic.
    let is_drawable = |(x, y): &(f64, f64)| [x, y].iter().all(|value| value.is_finite() && **value > 0.0);
    let series = System::ALL.into_iter().filter_map(|system| {
        let points: Vec<_> =
            cases.iter().filter_map(|case| point(case, system)).filter(is_drawable).collect();
        // These colours stay distinct with colour blindness, and the dashes stay distinct in grey.
        let (colour, dashes) = match system {
            System::Tidemark => ("#0072b2", "none"),
            System::NoFsync => ("#56b4e9", "7 4"),
            System::Kafka => ("#d55e00", "2 3"),
            System::KafkaFsync => ("#e69f00", "5 2"),
            System::Baseline => ("#666666", "9 3 2 3"),
        };
        (!points.is_empty()).then_some(Series { label: system.label(), colour, dashes, points })
    });
    let series: Vec<Series> = series.collect();
    series.iter().any(|series| series.points.len() > 1).then_some(Panel { title, series })
}

#[cfg(test)]
#[path = "charts_test.rs"]
mod tests;

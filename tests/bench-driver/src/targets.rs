//! The performance targets, and whether the results of one command meet them.

use super::page::Page;
use super::report::Line;
use super::results::{Figure, Results};
use super::sample::{Metric, Spread};
use super::workloads::{Case, System, WORKLOADS};
use std::fmt;

/// The columns of the verdicts.
pub(super) const HEAD: &[&str] = &["case", "quantity", "target", "measured", "verdict"];

/// One tick of CPU time in ten idle seconds, in percent of a core. A smaller load cannot be measured.
const IDLE_LOAD_MIN: f64 = 0.1;

#[derive(Clone, Copy, Debug)]
pub(super) enum Limit {
    AtLeast(f64),
    AtMost(f64),
    Above(f64),
    Below(f64),
}

impl Limit {
    fn allows(self, value: f64) -> bool {
        match self {
            Limit::AtLeast(limit) => value >= limit,
            Limit::AtMost(limit) => value <= limit,
            Limit::Above(limit) => value > limit,
            Limit::Below(limit) => value < limit,
        }
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Limit::AtLeast(limit) => write!(f, "≥ {limit}"),
            Limit::AtMost(limit) => write!(f, "≤ {limit}"),
            Limit::Above(limit) => write!(f, "> {limit}"),
            Limit::Below(limit) => write!(f, "< {limit}"),
        }
    }
}

/// One target. All of its figures must be within the limit.
struct Target {
    subject: String,
    quantity: &'static str,
    limit: Limit,
    figures: Vec<Figure>,
}

impl Target {
    fn verdict(&self) -> &'static str {
        let misses = |figure: &Figure| match figure {
            Figure::Value(value) => !self.limit.allows(*value),
            Figure::Failed => true,
            Figure::Missing => false,
        };
        if self.figures.iter().any(misses) {
            "missed"
        } else if self.figures.contains(&Figure::Missing) {
            "not measured"
        } else {
            "met"
        }
    }

    fn line(&self) -> Line {
        let text = |figure: &Figure| match figure {
            Figure::Value(value) => format!("{value:.2}"),
            Figure::Failed => "failed".to_string(),
            Figure::Missing => "–".to_string(),
        };
        let figures = self.figures.iter().map(text).collect::<Vec<_>>().join(" / ");
        let cells = [&*self.subject, self.quantity, &self.limit.to_string(), &figures, self.verdict()];
        cells.map(str::to_string).to_vec()
    }
}

/// The verdict on a target with one figure.
pub(super) fn line(subject: &str, quantity: &'static str, limit: Limit, figure: Option<f64>) -> Line {
    let figures = vec![figure.map_or(Figure::Missing, Figure::Value)];
    Target { subject: subject.to_string(), quantity, limit, figures }.line()
}

/// The header, and a line for each target that has a figure or belongs to a page in `complete`.
pub(super) fn table(results: &Results, complete: &[Page]) -> Vec<Line> {
    let mut table = vec![HEAD.iter().map(|column| column.to_string()).collect()];
    for page in Page::ALL {
        let is_listed = |target: &&Target| {
            complete.contains(&page) || target.figures.iter().any(|figure| *figure != Figure::Missing)
        };
        table.extend(of_page(results, page).iter().filter(is_listed).map(Target::line));
    }
    table
}

fn of_page(results: &Results, page: Page) -> Vec<Target> {
    let mut targets = Targets { results, all: Vec::new() };
    match page {
        // The targets for rates and latencies are those of the comparison.
        Page::Traffic => {}
        Page::Scale => {
            targets.idle_partitions();
            targets.scale();
        }
        Page::Transactions => targets.transactions(),
        Page::Paired => targets.baselines(),
    }
    targets.all
}

/// Divides Tidemark's figure by another. A failure of the other system is not Tidemark's.
fn divide(ours: Figure, other: Figure) -> Figure {
    match (ours, other) {
        (Figure::Failed, _) => Figure::Failed,
        (Figure::Value(ours), Figure::Value(other)) if other > 0.0 && other.is_finite() => {
            Figure::Value(ours / other)
        }
        _ => Figure::Missing,
    }
}

struct Targets<'a> {
    results: &'a Results,
    all: Vec<Target>,
}

impl Targets<'_> {
    fn add(&mut self, subject: &str, quantity: &'static str, limit: Limit, figures: &[Figure]) {
        self.all.push(Target { subject: subject.to_string(), quantity, limit, figures: figures.to_vec() });
    }

    fn figure(&self, row: &str, nodes: usize, partitions: u64, system: System, metric: Metric) -> Figure {
        let workload = WORKLOADS.iter().find(|workload| workload.name == row).expect("a workload's name");
        self.results.figure(&Case { workload, nodes, partitions, rate: workload.rates[0] }, system, metric)
    }

    fn transactions(&mut self) {
        let subject = "transactions, 1 / 50 producers";
        for (quantity, limit, metric) in [
            ("commits over Kafka's", Limit::AtLeast(1.5), Metric::Commits),
            ("p99 over Kafka's", Limit::AtMost(1.0), Metric::P99),
        ] {
            let ratios = ["transactions-1", "transactions-50"].map(|row| {
                let figure = |system| self.figure(row, 3, 3, system, metric);
                divide(figure(System::Tidemark), figure(System::Kafka))
            });
            self.add(subject, quantity, limit, &ratios);
        }
        let resumed = self.figure("coordinator-killed", 3, 3, System::Tidemark, Metric::Resumed);
        self.add("coordinator-killed", Metric::Resumed.label(), Limit::AtMost(1000.0), &[resumed]);
    }

    fn idle_partitions(&mut self) {
        let ratios = [1, 3].map(|nodes| {
            let rate =
                |idle| self.figure("idle-partitions", nodes, idle, System::Tidemark, Metric::Megabytes);
            divide(rate(10_000), rate(0))
        });
        let subject = "idle-partitions, one node / three nodes";
        self.add(subject, "rate with 10,000 over that without", Limit::Above(0.9), &ratios);
    }

    /// Compares the paired rows that were also measured with `--baseline`.
    fn baselines(&mut self) {
        let median = |samples| {
            Spread::of(samples, Metric::Megabytes).map_or(Figure::Missing, |all| Figure::Value(all.median))
        };
        for (row, measured) in
            self.results.paired.iter().filter(|(_, measured)| !measured.baseline.is_empty())
        {
            let rate = divide(median(&measured.tidemark), median(&measured.baseline));
            self.add(row, "rate over the baseline's", Limit::AtLeast(1.0), &[rate]);
        }
    }

    fn scale(&mut self) {
        let load = self.figure("brokers-200", 200, 2000, System::Tidemark, Metric::BrokerLoad);
        self.add("brokers-200", "idle CPU, % of a core", Limit::Below(50.0), &[load]);
        for (row, nodes) in [("brokers-200", 200), ("brokers-500", 500)] {
            let fenced = self.figure(row, nodes, 2000, System::Tidemark, Metric::Fenced);
            self.add(row, "living brokers fenced", Limit::AtMost(0.0), &[fenced]);
        }
        let subject = "many-partitions, 100,000 partitions";
        let figure =
            |partitions, metric| self.figure("many-partitions", 1, partitions, System::Tidemark, metric);
        let peak = figure(100_000, Metric::ResidentPeak);
        let growths = [
            ("restart over that with 10,000", Metric::LedStopped, 0.0),
            ("peak RSS over that with 10,000", Metric::ResidentPeak, 0.0),
            ("idle CPU over that with 10,000", Metric::BrokerLoad, IDLE_LOAD_MIN),
        ];
        let growths = growths.map(|(quantity, metric, smallest)| {
            let small = match figure(10_000, metric) {
                Figure::Value(value) => Figure::Value(value.max(smallest)),
                other => other,
            };
            (quantity, divide(figure(100_000, metric), small))
        });
        self.add(subject, "peak RSS, MB", Limit::Below(1000.0), &[peak]);
        for (quantity, growth) in growths {
            self.add(subject, quantity, Limit::AtMost(10.0), &[growth]);
        }
    }
}

#[cfg(test)]
#[path = "targets_test.rs"]
mod tests;

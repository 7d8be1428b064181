//! Collects the results of the workloads, and formats them as a table with a column for each system.

use super::report::{Line, number, ratio};
use super::run::Measured;
use super::sample::{Metric, Sample, Spread};
use super::steady::{self, WarmUp};
use super::workloads::{Case, System, WORKLOADS};

/// A run is marked if other processes used more than this percentage of a core. The limit is above that of
/// the paired rows, because the kernel's writeback for many files counts as other processes.
pub(super) const OTHER_LOAD_MAX: f64 = 30.0;

/// Ends the sentence about a warm-up whose rate was still rising.
const NOT_STEADY: &str = "**not steady**";

/// The results of one command.
#[derive(Default)]
pub(super) struct Results {
    pub(super) runs: Vec<Run>,
    /// The paired rows, by name.
    pub(super) paired: Vec<(&'static str, Measured)>,
    /// One sentence for each warm-up.
    pub(super) warm_ups: Vec<String>,
}

/// One run of a case on a system.
#[derive(Clone)]
pub(super) struct Run {
    pub(super) case: Case,
    pub(super) system: System,
    pub(super) outcome: Result<Sample, String>,
}

/// A metric of one case on one system.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Figure {
    /// The median of the runs.
    Value(f64),
    /// At least one run failed.
    Failed,
    Missing,
}

impl Results {
    /// Adds a run and prints it.
    pub(super) fn add(&mut self, case: Case, system: System, outcome: Result<Sample, String>) {
        let figures = outcome.as_ref().map(|sample| {
            let metrics = case.metrics().iter().chain(&[Metric::ClientCost, Metric::OtherLoad]);
            let figure = |metric: &Metric| {
                Some(format!("{} {}", text(*metric, sample.metric(*metric)?), metric.label()))
            };
            metrics.filter_map(figure).collect::<Vec<_>>().join("; ")
        });
        let figures = figures.unwrap_or_else(|why| format!("failed: {why}"));
        println!("{}, {} partitions: {figures}", case.label(), case.partitions);
        self.runs.push(Run { case, system, outcome });
    }

    /// Marks the cases that have no run on `system` as failed.
    pub(super) fn fail_remaining(&mut self, cases: &[Case], system: System, why: &str) {
        for case in cases {
            if self.outcomes(case, system).next().is_none() {
                self.add(*case, system, Err(why.to_string()));
            }
        }
    }

    /// Adds the warm-up of a cluster, whose first case is `case`.
    pub(super) fn add_warm_up(&mut self, system: System, case: &Case, metric: Metric, rates: &[f64]) {
        let end = if steady::state(rates) == WarmUp::Steady { "steady" } else { NOT_STEADY };
        let rates: Vec<String> = rates.iter().map(|rate| number(*rate)).collect();
        let (system, nodes) = (system.label(), nodes_label(case.nodes));
        let sentence =
            format!("Warm-up of {system} on {nodes}, {}: {}; {end}.", metric.label(), rates.join(", "));
        println!("{sentence}");
        self.warm_ups.push(sentence);
    }

    /// The runs that the manual shows.
    pub(super) fn published(&self) -> Results {
        let runs = self.runs.iter().filter(|run| run.case.workload.kind.is_published());
        Results { runs: runs.cloned().collect(), ..Results::default() }
    }

    fn outcomes(&self, case: &Case, system: System) -> impl Iterator<Item = &Result<Sample, String>> {
        self.runs.iter().filter(move |run| run.case == *case && run.system == system).map(|run| &run.outcome)
    }

    pub(super) fn figure(&self, case: &Case, system: System, metric: Metric) -> Figure {
        match self.outcomes(case, system).cloned().collect::<Result<Vec<Sample>, String>>() {
            Ok(samples) => {
                Spread::of(&samples, metric).map_or(Figure::Missing, |all| Figure::Value(all.median))
            }
            Err(_) => Figure::Failed,
        }
    }

    /// The measured cases, in report order.
    pub(super) fn cases(&self) -> Vec<Case> {
        let mut cases: Vec<Case> = self.runs.iter().map(|run| run.case).collect();
        let position = |case: &Case| WORKLOADS.iter().position(|workload| workload == case.workload);
        cases.sort_by_key(|case| (position(case), case.nodes, case.partitions, case.rate));
        cases.dedup();
        cases
    }

    /// The header, and one line for each metric of each case. The baseline has a column only if it has runs.
    pub(super) fn table(&self) -> Vec<Line> {
        let has_column = |system: &System| {
            !matches!(system, System::Baseline | System::KafkaFsync)
                || self.runs.iter().any(|run| run.system == *system)
        };
        let systems: Vec<System> = System::ALL.into_iter().filter(has_column).collect();
        let head = ["row", "nodes", "partitions", "metric"].into_iter();
        let head = head.chain(systems.iter().map(|system| system.label())).chain(["ratio"]);
        let mut table = vec![head.map(str::to_string).collect()];
        for case in self.cases() {
            for metric in case.metrics() {
                let mut line = vec![case.label(), case.nodes.to_string(), case.partitions.to_string()];
                line.push(metric.label().to_string());
                line.extend(systems.iter().map(|system| self.cell(&case, *system, *metric)));
                line.push(
                    match [System::Tidemark, System::Kafka].map(|of| self.figure(&case, of, *metric)) {
                        [Figure::Value(ours), Figure::Value(theirs)] => ratio(*metric, ours, theirs),
                        _ => "–".to_string(),
                    },
                );
                table.push(line);
            }
        }
        table
    }

    fn cell(&self, case: &Case, system: System, metric: Metric) -> String {
        let Figure::Value(value) = self.figure(case, system, metric) else {
            let has_failed = self.outcomes(case, system).any(Result::is_err);
            return if has_failed { "failed" } else { "–" }.to_string();
        };
        let exceeds = |metric, limit| {
            let mut samples = self.outcomes(case, system).flatten();
            samples.any(|sample| sample.metric(metric).is_some_and(|value| value > limit))
        };
        let is_lower_bound = matches!(metric, Metric::Median | Metric::P99) && exceeds(Metric::Late, 0.0);
        let is_disturbed = exceeds(Metric::OtherLoad, OTHER_LOAD_MAX);
        let (prefix, suffix) = (if is_lower_bound { "≥" } else { "" }, if is_disturbed { "†" } else { "" });
        format!("{prefix}{}{suffix}", text(metric, value))
    }

    /// The warm-ups and the reasons for failed runs.
    pub(super) fn notes(&self) -> Vec<String> {
        let failures = self.runs.iter().filter_map(|Run { case, system, outcome }| {
            let (row, nodes, why) = (case.label(), nodes_label(case.nodes), outcome.as_ref().err()?);
            Some(format!(
                "{} failed {row} on {nodes} and {} partitions: {why}",
                system.label(),
                case.partitions
            ))
        });
        self.warm_ups.iter().cloned().chain(failures).collect()
    }
}

fn text(metric: Metric, value: f64) -> String {
    if matches!(metric, Metric::Threads | Metric::Fenced) { format!("{value:.0}") } else { number(value) }
}

pub(super) fn nodes_label(nodes: usize) -> String {
    match nodes {
        1 => "one node".to_string(),
        3 => "three nodes".to_string(),
        _ => format!("{nodes} nodes"),
    }
}

#[cfg(test)]
#[path = "results_test.rs"]
pub(super) mod tests;

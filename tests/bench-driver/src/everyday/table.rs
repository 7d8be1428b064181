//! Formats the results as one Markdown table, with a line for each figure and a column for each system.

use super::record::{Figures, IDLE, Record, STEAL};
use super::rows::Load;
use crate::report::{self, Line};
use crate::sample::Spread;
use crate::summary;
use crate::workloads::System;

/// The systems whose medians the table divides, with the headings.
const RATIOS: [(System, System, &str); 4] = [
    (System::Tidemark, System::Kafka, "Tidemark over Kafka"),
    (System::Tidemark, System::KafkaFsync, "both with fsync"),
    (System::NoFsync, System::Kafka, "both without"),
    (System::Tidemark, System::Baseline, "Tidemark over baseline"),
];
/// A note reports a run with more steal time than this.
const STEAL_PERCENT_MAX: f64 = 2.0;

/// The table and its notes.
pub(super) fn markdown(records: &[Record]) -> String {
    let has_runs = |system: &System| records.iter().any(|record| record.runs_of(*system).next().is_some());
    let systems = Vec::from_iter(System::ALL.into_iter().filter(has_runs));
    let ratios = RATIOS.iter().filter(|(ours, other, _)| has_runs(ours) && has_runs(other));
    let head = ["row", "figure", "device"].into_iter().chain(systems.iter().map(|system| system.label()));
    let mut table = vec![Line::from_iter(head.chain(ratios.clone().map(|it| it.2)).map(str::to_string))];
    for record in records {
        let Some((_, Figures(first))) = record.runs.first() else { continue };
        let mut name = match record.current().load {
            Load::Latency { rate } if record.halvings > 0 => format!("{} at {rate}/s", record.row.label()),
            _ => record.row.label(),
        };
        for &(label, _) in first.iter().filter(|(label, _)| ![IDLE, STEAL].contains(label)) {
            let of = |system| spread(record.runs_of(system), label);
            let ratio = |ours, other| Some(of(ours)?.median / of(other)?.median);
            let spreads = systems.iter().map(|system| of(*system));
            let spreads = [spread(record.limits.iter(), label)].into_iter().chain(spreads);
            let ratios =
                ratios.clone().map(|(ours, other, _)| ratio(*ours, *other).filter(|ratio| ratio.is_finite()));
            let cells =
                spreads.map(|it| it.map(report::spread)).chain(ratios.map(|it| it.map(report::number)));
            let mut line = vec![std::mem::take(&mut name), label.to_string()];
            line.extend(cells.map(|cell| cell.unwrap_or_else(|| "–".to_string())));
            table.push(line);
        }
    }
    report::markdown(&table) + &summary::list(&Vec::from_iter(records.iter().flat_map(notes)))
}

fn spread<'a>(runs: impl Iterator<Item = &'a Figures>, label: &str) -> Option<Spread> {
    Spread::of_values(runs.filter_map(|run| run.get(label)).collect())
}

fn notes(record: &Record) -> Vec<String> {
    let (name, mut notes) = (record.row.label(), Vec::new());
    if let (Some(system), Load::Latency { rate }) = (record.short_of_cpu, record.current().load) {
        notes.push(format!(
            "`{name}` ran at {rate} records a second, because {} was short of CPU at twice that rate.",
            system.label()
        ));
    }
    let is_short = |system: &System| record.runs_of(*system).any(Figures::is_short_of_cpu);
    let short = Vec::from_iter(System::ALL.into_iter().filter(is_short).map(System::label));
    if !short.is_empty() {
        notes.push(format!("Short of CPU in a run of `{name}`: {}.", short.join(", ")));
    }
    let steal = spread(record.runs.iter().map(|(_, run)| run), STEAL).map_or(0.0, |all| all.max);
    if steal > STEAL_PERCENT_MAX {
        notes.push(format!("A run of `{name}` had {steal:.0} % of steal time."));
    }
    notes.extend((!record.is_steady).then(|| format!("The warm-up before `{name}` reached its limit.")));
    notes.extend(
        record.failed.iter().map(|system| format!("A run of `{name}` failed on {}.", system.label())),
    );
    notes
}

#[cfg(test)]
#[path = "table_test.rs"]
mod tests;

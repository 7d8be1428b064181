//! Collects the runs of a row, and halves the rate of a latency row while a system is short of CPU.

use super::rows::{Load, Row};
use crate::machine::IDLE_SHARE_MIN;
use crate::report;
use crate::workloads::System;
use std::fmt;

/// The label of the figure that shows whether a run was short of CPU.
pub(super) const IDLE: &str = "idle CPU, %";
/// The label of the time in which the cores waited for the hypervisor.
pub(super) const STEAL: &str = "steal time, %";
/// Ends the halving on a machine that is busy at any rate.
const HALVINGS_MAX: u32 = 4;

/// The figures of one run with their labels, in the order of the table.
pub(super) struct Figures(pub(super) Vec<(&'static str, f64)>);

impl Figures {
    /// Returns `None` if the run lacks the figure, or if its divisor was zero.
    pub(super) fn get(&self, label: &str) -> Option<f64> {
        self.0.iter().find(|(other, value)| *other == label && value.is_finite()).map(|(_, value)| *value)
    }

    pub(super) fn is_short_of_cpu(&self) -> bool {
        self.get(IDLE).is_some_and(|percent| percent < IDLE_SHARE_MIN * 100.0)
    }
}

impl fmt::Display for Figures {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        let texts = self.0.iter().map(|(label, value)| format!("{} {label}", report::number(*value)));
        formatter.write_str(&Vec::from_iter(texts).join("; "))
    }
}

pub(super) struct Record {
    pub(super) row: Row,
    /// The device's figures in each round.
    pub(super) limits: Vec<Figures>,
    pub(super) runs: Vec<(System, Figures)>,
    pub(super) halvings: u32,
    /// The system that caused the last halving.
    pub(super) short_of_cpu: Option<System>,
    /// False if a warm-up reached its limit.
    pub(super) is_steady: bool,
    /// The systems that get no further run, because one has failed.
    pub(super) failed: Vec<System>,
}

impl Record {
    pub(super) fn new(row: Row) -> Record {
        let (limits, runs, failed) = Default::default();
        Record { row, limits, runs, halvings: 0, short_of_cpu: None, is_steady: true, failed }
    }

    /// The row at its current rate.
    pub(super) fn current(&self) -> Row {
        match self.row.load {
            Load::Latency { rate } => Row { load: Load::Latency { rate: rate >> self.halvings }, ..self.row },
            _ => self.row,
        }
    }

    pub(super) fn runs_of(&self, system: System) -> impl Iterator<Item = &Figures> {
        self.runs.iter().filter(move |(other, _)| *other == system).map(|(_, figures)| figures)
    }

    /// Whether the system still needs a run in this round, counted from 0.
    pub(super) fn lacks(&self, system: System, round: usize) -> bool {
        self.runs_of(system).count() <= round && !self.failed.contains(&system)
    }

    /// Adds a run. If a latency row is short of CPU in its first round, this instead halves the rate,
    /// discards the runs of all systems, and returns false.
    pub(super) fn add(&mut self, system: System, figures: Figures) -> bool {
        let can_halve = matches!(self.row.load, Load::Latency { .. }) && self.halvings < HALVINGS_MAX;
        if can_halve && self.lacks(system, 0) && figures.is_short_of_cpu() {
            self.halvings += 1;
            self.short_of_cpu = Some(system);
            self.runs.clear();
            return false;
        }
        self.runs.push((system, figures));
        true
    }
}

#[cfg(test)]
#[path = "record_test.rs"]
pub(super) mod tests;

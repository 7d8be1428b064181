//! Sums up the results of a scenario's seeds.

use super::one::SeedResult;
use sim_checkers::checkers::Usage;

/// The aggregated results of a scenario's seeds.
#[derive(Clone, Debug, Default)]
pub struct Totals {
    /// Seeds run.
    pub seeds: u64,
    /// The failed seeds, each with its first violated invariant.
    pub failed: Vec<(u64, String)>,
    /// Simulated nanoseconds.
    pub sim_nanos: u64,
    /// Processor time, in nanoseconds.
    pub cpu_nanos: u64,
    /// The peak usage of each resource by any broker.
    pub peak: Usage,
    /// Operation counts: (ok, fail, info).
    pub operations: (u64, u64, u64),
    /// Wall time, in seconds.
    pub wall_s: f64,
}

impl Totals {
    /// Adds the figures of one seed.
    pub(super) fn add(&mut self, result: &SeedResult) {
        self.seeds += 1;
        self.sim_nanos += result.sim_nanos;
        self.cpu_nanos += result.cpu_nanos;
        self.peak = self.peak.max(&result.peak);
        self.operations.0 += result.ok;
        self.operations.1 += result.fail;
        self.operations.2 += result.info;
    }

    /// The line that `run` prints for a core.
    pub(super) fn summary_of_core(&self, name: &str) -> String {
        let (seeds, operations, failed) = (self.seeds, self.operations.0, self.failed.len());
        let speed = operations as f64 / (self.cpu_nanos as f64 / 1e9).max(1e-9);
        format!("{name}: {seeds} seeds, {operations} operations, {speed:.0} per core-second; {failed} failed")
    }

    /// The line that `run` prints for a scenario.
    pub(super) fn summary(&self, name: &str) -> String {
        let (ok, fail, info) = self.operations;
        let (cpu_s, sim_s) = (self.cpu_nanos as f64 / 1e9, self.sim_nanos as f64 / 1e9);
        format!(
            "{name}: {} seeds in {:.1} s ({:.1} seeds/s), {:.2} core-minutes; {sim_s:.0} simulated s, \
             {:.1} per core-second; {} operations ({ok} ok, {fail} fail, {info} info); peak {} MB, {} \
             descriptors, {} tasks, {} MB on disk; {} failed",
            self.seeds,
            self.wall_s,
            self.seeds as f64 / self.wall_s.max(1e-9),
            cpu_s / 60.0,
            sim_s / cpu_s.max(1e-9),
            ok + fail + info,
            self.peak.memory_bytes >> 20,
            self.peak.descriptors,
            self.peak.tasks,
            self.peak.disk_bytes >> 20,
            self.failed.len(),
        )
    }
}

//! Decides when each stage runs: the queues run side by side, and each runs one stage at a time.

use super::summary::{Checks, StageResult, Summary};
use crate::Outcome;
use std::sync::OnceLock;

/// The resource that a stage occupies.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Queue {
    /// The whole machine. The stage runs after all earlier stages, and its failure ends the run.
    Exclusive,
    /// Cargo's lock on the build directory.
    Cargo,
    /// The memory and the CPU time of Apache Kafka and its tools.
    Jvm,
    /// Other real processes.
    Processes,
    /// All idle cores.
    Simulation,
}

pub(super) struct Stage {
    pub name: &'static str,
    pub queue: Queue,
    /// The earlier stages whose output it uses.
    needs: &'static [&'static str],
    /// Whether it runs only if it is named, or with `--all`.
    pub optional: bool,
    pub run: fn(&mut Checks) -> Outcome,
}

impl Stage {
    pub const fn new(name: &'static str, queue: Queue, run: fn(&mut Checks) -> Outcome) -> Stage {
        Stage { name, queue, needs: &[], optional: false, run }
    }

    pub const fn needs(self, needs: &'static [&'static str]) -> Stage {
        Stage { needs, ..self }
    }

    pub const fn only_with_all(self) -> Stage {
        Stage { optional: true, ..self }
    }

    fn waits_for(&self, earlier: &Stage) -> bool {
        self.depends_on(earlier) || self.queue == earlier.queue || self.queue == Queue::Exclusive
    }

    fn depends_on(&self, earlier: &Stage) -> bool {
        self.needs.contains(&earlier.name) || earlier.queue == Queue::Exclusive
    }
}

pub(super) fn find<'a>(stages: &'a [Stage], name: &str) -> Result<&'a Stage, String> {
    stages.iter().find(|stage| stage.name == name).ok_or_else(|| {
        let names: Vec<&str> = stages.iter().map(|stage| stage.name).collect();
        format!("unknown stage {name:?}; stages: {}", names.join(" "))
    })
}

/// The named stages and those that they need. No name selects all stages that are not optional.
pub(super) fn select<'a>(stages: &'a [Stage], names: &[&str]) -> Result<Vec<&'a Stage>, String> {
    let (mut wanted, mut pending) = (Vec::new(), names.to_vec());
    while let Some(name) = pending.pop() {
        pending.extend(find(stages, name)?.needs);
        wanted.push(name);
    }
    let is_selected = |stage: &&Stage| wanted.contains(&stage.name) || (names.is_empty() && !stage.optional);
    Ok(stages.iter().filter(is_selected).collect())
}

/// Calls `execute` for each stage as soon as it may run. A stage that depends on a failed one also fails.
pub(super) fn run(stages: &[&Stage], execute: impl Fn(&Stage) -> StageResult + Sync) -> Summary {
    let mut summary = Summary::start();
    let results: Vec<OnceLock<StageResult>> = stages.iter().map(|_| OnceLock::new()).collect();
    let run_when_ready = |at: usize| {
        let (stage, mut failed) = (stages[at], None);
        for (earlier, result) in stages[..at].iter().zip(&results) {
            if stage.waits_for(earlier) && result.wait().outcome.is_err() && stage.depends_on(earlier) {
                failed = failed.or(Some(earlier.name));
            }
        }
        match failed {
            Some(name) => {
                StageResult::of(stage.name, |_| Err(format!("it did not run, because {name} failed")))
            }
            None => execute(stage),
        }
    };
    std::thread::scope(|scope| {
        for (at, result) in results.iter().enumerate() {
            scope.spawn(move || result.get_or_init(|| run_when_ready(at)));
        }
    });
    summary.results.extend(results.into_iter().filter_map(OnceLock::into_inner));
    summary
}

#[cfg(test)]
#[path = "schedule_test.rs"]
mod tests;

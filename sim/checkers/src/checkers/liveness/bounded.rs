//! Invariant I24: memory, descriptors, tasks and disk stay within the scenario's budget.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::history::Call;
use sim_scenario::Usage;

const BUDGET: Rule =
    Rule::new("budget", "Memory, file descriptors, tasks and disk usage stay within the scenario's budget.");

/// The memory that the history, the checkers and the simulated disks keep for each produced record.
const BYTES_PER_RECORD: u64 = 256;

/// The state of the `bounded` checker.
pub struct Bounded {
    budget: Usage,
}

impl Bounded {
    /// Creates a checker for this budget.
    pub fn new(budget: Usage) -> Bounded {
        Bounded { budget }
    }
}

impl Checker for Bounded {
    identify!("bounded", "I24", [BUDGET]);

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        if let Seen::Invoked(operation) = seen
            && let Call::Produce { values, .. } = &operation.call
        {
            self.budget.memory_bytes =
                self.budget.memory_bytes.saturating_add(BYTES_PER_RECORD * values.len() as u64);
        }
        let Seen::Usage { broker, usage } = seen else { return };
        report.evaluated(BUDGET);
        for (what, used, budget) in [
            ("bytes of memory", usage.memory_bytes, self.budget.memory_bytes),
            ("descriptors", usage.descriptors, self.budget.descriptors),
            ("tasks", usage.tasks, self.budget.tasks),
            ("bytes on disk", usage.disk_bytes, self.budget.disk_bytes),
        ] {
            if used > budget {
                report.violation(format!("broker {broker} uses {used} {what}; its budget is {budget}"));
            }
        }
    }
}

#[cfg(test)]
#[path = "bounded_test.rs"]
mod tests;

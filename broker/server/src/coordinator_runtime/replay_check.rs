//! Compares a coordinator's state with the state that a new coordinator would load, if the runtime
//! [asks for that](Runtime::checks_replay).
//!
//! The check replays a copy of the log, the compacted copy, and the compacted copy without its tombstones.
//! Once the copy is long, the last of these replaces it. That bounds its size, and later checks then replay a
//! compacted start with an uncompacted end, as most real loads do.

use super::coordinator::{Coordinator, Time};
use super::log_copy::{LogCopy, Tombstones};
use model::PartitionKey;
use runtime::replay_budget::ReplayBudget;
use runtime::{Event, ReplayCheck, ReplaySource, Runtime};

/// Records that the checks may replay for each new record.
const BUDGET_PER_RECORD: usize = 24;
/// The same for each step, because a step may change the state and fail to write a record.
const BUDGET_PER_STEP: usize = 2;
/// Records that compaction must be able to remove before its result replaces the copy.
const REDUNDANT_MIN: usize = 32;

/// The checks of one loaded state.
#[derive(Default)]
pub(super) struct ReplayChecker {
    /// Every record that the state has applied, committed or not.
    pub(super) log: LogCopy,
    /// The records of `log` that the budget has counted.
    counted: usize,
    budget: ReplayBudget,
}

impl ReplayChecker {
    /// Checks the state after a step, if the budget allows it.
    pub(super) fn check<C: Coordinator>(
        &mut self,
        rt: &impl Runtime,
        partition: PartitionKey,
        coordinator: &C,
        state: &C::State,
        time: Time,
    ) {
        let records = self.log.record_count();
        let added = records - std::mem::replace(&mut self.counted, records);
        if !self.budget.add(BUDGET_PER_STEP + BUDGET_PER_RECORD * added) {
            return;
        }
        let compacted = C::snapshot(state, time).unwrap_or_else(|| self.log.compacted(Tombstones::Keep));
        let shortest = compacted.compacted(Tombstones::Remove);
        let mut compare = |source, log: &LogCopy| {
            self.budget.spend(1 + log.record_count());
            let result = coordinator.compare_with_replay(state, log, time);
            // An unused partition must not count as tested.
            if records > 0 || result.is_err() {
                let check = ReplayCheck { owner: C::OWNER, partition, source, result };
                rt.report(Event::ReplayChecked(Box::new(check)));
            }
        };
        compare(ReplaySource::Log, &self.log);
        compare(ReplaySource::Compacted, &compacted);
        if shortest.record_count() < compacted.record_count() {
            compare(ReplaySource::Compacted, &shortest);
        }
        if records >= shortest.record_count() + REDUNDANT_MIN {
            (self.counted, self.log) = (shortest.record_count(), shortest);
        }
    }
}

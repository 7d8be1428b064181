//! Keeps the cost of [replay checks](crate::Runtime::checks_replay) proportional to the work they check.

/// The number of records that the checks may still replay. A check may overdraw it.
#[derive(Default)]
pub struct ReplayBudget(isize);

impl ReplayBudget {
    /// Adds to the budget, and returns whether a check is due.
    pub fn add(&mut self, records: usize) -> bool {
        self.0 = self.0.saturating_add_unsigned(records);
        self.0 > 0
    }

    /// Subtracts the records that a check has replayed.
    pub fn spend(&mut self, records: usize) {
        self.0 = self.0.saturating_sub_unsigned(records);
    }
}

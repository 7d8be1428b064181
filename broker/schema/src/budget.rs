//! A count of the steps that an operation may still take.

use crate::DataError;
use crate::limits::{BATCH_BASE_STEPS, BATCH_STEPS_PER_BYTE, MAX_BATCH_STEPS, MAX_VALUE_DEPTH};
use crate::wire::PREFIX_BYTES;

/// The remaining steps. After one charge has failed, every later charge fails.
pub(crate) struct Budget(Option<usize>);

impl Budget {
    pub(crate) fn new(steps: usize) -> Budget {
        Budget(Some(steps))
    }

    /// Takes `steps`, and returns whether that many were left.
    #[inline]
    pub(crate) fn charge(&mut self, steps: usize) -> bool {
        self.0 = self.0.and_then(|left| left.checked_sub(steps));
        self.0.is_some()
    }

    pub(crate) fn left(&self) -> usize {
        self.0.unwrap_or(0)
    }

    pub(crate) fn exhaust(&mut self) {
        self.0 = None;
    }

    pub(crate) fn is_exhausted(&self) -> bool {
        self.0.is_none()
    }

    /// Takes `steps` for a value that is nested `depth` levels deep.
    #[inline]
    pub(crate) fn enter_value(&mut self, steps: usize, depth: usize) -> Result<(), DataError> {
        if depth > MAX_VALUE_DEPTH {
            Err(too_deep())
        } else if self.charge(steps) {
            Ok(())
        } else {
            Err(too_expensive())
        }
    }
}

/// The steps that the payloads of one batch share. Without it, each of many tiny payloads could use the steps
/// that any single payload gets.
#[derive(Debug, Default)]
pub struct BatchBudget {
    bytes: usize,
    spent: usize,
}

impl BatchBudget {
    /// Runs `validate` for a payload of `bytes` bytes, with `steps` or with what the batch has left.
    pub(crate) fn spend<T>(
        &mut self,
        bytes: usize,
        steps: usize,
        validate: impl FnOnce(&mut Budget) -> T,
    ) -> T {
        self.bytes = self.bytes.saturating_add(bytes + PREFIX_BYTES);
        let earned = self.bytes.saturating_mul(BATCH_STEPS_PER_BYTE).saturating_add(BATCH_BASE_STEPS);
        let granted = steps.min(earned.min(MAX_BATCH_STEPS) - self.spent);
        let mut budget = Budget::new(granted);
        let result = validate(&mut budget);
        self.spent += granted - budget.left();
        result
    }
}

#[cold]
pub(crate) fn too_deep() -> DataError {
    DataError::new(format!("the value exceeds the limit of {MAX_VALUE_DEPTH} levels of nesting"))
}

#[cold]
pub(crate) fn too_expensive() -> DataError {
    DataError::new("the value exceeds the limit of steps for its size")
}

#[cfg(test)]
#[path = "budget_test.rs"]
mod tests;

//! A count of the steps that an operation may still take.

use crate::DataError;
use crate::limits::MAX_VALUE_DEPTH;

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

#[cold]
pub(crate) fn too_deep() -> DataError {
    DataError::new(format!("the value exceeds the limit of {MAX_VALUE_DEPTH} levels of nesting"))
}

#[cold]
pub(crate) fn too_expensive() -> DataError {
    DataError::new("the value exceeds the limit of steps for its size")
}

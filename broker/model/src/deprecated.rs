//! Deprecated aliases for names that release c6f19e4 exported. The documentation hides them.

use crate::{RetentionClock, Uuid};

#[deprecated = "renamed to `RetentionClock`"]
#[doc(hidden)]
pub type Calendar = crate::RetentionClock;

#[doc(hidden)]
impl Uuid {
    #[deprecated = "renamed to `from_random_bits`"]
    pub fn from_draws(high: u64, low: u64) -> Uuid {
        Self::from_random_bits(high, low)
    }
}

#[doc(hidden)]
impl RetentionClock {
    #[deprecated = "renamed to `has_unconfirmed_jump`"]
    pub fn is_in_doubt(&self) -> bool {
        self.has_unconfirmed_jump()
    }
}

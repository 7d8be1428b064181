//! How many partitions a client may create and delete (KIP-599).
//!
//! The accounts are kept elsewhere: a decision is told what there is, and tells what it has taken. It takes them topic by topic: one may
//! overdraw the account, however many partitions it has, and those after it are refused.

use crate::decision::{Reason, Refusal};

/// What a client may change, and what a decision has taken of it: a permit for each partition.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Permits {
    /// Less than nothing where the account was overdrawn before.
    given: f64,
    taken: usize,
    refused: bool,
}

impl Permits {
    /// Of somebody who may change whatever it likes, or has it done and waits afterwards.
    pub fn unlimited() -> Permits {
        Permits::of(f64::INFINITY)
    }

    /// So many, of somebody who knows a refusal for want of them.
    pub fn of(given: f64) -> Permits {
        Permits { given, taken: 0, refused: false }
    }

    /// How many partitions were changed with them.
    pub fn taken(&self) -> usize {
        self.taken
    }

    /// Whether a topic was refused for want of them.
    pub fn have_run_out(&self) -> bool {
        self.refused
    }

    /// Takes them for a topic that could be changed but for that.
    pub(crate) fn take(&mut self, partitions: usize) -> Result<(), Refusal> {
        if self.taken as f64 > self.given {
            self.refused = true;
            let message = "The throttling quota has been exceeded.";
            return Err(Refusal::new(Reason::ThrottlingQuotaExceeded, message));
        }
        self.taken += partitions;
        Ok(())
    }
}

#[cfg(test)]
#[path = "mutation_quota_test.rs"]
mod tests;
